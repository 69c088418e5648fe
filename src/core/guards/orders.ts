import { formatDurationText } from '../format.ts'
import { arePrimaryOutletsProven, findActiveOutletTest } from '../queries/proofs.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import { isRecoveryTestPowerCut } from '../state/features/power.ts'
import { getMeta } from '../state/initial.ts'
import type { Guard, GuardContext } from './guard.ts'

/** An operator's request to cut power expires after this time. */
const MAX_OPERATOR_REQUEST_AGE_MS = 120_000

/** The guards that check operator requests. Pauses and maintenance are checked in actions/holds.ts. */
export const operatorRequestGuards: readonly Guard[] = [
  { code: 'order-stale', purposes: ['operator'], check: checkRequestAge },
  { code: 'order-stale', purposes: ['update'], check: checkRecoveryTestPreconditions },
]

/**
 * Blocks a power cut whose request has expired, because the situation may have changed since. A request can be delayed
 * if the power device is unreachable or the watchdog is down.
 */
function checkRequestAge({ state, ownOperation, now }: GuardContext): string | undefined {
  if (ownOperation === undefined) return undefined
  const madeAt = state.requests[ownOperation.request.id]?.madeAt ?? ownOperation.createdAt
  const ms = elapsedSinceMs(state, madeAt, now)
  if (ms <= MAX_OPERATOR_REQUEST_AGE_MS) return undefined
  return `The power cut was requested ${formatDurationText(ms)} ago and could not be carried out in time. If you still want to cut the power, repeat the request.`
}

/**
 * Blocks the power cut of a recovery test if the test has ended or its preconditions may no longer be met. For example,
 * the host must have no running guests. That was checked when the cut was requested, but may no longer be true after a
 * delay or a watchdog restart.
 */
function checkRecoveryTestPreconditions(context: GuardContext): string | undefined {
  const { state, host, ownOperation } = context
  if (ownOperation === undefined || !isRecoveryTestPowerCut(ownOperation)) return undefined
  const test = findActiveOutletTest(state)
  if (test?.host.host !== host.name || test.host.step !== 'booting' || test.proof.outcome !== undefined)
    return 'The recovery test has ended.'
  const { run, proof } = test
  if (run.paused !== undefined || run.abortedBy !== undefined) return 'The recovery test was paused or aborted.'
  if (proof.cut?.epoch !== getMeta(state).epoch) return `The watchdog has restarted since it checked ${host.name}.`
  if (ownOperation.level !== 0 || ownOperation.mappingHash !== proof.mappingHash)
    return 'The outlets to be switched differ from the ones that the recovery test checked.'
  if (proof.evidence === undefined || (proof.evidence === 'proven' && !arePrimaryOutletsProven(state, host)))
    return `The watchdog can no longer confirm that the configured outlets power ${host.name}.`
  return checkRequestAge(context)
}
