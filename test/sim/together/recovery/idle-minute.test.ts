import { expect, test } from 'vitest'
import { CHECKED, open } from '../applications/night.ts'
import { countIdleMinute, IDLE_MINUTE_LIMITS } from '../idle-cost.ts'

test('an idle minute on a single node with an open warning needs few connections and evaluations', async () => {
  const counts = await countIdleMinute()
  expect(counts.firing.warning).toBeGreaterThan(0)
  for (const [name, limit] of Object.entries(IDLE_MINUTE_LIMITS)) expect(counts[name], name).toBeLessThanOrEqual(limit)
  expect(counts).toMatchObject({ journal: 4, problemEvaluations: 1 })
  expect(counts.clusterEvaluations).toBeGreaterThanOrEqual(4)
})

test('an application that is found down between two polls of a healthy node does not wait for the next', async () => {
  const pollSlowly = ({ surroundings }) => {
    const { configure } = surroundings
    surroundings.configure = (home) => {
      const configuration = configure(home)
      return { ...configuration, proxmox: configuration.proxmox.map((entry) => ({ ...entry, poll: '47s' })) }
    }
  }
  const { site, wait, act, daemon, guest } = await open({ guests: [CHECKED] }, { prepare: pollSlowly })
  await wait(70)
  act('application-die')
  const isStored = () => daemon().state().guestApplications[`main/${guest.id}`]?.down.length > 0
  while (!isStored()) await site.pass(1_000)
  await site.pass(5_000)
  expect(Object.values(daemon().state().alerts).map(({ name }) => name)).toContain('PveApplicationDown')
})
