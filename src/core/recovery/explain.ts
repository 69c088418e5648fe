import type { GuardCode } from '../codes.ts'
import { formatCount, formatDurationText } from '../format.ts'
import { evaluateAllGuards, listPowerCutHolds } from '../guards/evaluate.ts'
import type { UnresponsiveHostLookup } from '../guards/guard.ts'
import { adviseOnOwnHost, formatReasons } from '../guards/remedies.ts'
import { createUnresponsiveHostLookup } from '../guards/storm.ts'
import { offPeriodEnd } from '../operations/off-period.ts'
import { findHostPolicy, findTargetOperation, formatOutletSubject } from '../power/arbiter.ts'
import type { Evidence, Verdict } from '../state/features/evidence.ts'
import { formatOutletList, type PowerOperation } from '../state/features/power.ts'
import { getHostRecord, getRoundState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { LiveHostState, State } from '../state/types.ts'
import { addMs, elapsedMs, type Instant } from '../time.ts'

export const HEALTHY_HOST_NEXT_STEP = 'No action is needed: the host is healthy.'

/**
 * An explanation of a host's state, including its probe results, the results of the safety guards, and the next action.
 */
export type Explanation = {
  readonly host: string
  readonly verdict: Verdict
  readonly sentence: string
  readonly evidence: readonly Evidence[]
  readonly guards: readonly { readonly code: GuardCode; readonly holds: boolean; readonly sentence: string }[]
  readonly next: { readonly sentence: string; readonly at?: Instant }
}

/**
 * Caches the unresponsive hosts per `State`, so that they are not recomputed for each host that is explained. Entries
 * stay valid, because a `State` is immutable once the decision that produced it has finished.
 */
const unresponsiveCache = new WeakMap<State, UnresponsiveHostLookup>()

/**
 * Returns a cached lookup of the unresponsive hosts in `state`. Do not call it during a decision, because the draft
 * state is modified in place and the cache would become stale.
 */
export function cachedUnresponsiveHosts(state: State): UnresponsiveHostLookup {
  return unresponsiveCache.getOrInsertComputed(state, () => createUnresponsiveHostLookup(state))
}

/** Explains a host's state. Returns undefined if the host is not configured. */
export function explainHost(state: State, name: string, now: Instant): Explanation | undefined {
  const host = findHostPolicy(state, name)
  if (host === undefined) return undefined
  const liveState = state.liveHosts[name]
  return {
    host: name,
    verdict: liveState?.verdict ?? 'unknown',
    sentence: describeVerdict(state, host, now),
    evidence: Object.values(liveState?.latest ?? {}),
    guards: evaluateAllGuards(
      state,
      host,
      'recovery',
      now,
      findTargetOperation(state, name),
      cachedUnresponsiveHosts(state),
    ),
    next: describeNextAction(state, host, now),
  }
}

/** Returns since when a host has had its verdict. A short power cycle does not change the verdict, but ends the uptime. */
export function getVerdictStart({ hosts }: State, { host, verdict, verdictSince }: LiveHostState): Instant {
  const backAt = hosts[host]?.backAt
  return verdict === 'up' && backAt !== undefined && elapsedMs(verdictSince, backAt) > 0 ? backAt : verdictSince
}

function describeVerdict(state: State, host: HostPolicy, now: Instant): string {
  const liveState = state.liveHosts[host.name]
  const outage = getHostRecord(state, host.name).outage
  if (liveState === undefined) return `${host.name} has not been probed yet.`
  const duration = formatDurationText(elapsedMs(getVerdictStart(state, liveState), now))
  const failureSuffix = liveState.failures > 0 ? `, with ${formatCount(liveState.failures, 'failed check')}` : ''
  const cycleSuffix =
    outage === undefined
      ? ''
      : ` (${outage.cycles} of ${state.policy.maxCyclesPerOutage} power cycles used in this outage)`
  return `${host.name} has been ${liveState.verdict} for ${duration}${failureSuffix}${cycleSuffix}.`
}

function describeNextAction(state: State, host: HostPolicy, now: Instant): Explanation['next'] {
  const operation = findTargetOperation(state, host.name)
  if (operation !== undefined) return describeNextOperationStep(state, operation, now)
  const liveState = state.liveHosts[host.name]
  const { failureThreshold, intervalMs } = state.policy
  const nextRound = addMs(getRoundState(state).at, intervalMs)
  if (liveState === undefined || liveState.verdict === 'unknown')
    return { sentence: 'The host will be probed again at the next check.', at: nextRound }
  if (liveState.verdict === 'up' && liveState.failures === 0) {
    const record = getHostRecord(state, host.name)
    if (record.outage === undefined || liveState.healthySince === undefined) return { sentence: HEALTHY_HOST_NEXT_STEP }
    const at = addMs(liveState.healthySince, state.policy.clearAfterHealthyMs)
    return { sentence: 'The power cycle count will be reset if the host stays healthy.', at }
  }
  if (liveState.verdict === 'up') {
    const remainingChecks = failureThreshold - liveState.failures
    return {
      sentence: `The host will be considered down after ${formatCount(remainingChecks, 'more failed check')}.`,
      at: addMs(getRoundState(state).at, remainingChecks * intervalMs),
    }
  }
  const ownHostAdvice = adviseOnOwnHost(state, host.name)
  if (ownHostAdvice !== undefined) return { sentence: ownHostAdvice }
  if (host.levels.length === 0)
    return {
      sentence: `${host.name} will not be power-cycled because ${formatReasons(state, host.name, ['unmapped'])}.`,
    }
  const refusals = listPowerCutHolds(state, host, 'recovery', now, undefined, cachedUnresponsiveHosts(state))
  if (refusals.length === 0) return { sentence: 'The host is about to be power-cycled.', at: now }
  const codes = refusals.map(({ code }) => code)
  const reasons = formatReasons(state, host.name, codes)
  return {
    sentence: `${host.name} will not be power-cycled because ${reasons}. This is re-evaluated at every check.`,
    at: nextRound,
  }
}

function describeNextOperationStep(state: State, operation: PowerOperation, now: Instant): Explanation['next'] {
  const outlets = formatOutletList(operation.outlets)
  switch (operation.phase) {
    case 'checking':
      return {
        sentence: `${operation.target} and ${outlets} are being checked once more before the power operation begins.`,
      }
    case 'all-off':
      return { sentence: `${formatOutletSubject(operation)} being turned off.` }
    case 'holding': {
      const at = offPeriodEnd({ state, now }, operation)
      return {
        sentence: `${formatOutletSubject(operation)} off and will be turned back on.`,
        at,
      }
    }
    case 'all-on':
    case 'stuck': {
      const error = operation.outlets.find(({ lastError }) => lastError !== undefined)?.lastError
      const errorSuffix = error === undefined ? '' : ` Last error: ${error.sentence}`
      return { sentence: `${formatOutletSubject(operation)} being turned on.${errorSuffix}` }
    }
  }
}
