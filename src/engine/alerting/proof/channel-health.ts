import type { ChannelPolicy } from '../../../core/alerts/policy.ts'
import { formatList } from '../../../core/format.ts'
import { HOUR_MS } from '../../../core/time.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { SendOutcome } from '../../../ports/notifier.ts'
import type { AlertingObservation } from '../deps.ts'

// This file derives the health of the notification channels and the internet uplink from the results of delivery
// attempts, and reports changes.

/** The health of a channel. It is stored on disk, so that failures and requested backoffs survive a restart. */
export type ChannelHealth = {
  readonly failures: number
  readonly failingSinceMs?: number
  readonly lastDeliveredMs?: number
  readonly lastError?: { readonly code: string; readonly sentence: string }
  /** The wall clock time until which the channel is not retried. */
  readonly pausedUntilMs?: number
  /** True if the channel's failure has been reported. */
  readonly told?: boolean
}

export const INITIAL_CHANNEL_HEALTH: ChannelHealth = { failures: 0 }

/** A channel is reported as failing once its deliveries have failed for this long. */
export const REPORT_FAILING_AFTER_MS = 900_000

/** The failure codes that are caused by the message rather than the channel. */
const MESSAGE_FAILURE_CODES: readonly string[] = ['rejected', 'too-large', 'aborted']

export type ChannelHealthUpdate = { readonly health: ChannelHealth; readonly observation?: AlertingObservation }

export function updateChannelHealth(
  channel: string,
  previous: ChannelHealth,
  outcome: SendOutcome,
  { nowMs, failures, pauseMs }: { readonly nowMs: number; readonly failures: number; readonly pauseMs: number },
): ChannelHealthUpdate {
  if (outcome.ok) {
    const { lastError } = previous
    const health = { failures: 0, lastDeliveredMs: nowMs, lastError }
    if (previous.told !== true) return { health }
    return {
      health,
      observation: { code: 'channel-works', channel, sentence: `The channel ${channel} is working again.` },
    }
  }
  const { code, sentence } = outcome
  const failing = !MESSAGE_FAILURE_CODES.includes(code)
  const failingSinceMs = previous.failingSinceMs ?? (failing ? nowMs : undefined)
  const isReportable = failingSinceMs !== undefined && nowMs - failingSinceMs >= REPORT_FAILING_AFTER_MS
  const health: ChannelHealth = {
    ...previous,
    failures,
    lastError: { code, sentence },
    failingSinceMs,
    ...(pauseMs > 0 ? { pausedUntilMs: nowMs + pauseMs } : {}),
    ...(isReportable ? { told: true } : {}),
  }
  if (!isReportable || previous.told === true) return { health }
  return {
    health,
    observation: { code: 'channel-failing', channel, sentence: `The channel ${channel} is failing: ${sentence}` },
  }
}

/**
 * Parses the channel health that a previous process stored. If the data is invalid, the channel is treated as if it had
 * never been used. An implausibly long retry pause, caused by a wrong clock, is dropped.
 */
export function parseStoredHealth(value: unknown, nowMs: number, maxPauseMs: number): ChannelHealth {
  if (typeof value !== 'object' || value === null) return INITIAL_CHANNEL_HEALTH
  const { failures, failingSinceMs, lastDeliveredMs, lastError, pausedUntilMs, told } = value as Partial<ChannelHealth>
  if (typeof failures !== 'number') return INITIAL_CHANNEL_HEALTH
  const isPauseValid = typeof pausedUntilMs === 'number' && pausedUntilMs - nowMs <= maxPauseMs
  return {
    failures,
    ...(typeof failingSinceMs === 'number' ? { failingSinceMs } : {}),
    ...(typeof lastDeliveredMs === 'number' ? { lastDeliveredMs } : {}),
    ...(typeof lastError?.code === 'string' && typeof lastError.sentence === 'string' ? { lastError } : {}),
    ...(isPauseValid ? { pausedUntilMs } : {}),
    ...(told === true ? { told } : {}),
  }
}

/** How long external channels must be unreachable before the internet uplink is considered down. */
const UPLINK_DOWN_MS = 60_000
/**
 * The uplink check ignores delivery attempts older than this. The value exceeds the maximum retry backoff, so a channel
 * is not ignored while it waits for its next retry.
 */
const MAX_ATTEMPT_AGE_MS = 1_200_000
export const UNREACHABLE_CODES: readonly string[] = ['unreachable', 'timeout']

type LastAttempt = { readonly atMs: number; readonly failingSinceMs: number | undefined }

/**
 * Detects an outage of the watchdog's internet uplink. The uplink is considered down if every recently tried external
 * channel has been unreachable for a minute. All times are from the monotonic clock.
 */
export class UplinkMonitor {
  readonly #channels = new Map<string, LastAttempt>()
  /**
   * Whether the uplink is down. The value is undefined after a restart, because the state that the previous process
   * reported is unknown.
   */
  #down: boolean | undefined

  get isDown(): boolean {
    return this.#down === true
  }

  /** Records the result of a delivery attempt. Returns an observation to report if the uplink's state has changed. */
  recordAttempt(channel: ChannelPolicy, outcome: SendOutcome, nowMs: number): AlertingObservation | undefined {
    if (channel.local) return undefined
    const isUnreachable = !outcome.ok && UNREACHABLE_CODES.includes(outcome.code)
    const failingSinceMs = isUnreachable ? (this.#channels.get(channel.name)?.failingSinceMs ?? nowMs) : undefined
    this.#channels.set(channel.name, { atMs: nowMs, failingSinceMs })
    const recentAttempts = [...this.#channels].filter(([, { atMs }]) => nowMs - atMs < MAX_ATTEMPT_AGE_MS)
    // Any response, even an error, proves that the uplink works.
    if (this.#down !== false && !isUnreachable) {
      this.#down = false
      return { code: 'uplink-back', sentence: `The internet uplink is working again: ${channel.name} is reachable.` }
    }
    if (this.#down === true) return undefined
    const allUnreachable = recentAttempts.every(
      ([, { failingSinceMs: sinceMs }]) => sinceMs !== undefined && nowMs - sinceMs >= UPLINK_DOWN_MS,
    )
    if (!allUnreachable) return undefined
    this.#down = true
    const names = formatList(recentAttempts.map(([name]) => name))
    const sentence = `The internet uplink appears to be down: ${names} cannot be reached. Messages are queued until it is back.`
    return { code: 'uplink-down', sentence }
  }

  /** Forgets the channels that are no longer configured. */
  pruneChannels(isConfigured: (channel: string) => boolean): void {
    for (const name of this.#channels.keys()) if (!isConfigured(name)) this.#channels.delete(name)
  }
}

const DEAD_LETTER_REPORT_INTERVAL_MS = HOUR_MS

/**
 * Reports failures and recoveries of the alert pipeline itself. Undeliverable messages are reported at most once an
 * hour per channel, because each report may raise another undeliverable alert.
 */
export class AlertHealthReporter {
  readonly #clock: Clock
  readonly #onObserved: (observation: AlertingObservation) => void
  readonly #reportedMs = new Map<string, number>()

  constructor(clock: Clock, onObserved: (observation: AlertingObservation) => void) {
    this.#clock = clock
    this.#onObserved = onObserved
  }

  readonly observe = (observation: AlertingObservation): void => {
    const { code, channel = '' } = observation
    const nowMs = this.#clock.now().monoMs
    if (code === 'dead-letter-gone') this.#reportedMs.delete(channel)
    else if (code === 'dead-letter') {
      const previous = this.#reportedMs.get(channel)
      if (previous !== undefined && nowMs - previous < DEAD_LETTER_REPORT_INTERVAL_MS) return
      this.#reportedMs.set(channel, nowMs)
    }
    this.#onObserved(observation)
  }
}
