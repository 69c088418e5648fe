import { updateBuiltInAlerts } from './alerts/own/update-alerts.ts'
import { recordWitnesses } from './evidence/guest-replies.ts'
import {
  discardEvidenceAfterStall,
  filterFreshEvidence,
  groupEvidence,
  observeRound,
  recordExtraProbeResults,
} from './evidence/observe.ts'
import { forgetUnconfigured } from './forget.ts'
import { formatCount } from './format.ts'
import { stepGuestRepairs } from './guests/start/repairs.ts'
import { advanceOperations } from './operations/advance.ts'
import { renewFinalProbe } from './operations/final-probe.ts'
import { applyProbesToOperations } from './operations/mapping.ts'
import { handleCommandResult } from './operations/results.ts'
import { handleOperatorRequest } from './orders/handle-order.ts'
import { arbitratePowerRequests } from './power/arbiter.ts'
import { detectContradictedOutlets } from './power/contradicted-outlets.ts'
import { reportOutletConflicts } from './power/outlet-conflicts.ts'
import { observeDevice, observeDeviceFailure } from './power/outlets.ts'
import { recordPresence } from './power/presence/record.ts'
import { expireRequests } from './power/requests.ts'
import { recordBasis } from './recovery/basis.ts'
import { recordClusterViews } from './recovery/cluster-views.ts'
import { recoverHosts } from './recovery/recover.ts'
import { handleLateBreadcrumbs, prepareToStop, resumeAfterRestart } from './restart.ts'
import { stepServiceRepairs } from './services/repairs.ts'
import { recordMacAddresses, startHosts } from './start/start.ts'
import { Draft } from './state/draft.ts'
import { getClusterFeeds, getRoundState } from './state/initial.ts'
import type { Decision, Input, State } from './state/types.ts'
import type { Instant } from './time.ts'
import { recordUpsReadings } from './ups/battery/units.ts'
import { withLastKnownRunningGuests } from './ups/guests/progress.ts'
import { recordPowerFailureAtStop, stepPowerFailurePlan } from './ups/step.ts'
import { recordShutdownTasks } from './ups/timing/measured-durations.ts'

/**
 * An optional step of `decide`. The caller injects it, so that the code for a feature is loaded only if that feature is
 * configured.
 */
export type DecisionStep = (draft: Draft, input: Input) => void

/**
 * Processes one input and returns the resulting state changes, events and effects. The caller runs the effects after it
 * has committed the changes.
 *
 * The function is synchronous and deterministic. Its steps run in a fixed order, and each step sees the changes made by
 * the earlier ones.
 */
export function decide(state: State, input: Input, now: Instant, stepUpdates?: DecisionStep): Decision {
  const draft = new Draft(state, now)
  if (input.kind !== 'started') discardEvidenceAfterStall(draft)
  recordInput(draft, input)
  recordPresence(draft, state, input)
  detectContradictedOutlets(draft, state)
  startHosts(draft)
  if (!getRoundState(draft.state).stopping) stepPowerFailurePlan(draft, input)
  stepUpdates?.(draft, input)
  expireRequests(draft)
  if (!getRoundState(draft.state).stopping) {
    stepGuestRepairs(draft, input)
    stepServiceRepairs(draft, input)
    recoverHosts(draft)
    arbitratePowerRequests(draft)
  }
  advanceOperations(draft, state.operations)
  recordBasis(draft)
  updateBuiltInAlerts(draft, state, input)
  return draft.toDecision()
}

/** Records an input in the state. It is called by both `decide` and `decideAsNonLeader`. */
export function recordInput(draft: Draft, input: Input): void {
  switch (input.kind) {
    case 'started':
      return resumeAfterRestart(draft, input)
    case 'marks-found':
      return handleLateBreadcrumbs(draft, input.breadcrumbs)
    case 'configured':
      return applyNewConfiguration(draft, input.readdressedHosts ?? [])
    case 'round': {
      const { byHost, fromGuests } = groupEvidence(filterFreshEvidence(draft, input.evidence))
      observeRound(draft, input.round, byHost, fromGuests)
      return applyProbesToOperations(draft, byHost, fromGuests)
    }
    case 'probed': {
      const { byHost, fromGuests } = groupEvidence(filterFreshEvidence(draft, input.evidence))
      recordExtraProbeResults(draft, byHost, fromGuests)
      return applyProbesToOperations(draft, byHost, fromGuests)
    }
    case 'device-read':
      return observeDevice(draft, input)
    case 'device-failed':
      return observeDeviceFailure(draft, input.device, input.code, input.sentence)
    case 'devices-looked-at':
      for (const pollResult of input.devicePolls) recordInput(draft, pollResult)
      return
    case 'cut-announced':
      return renewFinalProbe(draft, input.operation)
    case 'command-result':
      return handleCommandResult(draft, input.command, input.result)
    case 'operator':
      return handleOperatorRequest(draft, input.order)
    case 'fed':
      return recordClusterViews(draft, input.feeds)
    case 'ups-read':
      return recordUpsReadings(draft, input.readings)
    case 'power-site':
      recordShutdownTasks(draft, input.site)
      return draft.put('powerSites', input.site.cluster, withLastKnownRunningGuests(input.site, draft.state))
    case 'logins-tested':
      return draft.put('feeds', 'feeds', {
        ...getClusterFeeds(draft.state),
        loginFailures: input.failures,
        key: 'feeds',
      })
    case 'macs-read':
      for (const { host, macs } of input.hosts) recordMacAddresses(draft, host, macs)
      return
    case 'witnesses-found':
      return recordWitnesses(draft, input)
    case 'rescue-read':
      return draft.updateHostRecord(input.host, { lacksNetworkRescue: input.isMissing || undefined })
    case 'service-changes':
      for (const { collection, key, value } of input.changes) draft.put(collection, key, value)
      return
    case 'store':
      return recordStoreHealth(draft, input.ok, input.sentence)
    case 'noted':
      return draft.report(input.code, input.sentence, {
        host: input.host,
        guest: input.guest,
        severity: input.severity,
        ...(input.facts && { facts: input.facts }),
      })
    case 'stopping':
      prepareToStop(draft)
      return recordPowerFailureAtStop(draft)
    // This input only produces alerts.
    case 'observed':
    // These inputs are handled by the update plan, the power failure plan and the repair of guests and services.
    case 'guests-lost':
    case 'guest-repair-order':
    case 'services-failed':
    case 'update-order':
    case 'update-observation':
    case 'timer-read':
    case 'action-result':
    // `pair` is handled by `decideWithMultipleInstances`. `wake` carries no data and only triggers a decision.
    case 'pair':
    case 'wake':
      return
  }
}

/**
 * Discards the probe results of hosts that were removed or whose address or probes changed. The engine has already
 * stored the new configuration in `draft.state.policy`.
 */
function applyNewConfiguration(draft: Draft, readdressedHostNames: readonly string[]): void {
  const names = new Set(draft.state.policy.hosts.map(({ name }) => name))
  for (const host of Object.keys(draft.state.liveHosts)) if (!names.has(host)) draft.put('liveHosts', host, undefined)
  for (const host of readdressedHostNames) draft.put('liveHosts', host, undefined)
  forgetUnconfigured(draft)
  draft.report(
    'configuration-loaded',
    `The configuration was loaded with ${formatCount(names.size, 'host')} in ${draft.state.policy.mode} mode.`,
    { facts: { mode: draft.state.policy.mode } },
  )
  reportOutletConflicts(draft)
}

function recordStoreHealth(draft: Draft, ok: boolean, message: string): void {
  if (getRoundState(draft.state).storeOk === ok) return
  draft.updateProbeRound({ storeOk: ok })
  draft.report(ok ? 'store-recovered' : 'store-unavailable', message)
}
