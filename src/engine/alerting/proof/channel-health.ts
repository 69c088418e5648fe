import type { ChannelPolicy } from '../../../core/alerts/policy.ts'
import { list } from '../../../core/phrase.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { SendOutcome } from '../../../ports/notifier.ts'
import type { AlertObservation } from '../parts.ts'

// What real deliveries show of the channels and the uplink, and how that is reported.

/** How a channel has fared: kept on disk, so that a restart neither forgets a failure nor the patience it was asked for. */
export type ChannelHealth = {
  readonly failures: number
  readonly failingSinceMs?: number
  readonly lastDeliveredMs?: number
  readonly lastError?: { readonly code: string; readonly sentence: string }
  /** Wall clock; it is left alone until then. */
  readonly pausedUntilMs?: number
  /** It was reported that the channel fails. */
  readonly told?: boolean
}

export const UNTRIED: ChannelHealth = { failures: 0 }

/** A channel that has failed for so long is reported. */
export const FAILING_MS = 900_000

/** Failures that are the message's, not the channel's. */
const OF_THE_MESSAGE: readonly string[] = ['rejected', 'too-large', 'aborted']

export type Fared = { readonly health: ChannelHealth; readonly observation?: AlertObservation }

export function afterOutcome(
  channel: string,
  before: ChannelHealth,
  outcome: SendOutcome,
  { nowMs, failures, pauseMs }: { readonly nowMs: number; readonly failures: number; readonly pauseMs: number },
): Fared {
  if (outcome.ok) {
    const { lastError } = before
    const health = { failures: 0, lastDeliveredMs: nowMs, lastError }
    if (before.told !== true) return { health }
    return { health, observation: { code: 'channel-works', channel, sentence: `The channel ${channel} works again.` } }
  }
  const { code, sentence } = outcome
  const failing = !OF_THE_MESSAGE.includes(code)
  const failingSinceMs = before.failingSinceMs ?? (failing ? nowMs : undefined)
  const isLong = failingSinceMs !== undefined && nowMs - failingSinceMs >= FAILING_MS
  const health: ChannelHealth = {
    ...before,
    failures,
    lastError: { code, sentence },
    failingSinceMs,
    ...(pauseMs > 0 ? { pausedUntilMs: nowMs + pauseMs } : {}),
    ...(isLong ? { told: true } : {}),
  }
  if (!isLong || before.told === true) return { health }
  return {
    health,
    observation: { code: 'channel-failing', channel, sentence: `The channel ${channel} is failing: ${sentence}` },
  }
}

/** What an earlier process kept; anything else counts as untried. A pause from a clock that stood wrong is cut short. */
export function keptHealth(value: unknown, nowMs: number, maxPauseMs: number): ChannelHealth {
  if (typeof value !== 'object' || value === null) return UNTRIED
  const { failures, failingSinceMs, lastDeliveredMs, lastError, pausedUntilMs, told } = value as Partial<ChannelHealth>
  if (typeof failures !== 'number') return UNTRIED
  const paused = typeof pausedUntilMs === 'number' && pausedUntilMs - nowMs <= maxPauseMs
  return {
    failures,
    ...(typeof failingSinceMs === 'number' ? { failingSinceMs } : {}),
    ...(typeof lastDeliveredMs === 'number' ? { lastDeliveredMs } : {}),
    ...(typeof lastError?.code === 'string' && typeof lastError.sentence === 'string' ? { lastError } : {}),
    ...(paused ? { pausedUntilMs } : {}),
    ...(told === true ? { told } : {}),
  }
}

/** Nothing has got out for so long. */
const UPLINK_DOWN_MS = 60_000
/** A try that is older than this says nothing of now; longer than the longest wait between two tries. */
const RECENT_MS = 1_200_000
const UNREACHED: readonly string[] = ['unreachable', 'timeout']

type Tried = { readonly atMs: number; readonly failingSinceMs: number | undefined }

/**
 * Whether it is our own uplink that fails: every channel that leaves the site and was tried lately could not be reached,
 * and nothing got out for a minute. Times are those of a clock that nobody sets.
 */
export class Uplink {
  readonly #channels = new Map<string, Tried>()
  /** After a start nobody knows what an earlier process has reported. */
  #down: boolean | undefined

  /** What came of a try; answers what is to be reported of it. */
  note(channel: ChannelPolicy, outcome: SendOutcome, nowMs: number): AlertObservation | undefined {
    if (channel.local) return undefined
    const unreached = !outcome.ok && UNREACHED.includes(outcome.code)
    const failingSinceMs = unreached ? (this.#channels.get(channel.name)?.failingSinceMs ?? nowMs) : undefined
    this.#channels.set(channel.name, { atMs: nowMs, failingSinceMs })
    const recent = [...this.#channels].filter(([, { atMs }]) => nowMs - atMs < RECENT_MS)
    // Any answer at all came through the uplink.
    if (this.#down !== false && !unreached) {
      this.#down = false
      return { code: 'uplink-back', sentence: `The uplink works again: ${channel.name} could be reached.` }
    }
    if (this.#down === true) return undefined
    const unreachable = recent.every(
      ([, { failingSinceMs: sinceMs }]) => sinceMs !== undefined && nowMs - sinceMs >= UPLINK_DOWN_MS,
    )
    if (!unreachable) return undefined
    this.#down = true
    const names = list(recent.map(([name]) => name))
    const sentence = `No message can leave the site: ${names} cannot be reached. Messages are queued until the uplink is back.`
    return { code: 'uplink-down', sentence }
  }

  /** A channel that is configured no more says nothing. */
  forget(isThere: (channel: string) => boolean): void {
    for (const name of this.#channels.keys()) if (!isThere(name)) this.#channels.delete(name)
  }
}

const DEAD_LETTER_EVERY_MS = 3_600_000

/**
 * Hands on what the alert path notices about itself. Dead letters only once an hour a channel: each may become an alert,
 * and an alert may become a dead letter.
 */
export class Observer {
  readonly #clock: Clock
  readonly #onObserved: (observation: AlertObservation) => void
  readonly #reportedMs = new Map<string, number>()

  constructor(clock: Clock, onObserved: (observation: AlertObservation) => void) {
    this.#clock = clock
    this.#onObserved = onObserved
  }

  readonly observe = (observation: AlertObservation): void => {
    const { code, channel = '' } = observation
    const nowMs = this.#clock.now().monoMs
    if (code === 'dead-letter-gone') this.#reportedMs.delete(channel)
    else if (code === 'dead-letter') {
      const before = this.#reportedMs.get(channel)
      if (before !== undefined && nowMs - before < DEAD_LETTER_EVERY_MS) return
      this.#reportedMs.set(channel, nowMs)
    }
    this.#onObserved(observation)
  }
}
