import { decide } from '../decide.ts'
import { decideRestart } from '../guests/applications/restart.ts'
import { findOrderHold } from '../guests/applications/restart-order.ts'
import { decideRecovery, findGlobalResetBlocker } from '../guests/recover.ts'
import { decideResetOrder } from '../guests/reset-order.ts'
import { decideWithMultipleInstances } from '../pair/decide.ts'
import type { RecordedReset } from '../state/features/guests.ts'
import { EMPTY_SNAPSHOT } from '../state/initial.ts'
import type { Input, State } from '../state/types.ts'
import type { Instant } from '../time.ts'
import { stepUpdates } from '../updates/step.ts'
import { listOutcomes, type Outcome, type RecordedDecision, toResetOutcome } from './recorded-decision.ts'

export type ReplayedDecision = {
  readonly at: Instant
  readonly recorded: readonly Outcome[]
  readonly replayed: readonly Outcome[]
  readonly isSame: boolean
  /** False if the file marks the decision so. It is then not made again, because the result would mislead. */
  readonly isReplayable?: false
  /** Why the decision could not be replayed. */
  readonly error?: string
}

/** Makes a recorded decision again with the current code. Codes, hosts and guards are compared, but not sentences. */
export function replayDecision(decision: RecordedDecision): ReplayedDecision {
  const { at, input, outcomes: recorded, isReplayable } = decision
  if (isReplayable === false) return { at, recorded, replayed: [], isSame: false, isReplayable }
  // A collection that was added after the decision was recorded is empty.
  const state = { ...EMPTY_SNAPSHOT, ...decision.state }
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

/**
 * Marks an exported decision that this version does not make again. It may rest on something that the file hides, or
 * have been recorded before an upgrade.
 */
export function markIfNotReplayable(decision: RecordedDecision): RecordedDecision {
  return replayDecision(decision).isSame ? decision : { ...decision, isReplayable: false }
}

function replayReset(state: State, input: Input | null): Outcome[] {
  if (input?.kind !== 'noted' || input.reset === undefined) return []
  const { evidence } = input.reset
  const decision = decideResetAgain(state, input.reset)
  const verb = 'applications' in evidence ? 'restarted' : 'reset'
  if (decision.action === 'reset' || decision.action === 'restart')
    return [toResetOutcome({ evidence }, `${input.guest} is being ${verb}.`)]
  if (!('hold' in decision)) return []
  const { code: heldBy, sentence } = decision.hold
  return [toResetOutcome({ evidence, heldBy }, `${input.guest} is not ${verb}. ${sentence}`)]
}

function decideResetAgain(state: State, { evidence, target }: RecordedReset) {
  const findHold = 'isOrdered' in evidence && evidence.isOrdered ? findOrderHold : findGlobalResetBlocker
  const globalHold = findHold(state, target, evidence.now)
  if ('applications' in evidence) return decideRestart(evidence, globalHold)
  return 'isOrdered' in evidence ? decideResetOrder(evidence, globalHold) : decideRecovery(evidence, globalHold)
}

function toKey(outcomes: readonly Outcome[]): string {
  return outcomes
    .map(({ code, host, guards = [] }) => JSON.stringify([code, host, guards.toSorted()]))
    .sort()
    .join()
}
