import type { Delivery } from '../../alert-catalog/types.ts'
import type { Failure, Result } from '../../result.ts'

/** The result of a delivery attempt. A notifier's `SendOutcome` is compatible with this type. */
export type Tried = Result<
  { rest?: string },
  Failure<{
    code: string
    advice: 'later' | 'plain' | 'anew' | 'never'
    retryAfterMs?: number
    progress?: string
  }>
>

export type AfterTry = {
  readonly delivery: Delivery
  /** The number of consecutive failures on the channel, including this attempt. */
  readonly failures: number
  /** How long to wait before the channel is used again. */
  readonly pauseMs: number
  /** True if the service requested the pause. */
  readonly asked: boolean
}

export type TryContext = {
  readonly nowMs: number
  /** The number of consecutive failures on the channel before this attempt. */
  readonly failures: number
  readonly random: number
  /** The message that was sent. It is stored if only some of its parts were delivered. */
  readonly sent: string
}

/** A failing delivery lets other messages go first every few attempts, in case the channel rejects only this one. */
const STEP_ASIDE_EVERY = 3
const STEP_ASIDE_MS = 15_000

/** Applies the result of an attempt to a delivery. `delivery.attempts` must already include this attempt. */
export function afterTry(delivery: Delivery, tried: Tried, context: TryContext): AfterTry {
  const { nowMs } = context
  if (tried.ok) {
    if (isRest(delivery) && tried.rest !== undefined)
      return { ...restAgain(delivery, tried.rest, context), failures: 0 }
    return { delivery: { ...delivery, state: 'delivered', deliveredMs: nowMs }, failures: 0, pauseMs: 0, asked: false }
  }
  const { code, sentence, advice } = tried
  const lastError = { code, sentence }
  if (advice === 'never' || (advice === 'plain' && delivery.plain)) {
    return { delivery: { ...delivery, state: 'dead', lastError }, failures: 0, pauseMs: 0, asked: false }
  }
  const queued = keptParts({ ...delivery, state: 'queued', dueMs: nowMs, lastError }, tried.progress, context.sent)
  if (advice === 'plain') {
    return { delivery: { ...queued, plain: true }, failures: 0, pauseMs: 0, asked: false }
  }
  // If more parts of the message were delivered, the channel works, so its failure count starts over.
  const further = tried.progress !== undefined && tried.progress !== delivery.progress
  const failures = further ? 1 : context.failures + 1
  if (advice === 'anew') return { delivery: withoutParts(queued), failures, pauseMs: pauseAnew(context), asked: false }
  const pauseMs = waitMs(failures, context.random, tried.retryAfterMs)
  const asideMs = delivery.attempts % STEP_ASIDE_EVERY === 0 ? STEP_ASIDE_MS : 0
  return {
    delivery: { ...queued, dueMs: nowMs + pauseMs + asideMs },
    failures,
    pauseMs,
    asked: tried.retryAfterMs !== undefined,
  }
}

/**
 * Reports whether a delivery reached some recipients and is being retried for the rest. It blocks no other delivery.
 */
export function isRest({ state, deliveredMs }: Pick<Delivery, 'state' | 'deliveredMs'>): boolean {
  return deliveredMs !== undefined && (state === 'queued' || state === 'sending')
}

/** Schedules a retry for the remaining recipients. The channel works, so it is not paused. */
function restAgain(
  delivery: Delivery,
  progress: string,
  { nowMs, random }: TryContext,
): Pick<AfterTry, 'delivery' | 'pauseMs' | 'asked'> {
  const dueMs = nowMs + waitMs(delivery.attempts, random)
  return { delivery: { ...delivery, state: 'queued', progress, dueMs }, pauseMs: 0, asked: false }
}

/** Returns the delay before a message is resent from the start: none the first time, then the usual backoff. */
function pauseAnew({ failures, random }: TryContext): number {
  return failures === 0 ? 0 : waitMs(failures, random)
}

/** Stores the progress and text of a partly sent message, so that the remaining parts match those already sent. */
export function keptParts(delivery: Delivery, progress: string | undefined, sent: string): Delivery {
  return progress === undefined ? delivery : { ...delivery, progress, frozen: delivery.frozen ?? sent }
}

export function withoutParts(delivery: Delivery): Delivery {
  const { progress: _, frozen: __, ...whole } = delivery
  return whole
}

/** Marks the delivery as a dead letter, with `sentence` as the reason. */
export function dead(delivery: Delivery, code: string, sentence: string): Delivery {
  return { ...delivery, state: 'dead', lastError: { code, sentence } }
}

const FIRST_RETRY_MS = 5_000
const MAX_RETRY_MS = 600_000
/** A service may request a longer delay than the regular backoff, up to this limit. */
const MAX_ASKED_MS = 3_600_000
const MIN_ASKED_MS = 250
const JITTER = 0.25

/**
 * Returns the backoff after `failures` consecutive failures. It starts at 5 s and doubles up to 10 min, with 25 %
 * jitter taken from `random` (0 to 1). If the service requested a delay, that delay is used with a little jitter, up to
 * an hour. A growing minimum still applies, in case a service keeps requesting a delay of zero.
 */
export function waitMs(failures: number, random: number, retryAfterMs?: number): number {
  const doublings = Math.min(20, Math.max(0, failures - 1))
  if (retryAfterMs !== undefined) {
    const minMs = Math.min(MAX_RETRY_MS, MIN_ASKED_MS * 2 ** doublings)
    return Math.min(MAX_ASKED_MS, Math.max(minMs, retryAfterMs)) + Math.round(random * MIN_ASKED_MS)
  }
  const baseMs = Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** doublings)
  return Math.round(baseMs * (1 - JITTER + random * 2 * JITTER))
}

/** The longest time by which a delivery is ever postponed. */
export const MAX_WAIT_MS = MAX_ASKED_MS + MIN_ASKED_MS
