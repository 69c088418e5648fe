import type { Draft } from '../state/draft.ts'
import type { ActionAttempt, ActionResult, PowerPlanClusterAction } from '../state/features/cluster-actions.ts'
import type { Effect } from '../state/types.ts'
import { addMs } from '../time.ts'

/** Returns the delay in milliseconds between receiving an action's result and retrying the action. */
export type Backoff = (outcome: ActionResult['outcome'], attempts: number) => number

export const INITIAL_ATTEMPT: ActionAttempt = { attempts: 0 }

/** How long to wait for an action's result after the action has timed out. The result is then considered lost. */
const RESULT_GRACE_MS = 30_000

/**
 * Starts an attempt: allocates an action ID, passes it to `buildEffect` and queues the resulting effect. The caller
 * must store the returned attempt record.
 */
export function startActionAttempt(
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

/** Sends a cluster action on behalf of the power failure plan, and returns the updated attempt record. */
export function sendPowerPlanAction(
  draft: Draft,
  previous: ActionAttempt,
  work: PowerPlanClusterAction,
  limitMs: number,
): ActionAttempt {
  return startActionAttempt(draft, previous, limitMs, (id) => ({ kind: 'action', action: { id, limitMs, ...work } }))
}

/** Records an action's result and the earliest time for a retry. Returns the updated attempt record. */
export function finishActionAttempt(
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

/**
 * Reports whether the action may be sent now. If the last attempt has no result yet, a retry must wait until `lostAt`,
 * when the result is considered lost. If it has a result, a retry must wait until the backoff ends at `nextAt`.
 */
export function mayRetry(draft: Draft, { actionId, lostAt, nextAt }: ActionAttempt): boolean {
  if (actionId !== undefined) return lostAt !== undefined && draft.hasReached(lostAt)
  return nextAt === undefined || draft.hasReached(nextAt)
}

/** Reports whether an action was sent, has no result yet, and may still get one. */
export function isInFlight(draft: Draft, attempt: ActionAttempt): boolean {
  return attempt.actionId !== undefined && !mayRetry(draft, attempt)
}
