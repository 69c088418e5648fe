import { expect, test } from 'vitest'
import { allNodesIsolated, allViewsStale } from '../../../test/support/core/cluster/fixtures.ts'
import {
  ago,
  buildClusterViews,
  buildGuestConfig,
  guest,
  NOW,
  storage,
  type TestClusterSpec,
  timedReading,
} from '../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../cluster/model.ts'
import { type GuestMonitorState, INITIAL_GUEST_MONITOR_STATE } from '../state/features/guests.ts'
import { recordAgentPing, recordSample } from './activity.ts'
import { collectResetEvidence, decideRecovery, findClusterResetBlocker } from './recover.ts'

const policy = {
  afterMs: 300_000,
  bootGraceMs: 600_000,
  maxResetsPerOutage: 2,
  maxResetsPerDay: 4,
  clearAfterHealthyMs: 0,
}

const still = (seconds: number, misses: number): GuestMonitorState => ({
  record: { ...INITIAL_GUEST_MONITOR_STATE.record, run: { agentAnswered: true } },
  observations: {
    sample: { vmid: 100, state: 'running', uptimeS: 9_000, activityBytes: 0 },
    inactiveSince: ago(seconds),
    misses,
    areProbesDown: true,
  },
})

function decided(spec: TestClusterSpec, own = still(300, 3), other = INITIAL_GUEST_MONITOR_STATE): string {
  const storages = [storage('pve1', 'local'), storage('pve1', 'nas', { status: 'unknown' })]
  const guests = [guest(100, 'pve1'), guest(101, 'pve2')]
  const model = buildClusterModel(buildClusterViews({ guests, storages, ...needing('local'), ...spec }), NOW)
  const guestStates = new Map(Object.entries({ 'qemu/100': own, 'qemu/101': other }))
  const evidence = collectResetEvidence({ guest: model.guests[0]!, model, guestStates, policy, now: NOW })
  const decision = decideRecovery(evidence, undefined)
  return decision.action === 'hold' ? decision.hold.code : decision.action
}

const needing = (...storages: string[]) => ({ configs: { 'qemu/100': buildGuestConfig({ storages }) } })
const inHa = (state: string) => ({ ha: { services: [{ sid: 'vm:100', node: 'pve1', state }] } })

test.each<[string, string, TestClusterSpec]>([
  ['a storage that it does not use is inactive', 'reset', {}],
  ['one of its storages is inactive', 'storage', needing('local', 'nas')],
  ['its storage is not listed', 'storage', needing('hidden')],
  [
    'Ceph cannot serve data',
    'storage',
    { view: { ceph: timedReading({ health: 'HEALTH_WARN', checks: ['PG_AVAILABILITY'] }) } },
  ],
  [
    'Ceph has slow operations',
    'storage',
    { view: { ceph: timedReading({ health: 'HEALTH_WARN', checks: ['SLOW_OPS'] }) } },
  ],
  ['HA keeps it started', 'reset', inHa('started')],
  ['HA migrates it', 'ha-busy', inHa('migrate')],
  ['its node is in HA maintenance', 'maintenance', { ha: { maintenanceWanted: ['pve1'] } }],
  ['no node has quorum', 'cluster-unknown', { specs: allNodesIsolated }],
  ['all views are old', 'cluster-unknown', { specs: allViewsStale }],
  ['the tasks are unknown', 'cluster-unknown', { view: { tasks: undefined } }],
])('the decision for a hung VM when %s is %s', (_, decision, spec) => {
  expect(decided(spec)).toBe(decision)
})

test('a VM counts as hung only after both the configured time and three missed pings', () => {
  expect([decided({}, still(299, 9)), decided({}, still(900, 2))]).toEqual(['nothing', 'nothing'])
})

test('a VM on another node that stalled at the same time counts as hung before it is pinged, but an idle one does not', () => {
  expect([decided({}, undefined, still(270, 0)), decided({}, undefined, still(90, 0))]).toEqual([
    'several-hang',
    'reset',
  ])
})

test('an untrusted view, an unknown run state and unknown storages each hold a reset back', () => {
  const model = buildClusterModel(
    buildClusterViews({ guests: [guest(100, 'pve1')], storages: [storage('pve1', 'local')] }),
    NOW,
  )
  const vm = { ...model.guests[0]!, needs: ['local'] }
  expect(findClusterResetBlocker(vm, model)).toBeUndefined()
  expect(findClusterResetBlocker(vm, { ...model, trusted: false })?.code).toBe('cluster-unknown')
  expect(findClusterResetBlocker({ ...vm, running: undefined }, model)?.code).toBe('cluster-unknown')
  expect(findClusterResetBlocker({ ...vm, needs: undefined }, { ...model, storages: [] })?.code).toBe('storage')
})

test('after a gap between two samples the signs of a hang are collected anew', () => {
  const { record, observations } = still(300, 3)
  const missesAfter = (seconds: number) =>
    recordSample(
      { record, observations: { ...observations, sampledAt: ago(seconds) } },
      observations.sample!,
      NOW,
      90_000,
    ).observations.misses
  expect([missesAfter(90), missesAfter(91)]).toEqual([3, undefined])
})

test('the budget of an outage comes back only after the VM has been healthy for long enough', () => {
  const record = { ...INITIAL_GUEST_MONITOR_STATE.record, outageResets: 2 }
  const patient = { ...policy, clearAfterHealthyMs: 60_000 }
  const spentAfter = (seconds: number) =>
    recordAgentPing({ record, observations: { healthySince: ago(seconds) } }, true, patient, NOW).record.outageResets
  expect([spentAfter(59), spentAfter(60)]).toEqual([2, 0])
})
