import type { GuardCode } from '../codes.ts'
import type { Presence } from '../power/presence/presence.ts'
import type { PowerOperation, RequestPurpose } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { HostRecord, LiveHostState, State } from '../state/types.ts'
import type { Instant } from '../time.ts'

/** The input of a guard: one host, the whole state and the current time. */
export type GuardContext = {
  readonly state: State
  readonly now: Instant
  readonly host: HostPolicy
  readonly liveHostState: LiveHostState | undefined
  readonly record: HostRecord
  readonly presence: Presence
  readonly purpose: RequestPurpose
  readonly unresponsive: UnresponsiveHostLookup
  /** Reports whether the given host is blocked by any guard other than the one for mass failures (`storm`). */
  readonly isBlockedByOtherGuard: (host: HostPolicy) => boolean
  /**
   * The power operation being checked, if there is one. The guards exclude this operation when they search for
   * conflicting operations. Otherwise it would block itself.
   */
  readonly ownOperation?: PowerOperation
}

/**
 * A safety check that can block a power cut. `check` returns a message if the guard blocks. `purposes` lists the kinds
 * of request that the guard applies to. Most guards do not apply to operator requests.
 */
export type Guard = {
  readonly code: GuardCode
  readonly purposes: readonly RequestPurpose[]
  check(context: GuardContext): string | undefined
}
export const RECOVERY_ONLY: readonly RequestPurpose[] = ['recovery']
export const ALL_PURPOSES: readonly RequestPurpose[] = ['operator', 'ups', 'maintenance', 'update', 'recovery']

/**
 * Returns the unresponsive hosts of a cluster. The result is cached, because the guards need it for every dead host.
 */
export type UnresponsiveHostLookup = (cluster: string) => UnresponsiveSummary

export type UnresponsiveSummary = {
  readonly names: readonly string[]
  /** Those of `names` that have been probed. The others block a power cycle too, but are not said to have failed. */
  readonly probed: readonly string[]
  readonly limit: number
}
