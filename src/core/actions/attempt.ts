import type { Draft } from '../state/draft.ts'
import type { ActionAttempt, ActionResult, PowerPlanClusterAction } from '../state/features/cluster-actions.ts'
import type { Effect } from '../state/types.ts'
import { addMs } from '../time.ts'

/** Returns how long to wait after a result before the action may be repeated. */
export type Backoff = (outcome: ActionResult['outcome'], attempts: number) => number

export const INITIAL_ATTEMPT: ActionAttempt = { attempts: 0 }

/** Every action is cancelled when it reaches its time limit, so no result can arrive this long after the limit. */
const RESULT_GRACE_MS = 30_000

/** Sends the action that `buildEffect` builds from a new ID, and returns the record that the caller has to store. */
export function sendAttempt(
  draft: Draft,
  previous: ActionAttempt,
  limitMs: number,
  buildEffect: (id: string) => Effect,
): ActionAttempt & { readonly actionId: string } {
  const id = draft.newId('action')
  draft.addEffect(buildEffect(id))
  const lostAt = addMs(draft.now, limitMs + RESULT_GRACE_MS)
  draft.scheduleWakeAt(lostAt)
  return { attempts: previous.attempts + 1, actionId: id, askedAt: draft.now, lostAt }
}

/** Sends an action of the power failure plan. */
export function sendPlanAction(
  draft: Draft,
  previous: ActionAttempt,
  work: PowerPlanClusterAction,
  limitMs: number,
): ActionAttempt {
  return sendAttempt(draft, previous, limitMs, (id) => ({ kind: 'action', action: { id, limitMs, ...work } }))
}

/** Returns the attempt, updated with the result of its action and the time of the next retry. */
export function endAttempt(
  draft: Draft,
  { attempts, askedAt }: ActionAttempt,
  result: ActionResult,
  backoff: Backoff,
): ActionAttempt {
  const nextAt = addMs(draft.now, backoff(result.outcome, attempts))
  if (result.outcome === 'done') return { attempts, askedAt, nextAt, taken: true }
  draft.scheduleWakeAt(nextAt)
  return { attempts, askedAt, nextAt, lastError: result.sentence }
}

/** Reports whether the action may be sent now: none is in flight, or it was lost, and the backoff has passed. */
export function mayRetry(draft: Draft, { actionId, lostAt, nextAt }: ActionAttempt): boolean {
  if (actionId !== undefined) return lostAt !== undefined && draft.hasReached(lostAt)
  return nextAt === undefined || draft.hasReached(nextAt)
}

/** Reports whether an action was sent, has no result yet, and may still get one. */
export function isInFlight(draft: Draft, attempt: ActionAttempt): boolean {
  return attempt.actionId !== undefined && !mayRetry(draft, attempt)
}
