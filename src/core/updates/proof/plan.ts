import { holdsOn } from '../../actions/holds.ts'
import type { Hold } from '../../codes.ts'
import { VERIFICATION_OFF_TIME_MS } from '../../orders/switch-order.ts'
import { durationText, list } from '../../phrase.ts'
import { hostOf } from '../../power/arbiter.ts'
import { arePrimaryOutletsProven, primaryOutletsOf } from '../../queries/proofs.ts'
import type { ProofKind, ProofOptions, ProofProgress } from '../../state/features/proofs.ts'
import type { ObservationRequest, UpdateObservation } from '../../state/features/update-observation.ts'
import type { HostUpdate, Placement, UpdateRun, UpdatesPolicy } from '../../state/features/updates.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { State } from '../../state/types.ts'
import { type At, later } from '../../time.ts'
import { clusterBlockers, serviceBlockers, stopIf, updateStartBlockers } from '../checks.ts'
import { type InspectedHostContext, inspectedHostContextOf } from '../host-context.ts'
import { placeGuests } from '../placement.ts'
import { guestsStartedByReboot } from '../steps/reboot.ts'
import { cutBlockers } from './checks.ts'
import { ACCEPT_RISK_ADVICE } from './cut.ts'
import { estimateCutMs, estimateMovesMs } from './estimate.ts'
import { hasMeters, LOAD_MS, LOAD_ROUNDS, LOAD_TEST_MS } from './load.ts'

/** What a test would do if it started now. The test can start only if `objections` is empty. */
export type ProofPlan = {
  readonly kind: ProofKind
  readonly host: string
  readonly objections: readonly Hold[]
  readonly warnings: readonly string[]
  readonly guests: readonly Placement[]
  readonly steps: readonly string[]
  readonly takesMs: number
}

export type ProofQuestion = {
  readonly state: State
  readonly policy: UpdatesPolicy
  /** A new run that contains only the host under test. */
  readonly run: UpdateRun
  readonly options: ProofOptions
  readonly observation: UpdateObservation
  readonly now: At
}

/** These alerts are resolved by running a test, so they must not block one. */
const ALERTS_RESOLVED_BY_TEST = ['OutletMappingSuspect', 'OutletNameMismatch']

const drains = ({ drain, byLoad }: ProofOptions) => drain === true || byLoad !== true

export function observationForProof(run: UpdateRun, options: ProofOptions): ObservationRequest {
  return run.hosts.map(({ host, cluster }) => ({ host, cluster, mobility: drains(options) }))
}

/** Plans a test. The result includes the run that carries out the test only if there are no objections. */
export function planProof(question: ProofQuestion): { readonly plan: ProofPlan; readonly run?: UpdateRun } {
  const { state, policy, run, options, observation, now } = question
  const update = run.hosts[0] as HostUpdate
  const host = hostOf(state, update.host) as HostPolicy
  const kind = options.byLoad ? 'load-test' : 'recovery-test'
  const seen = inspectedHostContextOf(state, observation, update)
  const about = { kind, host: host.name, warnings: [], guests: [], steps: [], takesMs: 0 } as const
  if (!seen.ok) return { plan: { ...about, objections: [{ code: seen.code, sentence: seen.sentence }] } }
  const { context } = seen
  const cuts = kind === 'recovery-test'
  const placed = drains(options) ? placeGuests(policy, context, cuts) : { placements: [], objections: [] }
  const isProven = cuts && arePrimaryOutletsProven(state, host)
  const loads = !isProven && hasMeters(state, host)
  const objections = withoutRepeats([
    holdsOn(state, 'proof-order', { host: host.name }, now),
    isProven || loads ? [] : missingEvidence(host, options),
    cuts ? cutBlockers(state, host, context, placed.placements, now) : [],
    drains(options) ? drainBlockers(question, context) : [],
    placed.objections,
  ])
  const movesMs = drains(options) ? 2 * estimateMovesMs(context.site, placed.placements) : 0
  const takesMs = movesMs + (loads ? LOAD_TEST_MS : 0) + (cuts ? estimateCutMs(state, host.name) : 0)
  const proof: ProofProgress = {
    kind,
    outlets: primaryOutletsOf(host),
    mappingHash: host.mappingHash,
    expectedEndAt: later(now, takesMs),
    acceptsRisk: options.acceptRisk,
    evidence: isProven ? 'proven' : loads ? undefined : 'accepted',
    load: loads ? { pulses: 0, samples: [] } : undefined,
    times: {},
  }
  const plan = {
    ...about,
    objections,
    warnings: cuts ? warningsOf(proof, context) : [],
    guests: placed.placements,
    steps: describeSteps(proof, options, host, context),
    takesMs,
  }
  if (objections.length > 0) return { plan }
  return { plan, run: { ...run, isProof: true, surveyed: true, hosts: [firstStepOf(question, context, proof)] } }
}

/**
 * Returns the host's initial entry in the run. The run starts after the steps in which an older version of the watchdog
 * would check for packages, and `work` tells such a version that there is nothing to install. A load test without a
 * drain does not take the host out of service, so it starts at the `observing` step.
 */
function firstStepOf({ run, options, now }: ProofQuestion, context: InspectedHostContext, proof: ProofProgress) {
  const rebootReasons = proof.kind === 'recovery-test' ? ['a power cut'] : []
  const work = { at: now, packages: 0, rebootReasons, restartsCluster: false }
  const update: HostUpdate = { ...(run.hosts[0] as HostUpdate), step: 'observing', proof, work }
  if (!drains(options)) return update
  const storages = context.node.storages.map(({ storage }) => storage)
  return { ...update, step: 'entering-maintenance', startedAt: now, storages } as const
}

function drainBlockers({ state, policy, now }: ProofQuestion, context: InspectedHostContext): Hold[] {
  const alerts = context.alerts.filter((name) => !ALERTS_RESOLVED_BY_TEST.includes(name))
  return [
    ...clusterBlockers(state, context, now),
    ...updateStartBlockers(state, policy, { ...context, alerts }, now),
    ...serviceBlockers(context),
  ]
}

function missingEvidence(host: HostPolicy, { byLoad, acceptRisk }: ProofOptions): Hold[] {
  const outlets = list(primaryOutletsOf(host))
  if (outlets === '') return [{ code: 'unmapped', sentence: `No power device is configured for ${host.name}.` }]
  if (byLoad)
    return [{ code: 'no-meter', sentence: `Outlet ${outlets} has no power meter, so it cannot be load-tested.` }]
  const sentence = `Outlet ${outlets} has never been verified to power ${host.name}, and has no power meter for a load test. ${ACCEPT_RISK_ADVICE}`
  return stopIf(acceptRisk !== true, 'outlet-unproven', sentence)
}

/**
 * Flattens groups of objections, and drops any whose code appears in an earlier group. The guards and the update checks
 * often report the same problem.
 */
function withoutRepeats(groups: readonly (readonly Hold[])[]): Hold[] {
  return groups.flatMap((group, at) =>
    group.filter(({ code }) => !groups.slice(0, at).some((earlier) => earlier.some((each) => each.code === code))),
  )
}

function warningsOf({ evidence, acceptsRisk, outlets }: ProofProgress, context: InspectedHostContext): string[] {
  const risk = `outlet ${list(outlets)} will be turned off without any evidence that it powers ${context.host}. Another machine may lose power.`
  return [
    ...(evidence === 'accepted' && acceptsRisk ? [`Because you accepted the risk, ${risk}`] : []),
    ...(evidence === undefined && acceptsRisk ? [`If the load test is inconclusive, ${risk}`] : []),
    ...guestsStartedByReboot(context).map(
      ({ name }) => `${name} is stopped but has onboot set, so it will start at boot and then be shut down again.`,
    ),
  ]
}

function describeSteps(
  { kind, outlets, load }: ProofProgress,
  options: ProofOptions,
  { name, bootGraceMs }: HostPolicy,
  { site }: InspectedHostContext,
): string[] {
  const outlet = `outlet ${list(outlets)}`
  const cuts = kind === 'recovery-test'
  const noout = cuts && site.ceph?.noout === false
  const steps: [isNeeded: boolean, what: string][] = [
    [drains(options), `${site.ha.inUse ? `Put ${name} into HA maintenance, and move its` : 'Move the'} guests away.`],
    [
      load !== undefined,
      `Put CPU load on ${name} ${LOAD_ROUNDS} times for ${durationText(LOAD_MS)}, and check that the power draw rises only on ${outlet}.`,
    ],
    [cuts && site.ha.inUse, `Wait until HA has released its watchdog on ${name}.`],
    [cuts, noout ? 'Set Ceph’s noout flag, and sync the file systems.' : 'Sync the file systems.'],
    [
      cuts,
      `Turn ${outlet} off for ${durationText(VERIFICATION_OFF_TIME_MS)}. If another host goes down, turn the outlet back on immediately.`,
    ],
    [cuts, `Give ${name} ${durationText(bootGraceMs)} to boot, and wait for quorum and storage.`],
    [drains(options), `Move the guests back${noout ? ', and clear noout' : ''}.`],
  ]
  return steps.flatMap(([isNeeded, what]) => (isNeeded ? [what] : []))
}
