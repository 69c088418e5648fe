import { setTimeout as sleep } from 'node:timers/promises'
import { formatDurationText } from '../../core/format.ts'
import { isRecord, parseJson } from '../../core/json.ts'
import type { SendOutcome } from '../../ports/notifier.ts'
import { sendFailure } from './outcome.ts'

/**
 * One post of a message that is split into several posts. Alerts stay in order and are never split across posts. A
 * retry can therefore skip the alerts already sent, even if it switches to plain text.
 */
export type MessagePart<Body> = { readonly alertCount: number; readonly body: Body }

/** The number of alerts that have been sent, and the ID of each post in order. */
export type Progress = { readonly alerts: number; readonly ids: readonly string[] }

export const NO_PROGRESS: Progress = { alerts: 0, ids: [] }

/** The result of one post. `rateLimitWaitMs` is how long the service asks the client to wait before posting again. */
export type PostResult = { readonly ok: true; readonly id: string; readonly rateLimitWaitMs?: number } | PostFailure
export type PostFailure = Extract<SendOutcome, { ok: false }>

/**
 * The longest time that a delivery sleeps because of a rate limit. If the service asks for a longer delay, the message
 * is rescheduled.
 */
const MAX_INLINE_WAIT_MS = 1_000

export type SendPartsOptions = {
  /** The time limit after which no further post is started. */
  readonly timeLimitMs: number
  readonly signal: AbortSignal
  /** Returns the time of a monotonic clock in milliseconds. */
  readonly now: () => number
}

/**
 * Sends the remaining posts one after another, rendering each just before it is sent. Returns the progress made and the
 * failure, if any.
 */
export async function sendParts<Body>(
  parts: Iterable<MessagePart<Body>>,
  initialProgress: Progress,
  post: (body: Body, index: number) => Promise<PostResult>,
  { timeLimitMs, signal, now }: SendPartsOptions,
): Promise<{ readonly progress: Progress; readonly failure?: PostFailure }> {
  const startedAt = now()
  let progress = initialProgress
  let restMs = 0
  for (const part of parts) {
    if (progress !== initialProgress) {
      const failure =
        (await waitForRateLimit(restMs, signal)) ?? (now() - startedAt > timeLimitMs ? slowServiceFailure() : undefined)
      if (failure !== undefined) return { progress, failure }
    }
    const result = await post(part.body, progress.ids.length)
    if (!result.ok) return { progress, failure: result }
    progress = { alerts: progress.alerts + part.alertCount, ids: [...progress.ids, result.id] }
    restMs = result.rateLimitWaitMs ?? 0
  }
  return { progress }
}

/** Waits out a short rate limit. Returns a failure if the wait is too long or is cancelled. */
export async function waitForRateLimit(delayMs: number, signal: AbortSignal): Promise<PostFailure | undefined> {
  if (delayMs > MAX_INLINE_WAIT_MS) return rateLimitFailure(delayMs)
  try {
    if (delayMs > 0) await sleep(delayMs, undefined, { signal })
    else signal.throwIfAborted()
    return undefined
  } catch {
    return sendFailure('aborted', 'later', 'sending was cancelled before the next post')
  }
}

/** Returns the failure for a post that is not attempted because the rate limit is exhausted. */
function rateLimitFailure(delayMs: number): PostFailure {
  const retryAfterMs = Math.ceil(delayMs)
  return sendFailure(
    'rate-limited',
    'later',
    `rate-limited: the next post is allowed in ${formatDurationText(retryAfterMs)}`,
    {
      retryAfterMs,
    },
  )
}

function slowServiceFailure(): PostFailure {
  return sendFailure(
    'timeout',
    'later',
    'the server is slow, so the remaining posts will be sent in the next attempt',
    {
      retryAfterMs: 0,
    },
  )
}

/**
 * Packs consecutive items into as few groups as `limits` allows. An oversized item gets its own group. If there are no
 * items, it yields one empty group.
 */
export function* packIntoGroups<Item>(
  items: Iterable<Item>,
  limits: { readonly count: number; readonly size: number; readonly measureSize: (item: Item) => number },
): Generator<readonly Item[]> {
  let group: Item[] = []
  let size = 0
  for (const item of items) {
    const itemSize = limits.measureSize(item)
    if (group.length > 0 && (group.length >= limits.count || size + itemSize > limits.size)) {
      yield group
      group = []
      size = 0
    }
    group.push(item)
    size += itemSize
  }
  yield group
}

/** Maps items lazily, so that only the alerts that are sent in this attempt are rendered. */
export function* mapLazily<Item, Output>(items: readonly Item[], transform: (item: Item) => Output): Generator<Output> {
  for (const item of items) yield transform(item)
}

/**
 * Returns the size limit for each alert: an equal share of `total`, clamped between `min` and `max`. This keeps the
 * number of posts small if a message has many alerts.
 */
export function sizePerAlert(alertCount: number, { total, min, max }: Record<'total' | 'min' | 'max', number>): number {
  return Math.max(min, Math.min(max, Math.floor(total / Math.max(1, alertCount))))
}

/** Parses the stored delivery progress. Missing or invalid input means that nothing has been sent yet. */
export function readProgress(text: string | undefined): Progress {
  return parseProgress(parseJson(text ?? '')) ?? NO_PROGRESS
}

export function parseProgress(value: unknown): Progress | undefined {
  if (!isRecord(value)) return undefined
  const { alerts, ids } = value
  if (!Number.isInteger(alerts) || (alerts as number) < 0 || !Array.isArray(ids)) return undefined
  return { alerts: alerts as number, ids: ids.filter((id) => typeof id === 'string') }
}

/** Serializes the progress, or returns undefined if nothing has been sent. */
export function serializeProgress(progress: Progress): string | undefined {
  return progress.ids.length === 0 ? undefined : JSON.stringify(progress)
}

/** Attaches the progress to a failure, unless the message has to be sent again from the start. */
export function failureWithProgress(failure: PostFailure, progress: Progress): PostFailure {
  const serialized = failure.retryAdvice === 'anew' ? undefined : serializeProgress(progress)
  return serialized === undefined ? failure : { ...failure, progress: serialized }
}

/** Reports whether the whole message has been sent. A message without alerts takes one post. */
export function isAllSent(progress: Progress, alertCount: number): boolean {
  return progress.ids.length > 0 && progress.alerts >= alertCount
}
