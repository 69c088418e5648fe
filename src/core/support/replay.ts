import { decide } from '../decide.ts'
import { decideRecovery, findGlobalResetBlocker } from '../guests/recover.ts'
import { decideWithMultipleInstances } from '../pair/decide.ts'
import type { Input, State } from '../state/types.ts'
import type { Instant } from '../time.ts'
import { stepUpdates } from '../updates/step.ts'
import { listOutcomes, type Outcome, type RecordedDecision, toResetOutcome } from './recorded-decision.ts'

export type ReplayedDecision = {
  readonly at: Instant
  readonly recorded: readonly Outcome[]
  readonly replayed: readonly Outcome[]
  readonly isSame: boolean
  /** Why the decision could not be replayed. */
  readonly error?: string
}

/** Makes a recorded decision again with the current code. Codes, hosts and guards are compared, but not sentences. */
export function replayDecision({ at, state, input, outcomes: recorded }: RecordedDecision): ReplayedDecision {
  try {
    const isPair = state.liveRound.now?.pair !== undefined || input?.kind === 'pair'
    const step = state.policy.updates === undefined ? undefined : stepUpdates
    const { events } = (isPair ? decideWithMultipleInstances : decide)(state, input ?? { kind: 'wake' }, at, step)
    const replayed = [...replayReset(state, input), ...listOutcomes(events)]
    return { at, recorded, replayed, isSame: toKey(recorded) === toKey(replayed) }
  } catch (error) {
    // The file may have been edited, or come from a version whose state has another shape.
    return { at, recorded, replayed: [], isSame: false, error: error instanceof Error ? error.message : String(error) }
  }
}

function replayReset(state: State, input: Input | null): Outcome[] {
  if (input?.kind !== 'noted' || input.reset === undefined) return []
  const { evidence, target } = input.reset
  const decision = decideRecovery(evidence, findGlobalResetBlocker(state, target, evidence.now))
  if (decision.action === 'nothing') return []
  if (decision.action === 'reset') return [toResetOutcome(undefined, `${input.guest} is being reset.`)]
  return [toResetOutcome(decision.hold.code, `${input.guest} is not reset. ${decision.hold.sentence}`)]
}

function toKey(outcomes: readonly Outcome[]): string {
  return outcomes
    .map(({ code, host, guards = [] }) => JSON.stringify([code, host, guards.toSorted()]))
    .sort()
    .join()
}
