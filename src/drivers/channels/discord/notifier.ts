import { parseJsonObject } from '../../../core/json.ts'
import { type HttpCall, type HttpFailure, type HttpResponse, httpCall } from '../../../io/http-client/call.ts'
import type { Notifier, ReadBackResult, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import {
  failureWithProgress,
  isAllSent,
  type PostFailure,
  type PostResult,
  readProgress,
  sendParts,
  waitForRateLimit,
} from '../message-parts.ts'
import {
  catchMissingSecret,
  failureFromStatus,
  noResponseFailure,
  preventRepeatedPlainTextRetry,
  redactedExcerpt,
  resendIfEditRejected,
  sendFailure,
} from '../outcome.ts'
import type { DiscordSettings } from './driver.ts'
import { type Post, splitIntoPosts } from './layout.ts'

/**
 * Sends messages through a Discord webhook, and can edit, delete and read them back. A message with many alerts is
 * split into several posts. Discord's rate limit headers are honoured between posts and between messages.
 */
export class DiscordNotifier implements Notifier {
  readonly name: string
  readonly type = 'discord'
  readonly edits = true
  readonly #settings: DiscordSettings
  readonly #client: DiscordClient
  readonly #now: () => number

  constructor(name: string, settings: DiscordSettings, now = () => performance.now()) {
    this.name = name
    this.#settings = settings
    this.#client = new DiscordClient(settings, now)
    this.#now = now
  }

  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return catchMissingSecret(async () => {
      const webhook = this.#webhook()
      if (webhook === undefined) return sendFailure('rejected', 'later', INVALID_WEBHOOK_MESSAGE)
      const waitFailure = await waitForRateLimit(this.#client.rateLimitWaitMs, signal)
      if (waitFailure !== undefined) return failureWithProgress(waitFailure, readProgress(request.progress))
      return this.#sendTo(webhook, request, signal)
    })
  }

  async readBack(ref: string, signal: AbortSignal): Promise<ReadBackResult> {
    const { ids } = readProgress(ref)
    let found = true
    const outcome = await catchMissingSecret(async () => {
      const webhook = this.#webhook()
      if (webhook === undefined) return sendFailure('rejected', 'later', INVALID_WEBHOOK_MESSAGE)
      for (const id of ids) {
        const lookup = await this.#client.find(webhook, id, signal)
        if (typeof lookup !== 'boolean') return lookup
        found &&= lookup
      }
      return { ok: true }
    })
    return outcome.ok ? { ok: true, found: found && ids.length > 0 } : { ok: false, sentence: outcome.sentence }
  }

  async close(): Promise<void> {}

  async #sendTo(webhook: Webhook, request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    const { message, isPlainText, edit } = request
    const { mention, timeout } = this.#settings
    const previousProgress = readProgress(request.progress)
    const previousIds = readProgress(edit).ids
    const isSent = isAllSent(previousProgress, message.alerts.length)
    const parts = isSent ? [] : splitIntoPosts(previousProgress.alerts, { message, isPlainText, mention })
    const post = async (body: Post, index: number) => {
      const id = previousIds[index]
      if (id === undefined) return this.#client.post(webhook, body, signal)
      // If the edit fails permanently, the message is sent as a new post instead. For example, an archived thread is
      // read-only until a new post reopens it (Discord API docs, resources/webhook).
      return resendIfEditRejected(await this.#client.edit(webhook, id, body, signal), isPlainText)
    }
    const { progress, failure } = await sendParts(parts, previousProgress, post, {
      timeLimitMs: timeout,
      signal,
      now: this.#now,
    })
    if (failure !== undefined) return failureWithProgress(preventRepeatedPlainTextRetry(failure, isPlainText), progress)
    // The edited message may need fewer posts than the original, so the surplus posts are deleted.
    for (const id of previousIds.slice(progress.ids.length)) {
      const deleteFailure = await this.#client.remove(webhook, id, signal)
      if (deleteFailure?.retryAdvice === 'later') return failureWithProgress(deleteFailure, progress)
    }
    return { ok: true, ref: JSON.stringify(progress) }
  }

  #webhook(): Webhook | undefined {
    return parseWebhook(this.#settings.webhook.reveal(), this.#settings.thread)
  }
}

/** A parsed webhook. Every URL that it builds contains the secret token. */
type Webhook = {
  readonly token: string
  /** Builds a URL. `path` follows the token and is either empty or `/messages/ID`. */
  address(path: string, query?: Readonly<Record<string, string>>): string
}

const INVALID_WEBHOOK_MESSAGE = 'the webhook URL is not of the form https://discord.com/api/webhooks/ID/TOKEN'

const WEBHOOK_PATH_PATTERN = /^(.*\/api)(?:\/v\d+)?\/webhooks\/(\d+)\/([\w-]+)\/?$/

/**
 * Parses a Discord webhook URL, or returns undefined if it is invalid. Any host is allowed, to support proxies.
 *
 * Requests always specify API version 10. A URL copied from Discord has no version and defaults to version 6, which
 * gives `retry_after` in milliseconds instead of seconds.
 */
export function parseWebhook(text: string, thread: string | undefined): Webhook | undefined {
  const url = URL.parse(text.trim())
  const [, root, id, token] = WEBHOOK_PATH_PATTERN.exec(url?.pathname ?? '') ?? []
  if (url === null || !/^https?:$/.test(url.protocol) || token === undefined) return undefined
  const threadId = thread ?? url.searchParams.get('thread_id') ?? undefined
  return {
    token,
    address: (path, query = {}) => {
      const params = new URLSearchParams({ ...query, ...(threadId === undefined ? {} : { thread_id: threadId }) })
      return `${url.origin}${root}/v10/webhooks/${id}/${token}${path}${params.size === 0 ? '' : `?${params}`}`
    },
  }
}

/** Discord blocks clients that do not send a user agent in this format. */
const USER_AGENT = 'DiscordBot (proxmox-watchdog, 0.1)'

/** Sends requests to a webhook and tracks Discord's rate limit. */
class DiscordClient {
  readonly #settings: DiscordSettings
  readonly #now: () => number
  #rateLimitedUntil = 0

  constructor(settings: DiscordSettings, now: () => number) {
    this.#settings = settings
    this.#now = now
  }

  /** The number of milliseconds until the rate limit allows the next request. */
  get rateLimitWaitMs(): number {
    return Math.max(0, this.#rateLimitedUntil - this.#now())
  }

  async post(webhook: Webhook, post: Post, signal: AbortSignal): Promise<PostResult> {
    const { username, avatar } = this.#settings
    const body = JSON.stringify({ username, avatar_url: avatar, ...post })
    // Without the `wait` parameter, Discord does not report an error if it fails to save the message.
    const response = await this.#call({ method: 'POST', url: webhook.address('', { wait: 'true' }), body }, signal)
    return toPostResult(response, webhook.token)
  }

  /**
   * Edits a post. After a permanent failure, the caller should send a new post instead, because that may still succeed.
   */
  async edit(webhook: Webhook, id: string, post: Post, signal: AbortSignal): Promise<PostResult> {
    // Only a new post may set SUPPRESS_NOTIFICATIONS. An edit notifies nobody anyway.
    const body = JSON.stringify({ ...post, flags: undefined })
    const call = { method: 'PATCH', url: webhook.address(`/messages/${id}`), body } as const
    return toPostResult(await this.#call(call, signal), webhook.token)
  }

  /** Deletes a post and returns the failure, if any. It is not a failure if the post has already been deleted. */
  async remove(webhook: Webhook, id: string, signal: AbortSignal): Promise<PostFailure | undefined> {
    const response = await this.#call({ method: 'DELETE', url: webhook.address(`/messages/${id}`) }, signal)
    return parseDeleteResponse(response, webhook.token)
  }

  async find(webhook: Webhook, id: string, signal: AbortSignal): Promise<boolean | PostFailure> {
    const response = await this.#call({ method: 'GET', url: webhook.address(`/messages/${id}`) }, signal)
    const result = toPostResult(response, webhook.token)
    return result.ok || (isMessageDeleted(result) ? false : result)
  }

  async #call(
    call: Pick<HttpCall, 'method' | 'url' | 'body'>,
    signal: AbortSignal,
  ): Promise<HttpResponse | HttpFailure> {
    const headers: Record<string, string> = { 'user-agent': USER_AGENT }
    if (call.body !== undefined) headers['content-type'] = 'application/json'
    const response = await httpCall({ ...call, headers, timeoutMs: this.#settings.timeout, signal })
    if (response.ok) this.#rateLimitedUntil = this.#now() + rateLimitDelayMs(response)
    return response
  }
}

/** The API's error codes are documented at https://docs.discord.com/developers/topics/opcodes-and-status-codes#json */
const ERROR_CODES = {
  channel: 10_003,
  message: 10_008,
  edits: 30_046,
  announced: 20_022,
  forum: 220_001,
  archived: 50_083,
}

type DiscordResponse = {
  readonly id?: unknown
  readonly code?: unknown
  readonly message?: unknown
  readonly retry_after?: unknown
}

/**
 * Interprets the response to a post or an edit. A 200 without a message ID is a failure, because delivery is uncertain.
 */
function toPostResult(response: HttpResponse | HttpFailure, token: string): PostResult {
  if (!response.ok) return noResponseFailure(response)
  const body = parseResponseBody(response)
  if (response.status !== 200) return failureFromResponse(response, body, token)
  if (typeof body?.id !== 'string' || !/^\d+$/.test(body.id)) {
    const sentence = 'the response (HTTP 200) is not from Discord: check the webhook URL'
    return sendFailure('malformed-answer', 'later', sentence, { mayHaveArrived: true })
  }
  return { ok: true, id: body.id, rateLimitWaitMs: rateLimitDelayMs(response) }
}

/** Interprets the response to a deletion. Returns undefined if the post no longer exists. */
function parseDeleteResponse(response: HttpResponse | HttpFailure, token: string): PostFailure | undefined {
  if (!response.ok) return noResponseFailure(response)
  if (response.status === 204) return undefined
  const failure = failureFromResponse(response, parseResponseBody(response), token)
  return isMessageDeleted(failure) ? undefined : failure
}

/**
 * Reports whether the failure means that the message no longer exists. Returns false if the webhook itself is missing.
 */
function isMessageDeleted({ code, retryAdvice }: PostFailure): boolean {
  return code === 'not-found' && retryAdvice === 'anew'
}

/** Returns how long to wait after this response, either because of a 429 or because the rate limit bucket is empty. */
function rateLimitDelayMs(response: HttpResponse): number {
  if (response.status === 429) return retryDelayMs(response, parseResponseBody(response))
  const isEmpty = getHeader(response, 'x-ratelimit-remaining') === '0'
  return isEmpty ? (secondsToMs(Number(getHeader(response, 'x-ratelimit-reset-after') ?? 0)) ?? 0) : 0
}

function failureFromResponse(response: HttpResponse, body: DiscordResponse | undefined, token: string): PostFailure {
  const code = typeof body?.code === 'number' ? body.code : undefined
  const excerpt = redactedExcerpt(formatErrorText(body, response.text), [token])
  const sentence = `the server returned HTTP ${response.status}: ${excerpt}`
  if (code === ERROR_CODES.message) return sendFailure('not-found', 'anew', sentence)
  // Discord applies strict rate limits to editing old messages (over an hour) and announcements that other servers
  // follow.
  if (code === ERROR_CODES.edits || code === ERROR_CODES.announced) return sendFailure('rate-limited', 'anew', sentence)
  if (response.status === 429) {
    return sendFailure('rate-limited', 'later', sentence, { retryAfterMs: retryDelayMs(response, body) })
  }
  if (code === ERROR_CODES.channel)
    return sendFailure('not-found', 'never', `${sentence}: the thread does not exist in the webhook’s channel`)
  if (code === ERROR_CODES.forum || code === ERROR_CODES.archived) return sendFailure('rejected', 'never', sentence)
  // A temporarily banned IP address gets an HTML error page from the proxy in front of Discord.
  if (response.status === 403 && body === undefined) return sendFailure('rejected', 'later', sentence)
  return failureFromStatus(response, excerpt)
}

/**
 * Returns the delay before retrying a rate-limited request. `retry_after` in the body is preferred, because it has
 * fractional seconds. The fallback is the `Retry-After` header, because a response from a proxy has no `retry_after`.
 */
function retryDelayMs(response: HttpResponse, body: DiscordResponse | undefined): number {
  const requestedMs = typeof body?.retry_after === 'number' ? secondsToMs(body.retry_after) : undefined
  return (
    requestedMs ??
    response.retryAfterMs ??
    secondsToMs(Number(getHeader(response, 'x-ratelimit-reset-after') ?? 1)) ??
    1000
  )
}

function secondsToMs(seconds: number): number | undefined {
  return seconds >= 0 && seconds <= 86_400 ? Math.ceil(seconds * 1000) : undefined
}

function getHeader({ headers }: HttpResponse, name: string): string | undefined {
  const value = headers[name]
  return typeof value === 'string' ? value : undefined
}

function parseResponseBody({ text }: HttpResponse): DiscordResponse | undefined {
  return parseJsonObject(text)
}

function formatErrorText(body: DiscordResponse | undefined, text: string): string {
  if (body === undefined) return text
  const { message, code, errors } = body as DiscordResponse & { readonly errors?: unknown }
  const details = errors === undefined ? '' : ` ${JSON.stringify(errors)}`
  return `${String(message)}${code === undefined ? '' : ` (${String(code)})`}${details}`
}
