import { expect, it } from 'vitest'
import {
  buildClusterViews,
  buildReplicationJob,
  guest,
  lrm,
  NOW,
  NOW_S,
  type TestClusterSpec,
  task,
} from '../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../cluster/model.ts'
import { toPowerPlanCluster } from './site.ts'

const late = { lastSyncS: NOW_S - 90_000 }

it('the report of a power failure does not wait for replication jobs that cannot run', () => {
  const replication = [
    buildReplicationJob('100-0', 'pve1', late),
    buildReplicationJob('101-0', 'pve1', { ...late, idle: 'disabled' }),
    buildReplicationJob('102-0', 'pve1', { ...late, idle: 'being removed' }),
    buildReplicationJob('103-0', 'pve1', { ...late, target: 'pve3' }),
  ]
  const model = buildClusterModel(buildClusterViews({ replication, ha: { nodeStates: { pve3: 'maintenance' } } }), NOW)
  expect(toPowerPlanCluster(model, (node) => node).replication).toEqual([
    { job: '100-0', node: 'pve1', lastSyncMs: (NOW_S - 90_000) * 1_000, failing: false },
  ])
})

const haOf = (ha: NonNullable<TestClusterSpec['ha']>) =>
  toPowerPlanCluster(buildClusterModel(buildClusterViews({ ha }), NOW), (node) => node).ha
const holds = (node: string) => ({ ...lrm(node, 'active'), watchdog: 'active' as const })

it('HA counts as released once no LRM holds a watchdog, whatever it manages', () => {
  const lrms = [holds('pve1'), lrm('pve2'), lrm('pve3')]
  const services = [{ sid: 'vm:100', node: 'pve1', state: 'ignored', requestState: 'ignored' }]
  expect(haOf({ lrms, services })).toMatchObject({ quiet: false, holding: ['pve1'], services: [], way: 'ignore' })
  expect(haOf({ lrms, armed: 'disarmed' })).toMatchObject({ quiet: false, disarmed: true })
  expect(haOf({ services })).toMatchObject({ quiet: true, holding: [] })
  expect(haOf({ armed: 'disarmed' })).toMatchObject({ quiet: true, way: 'disarm' })
  expect(haOf({ services: [{ sid: 'vm:100', node: 'pve1', state: 'started' }] })).toMatchObject({ quiet: false })
})

// These are all the states of `$valid_service_states` in PVE/HA/Manager.pm.
it.each([
  ...['stopped', 'request_stop', 'request_start', 'request_start_balance', 'started', 'freeze'].map(
    (state) => [state, { quiet: false, moving: false, failed: [] }] as const,
  ),
  ...['fence', 'recovery', 'migrate', 'relocate'].map(
    (state) => [state, { quiet: false, moving: true, failed: [] }] as const,
  ),
  ['error', { quiet: true, moving: false, failed: [{ sid: 'vm:100', node: 'pve1' }] }] as const,
])('the plan classifies an HA service in the state %s, whether or not HA can be disarmed', (state, expected) => {
  const services = [{ sid: 'vm:100', node: 'pve1', state }]
  expect(haOf({ services })).toMatchObject({ ...expected, way: 'ignore' })
  expect(haOf({ services, armed: 'armed' })).toMatchObject({ ...expected, way: 'disarm' })
  expect(haOf({ services, lrms: [holds('pve1')] }).quiet).toBe(false)
})

it('a frozen HA keeps control of its guests until each of them is ignored', () => {
  const frozen = (state: string) => {
    const services = [{ sid: 'vm:100', node: 'pve1', state, requestState: state === 'ignored' ? state : 'started' }]
    const model = buildClusterModel(buildClusterViews({ ha: { armed: 'disarmed', services } }), NOW)
    const ha = model.ha && { ...model.ha, value: { ...model.ha.value, resourceMode: 'freeze' } }
    return toPowerPlanCluster({ ...model, ha }, (node) => node).ha
  }
  expect(frozen('freeze')).toMatchObject({
    quiet: false,
    way: 'ignore',
    services: [{ sid: 'vm:100', request: 'started' }],
  })
  expect(frozen('ignored')).toMatchObject({ quiet: true, services: [] })
})

it('an LRM holds no watchdog if its status is stale on an online node, or if its node is offline', () => {
  const unresponsive = { ...holds('pve1'), dead: true, watchdog: 'unknown' as const }
  expect(haOf({ lrms: [{ ...unresponsive, timestampS: NOW_S - 60 }] }).holding).toEqual(['pve1'])
  expect(haOf({ lrms: [{ ...unresponsive, timestampS: NOW_S - 900 }] }).holding).toEqual([])
  expect(haOf({ lrms: [holds('pve9')] }).holding).toEqual([])
})

it('a node counts as unfenced only once it has run for two minutes in a cluster without quorum', () => {
  const listUnfenced = (haAgeS: number, specs: TestClusterSpec['specs']) => {
    const model = buildClusterModel(buildClusterViews({ specs }), NOW)
    const ha = buildClusterModel(buildClusterViews(), NOW).ha
    return toPowerPlanCluster({ ...model, ha: ha && { ...ha, ageMs: haAgeS * 1_000 } }, (node) => node).ha.unfenced
  }
  const alone = { pve1: { noReply: true }, pve2: { sees: ['pve2'] }, pve3: { noReply: true } }
  expect(listUnfenced(120, alone)).toEqual(['pve2'])
  expect(listUnfenced(119, alone)).toEqual([])
  expect(listUnfenced(600, { ...alone, pve2: { sees: ['pve2'], ageS: 600 } })).toEqual([])
  expect(listUnfenced(600, { pve2: { sees: ['pve2'] } })).toEqual([])
})

it('Ceph’s flags are read from its health checks, regardless of who set them', () => {
  const ceph = (...checks: string[]) => {
    const view = { ceph: { at: NOW, value: { health: 'HEALTH_WARN' as const, checks } } }
    return toPowerPlanCluster(buildClusterModel(buildClusterViews({ view }), NOW), (node) => node)
  }
  expect(ceph('OSDMAP_FLAGS: noout,pauserd,pausewr flag(s) set').cephFlags).toEqual(['noout', 'pauserd', 'pausewr'])
  expect(ceph('OSD_DOWN: 1 osds down').cephFlags).toEqual([])
})

it('a node that is off keeps HA busy only while HA has a service to recover from it', () => {
  const busyWith = (node: string, state: string) =>
    haOf({ nodeStates: { pve3: 'unknown' }, services: [{ sid: 'vm:100', node, state }] }).busy
  expect(busyWith('pve1', 'started')).toBeUndefined()
  expect(busyWith('pve3', 'freeze')).toBeUndefined()
  expect(busyWith('pve3', 'started')).toContain('pve3 is not responding')
})

it.each([
  [{}, 'aptupdate', 'root-or-token'],
  [{ endS: NOW_S - 1, status: 'OK' }, 'vzdump', undefined],
  [{}, 'vzdump', 'root-or-token'],
  [{ by: 'anna@pve' }, 'vzdump', 'login'],
  [{ by: 'nut@pve!script' }, 'aptupdate', 'root-or-token'],
  [{ by: 'watchdog@pve!main' }, 'aptupdate', 'unknown'],
])('a shutdown with %j during %s has the origin %s', (fields, type, expected) => {
  const tasks = [task(type, 'pve1'), task('qmshutdown', 'pve1', '100', fields)]
  const views = { ...buildClusterViews({ guests: [guest(100, 'pve1')], tasks }), authId: 'watchdog@pve!main' }
  const { guests } = toPowerPlanCluster(buildClusterModel(views, NOW), (node) => node)
  expect(guests[0].stopRequest?.origin).toBe(expected)
})

it('a shutdown by root during a backup is no request of a person while the guest is locked', () => {
  const tasks = [task('vzdump', 'pve1'), task('qmshutdown', 'pve1', '100')]
  const model = buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1', { lock: 'backup' })], tasks }), NOW)
  expect(toPowerPlanCluster(model, (node) => node).guests[0].stopRequest).toBeUndefined()
})
