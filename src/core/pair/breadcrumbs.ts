import { elapsedSinceMs } from '../state/elapsed.ts'
import { outletKey } from '../state/features/power.ts'
import { getMeta } from '../state/initial.ts'
import type { FoundBreadcrumb, State } from '../state/types.ts'
import { type Instant, isReached } from '../time.ts'

export type LeadershipStatus = {
  /** Whether a leader is registered in etcd and the local copy of the shared state is up to date. */
  readonly hasLeaderState: boolean
  /**
   * Whether the OFF command may have been sent after this instance lost leadership, in which case the new leader does
   * not know about the command.
   */
  readonly offMayBeInFlight: boolean
}

/**
 * Decides what a non-leader does about an outlet that it turned off earlier, as recorded in a breadcrumb file. The
 * result `pay` means that the instance turns the outlet on if it is off.
 */
export function decideBreadcrumbAction(
  state: State,
  breadcrumb: FoundBreadcrumb,
  leadership: LeadershipStatus,
  now: Instant,
): 'wait' | 'pay' | 'forget' {
  const key = outletKey(breadcrumb)
  const outlet = state.outlets[key]
  if (outlet?.offOnPurpose !== undefined) return 'forget'
  const operation = Object.values(state.operations).find(({ outlets }) =>
    outlets.some(({ ref, offCommittedAt }) => outletKey(ref) === key && offCommittedAt !== undefined),
  )
  if (operation === undefined) {
    // A leader that has no record of the OFF command assumes that a user turned the outlet off and leaves it off. If
    // the watchdog may have turned the outlet off, this instance must therefore turn it back on.
    const mayBeOffByWatchdog = leadership.offMayBeInFlight || getMeta(state).forcedDryRun !== undefined
    return outlet?.manuallyOffSince === undefined || mayBeOffByWatchdog ? 'pay' : 'forget'
  }
  if (operation.id !== breadcrumb.operation || operation.kind === 'off') return 'forget'
  // The leader may be unable to reach the device, so this instance turns the outlet on itself once the deadline has
  // passed.
  if (leadership.hasLeaderState)
    return operation.mustBeOnBy !== undefined && isReached(operation.mustBeOnBy, now) ? 'pay' : 'wait'
  const isInOffPhase = operation.phase === 'all-off' || operation.phase === 'holding'
  return isInOffPhase && elapsedSinceMs(state, breadcrumb.offAt, now) < breadcrumb.holdMs ? 'wait' : 'pay'
}
