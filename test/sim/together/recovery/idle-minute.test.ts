import { expect, test } from 'vitest'
import { CHECKED, open } from '../applications/night.ts'
import { countIdleMinute, IDLE_MINUTE_LIMITS } from '../idle-cost.ts'
import { openSite } from '../open-faults/known-failure.ts'

test('an idle minute on a single node with an open warning needs few connections and evaluations', async () => {
  const counts = await countIdleMinute()
  expect(counts.firing.warning).toBeGreaterThan(0)
  for (const [name, limit] of Object.entries(IDLE_MINUTE_LIMITS)) expect(counts[name], name).toBeLessThanOrEqual(limit)
  expect(counts.problemEvaluations).toBe(1)
  expect(counts.journal).toBeGreaterThanOrEqual(4)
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

test('no poll coincides with the end of an alert’s wait, so an absence just short of that wait fires nothing', async () => {
  const { site, wait } = await openSite({ nodes: '1', watchdog: 'guest', storage: 'nas', nasPower: 'mains' })
  site.world.hosts.find(({ name }) => name === 'nas').shutdownDurationMs = 1
  site.act({ kind: 'set-boot-time', host: 'nas', bootMs: 110_000 })
  const states = new Set<string>()
  for (let phase = 0; phase < 4; phase += 1) {
    site.act({ kind: 'reboot', host: 'nas' })
    for (let second = 0; second < 187; second += 1) {
      await site.pass(1_000)
      for (const { name, state } of Object.values(site.watchdog.daemon.state().alerts))
        if (name === 'PveStorageInactive') states.add(state)
    }
    await wait(1)
  }
  expect([...states]).toEqual(['pending'])
})
