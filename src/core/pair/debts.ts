import { outletKey } from '../state/features/power.ts'
import { metaOf } from '../state/initial.ts'
import { sinceMs } from '../state/since.ts'
import type { FoundBreadcrumb, State } from '../state/types.ts'
import { type At, reached } from '../time.ts'

export type LeaderKnowledge = {
  /** Whether a leader is registered in etcd and the local copy of the shared state is up to date. */
  readonly isInformed: boolean
  /**
   * Whether the OFF command may have been sent after this instance lost leadership, in which case the new leader does
   * not know about the command.
   */
  readonly mayBeLate: boolean
}

/**
 * Decides what a non-leader does about an outlet that it turned off earlier, as recorded in a breadcrumb file. The
 * result `pay` means that the instance turns the outlet on if it is off.
 */
export function decideOwnBreadcrumb(
  state: State,
  debt: FoundBreadcrumb,
  known: LeaderKnowledge,
  now: At,
): 'wait' | 'pay' | 'forget' {
  const key = outletKey(debt)
  const outlet = state.outlets[key]
  if (outlet?.offOnPurpose !== undefined) return 'forget'
  const operation = Object.values(state.operations).find(({ outlets }) =>
    outlets.some(({ ref, offCommittedAt }) => outletKey(ref) === key && offCommittedAt !== undefined),
  )
  if (operation === undefined) {
    // A leader that has no record of the OFF command assumes that a person turned the outlet off, and would leave it
    // off.
    const mayBeOurs = known.mayBeLate || metaOf(state).forcedDryRun !== undefined
    return outlet?.manuallyOffSince === undefined || mayBeOurs ? 'pay' : 'forget'
  }
  if (operation.id !== debt.operation || operation.kind === 'off') return 'forget'
  // The leader may be unable to reach the device, so this instance turns the outlet on itself once the deadline has
  // passed.
  if (known.isInformed) return operation.mustBeOnBy !== undefined && reached(operation.mustBeOnBy, now) ? 'pay' : 'wait'
  const isHolding = operation.phase === 'all-off' || operation.phase === 'holding'
  return isHolding && sinceMs(state, debt.offAt, now) < debt.holdMs ? 'wait' : 'pay'
}
