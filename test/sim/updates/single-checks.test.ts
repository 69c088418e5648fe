import { expect, test } from 'vitest'
import { activeUpdateRun, currentHost } from '../../../src/core/queries/active-update.ts'
import { Draft } from '../../../src/core/state/draft.ts'
import type { HostFacts } from '../../../src/core/state/features/update-host.ts'
import type { ClusterStateForUpdate, NodeForUpdate } from '../../../src/core/state/features/update-observation.ts'
import type { HostStep, UpdateRun } from '../../../src/core/state/features/updates.ts'
import { getRoundState } from '../../../src/core/state/initial.ts'
import type { Input, State } from '../../../src/core/state/types.ts'
import type { Instant } from '../../../src/core/time.ts'
import { stepUpdates } from '../../../src/core/updates/step.ts'
import { powerCyclingState } from '../../faces/situation.ts'
import { realCore } from '../core.ts'
import { UpdateNight } from './update-night.ts'

// In a story one fault trips several checks, so any one of them could be missing. These tests record a healthy update
// and replay single decisions of it, each with one fact changed.

type Moment = {
  readonly state: State
  readonly input: Extract<Input, { kind: 'update-observation' }>
  readonly now: Instant
}
type Change = (moment: Moment) => unknown

const moments: Moment[] = []
const recording: typeof realCore = {
  ...realCore,
  decide: (state, input, now, slice) => {
    if (input.kind === 'update-observation') moments.push({ state, input, now })
    return realCore.decide(state, input, now, slice)
  },
}
new UpdateNight(recording, { batteryWattHours: 100, updates: { windows: ['sunday 02:00-02:30'] } })
  .order('run', { only: ['pve1'], now: true })
  .finishes()

const runOf = (state: State) => Object.values(state.updateRuns).at(-1) as UpdateRun
const stepOf = (state: State) => currentHost(runOf(state))?.step

function replay({ state, input, now }: Omit<Moment, 'input'> & { input: Input }) {
  const draft = new Draft(state, now)
  stepUpdates(draft, input)
  const run = runOf(draft.state)
  const sent = draft
    .toDecision()
    .effects.flatMap((each) => (each.kind === 'update-action' ? [each.action.work.do] : []))
  return { sent, step: stepOf(draft.state), code: (run.paused ?? run.waiting)?.code, run }
}

const sends = (step: HostStep, work: string) => (each: Moment) =>
  stepOf(each.state) === step && replay(each).sent.some((sent) => sent === work)
const leaves = (step: HostStep) => (each: Moment) => stepOf(each.state) === step && replay(each).step !== step

const DECISIONS = {
  'the survey': (each: Moment) => !runOf(each.state).surveyed && replay(each).run.surveyed,
  'the start of a host': leaves('checking'),
  'entering maintenance': sends('entering-maintenance', 'maintenance'),
  'the upgrade': sends('upgrading', 'upgrade'),
  'the step after the upgrade': leaves('upgrading'),
  'the reboot': sends('rebooting', 'reboot'),
  'the end of the boot': leaves('booting'),
  'leaving maintenance': sends('leaving-maintenance', 'maintenance'),
}
type Decision = keyof typeof DECISIONS

/** Returns a copy of the moment at which the healthy update made that decision, with `change` applied. */
function changed(decision: Decision, change: Change): Moment {
  const found = moments.find(DECISIONS[decision])
  if (found === undefined) throw new Error(`The recorded update never came to ${decision}.`)
  const moment = structuredClone(found)
  change(moment)
  return moment
}

const siteOf = ({ input }: Moment) => input.observation.clusterStates.main!
const site = (facts: Partial<ClusterStateForUpdate>) => (at: Moment) => Object.assign(siteOf(at), facts)
const node = (facts: Partial<NodeForUpdate>, names = ['pve2']) => {
  return (at: Moment) => siteOf(at).nodes.map((each) => names.includes(each.node) && Object.assign(each, facts))
}
const inside = (facts: Partial<HostFacts>) => (at: Moment) => {
  const { inspection } = at.input.observation.hosts.pve1!
  return inspection.ok && Object.assign(inspection.facts, facts)
}
const supply = (supply: string) => (at: Moment) => Object.assign(at.state.upsUnits.rack!, { supply })
const withoutCharge = (stored: (at: Moment) => object) => (at: Moment) => {
  Object.assign(at.state.liveUps.rack!.heard!, { chargePercent: undefined })
  Object.assign(at.state.upsUnits.rack!, stored(at))
}
const switching = (target: string) => (at: Moment) =>
  Object.assign(at.state.operations, { cycle: { ...Object.values(powerCyclingState().operations)[0], target } })
const NO_MODULE = { code: 'dkms', blocks: 'reboot', sentence: 'A module is missing.' } as const

const IN_THE_CLUSTER: [string, string, Change][] = [
  ['the power of another node is being switched', 'cycle-in-flight', switching('pve2')],
  ['the power of the host itself is being switched', 'cycle-in-flight', switching('pve1')],
  ['a node has missed a probe', 'node-offline', ({ state }) => Object.assign(state.liveHosts.pve2!, { failures: 1 })],
  ['a node is offline', 'node-offline', node({ online: false })],
  ['a node is shutting down', 'node-stopping', node({ stopping: true })],
  ['another node is in maintenance', 'maintenance', node({ inMaintenance: true })],
  ['the nodes disagree', 'split-brain-risk', site({ uncertaintyReason: 'pve2 does not see pve3.' })],
  ['HA is busy', 'ha-transition', (at) => Object.assign(siteOf(at).ha, { busy: 'HA is fencing pve3.' })],
  ['Ceph is not healthy', 'ceph', site({ ceph: { noout: true, failingChecks: ['OSD_DOWN'] } })],
  ['the state of the UPS is unknown', 'ups-unknown', supply('unknown')],
  ['the UPS has just gone on battery', 'ups-on-battery', supply('battery')],
  [
    'etcd does not confirm the leader',
    'not-leader',
    ({ state }) => Object.assign(getRoundState(state), { pair: { refusal: 'etcd is not responding.' } }),
  ],
]

test.each<[Decision, string, string, Change]>([
  ...(['the start of a host', 'entering maintenance', 'the upgrade', 'the reboot'] as const).flatMap((decision) =>
    IN_THE_CLUSTER.map((row): [Decision, string, string, Change] => [decision, ...row]),
  ),
  ['the start of a host', 'the token lacks a privilege', 'privileges', site({ missingPrivileges: ['VM.Migrate'] })],
  [
    'the start of a host',
    'the UPS has stopped reporting its charge',
    'ups-charge',
    withoutCharge(() => ({ tells: ['charge'] })),
  ],
  [
    'the start of a host',
    'a UPS that never reports its charge may be recharging',
    'ups-charge',
    withoutCharge(({ now }) => ({ tells: [], restoredAt: now })),
  ],
  ['the start of a host', 'apt is running', 'packages-busy', inside({ packagesBusy: true })],
  ['the start of a host', 'a service is down', 'services', inside({ servicesDown: ['pve-cluster'] })],
  [
    'the survey',
    'the simulated upgrade shows a problem',
    'dkms',
    ({ input }) => {
      const { upgradeCheck } = input.observation.hosts.pve1!
      return upgradeCheck?.ok && Object.assign(upgradeCheck.pending, { problems: [NO_MODULE] })
    },
  ],
  ['the upgrade', 'apt is running', 'packages-busy', inside({ packagesBusy: true })],
  ['the step after the upgrade', 'the new kernel lacks a module', 'dkms', inside({ problems: [NO_MODULE] })],
  ['the step after the upgrade', 'a service is down', 'services', inside({ servicesDown: ['pve-cluster'] })],
  ['the reboot', 'apt is running', 'packages-busy', inside({ packagesBusy: true })],
  ['the reboot', 'the new kernel lacks a module', 'dkms', inside({ problems: [NO_MODULE] })],
  ['the end of the boot', 'the host sees no other node', 'not-member', node({ online: false }, ['pve2', 'pve3'])],
  ['leaving maintenance', 'the host is offline', 'node-offline', node({ online: false }, ['pve1'])],
])('%s is held back while %s', (decision, _, code, change) => {
  const moment = changed(decision, change)
  expect(replay(moment)).toMatchObject({ sent: [], step: stepOf(moment.state), code })
})

test('a host is not begun if the window has closed during its check', () => {
  const moment = changed('the start of a host', ({ state, input }) => {
    Object.assign(runOf(state), { ignoresWindows: false })
    Object.assign(input.observation, { minuteOfWeek: 0 })
  })
  expect(replay(moment)).toMatchObject({ sent: [], step: 'pending' })
})

test.each<[string, Change]>([
  ['the watchdog is stopping', ({ state }) => Object.assign(getRoundState(state), { stopping: true })],
  ['the observation was made for another run', ({ input }) => Object.assign(input, { run: 'another' })],
])('no reboot is sent if %s', (_, change) => {
  expect(replay(changed('the reboot', change))).toMatchObject({ sent: [], step: 'rebooting' })
})

test('the late result of another action is not taken for the result of the reboot', () => {
  const { state, input, now } = changed('the reboot', () => {})
  const draft = new Draft(state, now)
  stepUpdates(draft, input)
  const resultAfter = (action: string) => {
    const input = { kind: 'action-result', action, result: { outcome: 'done' } } as Input
    return replay({ state: draft.state, input, now }).run.lastAction?.result?.outcome
  }
  expect([resultAfter('another'), resultAfter(activeUpdateRun(draft.state)!.lastAction!.id)]).toEqual([
    undefined,
    'done',
  ])
})

test('a UPS that never reports its charge holds nothing back after a long time on mains', () => {
  const moment = changed(
    'the start of a host',
    withoutCharge(() => ({ tells: [], restoredAt: undefined })),
  )
  expect(replay(moment).code).toBeUndefined()
})
