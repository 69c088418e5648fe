import type { Failure, Result } from '../core/result.ts'

/** What a heartbeat says of us. `reasons` are sentences for people, without secrets; empty where all is well. */
export type HeartbeatReport = {
  readonly well: boolean
  readonly reasons: readonly string[]
  /** Who says it. */
  readonly sender: string
}

/** `silent`: nothing was sent, since silence is how this one is told that all is not well. */
export type BeatOutcome = Result<{ silent?: true }, Failure<{ code: string; retryAfterMs?: number }>>

/** Somebody outside who notices when we fall silent. Each call ends within its own timeout. Never throws. */
export interface HeartbeatSender {
  readonly name: string
  readonly type: string
  beat(report: HeartbeatReport, signal: AbortSignal): Promise<BeatOutcome>
  /** Said once when the process begins, where the service knows that. */
  start?(report: HeartbeatReport, signal: AbortSignal): Promise<BeatOutcome>
}
