import { setTimeout as sleep } from 'node:timers/promises'
import { isRecord, parseJson } from '../../core/json.ts'
import { durationText } from '../../core/phrase.ts'
import type { SendOutcome } from '../../ports/notifier.ts'
import { sendFailure } from './outcome.ts'

/**
 * One post of a message that is split into several posts. Each post holds whole alerts in order, so a retry can resume
 * from the number of alerts already sent, with or without formatting.
 */
export type MessagePart<Body> = { readonly alerts: number; readonly body: Body }

/** The number of alerts that have been sent, and the ID of each post in order. */
export type Progress = { readonly alerts: number; readonly ids: readonly string[] }

export const NO_PROGRESS: Progress = { alerts: 0, ids: [] }

/** The result of one post. `restMs` is how long the service asks the client to wait before the next one. */
export type PostResult = { readonly ok: true; readonly id: string; readonly restMs?: number } | PostFailure
export type PostFailure = Extract<SendOutcome, { ok: false }>

/**
 * The longest rate limit delay to wait for during a delivery. If the delay is longer, the message is rescheduled
 * instead.
 */
const MAX_INLINE_WAIT_MS = 1_000

export type SendOptions = {
  /** The time limit after which no further post is started. */
  readonly withinMs: number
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
  before: Progress,
  post: (body: Body, index: number) => Promise<PostResult>,
  { withinMs, signal, now }: SendOptions,
): Promise<{ readonly progress: Progress; readonly stopped?: PostFailure }> {
  const begunAt = now()
  let progress = before
  let restMs = 0
  for (const part of parts) {
    if (progress !== before) {
      const stopped =
        (await waitForRateLimit(restMs, signal)) ?? (now() - begunAt > withinMs ? slowServiceFailure() : undefined)
      if (stopped !== undefined) return { progress, stopped }
    }
    const posted = await post(part.body, progress.ids.length)
    if (!posted.ok) return { progress, stopped: posted }
    progress = { alerts: progress.alerts + part.alerts, ids: [...progress.ids, posted.id] }
    restMs = posted.restMs ?? 0
  }
  return { progress }
}

/** Waits out a short rate limit. Returns a failure if the wait is too long or is cancelled. */
export async function waitForRateLimit(restMs: number, signal: AbortSignal): Promise<PostFailure | undefined> {
  if (restMs > MAX_INLINE_WAIT_MS) return rateLimitFailure(restMs)
  try {
    if (restMs > 0) await sleep(restMs, undefined, { signal })
    else signal.throwIfAborted()
    return undefined
  } catch {
    return sendFailure('aborted', 'later', 'sending was cancelled before the next post')
  }
}

/** Returns the failure for a post that is not attempted because the rate limit is exhausted. */
function rateLimitFailure(restMs: number): PostFailure {
  const retryAfterMs = Math.ceil(restMs)
  return sendFailure(
    'rate-limited',
    'later',
    `rate-limited: the next post is allowed in ${durationText(retryAfterMs)}`,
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

/** Packs consecutive items into as few groups as possible, and at least one. An oversized item gets its own group. */
export function* packIntoGroups<Item>(
  items: Iterable<Item>,
  limits: { readonly count: number; readonly size: number; readonly sizeOf: (item: Item) => number },
): Generator<readonly Item[]> {
  let group: Item[] = []
  let size = 0
  for (const item of items) {
    const own = limits.sizeOf(item)
    if (group.length > 0 && (group.length >= limits.count || size + own > limits.size)) {
      yield group
      group = []
      size = 0
    }
    group.push(item)
    size += own
  }
  yield group
}

/** Maps items lazily, so that only the alerts that are sent in this attempt are rendered. */
export function* mapLazily<Item, Form>(items: readonly Item[], write: (item: Item) => Form): Generator<Form> {
  for (const item of items) yield write(item)
}

/** Returns the size limit per alert that keeps a message with many alerts to a few posts. */
export function sizePerAlert(alerts: number, { total, min, max }: Record<'total' | 'min' | 'max', number>): number {
  return Math.max(min, Math.min(max, Math.floor(total / Math.max(1, alerts))))
}

/** Parses the stored delivery progress. Missing or invalid input means that nothing has been sent yet. */
export function readProgress(text: string | undefined): Progress {
  return parseProgress(parseJson(text ?? '')) ?? NO_PROGRESS
}

export function parseProgress(found: unknown): Progress | undefined {
  if (!isRecord(found)) return undefined
  const { alerts, ids } = found
  if (!Number.isInteger(alerts) || (alerts as number) < 0 || !Array.isArray(ids)) return undefined
  return { alerts: alerts as number, ids: ids.filter((id) => typeof id === 'string') }
}

/** Serializes the progress, or returns undefined if nothing has been sent. */
export function writeProgress(progress: Progress): string | undefined {
  return progress.ids.length === 0 ? undefined : JSON.stringify(progress)
}

/** Attaches the progress to a failure, unless the message has to be sent again from the start. */
export function failureWithProgress(refusal: PostFailure, progress: Progress): PostFailure {
  const written = refusal.advice === 'anew' ? undefined : writeProgress(progress)
  return written === undefined ? refusal : { ...refusal, progress: written }
}

/** Reports whether the whole message has been sent. A message without alerts takes one post. */
export function isAllSent(progress: Progress, alerts: number): boolean {
  return progress.ids.length > 0 && progress.alerts >= alerts
}
