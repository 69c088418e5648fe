import type { Failure, Result } from '../core/result.ts'
import type { SettingsSchema } from './settings.ts'

/** What a heartbeat reports. `reasons` are sentences for people, without secrets; empty when healthy. */
export type HeartbeatReport = {
  readonly well: boolean
  readonly reasons: readonly string[]
  /** Who says it. */
  readonly sender: string
}

/** `skipped`: nothing was sent, since this service learns of trouble by a missing call. */
export type BeatOutcome = Result<{ skipped?: true }, Failure<{ code: string; retryAfterMs?: number }>>

/** Somebody outside who notices when the heartbeats stop. Each call ends within its own timeout. Never throws. */
export interface HeartbeatSender {
  readonly name: string
  readonly type: string
  beat(report: HeartbeatReport, signal: AbortSignal): Promise<BeatOutcome>
  /** Said once when the process begins, where the service knows that. */
  start?(report: HeartbeatReport, signal: AbortSignal): Promise<BeatOutcome>
}

/** Declares a kind of heartbeat. */
export interface HeartbeatDriver<Settings = unknown> {
  readonly type: string
  /** Without `name`, `type` and `every`, which belong to every heartbeat. */
  readonly schema: SettingsSchema<Settings>
  /** How often it is called in each configured period: 1 where missing. */
  readonly callsAPeriod?: number
  /** How many calls the service takes; where missing as many as the strictest of them. */
  readonly maxPerMinute?: number
  /** Imports the HTTP client. Nothing is sent yet, and no secret is revealed. */
  create(name: string, settings: Settings): Promise<HeartbeatSender>
}
