import type { Delivery } from '../../alert-catalog/types.ts'
import type { Failure, Result } from '../../result.ts'
import { HOUR_MS } from '../../time.ts'

/** The result of a delivery attempt. A notifier's `SendOutcome` is compatible with this type. */
export type AttemptResult = Result<
  { serializedRetryRecipients?: string },
  Failure<{
    code: string
    retryAdvice: 'later' | 'plain' | 'anew' | 'never'
    retryAfterMs?: number
    progress?: string
  }>
>

export type AttemptOutcome = {
  readonly delivery: Delivery
  /** The number of consecutive failures on the channel, including this attempt. */
  readonly failures: number
  /** How long to wait before the channel is used again. */
  readonly pauseMs: number
  /** True if the notification service requested the pause, as with a Retry-After header. */
  readonly isPauseRequested: boolean
}

export type AttemptContext = {
  readonly nowMs: number
  /** The number of consecutive failures on the channel before this attempt. */
  readonly failures: number
  readonly random: number
  /** The text of the message. It is stored for the retry if only some parts of the message were delivered. */
  readonly messageText: string
}

/**
 * After every third attempt, a failing delivery waits an extra `REQUEUE_DELAY_MS` so that other messages are sent
 * first. This prevents a single failing message from blocking the channel's queue.
 */
const FAILURES_BEFORE_REQUEUE = 3
const REQUEUE_DELAY_MS = 15_000

/** Applies the result of an attempt to a delivery. `delivery.attempts` must already include this attempt. */
export function applyAttempt(delivery: Delivery, result: AttemptResult, context: AttemptContext): AttemptOutcome {
  const { nowMs } = context
  if (result.ok) {
    if (isPartialRetry(delivery) && result.serializedRetryRecipients !== undefined)
      return { ...retryRemainingRecipients(delivery, result.serializedRetryRecipients, context), failures: 0 }
    return {
      delivery: { ...delivery, state: 'delivered', deliveredMs: nowMs },
      failures: 0,
      pauseMs: 0,
      isPauseRequested: false,
    }
  }
  const { code, sentence, retryAdvice } = result
  const lastError = { code, sentence }
  if (retryAdvice === 'never' || (retryAdvice === 'plain' && delivery.plain)) {
    return { delivery: { ...delivery, state: 'dead', lastError }, failures: 0, pauseMs: 0, isPauseRequested: false }
  }
  const queued = withProgress(
    { ...delivery, state: 'queued', dueMs: nowMs, lastError },
    result.progress,
    context.messageText,
  )
  if (retryAdvice === 'plain') {
    return { delivery: { ...queued, plain: true }, failures: 0, pauseMs: 0, isPauseRequested: false }
  }
  // If this attempt delivered more parts of the message, the channel is working, so restart its failure count.
  const madeProgress = result.progress !== undefined && result.progress !== delivery.progress
  const failures = madeProgress ? 1 : context.failures + 1
  if (retryAdvice === 'anew')
    return { delivery: withoutProgress(queued), failures, pauseMs: resendDelayMs(context), isPauseRequested: false }
  const pauseMs = retryBackoffMs(failures, context.random, result.retryAfterMs)
  const yieldMs = delivery.attempts % FAILURES_BEFORE_REQUEUE === 0 ? REQUEUE_DELAY_MS : 0
  return {
    delivery: { ...queued, dueMs: nowMs + pauseMs + yieldMs },
    failures,
    pauseMs,
    isPauseRequested: result.retryAfterMs !== undefined,
  }
}

/**
 * Reports whether a delivery reached some recipients and is being retried for the rest. Such a retry does not block
 * other deliveries.
 */
export function isPartialRetry({ state, deliveredMs }: Pick<Delivery, 'state' | 'deliveredMs'>): boolean {
  return deliveredMs !== undefined && (state === 'queued' || state === 'sending')
}

/** Schedules a retry for the remaining recipients. The channel works, so it is not paused. */
function retryRemainingRecipients(
  delivery: Delivery,
  progress: string,
  { nowMs, random }: AttemptContext,
): Pick<AttemptOutcome, 'delivery' | 'pauseMs' | 'isPauseRequested'> {
  const dueMs = nowMs + retryBackoffMs(delivery.attempts, random)
  return { delivery: { ...delivery, state: 'queued', progress, dueMs }, pauseMs: 0, isPauseRequested: false }
}

/**
 * Returns the delay before a multi-part message is sent again from the beginning. The first retry is immediate, and
 * later retries use the regular backoff.
 */
function resendDelayMs({ failures, random }: AttemptContext): number {
  return failures === 0 ? 0 : retryBackoffMs(failures, random)
}

/**
 * Records how much of a multi-part message was sent. The text is saved too, so that it cannot change before the
 * remaining parts are sent.
 */
export function withProgress(delivery: Delivery, progress: string | undefined, sentText: string): Delivery {
  return progress === undefined ? delivery : { ...delivery, progress, frozen: delivery.frozen ?? sentText }
}

export function withoutProgress(delivery: Delivery): Delivery {
  const { progress: _, frozen: __, ...rest } = delivery
  return rest
}

/** Marks the delivery as a dead letter, with `sentence` as the reason. */
export function toDeadLetter(delivery: Delivery, code: string, sentence: string): Delivery {
  return { ...delivery, state: 'dead', lastError: { code, sentence } }
}

const FIRST_RETRY_MS = 5_000
const MAX_RETRY_MS = 600_000
/** The upper limit for a retry delay that a notification service requests, for example in a Retry-After header. */
const MAX_RETRY_AFTER_MS = HOUR_MS
const MIN_RETRY_AFTER_MS = 250
const JITTER = 0.25

/**
 * Returns the backoff after `failures` consecutive failures. The backoff starts at 5 s and doubles up to 10 min.
 * `random` (0 to 1) adds up to 25 % jitter in either direction.
 *
 * If the notification service requested a delay (`retryAfterMs`), that delay is used instead. It is capped at one hour,
 * and up to 250 ms of jitter is added. A service may keep requesting a delay of zero, so there is also a minimum, which
 * doubles with each failure.
 */
export function retryBackoffMs(failures: number, random: number, retryAfterMs?: number): number {
  const doublings = Math.min(20, Math.max(0, failures - 1))
  if (retryAfterMs !== undefined) {
    const minMs = Math.min(MAX_RETRY_MS, MIN_RETRY_AFTER_MS * 2 ** doublings)
    return Math.min(MAX_RETRY_AFTER_MS, Math.max(minMs, retryAfterMs)) + Math.round(random * MIN_RETRY_AFTER_MS)
  }
  const baseMs = Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** doublings)
  return Math.round(baseMs * (1 - JITTER + random * 2 * JITTER))
}

/** The longest pause that `retryBackoffMs` can return. */
export const MAX_DELIVERY_WAIT_MS = MAX_RETRY_AFTER_MS + MIN_RETRY_AFTER_MS
