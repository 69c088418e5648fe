import type { AlertSeverity, AlertUpdate } from '../../alert-catalog/types.ts'
import type { Instant } from '../../time.ts'

/** A sender from which heartbeats are expected. */
export type ExpectedSender = {
  readonly name: string
  /** The interval between heartbeats. It is learned if not set. */
  readonly intervalMs?: number
  /** How late a heartbeat may be. The default is twice the interval, and at least 90 s. */
  readonly graceMs?: number
  /**
   * An incoming alert that satisfies all these matchers is treated as a heartbeat. This is meant for Alertmanager's
   * `Watchdog` alert.
   */
  readonly alertMatchers?: readonly string[]
  /** The severity of the alert when the sender is missing or unhealthy. The default is `critical`. */
  readonly severity?: AlertSeverity
}

/** A heartbeat, with the health that the sender reports. */
export type ReceivedHeartbeat = {
  readonly isHealthy: boolean
  readonly reasons: readonly string[]
  readonly sender?: string
}

/** The stored state of one sender. */
export type SenderRecord = {
  readonly name: string
  /** The time at which the watchdog started expecting heartbeats from the sender. */
  readonly since: Instant
  readonly last?: Instant
  /**
   * The time of the first heartbeat in the latest burst (heartbeats within `BURST_WINDOW_MS`). The next interval is
   * measured from this time. It is cleared when the watchdog starts or resumes.
   */
  readonly burst?: Instant
  readonly intervalsMs: readonly number[]
  /** The name that the sender last reported. */
  readonly sender?: string
  /** The alert that is firing because the sender's heartbeats have stopped. */
  readonly missing?: AlertUpdate
  /** The alert that is firing because the sender reports itself as unhealthy. */
  readonly ill?: AlertUpdate
  /** The alert updates that have not been submitted yet, oldest first. */
  readonly owed: readonly AlertUpdate[]
}
