import { expect, it } from 'vitest'
import { HOUR, MINUTE, night } from '../../../../test/sim/power/story.ts'

/** Counts the reads of hosts in one decision while all but the first wait to be switched on. */
function readsAmong(count: number): number {
  const hosts = Array.from({ length: count }, (_, index) => ({ name: `pve${index + 1}`, wakes: true }))
  const site = night({ world: { hosts, batteryS: 7_200 } })
  const { ups } = site.state.policy
  if (ups === undefined) throw new Error('no UPS is configured')
  let reads = 0
  const counted = ups.hosts.map(
    (fed) =>
      new Proxy(fed, {
        get(target, key, receiver) {
          reads += 1
          return Reflect.get(target, key, receiver)
        },
      }),
  )
  site.state = { ...site.state, policy: { ...site.state.policy, ups: { ...ups, hosts: counted } } }
  site.world.mains(false)
  site.run(25 * MINUTE)
  site.world.mains(true)
  expect(site.until(() => site.has('power-node-back', 'pve1'), HOUR)).toBe(true)
  site.run(20)
  const before = reads
  site.deliver({ kind: 'wake' })
  return reads - before
}

it('hosts that wait to be switched on do not each scan all other hosts', () => {
  // Of thirty hosts, 29 are waiting; of three hosts, two are.
  expect(readsAmong(30) / readsAmong(3)).toBeLessThan(16)
})
