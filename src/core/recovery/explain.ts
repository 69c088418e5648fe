import type { GuardCode } from '../codes.ts'
import { evaluateAllGuards, refusalsFor } from '../guards/evaluate.ts'
import type { UnresponsiveHosts } from '../guards/guard.ts'
import { BLOCKED_BECAUSE } from '../guards/reasons.ts'
import { unresponsiveHosts } from '../guards/storm.ts'
import { count, durationText, list } from '../phrase.ts'
import { hostOf, operationOnTarget, outletSubjectPhrase } from '../power/arbiter.ts'
import type { Evidence, Verdict } from '../state/features/evidence.ts'
import { outletList, type PowerOperation } from '../state/features/power.ts'
import { hostRecordOf, roundOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { type At, elapsedMs, later } from '../time.ts'

/** A host's state, the evidence and guard results behind it, and the next action. */
export type Explanation = {
  readonly host: string
  readonly verdict: Verdict
  readonly sentence: string
  readonly evidence: readonly Evidence[]
  readonly guards: readonly { readonly code: GuardCode; readonly holds: boolean; readonly sentence: string }[]
  readonly next: { readonly sentence: string; readonly at?: At }
}

/** A state is immutable outside a decision, so its unresponsive hosts are counted once for all explanations. */
const unresponsiveCache = new WeakMap<State, UnresponsiveHosts>()

/** Returns the cached unresponsive hosts of a state. Do not use it during a decision. */
export function cachedUnresponsiveHosts(state: State): UnresponsiveHosts {
  const unresponsive = unresponsiveCache.get(state) ?? unresponsiveHosts(state)
  unresponsiveCache.set(state, unresponsive)
  return unresponsive
}

/** Explains a host's state. Returns undefined if the host is not configured. */
export function explainHost(state: State, name: string, now: At): Explanation | undefined {
  const host = hostOf(state, name)
  if (host === undefined) return undefined
  const seen = state.hostsNow[name]
  return {
    host: name,
    verdict: seen?.verdict ?? 'unknown',
    sentence: describeVerdict(state, host, now),
    evidence: Object.values(seen?.latest ?? {}),
    guards: evaluateAllGuards(
      state,
      host,
      'recovery',
      now,
      operationOnTarget(state, name),
      cachedUnresponsiveHosts(state),
    ),
    next: describeNextAction(state, host, now),
  }
}

function describeVerdict(state: State, host: HostPolicy, now: At): string {
  const seen = state.hostsNow[host.name]
  const outage = hostRecordOf(state, host.name).outage
  if (seen === undefined) return `${host.name} has not been probed yet.`
  const since = durationText(elapsedMs(seen.verdictSince, now))
  const failing = seen.failures > 0 ? `, with ${count(seen.failures, 'failed check')}` : ''
  const cycles =
    outage === undefined ? '' : `, ${outage.cycles} of ${state.policy.maxCyclesPerOutage} power cycles in this outage`
  return `${host.name} has been ${seen.verdict} for ${since}${failing}${cycles}.`
}

function describeNextAction(state: State, host: HostPolicy, now: At): Explanation['next'] {
  const operation = operationOnTarget(state, host.name)
  if (operation !== undefined) return describeNextOperationStep(operation, now)
  const seen = state.hostsNow[host.name]
  const { failureThreshold, intervalMs } = state.policy
  const nextRound = later(roundOf(state).at, intervalMs)
  if (seen === undefined || seen.verdict === 'unknown')
    return { sentence: 'The host will be probed again at the next check.', at: nextRound }
  if (seen.verdict === 'up' && seen.failures === 0) {
    const record = hostRecordOf(state, host.name)
    if (record.outage === undefined || seen.healthySince === undefined) return { sentence: 'Nothing: it is healthy.' }
    const at = later(seen.healthySince, state.policy.clearAfterHealthyMs)
    return { sentence: 'The power cycle count will be reset if the host stays healthy.', at }
  }
  if (seen.verdict === 'up') {
    const left = failureThreshold - seen.failures
    return {
      sentence: `The host will be considered down after ${count(left, 'more failed check')}.`,
      at: later(roundOf(state).at, left * intervalMs),
    }
  }
  const refusals = refusalsFor(state, host, 'recovery', now, undefined, cachedUnresponsiveHosts(state))
  if (refusals.length === 0) return { sentence: 'The host is about to be power-cycled.', at: now }
  const reasons = list([...new Set(refusals.map(({ code }) => BLOCKED_BECAUSE[code]))])
  return {
    sentence: `${host.name} will not be power-cycled because ${reasons}. This is re-evaluated at every check.`,
    at: nextRound,
  }
}

function describeNextOperationStep(operation: PowerOperation, now: At): Explanation['next'] {
  const outlets = outletList(operation.outlets)
  switch (operation.phase) {
    case 'checking':
      return {
        sentence: `${operation.target} and ${outlets} are being checked once more before anything is switched.`,
      }
    case 'all-off':
      return { sentence: `${outletSubjectPhrase(operation)} being turned off.` }
    case 'holding': {
      const at = operation.allOffAt === undefined ? now : later(operation.allOffAt, operation.holdMs)
      return {
        sentence: `${outletSubjectPhrase(operation)} off and will be turned back on.`,
        at,
      }
    }
    case 'all-on':
    case 'stuck': {
      const error = operation.outlets.find(({ lastError }) => lastError !== undefined)?.lastError
      const trouble = error === undefined ? '' : ` Last error: ${error.sentence}`
      return { sentence: `${outletSubjectPhrase(operation)} being turned on.${trouble}` }
    }
  }
}
