import type { ChannelEmulator, ChannelReply, ChannelRequest } from './channel-server.ts'
import { type AllowedMentions, type DiscordBody, type DiscordEmbed, findFormError } from './discord-validation.ts'
import { type BucketOptions, type BucketState, RateLimitBucket } from './rate-limit-bucket.ts'

/** A message in the channel, with all edits applied. */
export type DiscordMessage = {
  readonly id: string
  readonly thread?: string
  readonly content: string
  readonly embeds: readonly DiscordEmbed[]
  readonly username?: string
  readonly flags?: number
  /**
   * The mentions that triggered a notification: `everyone`, `role:ID` or `user:ID`. Edits never trigger notifications.
   */
  readonly pinged: readonly string[]
  readonly edits: number
}

export type DiscordOptions = {
  readonly webhookId?: string
  readonly token?: string
  /** The IDs of the threads in the webhook's channel. */
  readonly threadIds?: readonly string[]
  /** Whether the channel is a forum, which accepts messages only in threads. */
  readonly forum?: boolean
  readonly bucket?: BucketOptions
  /** The retry delay in seconds that a 429 response reports in `ratelimit` mode. */
  readonly retryAfterSeconds?: number
}

type EditRejectionReason = 'foreign' | 'old'
const EDIT_REJECTION_REPLIES: Readonly<Record<EditRejectionReason, () => ChannelReply>> = {
  foreign: () => errorReply(403, 'Cannot edit a message authored by another user', 50_005),
  old: () => errorReply(429, 'Maximum number of edits to messages older than 1 hour reached. Try again later', 30_046),
}

const WEBHOOK_PATH_PATTERN = /^\/api(?:\/v(?:6|7|8|9|10))?\/webhooks\/(\d+)\/([\w-]+)(?:\/messages\/(\d+))?$/

/**
 * Emulates a Discord webhook and enforces the rules in https://docs.discord.com/developers/resources/webhook. It
 * records each message and the mentions that triggered a notification.
 */
export class DiscordEmulator implements ChannelEmulator {
  readonly name = 'discord'
  readonly webhookId: string
  readonly token: string
  readonly #threads: ReadonlySet<string>
  readonly #isForum: boolean
  readonly #bucket: RateLimitBucket
  readonly #retryAfter: number
  readonly #messages = new Map<string, DiscordMessage>()
  readonly #archivedThreads = new Set<string>()
  /** The messages that can no longer be edited, with the reason for each. */
  readonly #uneditableMessages = new Map<string, EditRejectionReason>()
  #lastId = 1_200_000_000_000_000_000n

  constructor(options: DiscordOptions = {}) {
    this.webhookId = options.webhookId ?? '223704706495545344'
    this.token = options.token ?? 'lab-webhook-token'
    this.#threads = new Set(options.threadIds)
    this.#isForum = options.forum ?? false
    this.#bucket = new RateLimitBucket(options.bucket ?? { maxCalls: 5, windowMs: 2000 })
    this.#retryAfter = options.retryAfterSeconds ?? 0.75
  }

  /** The path of the webhook URL. */
  get path(): string {
    return `/api/webhooks/${this.webhookId}/${this.token}`
  }

  /** The messages in the channel, oldest first. */
  get messages(): readonly DiscordMessage[] {
    return [...this.#messages.values()]
  }

  /** Deletes a message, as a moderator would. */
  deleteMessage(id: string): void {
    this.#messages.delete(id)
  }

  /**
   * Archives a thread, as Discord does after a period of inactivity. Its messages cannot be edited until a new message
   * is posted to the thread (see topics/threads and resources/webhook in Discord's documentation).
   */
  archive(thread: string): void {
    this.#archivedThreads.add(thread)
  }

  /**
   * Makes edits of a message fail. `reason` selects the cause to simulate:
   * - `foreign`: another webhook posted the message.
   * - `old`: the message is more than an hour old and has been edited too often.
   */
  blockEdits(id: string, reason: EditRejectionReason): void {
    this.#uneditableMessages.set(id, reason)
  }

  rateLimitReply(): ChannelReply {
    const headers = { 'x-ratelimit-scope': 'user', 'retry-after': String(Math.ceil(this.#retryAfter)) }
    const body = { message: 'You are being rate limited.', retry_after: this.#retryAfter, global: false }
    return jsonReply(429, body, headers)
  }

  reply(request: ChannelRequest): ChannelReply {
    // Discord's proxy rejects requests without a user agent: https://docs.discord.com/developers/reference#user-agent
    if (request.headers['user-agent'] === undefined) return errorReply(403, 'internal network error', 40_333)
    const [, webhook, token, message] = WEBHOOK_PATH_PATTERN.exec(request.path) ?? []
    if (webhook === undefined) return errorReply(404, '404: Not Found', 0)
    if (webhook !== this.webhookId) return errorReply(404, 'Unknown Webhook', 10_015)
    const state = this.#bucket.consume()
    const headers = this.#rateLimitHeaders(state)
    if (!state.isAllowed) return withHeaders(this.#rateLimitReply(state), headers)
    const reply =
      token === this.token ? this.#routeRequest(request, message) : errorReply(401, 'Invalid Webhook Token', 50_027)
    return withHeaders(reply, headers)
  }

  #routeRequest(request: ChannelRequest, message: string | undefined): ChannelReply {
    const thread = request.query.get('thread_id') ?? undefined
    if (thread !== undefined && !this.#threads.has(thread)) return errorReply(400, 'Unknown Channel', 10_003)
    if (message === undefined) {
      return request.method === 'POST'
        ? this.#postMessage(request, thread)
        : errorReply(405, '405: Method Not Allowed', 0)
    }
    const found = this.#messages.get(message)
    if (found === undefined || found.thread !== thread) return errorReply(404, 'Unknown Message', 10_008)
    if (request.method === 'GET') return jsonReply(200, found)
    if (thread !== undefined && this.#archivedThreads.has(thread)) return errorReply(400, 'Thread is archived', 50_083)
    const rejectionReason = this.#uneditableMessages.get(message)
    if (rejectionReason !== undefined) return EDIT_REJECTION_REPLIES[rejectionReason]()
    if (request.method === 'PATCH') return this.#editMessage(request, found)
    if (request.method !== 'DELETE') return errorReply(405, '405: Method Not Allowed', 0)
    this.#messages.delete(message)
    return { status: 204, body: '' }
  }

  #postMessage(request: ChannelRequest, thread: string | undefined): ChannelReply {
    if (this.#isForum && thread === undefined) {
      return errorReply(400, 'Webhooks posted to forum channels must have a thread_name or thread_id', 220_001)
    }
    const body = parseBody(request)
    if ('status' in body) return body
    const content = (body.content ?? '').trim()
    const embeds = dedupeEmbeds(body.embeds ?? [])
    if (content === '' && embeds.length === 0) return errorReply(400, 'Cannot send an empty message', 50_006)
    this.#lastId += 4_194_304n
    const message: DiscordMessage = {
      id: String(this.#lastId),
      thread,
      content,
      embeds,
      username: body.username,
      flags: body.flags,
      pinged: listTriggeredMentions(content, body.allowed_mentions),
      edits: 0,
    }
    this.#messages.set(message.id, message)
    if (thread !== undefined) this.#archivedThreads.delete(thread)
    return request.query.get('wait') === 'true' ? jsonReply(200, message) : { status: 204, body: '' }
  }

  #editMessage(request: ChannelRequest, found: DiscordMessage): ChannelReply {
    const body = parseBody(request)
    if ('status' in body) return body
    const content = body.content === undefined ? found.content : (body.content ?? '').trim()
    const embeds = body.embeds === undefined ? found.embeds : dedupeEmbeds(body.embeds)
    if (content === '' && embeds.length === 0) return errorReply(400, 'Cannot send an empty message', 50_006)
    const edited = { ...found, content, embeds, edits: found.edits + 1 }
    this.#messages.set(found.id, edited)
    return jsonReply(200, edited)
  }

  #rateLimitHeaders({ remaining, resetAfterMs }: BucketState): Record<string, string> {
    return {
      'x-ratelimit-limit': String(this.#bucket.maxCalls),
      'x-ratelimit-remaining': String(remaining),
      'x-ratelimit-reset-after': String(resetAfterMs / 1000),
      'x-ratelimit-bucket': 'lab',
    }
  }

  #rateLimitReply({ resetAfterMs }: BucketState): ChannelReply {
    const seconds = resetAfterMs / 1000
    const headers = { 'x-ratelimit-scope': 'user', 'retry-after': String(Math.ceil(seconds)) }
    return jsonReply(429, { message: 'You are being rate limited.', retry_after: seconds, global: false }, headers)
  }
}

function parseBody({ method, headers, text }: ChannelRequest): DiscordBody | ChannelReply {
  if (!/^application\/json\b/.test(headers['content-type'] ?? '')) {
    return errorReply(400, 'Expected "Content-Type" header to be one of {"application/json"}.', 50_035)
  }
  let body: unknown
  try {
    body = JSON.parse(text)
  } catch {
    body = undefined
  }
  if (typeof body !== 'object' || body === null || Array.isArray(body)) {
    return errorReply(400, 'The request body contains invalid JSON.', 50_109)
  }
  const error = findFormError(body as Record<string, unknown>, method === 'PATCH')
  if (error === undefined) return body as DiscordBody
  const errors = { [error.at]: { _errors: [{ code: error.code }] } }
  return jsonReply(400, { message: 'Invalid Form Body', code: 50_035, errors })
}

/** Removes embeds with a duplicate URL, because Discord shows only the first. */
function dedupeEmbeds(embeds: readonly DiscordEmbed[]): DiscordEmbed[] {
  const urls = new Set<string>()
  return embeds.filter(({ url }) => url === undefined || (!urls.has(url) && urls.add(url)))
}

/**
 * Returns the mentions in `content` that trigger a notification. Embeds are not searched, because mentions in embeds
 * never trigger notifications. If `allowed_mentions` is missing, all mentions are allowed.
 */
function listTriggeredMentions(
  content: string,
  allowed: AllowedMentions = { parse: ['roles', 'users', 'everyone'] },
): string[] {
  const { parse = [], roles = [], users = [] } = allowed
  const pinged = new Set<string>()
  if (parse.includes('everyone') && /@(?:everyone|here)\b/.test(content)) pinged.add('everyone')
  for (const [, role, id] of content.matchAll(/<@(&?)!?(\d+)>/g)) {
    const [kind, ids] = role === '&' ? (['roles', roles] as const) : (['users', users] as const)
    if (parse.includes(kind) || ids.includes(id as string)) pinged.add(`${role === '&' ? 'role' : 'user'}:${id}`)
  }
  return [...pinged]
}

function errorReply(status: number, message: string, code: number): ChannelReply {
  return jsonReply(status, { message, code })
}

function jsonReply(status: number, body: unknown, headers: Readonly<Record<string, string>> = {}): ChannelReply {
  return { status, headers: { 'content-type': 'application/json', ...headers }, body: JSON.stringify(body) }
}

function withHeaders(reply: ChannelReply, headers: Readonly<Record<string, string>>): ChannelReply {
  return { ...reply, headers: { ...headers, ...reply.headers } }
}
