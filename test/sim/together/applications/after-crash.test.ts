import { expect, test } from 'vitest'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { CHECKED, open } from './night.ts'

const MINUTE = 60_000
const AWAITED = 'No response yet from port 8096 in minecraft (103).'

/** Crashes the only node, and returns once minecraft runs again. Its application needs `startMs` to come up. */
async function crash(applications: object, startMs: number, options: object = {}) {
  const audience = new Audience()
  const guest = { onboot: true, applications: [{ port: 8096, startMs }] }
  const night = await open(applications, { guest, audience, settleMinutes: 8 + startMs / MINUTE, ...options })
  night.site.act({ kind: 'panic', host: 'pve1', rebootsAfterMs: 150_000 })
  await night.wait(1)
  await night.wait(10, () => night.site.world.hosts[0].state === 'up' && night.guest.running)
  const allClears = () => audience.on('slack').flatMap(({ text }) => (/RESOLVED pve1/.test(text) ? text : []))
  return { ...night, audience, allClears }
}

test.each(['machine', 'guest'])(
  'a node’s all-clear names a dead application, which then rings (watchdog: %s)',
  async (watchdog) => {
    const spec = { nodes: '1', watchdog, outlets: 'none' }
    const { wait, act, allClears, guestPosts } = await crash({ guests: [CHECKED] }, 45_000, { spec })
    act('application-die')
    await wait(20)
    expect(allClears()).toEqual([expect.stringContaining(AWAITED)])
    expect(guestPosts().at(-1)).toMatch(/CRITICAL.*8096/)
  },
)

test('a node’s all-clear does not name a dead application that only warns', async () => {
  const { wait, act, allClears } = await crash({ discover: true }, 45_000)
  act('application-die')
  await wait(10)
  expect(allClears()).toEqual([expect.not.stringContaining('8096')])
})

deepTest('a node’s all-clear does not name an application that has responded', async () => {
  // The application is probed once a minute. With this boot, its turn comes before the all-clear.
  const prepare = ({ world }) => Object.assign(world.hosts[0], { bootMs: world.hosts[0].bootMs + 24_000 })
  const { wait, allClears } = await crash({ guests: [CHECKED] }, 0, { prepare })
  await wait(10)
  expect(allClears()).toEqual([expect.not.stringContaining('8096')])
})

deepTest(
  'an all-clear that could not be sent at once does not name an application that has responded since',
  async () => {
    const spec = { nodes: '1', outlets: 'none' }
    const { wait, audience, allClears } = await crash({ guests: [CHECKED] }, 5 * MINUTE, { spec })
    audience.isUnreachable = true
    await wait(8)
    expect(allClears()).toEqual([])
    audience.isUnreachable = false
    await wait(15)
    expect(allClears()).toEqual([expect.not.stringContaining('8096')])
  },
)
