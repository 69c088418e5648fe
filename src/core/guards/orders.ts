import { spell } from '../phrase.ts'
import { sinceMs } from '../state/since.ts'
import type { Guard, Situation } from './guard.ts'

/** For so long a person's order may cut power. */
const ORDER_FRESH_MS = 120_000

/** Guards about what people have asked for. Pauses and maintenance are in the table of holds. */
export const orderGuards: readonly Guard[] = [{ code: 'order-stale', purposes: ['operator'], check: orderStale }]

/** A person knows how things are when the order is given, not when a device answers at last or a process is back. */
function orderStale({ state, self, now }: Situation): string | undefined {
  if (self === undefined) return undefined
  const madeAt = state.claims[self.claim.id]?.madeAt ?? self.createdAt
  const ms = sinceMs(state, madeAt, now)
  if (ms <= ORDER_FRESH_MS) return undefined
  return `It was requested ${spell(ms)} ago and could not be carried out in time. Repeat the request if you still want it.`
}
