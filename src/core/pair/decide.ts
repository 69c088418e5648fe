import { AlertContext } from '../alerts/own/condition.ts'
import { openAlert } from '../alerts/own/lifecycle.ts'
import { type DecisionStep, decide } from '../decide.ts'
import { discardEvidenceAfterStall } from '../evidence/observe.ts'
import { countWitnesses } from '../guards/instances.ts'
import { Draft } from '../state/draft.ts'
import { roundOf } from '../state/initial.ts'
import type { Decision, Input, PairInput, State } from '../state/types.ts'
import type { At } from '../time.ts'
import { extendPendingOffDeadlines, recordTakeover } from './takeover.ts'
import { decideAsNonLeader } from './watch-only.ts'

/**
 * The variant of `decide` for several instances. The leader decides like a single instance, and the others only
 * monitor.
 */
export function decideWithMultipleInstances(state: State, input: Input, now: At, slice?: DecisionStep): Decision {
  const before = new Draft(state, now)
  if (input.kind === 'pair') applyPairInput(before, input)
  if (roundOf(before.state).pair?.role !== 'leader')
    return mergeDecisions(before.decision(), decideAsNonLeader(before.state, input, now))
  const takeover = input.kind === 'pair' ? input.takeover : undefined
  const main = decide(before.state, asSingleInstanceInput(input), now, slice)
  const after = new Draft(main.state, now)
  if (takeover !== undefined) extendPendingOffDeadlines(after)
  if (input.kind === 'pair' || input.kind === 'round') trackMissingWitnesses(after)
  const events = main.events.filter(({ code }) => code !== 'watchdog-started')
  return mergeDecisions(mergeDecisions(before.decision(), { ...main, events }), after.decision())
}

/** Becoming the leader is handled like a restart of a single instance. */
function asSingleInstanceInput(input: Input): Input {
  if (input.kind !== 'pair' || input.takeover === undefined) return input
  return { kind: 'started', breadcrumbs: input.takeover.breadcrumbs }
}

function applyPairInput(draft: Draft, { pair, rows = [], takeover, doubt, stoodStill }: PairInput): void {
  const was = roundOf(draft.state).pair
  const isSameRole = was?.role === pair.role
  draft.putRound({ pair: { ...pair, aloneSince: isSameRole ? was.aloneSince : undefined } })
  if (!isSameRole) forgetRefusals(draft)
  for (const { collection, key, value } of rows) draft.put(collection, key, value)
  if (stoodStill === true) forgetEvidence(draft)
  if (takeover !== undefined) {
    // The restart logic does not discard probe results from before a process stall, because a new process has none. An
    // instance that has just become the leader may have such results, so they are discarded here.
    discardEvidenceAfterStall(draft)
    recordTakeover(draft, takeover)
  }
  if (doubt !== undefined) {
    draft.putMeta({ forcedDryRun: doubt })
    draft.report('dry-run-forced', doubt)
    openAlert(new AlertContext(draft, draft.state, false), 'WatchdogDryRunForced', '')
  }
}

/** Clears the recorded guard refusals and mass failures, which only the leader keeps up to date. */
function forgetRefusals(draft: Draft): void {
  draft.putRound({ storms: {}, stormCanary: undefined })
  for (const seen of Object.values(draft.state.hostsNow)) {
    if (seen.refusals.length === 0 && seen.refusedSince === undefined) continue
    draft.put('hostsNow', seen.host, { ...seen, refusals: [], refusedSince: undefined, heldTold: undefined })
  }
}

function forgetEvidence(draft: Draft): void {
  for (const host of Object.keys(draft.state.hostsNow)) draft.put('hostsNow', host, undefined)
  draft.putRound({ graceFrom: draft.now, referencesAnswer: undefined })
}

function trackMissingWitnesses(draft: Draft): void {
  const { pair } = roundOf(draft.state)
  if (pair === undefined) return
  const alone = Object.values(draft.state.hostsNow).filter(
    ({ host, verdict }) =>
      (verdict === 'down' || verdict === 'wedged') && countWitnesses(pair, host) < pair.policy.witnesses,
  )
  const aloneSince = Object.fromEntries(alone.map(({ host }) => [host, pair.aloneSince?.[host] ?? draft.now]))
  draft.putRound({ pair: { ...pair, aloneSince } })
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
