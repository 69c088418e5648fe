import { durationText } from '../phrase.ts'
import { sinceMs } from '../state/since.ts'
import type { Guard, GuardContext } from './guard.ts'

/** The time for which an operator's request to cut power stays valid. */
const ORDER_FRESH_MS = 120_000

/** The guards that check operator requests. Pauses and maintenance are checked in actions/holds.ts. */
export const orderGuards: readonly Guard[] = [{ code: 'order-stale', purposes: ['operator'], check: orderStale }]

/**
 * Blocks old requests, because the situation may have changed while a device was unreachable or the watchdog was down.
 */
function orderStale({ state, self, now }: GuardContext): string | undefined {
  if (self === undefined) return undefined
  const madeAt = state.claims[self.claim.id]?.madeAt ?? self.createdAt
  const ms = sinceMs(state, madeAt, now)
  if (ms <= ORDER_FRESH_MS) return undefined
  return `It was requested ${durationText(ms)} ago and could not be carried out in time. Repeat the request if you still want it.`
}
