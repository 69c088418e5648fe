import { listActiveHolds } from '../../actions/holds.ts'
import { type AlertNames, isAlert } from '../../alert-catalog/names.ts'
import type { Hold } from '../../codes.ts'
import { formatDurationText, formatList } from '../../format.ts'
import { VERIFICATION_OFF_TIME_MS } from '../../orders/switch-order.ts'
import { findHostPolicy } from '../../power/arbiter.ts'
import { arePrimaryOutletsProven, getPrimaryOutletKeys } from '../../queries/proofs.ts'
import type { OutletTestKind, OutletTestOptions, OutletTestProgress } from '../../state/features/proofs.ts'
import type { ObservationRequest, UpdateObservation } from '../../state/features/update-observation.ts'
import type { HostUpdate, Placement, UpdateRun, UpdatesPolicy } from '../../state/features/updates.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import { addMs, type Instant } from '../../time.ts'
import { clusterBlockers, permanentBlockerIf, serviceBlockers, updateStartBlockers } from '../checks.ts'
import { buildInspectedHostContext, type InspectedHostContext } from '../host-context.ts'
import { placeGuests } from '../placement.ts'
import { listStoppedAutostartGuests } from '../steps/reboot.ts'
import { powerCutBlockers, timerTestBlockers } from './checks.ts'
import { ACCEPT_RISK_ADVICE } from './cut.ts'
import { estimateGuestMovesMs, estimatePowerCutMs } from './estimate.ts'
import { hasMeters, LOAD_PULSE_MS, LOAD_TEST_MS, LOAD_TEST_ROUNDS } from './load.ts'
import { isLoneNode, placeLoneGuests, TIMER_RISK } from './timer.ts'

/** The forecast of an outlet test that starts now. The test can start only if `objections` is empty. */
export type OutletTestPlan = {
  readonly kind: OutletTestKind
  readonly host: string
  readonly objections: readonly Hold[]
  readonly warnings: readonly string[]
  readonly guests: readonly Placement[]
  readonly steps: readonly string[]
  readonly takesMs: number
}

export type OutletTestInput = {
  readonly state: State
  readonly policy: UpdatesPolicy
  /** A new run that contains only the host under test. */
  readonly run: UpdateRun
  readonly options: OutletTestOptions
  readonly observation: UpdateObservation
  readonly now: Instant
}

/** These alerts do not block an outlet test, because running the test is the way to resolve them. */
const ALERTS_RESOLVED_BY_TEST: AlertNames = ['OutletMappingSuspect', 'OutletNameMismatch']

const needsDrain = ({ drain, byLoad, timer }: OutletTestOptions) => drain === true || timer === true || byLoad !== true

export function buildTestObservationRequest(run: UpdateRun, options: OutletTestOptions): ObservationRequest {
  return run.hosts.map(({ host, cluster }) => ({ host, cluster, migrationConstraints: needsDrain(options) }))
}

/** Plans an outlet test. If nothing blocks the test, the result also includes the run that carries it out. */
export function planOutletTest(input: OutletTestInput): { readonly plan: OutletTestPlan; readonly run?: UpdateRun } {
  const { state, policy, run, options, observation, now } = input
  const update = run.hosts[0] as HostUpdate
  const host = findHostPolicy(state, update.host) as HostPolicy
  const kind = options.timer ? 'timer-test' : options.byLoad ? 'load-test' : 'recovery-test'
  const result = buildInspectedHostContext(state, observation, update)
  const emptyPlan = { kind, host: host.name, warnings: [], guests: [], steps: [], takesMs: 0 } as const
  if (!result.ok) return { plan: { ...emptyPlan, objections: [{ code: result.code, sentence: result.sentence }] } }
  const { context } = result
  if (kind === 'timer-test') return planTimerTest(input, host, context)
  const cutsPower = kind === 'recovery-test'
  const placementResult = needsDrain(options)
    ? placeGuests(policy, context, cutsPower)
    : { placements: [], objections: [] }
  const isProven = cutsPower && arePrimaryOutletsProven(state, host)
  const runsLoadTest = !isProven && hasMeters(state, host)
  const objections = dedupeBlockers([
    listActiveHolds(state, needsDrain(options) ? 'proof-order' : 'load-test', { host: host.name }, now),
    isProven || runsLoadTest ? [] : missingEvidenceBlockers(host, options),
    cutsPower ? powerCutBlockers(state, host, context, placementResult.placements, now) : [],
    needsDrain(options) ? drainBlockers(input, context) : [],
    placementResult.objections,
  ])
  const movesMs = needsDrain(options) ? 2 * estimateGuestMovesMs(context.clusterState, placementResult.placements) : 0
  const takesMs = movesMs + (runsLoadTest ? LOAD_TEST_MS : 0) + (cutsPower ? estimatePowerCutMs(state, host.name) : 0)
  const proof: OutletTestProgress = {
    kind,
    outlets: getPrimaryOutletKeys(host),
    mappingHash: host.mappingHash,
    expectedEndAt: addMs(now, takesMs),
    acceptsRisk: options.acceptRisk,
    evidence: isProven ? 'proven' : runsLoadTest ? undefined : 'accepted',
    load: runsLoadTest ? { pulses: 0, samples: [] } : undefined,
    times: {},
  }
  const plan = {
    ...emptyPlan,
    objections,
    warnings: cutsPower ? listTestWarnings(proof, context) : [],
    guests: placementResult.placements,
    steps: describeSteps(proof, options, host, context),
    takesMs,
  }
  if (objections.length > 0) return { plan }
  return {
    plan,
    run: { ...run, kind, surveyed: true, hosts: [createInitialHostUpdate(input, context, proof)] },
  }
}

function planTimerTest(input: OutletTestInput, host: HostPolicy, context: InspectedHostContext) {
  const { state, policy, run, now } = input
  const { clusterState, facts } = context
  const { name } = host
  const isLone = isLoneNode(context)
  const { placements: guests, objections: unmovable } = isLone
    ? { placements: placeLoneGuests(context), objections: [] }
    : placeGuests(policy, context, true)
  const objections = dedupeBlockers([
    listActiveHolds(state, 'proof-order', { host: name }, now),
    timerTestBlockers(state, host, context, guests, now),
    drainBlockers(input, context),
    unmovable,
  ])
  const takesMs = 2 * (estimatePowerCutMs(state, name) + (isLone ? 0 : estimateGuestMovesMs(clusterState, guests)))
  const steps = [
    isLone ? 'Shut the guests down.' : 'Move the guests away, and wait until HA has released its watchdog.',
    `Enable ${facts.timer?.name}, make a kernel panic reboot ${name}, sync the disks and reboot.`,
    `Before HA or any guest starts, suspend watchdog-mux. The timer must reset ${name} within 30 s.`,
    `If it does not, ${name} reboots by itself and goes back to softdog.`,
    isLone ? 'Start the guests again.' : 'Move the guests back.',
  ]
  const warnings = [
    `With the timer, ${TIMER_RISK}.`,
    ...(context.runsWatchdog
      ? [`This watchdog may stop with ${name}. Afterwards, run \`proxmox-watchdog updates status\`.`]
      : []),
  ]
  const plan = { kind: 'timer-test', host: name, objections, warnings, guests, steps, takesMs } as const
  if (objections.length > 0) return { plan }
  const proof = { kind: plan.kind, outlets: [], expectedEndAt: addMs(now, takesMs), times: {} }
  const update = { ...createInitialHostUpdate(input, context, proof), ...(isLone && { step: 'rebooting' as const }) }
  return { plan, run: { ...run, kind: plan.kind, surveyed: true, hosts: [update] } satisfies UpdateRun }
}

/**
 * Returns the initial progress record of the host under test. A load test that does not drain the host starts at the
 * `observing` step.
 */
function createInitialHostUpdate(
  { run, options, now }: OutletTestInput,
  context: InspectedHostContext,
  proof: OutletTestProgress,
) {
  const update: HostUpdate = { ...(run.hosts[0] as HostUpdate), step: 'observing', proof }
  if (!needsDrain(options)) return update
  const storages = context.node.storages.map(({ storage }) => storage)
  return { ...update, step: 'entering-maintenance', startedAt: now, storages } as const
}

function drainBlockers({ state, policy, now }: OutletTestInput, context: InspectedHostContext): Hold[] {
  const alerts = context.alerts.filter(({ name }) => !isAlert(name, ...ALERTS_RESOLVED_BY_TEST))
  return [
    ...clusterBlockers(state, context, now),
    ...updateStartBlockers(state, policy, { ...context, alerts }, now),
    ...serviceBlockers(context),
  ]
}

function missingEvidenceBlockers(host: HostPolicy, { byLoad, acceptRisk }: OutletTestOptions): Hold[] {
  const outlets = formatList(getPrimaryOutletKeys(host))
  if (outlets === '') return [{ code: 'unmapped', sentence: `No power device is configured for ${host.name}.` }]
  if (byLoad)
    return [{ code: 'no-meter', sentence: `Outlet ${outlets} has no power meter, so it cannot be load-tested.` }]
  const sentence = `Outlet ${outlets} has never been verified to power ${host.name}, and has no power meter for a load test. ${ACCEPT_RISK_ADVICE}`
  return permanentBlockerIf(acceptRisk !== true, 'outlet-unproven', sentence)
}

/**
 * Merges several groups of blocking conditions into one list. A condition is dropped if an earlier group has one with
 * the same code. This is needed because the safety guards and the update checks often report the same problem.
 */
function dedupeBlockers(groups: readonly (readonly Hold[])[]): Hold[] {
  return groups.flatMap((group, index) =>
    group.filter(
      ({ code }) =>
        !groups.slice(0, index).some((earlierGroup) => earlierGroup.some((blocker) => blocker.code === code)),
    ),
  )
}

function listTestWarnings(
  { evidence, acceptsRisk, outlets }: OutletTestProgress,
  context: InspectedHostContext,
): string[] {
  const risk = `outlet ${formatList(outlets)} will be turned off without any evidence that it powers ${context.host}. Another machine may lose power.`
  return [
    ...(evidence === 'accepted' && acceptsRisk ? [`Because you accepted the risk, ${risk}`] : []),
    ...(evidence === undefined && acceptsRisk ? [`If the load test is inconclusive, ${risk}`] : []),
    ...listStoppedAutostartGuests(context).map(
      ({ name }) => `${name} is stopped but has onboot set, so it will start at boot and then be shut down again.`,
    ),
  ]
}

function describeSteps(
  { kind, outlets, load }: OutletTestProgress,
  options: OutletTestOptions,
  { name, bootGraceMs }: HostPolicy,
  { clusterState }: InspectedHostContext,
): string[] {
  const outlet = `outlet ${formatList(outlets)}`
  const cutsPower = kind === 'recovery-test'
  const setsNoout = cutsPower && clusterState.ceph?.noout === false
  const steps: [isNeeded: boolean, what: string][] = [
    [
      needsDrain(options),
      `${clusterState.ha.inUse ? `Put ${name} into HA maintenance, and move its` : 'Move the'} guests away.`,
    ],
    [
      load !== undefined,
      `Put CPU load on ${name} ${LOAD_TEST_ROUNDS} times for ${formatDurationText(LOAD_PULSE_MS)}, and check that the power draw rises only on ${outlet}.`,
    ],
    [cutsPower && clusterState.ha.inUse, `Wait until HA has released its watchdog on ${name}.`],
    [cutsPower, setsNoout ? 'Set Ceph’s noout flag, and sync the file systems.' : 'Sync the file systems.'],
    [
      cutsPower,
      `Turn ${outlet} off for ${formatDurationText(VERIFICATION_OFF_TIME_MS)}. If another host goes down, turn the outlet back on immediately.`,
    ],
    [cutsPower, `Give ${name} ${formatDurationText(bootGraceMs)} to boot, and wait for quorum and storage.`],
    [needsDrain(options), `Move the guests back${setsNoout ? ', and clear noout' : ''}.`],
  ]
  return steps.flatMap(([isNeeded, description]) => (isNeeded ? [description] : []))
}
