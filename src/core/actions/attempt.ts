import type { Draft } from '../state/draft.ts'
import type { ActionResult, ActionWithCluster, Attempt } from '../state/features/cluster-actions.ts'
import type { Effect } from '../state/types.ts'
import { later } from '../time.ts'

/** Returns how long to wait after a result before the action may be repeated. */
export type Backoff = (outcome: ActionResult['outcome'], attempts: number) => number

export const NO_ATTEMPT: Attempt = { attempts: 0 }

/** Every action is cancelled when it reaches its time limit, so no result can arrive this long after the limit. */
const LOST_AFTER_MS = 30_000

/** Sends the action that `effectOf` builds from a new ID, and returns the record that the caller has to store. */
export function sendAttempt(
  draft: Draft,
  before: Attempt,
  limitMs: number,
  effectOf: (id: string) => Effect,
): Attempt & { readonly actionId: string } {
  const id = draft.newId('action')
  draft.effect(effectOf(id))
  const lostAt = later(draft.now, limitMs + LOST_AFTER_MS)
  draft.wakeBy(lostAt)
  return { attempts: before.attempts + 1, actionId: id, askedAt: draft.now, lostAt }
}

/** Sends an action of the power failure plan. */
export function sendPlanAction(draft: Draft, before: Attempt, work: ActionWithCluster, limitMs: number): Attempt {
  return sendAttempt(draft, before, limitMs, (id) => ({ kind: 'action', action: { id, limitMs, ...work } }))
}

/** Returns the attempt, updated with the result of its action and the time of the next retry. */
export function endAttempt(
  draft: Draft,
  { attempts, askedAt }: Attempt,
  result: ActionResult,
  backoff: Backoff,
): Attempt {
  const nextAt = later(draft.now, backoff(result.outcome, attempts))
  if (result.outcome === 'done') return { attempts, askedAt, nextAt, taken: true }
  draft.wakeBy(nextAt)
  return { attempts, askedAt, nextAt, lastError: result.sentence }
}

/** Reports whether the action may be sent now: none is in flight, or it was lost, and the backoff has passed. */
export function mayRetry(draft: Draft, { actionId, lostAt, nextAt }: Attempt): boolean {
  if (actionId !== undefined) return lostAt !== undefined && draft.hasReached(lostAt)
  return nextAt === undefined || draft.hasReached(nextAt)
}

/** Reports whether an action was sent, has no result yet, and may still get one. */
export function isInFlight(draft: Draft, attempt: Attempt): boolean {
  return attempt.actionId !== undefined && !mayRetry(draft, attempt)
}
