import { PassThrough } from 'node:stream'
import type { ChannelEmulator, ChannelReply, ChannelRequest } from './channel-server.ts'
import { type NtfyMessage, parsePublishRequest } from './ntfy-publish-request.ts'

export type NtfyOptions = {
  /** The required `Authorization` header, `Bearer TOKEN` or `Basic ...`. If it is unset, any client may publish. */
  readonly authorization?: string
  /** The topics to which anyone may publish despite `authorization`, as after `ntfy access everyone TOPIC write-only`. */
  readonly writeOnlyTopics?: readonly string[]
  /** Whether authorized clients can read topics as well as publish to them. The default is true. */
  readonly readable?: boolean
  /**
   * The maximum message size in bytes. Larger messages are rejected, as on an ntfy server with attachments disabled.
   */
  readonly maxMessageBytes?: number
  /** The maximum title size in bytes. Only some servers have this limit. */
  readonly titleLimit?: number
  /**
   * The number of requests allowed in a burst. After the burst, one request is allowed every `refillMs` milliseconds.
   */
  readonly burst?: number
  readonly refillMs?: number
  /** Returns the wall-clock time in milliseconds. */
  readonly now?: () => number
}

const MAX_SUBSCRIBERS = 30
const TOPIC_PATH_PATTERN = /^\/[-_A-Za-z0-9]{1,64}$/
const CLEAR_PATH_PATTERN = /^\/([-_A-Za-z0-9]{1,64})\/([-_A-Za-z0-9]{1,64})\/(?:read|clear)$/
const MESSAGE_ID_PATTERN = /^[A-Za-z0-9]{12}$/

/**
 * Emulates an ntfy server, based on docs.ntfy.sh and its source. It supports publishing JSON to the root URL or
 * text to a topic, and polling or following a topic. It rejects the same requests as the real server, and records
 * the messages that it accepts.
 */
export class NtfyEmulator implements ChannelEmulator {
  readonly name = 'ntfy'
  readonly messages: NtfyMessage[] = []
  readonly #options: Required<Omit<NtfyOptions, 'authorization' | 'titleLimit'>> & NtfyOptions
  readonly #subscribers = new Set<{ readonly topic: string; readonly stream: PassThrough }>()
  #rateLimitTokens: number
  #lastRefillMs: number

  constructor(options: NtfyOptions = {}) {
    const defaults = {
      writeOnlyTopics: [],
      readable: true,
      maxMessageBytes: 4096,
      burst: 60,
      refillMs: 5000,
      now: Date.now,
    }
    this.#options = { ...defaults, ...options }
    this.#rateLimitTokens = this.#options.burst
    this.#lastRefillMs = this.#options.now()
  }

  /** The sequence IDs of the notifications that have been cleared. */
  readonly #clearedSequenceIds = new Set<string>()

  /**
   * The notifications that a phone would show. Only the newest message for each sequence ID is shown, and cleared
   * sequence IDs are omitted.
   */
  get visibleMessages(): readonly NtfyMessage[] {
    const newest = new Map(this.messages.map((message) => [message.sequence_id ?? message.id, message]))
    return [...newest].flatMap(([sequence, message]) => (this.#clearedSequenceIds.has(sequence) ? [] : [message]))
  }

  /** Presses a button as a phone does, which adds no login. Returns the HTTP status. Throws if there is no such button. */
  press(message: NtfyMessage, label: string): number {
    const button = message.actions?.find((action) => action.action === 'http' && action.label === label)
    if (button?.url === undefined) throw new Error(`the message has no button "${label}"`)
    const { method = 'POST', headers = {}, body = '' } = button
    const { pathname, searchParams } = new URL(button.url)
    return this.reply({ method, path: pathname, query: searchParams, headers, text: body }).status
  }

  reply(request: ChannelRequest, closed?: AbortSignal): ChannelReply {
    if (!this.#takeRateToken()) return this.rateLimitReply()
    if (request.method === 'POST' && request.path === '/') return this.#publish(request)
    if (['POST', 'PUT'].includes(request.method) && TOPIC_PATH_PATTERN.test(request.path)) {
      return this.#publish({
        ...request,
        text: JSON.stringify({ topic: request.path.slice(1), message: request.text }),
      })
    }
    const [, , sequence] = CLEAR_PATH_PATTERN.exec(request.path) ?? []
    if (request.method === 'PUT' && sequence !== undefined) return this.#clearNotification(request, sequence)
    const topic = /^\/([-_A-Za-z0-9]{1,64})\/json$/.exec(request.path)?.[1]
    if (request.method === 'GET' && topic !== undefined) return this.#read(request, topic, closed)
    return errorReply(404, 40_401, 'page not found')
  }

  /** Returns a rate-limit response. Like the real server, the emulator omits the `Retry-After` header. */
  rateLimitReply(): ChannelReply {
    return errorReply(429, 42_901, 'limit reached: too many requests, please be nice')
  }

  #takeRateToken(): boolean {
    const { burst, refillMs, now } = this.#options
    const refilled = Math.floor((now() - this.#lastRefillMs) / refillMs)
    if (refilled > 0) {
      this.#rateLimitTokens = Math.min(burst, this.#rateLimitTokens + refilled)
      this.#lastRefillMs += refilled * refillMs
    }
    if (this.#rateLimitTokens < 1) return false
    this.#rateLimitTokens -= 1
    return true
  }

  /** Returns 401 for wrong credentials, 403 for missing ones, and undefined if access is allowed. */
  #authorizationError({ headers }: ChannelRequest, isOpenToAll = false): ChannelReply | undefined {
    const { authorization } = this.#options
    if (headers.authorization !== undefined && headers.authorization !== authorization) {
      return errorReply(401, 40_101, 'unauthorized')
    }
    return isOpenToAll || headers.authorization === authorization ? undefined : errorReply(403, 40_301, 'forbidden')
  }

  #publish(request: ChannelRequest): ChannelReply {
    const { maxMessageBytes, titleLimit, writeOnlyTopics, now } = this.#options
    if (Buffer.byteLength(request.text) > 2 * maxMessageBytes) return errorReply(413, 41_303, 'JSON body too large')
    const found = parsePublishRequest(request.text, { maxMessageBytes, titleLimit })
    if ('error' in found) return errorReply(400, found.code, found.error)
    const authError = this.#authorizationError(request, writeOnlyTopics.includes(found.publishRequest.topic))
    if (authError !== undefined) return authError
    const id = `m${this.messages.length.toString(36).padStart(11, '0')}`
    const message = { id, time: Math.floor(now() / 1000), event: 'message', ...found.publishRequest } as const
    this.messages.push(message)
    for (const { topic, stream } of this.#subscribers) {
      if (topic === message.topic) stream.write(toLine(message))
    }
    return { status: 200, headers: { 'content-type': 'application/json' }, body: toLine(message) }
  }

  #clearNotification(request: ChannelRequest, sequence: string): ChannelReply {
    const authError = this.#authorizationError(request)
    if (authError !== undefined) return authError
    this.#clearedSequenceIds.add(sequence)
    const body = `${JSON.stringify({ event: 'message_clear', sequence_id: sequence })}\n`
    return { status: 200, headers: { 'content-type': 'application/json' }, body }
  }

  #read(request: ChannelRequest, topic: string, closed?: AbortSignal): ChannelReply {
    const authError = this.#authorizationError(request)
    if (authError !== undefined) return authError
    if (!this.#options.readable) return errorReply(403, 40_301, 'forbidden')
    const isPoll = request.query.get('poll') === '1'
    const since = this.#messagesSince(request.query.get('since') ?? (isPoll ? 'all' : 'none'))
    if (since === undefined) return errorReply(400, 40_008, 'invalid since parameter')
    const id = request.query.get('id')
    const found = since.filter((message) => message.topic === topic && (id === null || message.id === id))
    const headers = { 'content-type': 'application/x-ndjson; charset=utf-8' }
    if (isPoll) return { status: 200, headers, body: found.map(toLine).join('') }
    if (this.#subscribers.size >= MAX_SUBSCRIBERS)
      return errorReply(429, 42_903, 'limit reached: too many active subscriptions')
    const subscriber = { topic, stream: new PassThrough() }
    this.#subscribers.add(subscriber)
    closed?.addEventListener('abort', () => this.#subscribers.delete(subscriber))
    const opening = { id: 'o00000000000', time: Math.floor(this.#options.now() / 1000), event: 'open', topic }
    return { status: 200, headers, body: [opening, ...found].map(toLine).join(''), stream: subscriber.stream }
  }

  /**
   * Returns the messages that the `since` parameter selects, or undefined if it is invalid. A message ID selects all
   * later messages. A Unix time selects the messages from that time onward, and `5m` those of the last five minutes.
   */
  #messagesSince(since: string): readonly NtfyMessage[] | undefined {
    if (since === 'all') return this.messages
    if (since === 'none') return []
    if (/^\d+$/.test(since)) return this.messages.filter(({ time }) => time >= Number(since))
    if (/^\d+m$/.test(since)) {
      const startS = Math.floor(this.#options.now() / 1000) - Number.parseInt(since, 10) * 60
      return this.messages.filter(({ time }) => time >= startS)
    }
    if (!MESSAGE_ID_PATTERN.test(since)) return undefined
    return this.messages.slice(this.messages.findIndex(({ id }) => id === since) + 1)
  }
}

const toLine = (event: object) => `${JSON.stringify(event)}\n`

function errorReply(http: number, code: number, error: string): ChannelReply {
  const link = 'https://ntfy.sh/docs/publish/'
  return {
    status: http,
    headers: { 'content-type': 'application/json' },
    body: `${JSON.stringify({ code, http, error, link })}\n`,
  }
}
