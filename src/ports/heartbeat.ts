import type { Failure, Result } from '../core/result.ts'
import type { ServerSetting, SettingsSchema } from './settings.ts'

/**
 * The content of a heartbeat. `reasons` explains why the sender is unhealthy, in human-readable messages that contain
 * no secrets. The list is empty if the sender is healthy.
 */
export type HeartbeatReport = {
  readonly isHealthy: boolean
  readonly reasons: readonly string[]
  /** The name of the sending watchdog. */
  readonly sender: string
}

/**
 * The result of sending a heartbeat. Some services can detect a failure only from missing heartbeats. For these
 * services, the heartbeat is not sent while the sender is unhealthy, and `skipped` is true.
 */
export type HeartbeatOutcome = Result<{ skipped?: true }, Failure<{ code: string; retryAfterMs?: number }>>

/**
 * Sends heartbeats to an external service that notices when they stop. Each call has its own timeout and never throws.
 */
export interface HeartbeatSender {
  readonly name: string
  readonly type: string
  send(report: HeartbeatReport, signal: AbortSignal): Promise<HeartbeatOutcome>
  /**
   * Notifies the service that the process has started. It is called once. Undefined if the service does not support a
   * start signal.
   */
  start?(report: HeartbeatReport, signal: AbortSignal): Promise<HeartbeatOutcome>
}

/** A driver for one type of heartbeat service. */
export interface HeartbeatDriver<Settings = unknown> {
  readonly type: string
  /** The driver's settings, excluding `name`, `type` and `every`, which are common to all heartbeats. */
  readonly schema: SettingsSchema<Settings>
  /** The number of heartbeats to send in each `every` interval. Defaults to 1. */
  readonly heartbeatsPerPeriod?: number
  /** The service's rate limit. Defaults to the lowest limit among the supported services. */
  readonly maxPerMinute?: number
  /** Returns the settings that name the servers to which the driver connects. */
  listServers(settings: Settings): readonly ServerSetting[]
  /** Loads the HTTP client and creates the sender, without sending anything or reading any secret. */
  create(name: string, settings: Settings): Promise<HeartbeatSender>
}
