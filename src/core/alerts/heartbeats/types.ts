import type { AlertSeverity, AlertUpdate } from '../../alert-catalog/types.ts'
import type { Instant } from '../../time.ts'

/** A sender from which heartbeats are expected. */
export type ExpectedSender = {
  readonly name: string
  /** The interval between heartbeats. If undefined, the interval is estimated from the received heartbeats. */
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
   * The start time of the most recent burst. A burst is a group of heartbeats that arrive within `BURST_WINDOW_MS`. The
   * next interval is measured from this time. The field is cleared when the watchdog starts or resumes.
   */
  readonly burst?: Instant
  readonly intervalsMs: readonly number[]
  /** The name that the sender last reported. */
  readonly sender?: string
  /** The alert that is firing because the sender's heartbeats have stopped. */
  readonly missing?: AlertUpdate
  /** The alert that is firing because the sender reports itself as unhealthy. */
  readonly ill?: AlertUpdate
  /** Identifies the reasons that `ill` was built from. */
  readonly reasonsFingerprint?: string
  /** The alert updates that have not been submitted yet, oldest first. */
  readonly owed: readonly AlertUpdate[]
}
