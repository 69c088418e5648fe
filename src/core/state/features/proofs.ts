import type { At } from '../../time.ts'

/** The measured durations of a recovery or of its test, in milliseconds. Each is undefined if it was not measured. */
export type RecoveryTimes = {
  /** From the host's last reply until it counted as down. Only a real recovery measures this. */
  readonly noticeMs?: number
  /** From the moment the outlet was turned on until the host responded. */
  readonly bootMs?: number
  /** From the moment the outlet was turned on until the node had quorum and its storages. */
  readonly readyMs?: number
  /** The whole time for which the host was out of reach. A test keeps the outlet off for less time than a recovery. */
  readonly downMs?: number
  /** The time that it took to move the guests away, and to move them back. */
  readonly drainMs?: number
  readonly returnMs?: number
}

/** Records that a host went down with its outlets and came back, in a test or in a real recovery. */
export type RecoveryProof = RecoveryTimes & {
  readonly at: At
  readonly by: 'test' | 'recovery'
  /** The outlets that were cycled, as `DEVICE/OUTLET`. */
  readonly outlets: readonly string[]
}
