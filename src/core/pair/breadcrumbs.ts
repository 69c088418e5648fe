import { elapsedSinceMs } from '../state/elapsed.ts'
import { outletKey } from '../state/features/power.ts'
import { getMeta } from '../state/initial.ts'
import type { LoadedBreadcrumb, State } from '../state/types.ts'
import { type Instant, isReached } from '../time.ts'

export type LeadershipStatus = {
  /** Whether a leader is registered in etcd and the local copy of the shared state is up to date. */
  readonly hasLeaderState: boolean
  /**
   * Whether this instance may have sent the OFF command after it lost leadership. The new leader would not know about
   * such a command.
   */
  readonly offMayBeInFlight: boolean
}

/**
 * Decides what to do with an outlet that this instance turned off while it was still the leader. The power cut was
 * recorded in a breadcrumb file. The possible results are:
 * - `wait`: do nothing yet.
 * - `pay`: turn the outlet on if it is off.
 * - `forget`: discard the breadcrumb without switching the outlet.
 */
export function decideBreadcrumbAction(
  state: State,
  breadcrumb: LoadedBreadcrumb,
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
    // The leader has no record of the OFF command. It assumes that a user turned the outlet off, and will not turn it
    // back on. So restore power here, unless the outlet is known to have been turned off by a user.
    const mayBeOffByWatchdog = leadership.offMayBeInFlight || getMeta(state).forcedDryRun !== undefined
    return outlet?.manuallyOffSince === undefined || mayBeOffByWatchdog ? 'pay' : 'forget'
  }
  if (operation.id !== breadcrumb.operation || operation.kind === 'off') return 'forget'
  // The leader is responsible for restoring power, but it may be unable to reach the device. This instance therefore
  // turns the outlet on if the leader misses the deadline.
  if (leadership.hasLeaderState)
    return operation.mustBeOnBy !== undefined && isReached(operation.mustBeOnBy, now) ? 'pay' : 'wait'
  const isInOffPhase = operation.phase === 'all-off' || operation.phase === 'holding'
  return isInOffPhase && elapsedSinceMs(state, breadcrumb.offAt, now) < breadcrumb.holdMs ? 'wait' : 'pay'
}
