import { expect, test } from 'vitest'
import { LONE, open } from '../guest-night.ts'

test.each(['maxCyclesPerOutage', 'maxCyclesPerDay'])(
  'a host that keeps failing is said to have come back each time, and to have reached %s',
  async (limit) => {
    const prepare = ({ surroundings }) => {
      const { configure } = surroundings
      surroundings.configure = (home) => ({ ...configure(home), recovery: { ...configure(home).recovery, [limit]: 2 } })
    }
    const night = await open(LONE, { prepare })
    for (let count = 0; count < 3; count += 1) {
      night.act('hang', { host: 'pve1' })
      await night.wait(17)
    }
    expect(night.messages()).toMatch(new RegExp(`came back after each of its 2 power cycles.*recovery.${limit}`))
    expect(night.messages()).not.toMatch(/did not (come back|recover|help)/)
  },
)
