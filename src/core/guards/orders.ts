import { durationText } from '../phrase.ts'
import { sinceMs } from '../state/since.ts'
import type { Guard, GuardContext } from './guard.ts'

/** The time for which an operator's request to cut power stays valid. */
const MAX_OPERATOR_REQUEST_AGE_MS = 120_000

/** The guards that check operator requests. Pauses and maintenance are checked in actions/holds.ts. */
export const operatorRequestGuards: readonly Guard[] = [
  { code: 'order-stale', purposes: ['operator'], check: checkRequestAge },
]

/**
 * Blocks old requests, because the situation may have changed while a device was unreachable or the watchdog was down.
 */
function checkRequestAge({ state, self, now }: GuardContext): string | undefined {
  if (self === undefined) return undefined
  const madeAt = state.claims[self.claim.id]?.madeAt ?? self.createdAt
  const ms = sinceMs(state, madeAt, now)
  if (ms <= MAX_OPERATOR_REQUEST_AGE_MS) return undefined
  return `The power cut was requested ${durationText(ms)} ago and could not be carried out in time. Repeat the request if you still want it.`
}
