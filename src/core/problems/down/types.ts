import type { Instant } from '../../time.ts'

/**
 * A host, a guest or a confirmed application that a failure has taken down. What a person has stopped gets no record.
 * All times are wall clock times.
 */
export type DownRecord = {
  /** A key such as `host/pve1` or `guest/main/qemu/100`. */
  readonly key: string
  readonly kind: 'host' | 'guest' | 'application'
  /** The host itself, or the one on which a guest went down. */
  readonly host?: string
  /** `plan` means that it was shut down for a power failure. */
  readonly by: 'failure' | 'plan'
  /** When its failure began. A guest that went down with its host has the time of that host. */
  readonly sinceMs: number
  /** Whether the watchdog or Proxmox is expected to bring it back unaided. */
  readonly repair: 'expected' | 'none'
  /** The fingerprints of the firing alerts that report it. */
  readonly alerts: readonly string[]
  /** When it has been down for too long. Only a pause of its clock or a step of the wall clock moves this. */
  readonly deadlineMs: number
  /** Since when its clock has been paused. */
  readonly pausedMs?: number
  /** Set for a guest that runs again while none of its signs of life is being probed. That pauses its clock. */
  readonly isUnprobed?: true
  /** The channels that have accepted a ring for it. */
  readonly woken: readonly string[]
  /** Set for a guest that has rung while it was stopped. If it then sticks in a boot, it rings again at `deadlineMs`. */
  readonly retry?: { readonly deadlineMs?: number }
}

/** An observation has the fields that the current state shows. A guest can take the rest from the record of its host. */
export type Observation = Omit<DownRecord, 'deadlineMs' | 'woken'> &
  Partial<DownRecord> & {
    /** The time since `sinceMs` that does not count for the deadline of a new record. It is negative if earlier time counts. */
    readonly excusedMs?: number
  }

/** Everything that was down at the time `at`. */
export type DownList = { readonly at: Instant; readonly records: readonly DownRecord[] }

export type DownIndex = ReadonlyMap<string, DownRecord>
