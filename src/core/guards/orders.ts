import { durationText } from '../phrase.ts'
import { activeProofOf, arePrimaryOutletsProven } from '../queries/proofs.ts'
import { isProofCut } from '../state/features/power.ts'
import { metaOf } from '../state/initial.ts'
import { sinceMs } from '../state/since.ts'
import type { Guard, GuardContext } from './guard.ts'

/** The time for which an operator's request to cut power stays valid. */
const MAX_OPERATOR_REQUEST_AGE_MS = 120_000

/** The guards that check operator requests. Pauses and maintenance are checked in actions/holds.ts. */
export const operatorRequestGuards: readonly Guard[] = [
  { code: 'order-stale', purposes: ['operator'], check: checkRequestAge },
  { code: 'order-stale', purposes: ['update'], check: checkProofStillWantsCut },
]

/**
 * Blocks old requests, because the situation may have changed while a device was unreachable or the watchdog was down.
 */
function checkRequestAge({ state, self, now }: GuardContext): string | undefined {
  if (self === undefined) return undefined
  const madeAt = state.requests[self.request.id]?.madeAt ?? self.createdAt
  const ms = sinceMs(state, madeAt, now)
  if (ms <= MAX_OPERATOR_REQUEST_AGE_MS) return undefined
  return `The power cut was requested ${durationText(ms)} ago and could not be carried out in time. Repeat the request if you still want it.`
}

/**
 * Blocks the power cut of a recovery test unless the test is still waiting for this particular cut. The host had no
 * running guests when the cut was requested, but that may have changed after a restart or a delay.
 */
function checkProofStillWantsCut(context: GuardContext): string | undefined {
  const { state, host, self } = context
  if (self === undefined || !isProofCut(self)) return undefined
  const test = activeProofOf(state)
  if (test?.host.host !== host.name || test.host.step !== 'booting' || test.proof.outcome !== undefined)
    return 'The recovery test has ended.'
  const { run, proof } = test
  if (run.paused !== undefined || run.abortedBy !== undefined) return 'The recovery test was paused or aborted.'
  if (proof.cut?.epoch !== metaOf(state).epoch) return `The watchdog has restarted since it checked ${host.name}.`
  if (self.level !== 0 || self.mappingHash !== proof.mappingHash)
    return 'These outlets are not the ones that the recovery test checked.'
  if (proof.evidence === undefined || (proof.evidence === 'proven' && !arePrimaryOutletsProven(state, host)))
    return `It is no longer certain that these outlets power ${host.name}.`
  return checkRequestAge(context)
}
