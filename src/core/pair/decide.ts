import { AlertContext } from '../alerts/own/condition.ts'
import { openAlert } from '../alerts/own/lifecycle.ts'
import { type DecisionStep, decide } from '../decide.ts'
import { discardEvidenceAfterStall } from '../evidence/observe.ts'
import { countWitnesses } from '../guards/instances.ts'
import { AUTOMATIC_POWER_OFF_EVENTS } from '../reboots/event-evidence.ts'
import { Draft } from '../state/draft.ts'
import { getRoundState } from '../state/initial.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { Decision, Event, Input, MultiInstanceInput, State } from '../state/types.ts'
import type { Instant } from '../time.ts'
import { decideAsNonLeader } from './non-leader.ts'
import { extendOffCommandDeadlines, recordTakeover } from './takeover.ts'

/**
 * The variant of `decide` for deployments with multiple instances. The leader runs the same logic as a standalone
 * instance, and the other instances only monitor.
 */
export function decideWithMultipleInstances(state: State, input: Input, now: Instant, step?: DecisionStep): Decision {
  const draftBefore = new Draft(state, now)
  if (input.kind === 'pair') applyMultiInstanceInput(draftBefore, input)
  if (getRoundState(draftBefore.state).pair?.role !== 'leader')
    return mergeDecisions(draftBefore.toDecision(), decideAsNonLeader(draftBefore.state, input, now))
  const takeover = input.kind === 'pair' ? input.takeover : undefined
  const decision = decide(draftBefore.state, asSingleInstanceInput(input), now, step)
  const draftAfter = new Draft(decision.state, now)
  if (takeover !== undefined) extendOffCommandDeadlines(draftAfter)
  if (input.kind === 'pair' || input.kind === 'round') trackMissingWitnesses(draftAfter)
  recordCuts(draftAfter, decision.events)
  const events = decision.events.filter(({ code }) => code !== 'watchdog-started')
  return mergeDecisions(mergeDecisions(draftBefore.toDecision(), { ...decision, events }), draftAfter.toDecision())
}

/**
 * Converts a takeover into a `started` input, because becoming the leader is handled like the restart of a standalone
 * instance. Other inputs are returned unchanged.
 */
function asSingleInstanceInput(input: Input): Input {
  if (input.kind !== 'pair' || input.takeover === undefined) return input
  return { kind: 'started', breadcrumbs: input.takeover.breadcrumbs }
}

function applyMultiInstanceInput(
  draft: Draft,
  { pair, rows = [], takeover, uncertaintyReason, wasStalled }: MultiInstanceInput,
): void {
  const previousPair = getRoundState(draft.state).pair
  const isSameRole = previousPair?.role === pair.role
  draft.updateProbeRound({ pair: { ...pair, aloneSince: isSameRole ? previousPair.aloneSince : undefined } })
  if (!isSameRole) clearRefusals(draft)
  for (const { collection, key, value } of rows) draft.put(collection, key, value)
  if (wasStalled === true) clearEvidence(draft)
  if (takeover !== undefined) {
    // A takeover is handled like a restart, and the restart logic assumes that no probe results exist yet. However,
    // this process may have stalled earlier and still hold outdated results, so discard them here.
    discardEvidenceAfterStall(draft)
    recordTakeover(draft, takeover)
  }
  if (uncertaintyReason !== undefined) {
    draft.updateMeta({ forcedDryRun: uncertaintyReason })
    draft.report('dry-run-forced', uncertaintyReason)
    openAlert(new AlertContext(draft, draft.state, false), 'WatchdogDryRunForced', '')
  }
}

/**
 * Clears the mass outage state and the recorded reasons why power cycles were refused. Only the leader updates these
 * values, so they become stale when this instance changes role.
 */
function clearRefusals(draft: Draft): void {
  draft.updateProbeRound({ storms: {}, stormCanary: undefined })
  for (const liveState of Object.values(draft.state.liveHosts)) {
    if (liveState.refusals.length === 0 && liveState.refusedSince === undefined) continue
    draft.put('liveHosts', liveState.host, {
      ...liveState,
      refusals: [],
      refusedSince: undefined,
      holdReported: undefined,
    })
  }
}

function clearEvidence(draft: Draft): void {
  for (const host of Object.keys(draft.state.liveHosts)) draft.put('liveHosts', host, undefined)
  draft.updateProbeRound({ graceFrom: draft.now, referencesAnswer: undefined })
}

/** The other instances see the host boot, and would report an unexpected reboot once they lead. */
function recordCuts(draft: Draft, events: readonly Event[]): void {
  for (const { code, at, host = '', operation, facts } of events) {
    if (!AUTOMATIC_POWER_OFF_EVENTS.includes(code) || operation === undefined) continue
    if (getPolicyIndex(draft.state.policy).host(host) === undefined) continue
    draft.updateHostRecord(host, { lastCut: { at, operation, plannedAs: facts?.plannedAs } })
  }
}

function trackMissingWitnesses(draft: Draft): void {
  const { pair } = getRoundState(draft.state)
  if (pair === undefined) return
  const unconfirmedHosts = Object.values(draft.state.liveHosts).filter(
    ({ host, verdict }) =>
      (verdict === 'down' || verdict === 'wedged') && countWitnesses(pair, host) < pair.policy.witnesses,
  )
  const aloneSince = Object.fromEntries(
    unconfirmedHosts.map(({ host }) => [host, pair.aloneSince?.[host] ?? draft.now]),
  )
  draft.updateProbeRound({ pair: { ...pair, aloneSince } })
}

function mergeDecisions(first: Decision, second: Decision): Decision {
  return {
    state: second.state,
    changes: [...first.changes, ...second.changes],
    events: [...first.events, ...second.events],
    incoming: [...first.incoming, ...second.incoming],
    effects: [...first.effects, ...second.effects],
    wakeAt: first.wakeAt ?? second.wakeAt,
  }
}
