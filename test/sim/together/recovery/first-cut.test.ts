import { assert, expect, test } from 'vitest'
import { predictFailures } from '../../../../src/app/what-if.ts'
import { findHost } from '../../../../src/lab/world/index.ts'
import { deepTest } from '../../../support/sampling.ts'
import { openSite } from '../open-faults/known-failure.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { playStory } from '../sites/night.ts'

/** Returns the length of each finished cut in minutes, to the nearest half. */
function listOffMinutes({ world: { relayChanges } }: Site): number[] {
  return relayChanges.flatMap(({ on, atMs }, index) => {
    const off = relayChanges[index - 1]
    return on && off?.on === false ? Math.round((2 * (atMs - off.atMs)) / MINUTE_MS) / 2 : []
  })
}

deepTest.each([
  ['hang', 'prompt'],
  ['hang', 'slow'],
  ['reboot', 'prompt'],
] as const)('one long cut follows if the short one leaves a node in standby (%s, %s meter)', async (kind, meter) => {
  const { site, wait, cuts, refusals } = await openSite({
    nodes: '1',
    firmware: 'stays off',
    wakeOnLan: 'forgotten',
    meter,
  })
  site.act({ kind: 'break-boot', host: 'pve1', bootCount: 1 })
  site.act({ kind, host: 'pve1' })
  await wait(65, () => cuts().length > 0)
  await wait(10)
  expect(cuts()).toHaveLength(1)
  await wait(23)
  expect(listOffMinutes(site)).toEqual([0.5, 10])
  expect(refusals('pve1')).toEqual(['shut-down'])
})

test('a node that its owner turns off during the boot after a short cut stays off', async () => {
  const { site, wait, cuts } = await openSite({ nodes: '1', bootSeconds: '590' })
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(10)
  site.act({ kind: 'hold-power-button', host: 'pve1' })
  await wait(8)
  expect(cuts()).toEqual(['pve1'])
})

test.each([
  [1, {}],
  [4, { firstOffHold: '30s' }],
])('a node that its owner turns off %d min into its POST is neither woken nor cut (%j)', async (minutes, recovery) => {
  const { site, wait, cuts, stateOf } = await openSite(
    { nodes: '1', bootSeconds: '360' },
    ({ watchdog }) => (watchdog.sections = { recovery }),
  )
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(15, () => stateOf('pve1') === 'booting')
  await wait(minutes)
  site.act({ kind: 'hold-power-button', host: 'pve1' })
  await wait(12)
  expect([stateOf('pve1'), cuts()]).toEqual(['standby', ['pve1']])
})

deepTest.each([
  [{}, 10],
  [{ firstOffHold: '30s' }, 0.5],
  [{ firstOffHold: '30s', maxCyclesPerOutage: 1 }, 10],
  [{ firstOffHold: '30s', maxCyclesPerDay: 1 }, 10],
  [{ firstOffHold: '5m', offHold: '1m', bootGrace: '10m' }, 1],
])('with the settings %j, the first cut lasts %d min, as `what-if` predicts', async (recovery, minutes) => {
  const { site, wait } = await openSite({ nodes: '1' }, ({ watchdog }) => (watchdog.sections = { recovery }))
  const { watchdog } = site
  const { daemon } = watchdog
  assert(daemon !== undefined)
  const [prediction] = await watchdog.inProcess(() =>
    predictFailures(daemon, watchdog.configuration(), { host: 'pve1', fresh: false }),
  )
  expect(prediction?.recovery.backMs).toBe((1.5 + minutes + 10) * MINUTE_MS)
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(3 + minutes)
  expect(listOffMinutes(site)).toEqual([minutes])
})

test('dry-run reports the short cut, and the long one after the boot grace', async () => {
  const { site, wait } = await openSite({ nodes: '1' }, ({ watchdog }) => {
    watchdog.mode = 'dry-run'
    watchdog.configuredMode = 'dry-run'
  })
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(14)
  expect(site.diary.join('\n')).toMatch(/\(off for 30 s\), cycle 1 .*\(off for 10 min\), cycle 2 /s)
})

test('an outlet is suspect if its node returns after a short cut without having booted', async () => {
  const { site, wait } = await openSite({ nodes: '1', outlets: 'unmetered' })
  const host = findHost(site.world, 'pve1')
  assert(host !== undefined)
  host.supplies.length = 0
  host.isNetworkDown = true
  await wait(4)
  host.isNetworkDown = false
  await wait(2)
  expect(listOffMinutes(site)).toEqual([0.5])
  expect(site.watchdog.daemon?.state().hosts.pve1?.mappingSuspect?.sentence).toContain('kept running')
})

test('a node that is reset after a short cut does not prove a wrong outlet', async () => {
  const { site, wait, stateOf } = await openSite({ nodes: '1', outlets: 'unmetered' })
  for (const host of site.world.hosts) host.supplies.length = 0
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(4)
  site.act({ kind: 'hold-power-button', host: 'pve1' })
  site.act({ kind: 'press-power-button', host: 'pve1' })
  await wait(3)
  expect([listOffMinutes(site), stateOf('pve1')]).toEqual([[0.5], 'up'])
  expect(site.watchdog.daemon?.state().hosts.pve1?.provenOutlets).toBeUndefined()
})

test('a short cut proves recovery once a test has shown the cabling', async () => {
  const { site, wait } = await openSite({ nodes: '1' })
  const listProofs = () => site.watchdog.daemon?.state().hosts.pve1?.proofs?.map(({ by }) => by)
  const order = { order: 'switch', target: 'pve1', goal: 'cycle', verify: true, protected: false } as const
  void site.ask('outlets verify', (daemon) => daemon.order({ ...order, reason: 'test', by: 'owner' }))
  await wait(10, () => listProofs() !== undefined)
  await wait(3)
  site.act({ kind: 'hang', host: 'pve1' })
  await wait(5)
  expect(listProofs()).toEqual(['test', 'recovery'])
})

deepTest('HA’s guests run again if a short cut brings their node back while HA is recovering them', async () => {
  // The node is back 110 s after its hang, and its HA lock lasts 120 s.
  const { findings, stillDown } = await playStory(
    { site: { ha: 'yes', storage: 'ceph 3/2' }, episodes: [[0.45, 'hang', 'pve3']] },
    ({ world }) => {
      for (const host of world.hosts) Object.assign(host, { bootMs: 10_000 })
    },
  )
  expect(findings).toEqual([])
  expect(stillDown.filter((name) => name !== 'minecraft')).toEqual([])
})
