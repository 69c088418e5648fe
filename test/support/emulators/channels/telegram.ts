import { z } from 'zod'
import type {
  ChannelEmulator,
  ChannelReply,
  ChannelRequest,
} from '../../../../src/lab/servers/channels/channel-server.ts'
import { type BucketOptions, RateLimitBucket } from '../../../../src/lab/servers/channels/rate-limit-bucket.ts'
import { type ParsedMarkup, parseHtml } from './telegram-html.ts'
import { TelegramUpdates } from './telegram-updates.ts'

/** A message in a chat, with all edits applied. */
export type TelegramMessage = {
  readonly id: number
  readonly chat: string
  readonly thread?: number
  /** The text without its markup. */
  readonly text: string
  readonly bold: readonly string[]
  readonly links: readonly string[]
  /** The usernames that the text mentions, including the `@`. */
  readonly called: readonly string[]
  readonly silent: boolean
  readonly edits: number
  readonly buttons?: readonly { readonly label: string; readonly data: string }[] | undefined
}

export type TelegramChat = {
  readonly topics?: readonly number[]
  /** Whether the bot has been removed from the chat. */
  readonly kicked?: boolean
  /** If set, the chat has been upgraded to a supergroup with this ID. */
  readonly movedTo?: number
}

export type TelegramOptions = {
  readonly token?: string
  readonly chats?: Readonly<Record<string, TelegramChat>>
  /** The rate limit, which applies to each chat separately. */
  readonly bucket?: BucketOptions
  /** The retry delay, in seconds, to send in 429 responses while the emulator is in `ratelimit` mode. */
  readonly retryAfterSeconds?: number
  /** The clock by which updates and presses expire. */
  readonly now?: () => number
  /** Shortens the wait of a long poll. */
  readonly maxWaitMs?: number
}

type RequestParameters = Readonly<Record<string, unknown>>

const MAX_TEXT_LENGTH = 4096
const MAX_CONFIRMATION_LENGTH = 200
const MAX_CONFIRMATION_DELAY_MS = 15_000
const BOT_NAME = 'lab_bot'
/** The numeric ID of a channel that is configured by its `@name`. */
const PUBLIC_CHANNEL_ID = -1_009_999_999_999

const buttonSchema = z
  .object({ text: z.string().min(1), callback_data: z.string().min(1) })
  .transform(({ text, callback_data: data }) => ({ label: text, data }))
const keyboardSchema = z.object({ inline_keyboard: z.array(z.array(buttonSchema)) }).optional()

/**
 * Emulates the Telegram Bot API methods for messages, buttons and updates. The error descriptions match those
 * of the real service. See https://core.telegram.org/bots/api.
 */
export class TelegramEmulator implements ChannelEmulator {
  readonly name = 'telegram'
  readonly token: string
  readonly updates: TelegramUpdates
  /** The webhook that another program has set, or an empty string. */
  webhookUrl = ''
  /** The IDs of the presses whose progress indicator the bot has ended. */
  readonly confirmedPresses: string[] = []
  readonly #pressTimes = new Map<string, number>()
  readonly #now: () => number
  #chats: Readonly<Record<string, TelegramChat>>
  readonly #bucketOptions: BucketOptions
  readonly #buckets = new Map<string, RateLimitBucket>()
  readonly #retryAfter: number
  readonly #messages = new Map<number, TelegramMessage>()
  readonly #uneditableMessages = new Map<number, string>()
  #lastId = 100

  constructor(options: TelegramOptions = {}) {
    this.token = options.token ?? '123456:lab-bot-token'
    this.#chats = options.chats ?? { '-1001234567890': { topics: [7] } }
    // Telegram allows 20 messages per minute in a group.
    this.#bucketOptions = options.bucket ?? { maxCalls: 20, windowMs: 60_000 }
    this.#retryAfter = options.retryAfterSeconds ?? 3
    this.#now = options.now ?? (() => performance.now())
    this.updates = new TelegramUpdates(this.#now, options.maxWaitMs)
  }

  get messages(): readonly TelegramMessage[] {
    return [...this.#messages.values()]
  }

  /** Deletes a message, as an administrator would. */
  deleteMessage(id: number): void {
    this.#messages.delete(id)
  }

  /** Makes edits of a message fail with the given error description. */
  blockEdits(id: number, description: string): void {
    this.#uneditableMessages.set(id, description)
  }

  /** Presses the newest button that has this label, and returns the ID of the press. Throws if there is none. */
  press(label: string, userId: number | string): string {
    for (const message of this.messages.toReversed()) {
      const button = message.buttons?.find((candidate) => candidate.label === label)
      if (button !== undefined) return this.sendPress(message, button.data, userId)
    }
    throw new Error(`no message has the button "${label}"`)
  }

  /** Sends a press with any data, as a phone does that still shows a removed button. Returns the ID of the press. */
  sendPress(
    { id, chat, thread }: Pick<TelegramMessage, 'id' | 'chat' | 'thread'>,
    data: string,
    userId: number | string,
  ): string {
    const pressId = String(4_000_000_000 + this.#pressTimes.size)
    this.#pressTimes.set(pressId, this.#now())
    const message = { message_id: id, chat: toChat(chat), message_thread_id: thread, date: 0 }
    this.updates.add('callback_query', { id: pressId, from: toUser(userId), message, chat_instance: '1', data })
    return pressId
  }

  /** Opens a `t.me` link and presses Start in the user's private chat. Throws if the link does not lead to this bot. */
  openLink(link: string, userId: number | string): void {
    const [, bot, code] = /^https:\/\/t\.me\/(\w+)\?start=([\w-]{1,64})$/.exec(link) ?? []
    if (bot !== BOT_NAME) throw new Error(`${link} is not a start link of this bot`)
    const chat = String(userId)
    this.#chats = { [chat]: {}, ...this.#chats }
    this.#lastId += 1
    this.updates.add('message', {
      message_id: this.#lastId,
      from: toUser(userId),
      chat: toChat(chat),
      date: 0,
      text: `/start ${code}`,
    })
  }

  rateLimitReply(): ChannelReply {
    return rateLimitReply(this.#retryAfter)
  }

  reply(request: ChannelRequest, closed?: AbortSignal): ChannelReply | Promise<ChannelReply> {
    const [, token, method] = /^\/bot(\d+:[\w-]+)\/(\w+)$/.exec(request.path) ?? []
    if (token === undefined) return errorReply(404, 'Not Found')
    if (token !== this.token) return errorReply(401, 'Unauthorized')
    const parameters = parseParameters(request)
    if (parameters === undefined) return errorReply(400, 'Bad Request: strings must be encoded in UTF-8')
    switch (method?.toLowerCase()) {
      case 'getme':
        return successReply({ id: 123_456, is_bot: true, first_name: 'lab', username: BOT_NAME })
      case 'getwebhookinfo':
        return successReply({ url: this.webhookUrl, allowed_updates: this.updates.allowedKinds })
      case 'deletewebhook':
        this.webhookUrl = ''
        return successReply(true)
      case 'getupdates':
        return this.#getUpdates(parameters, closed)
      case 'answercallbackquery':
        return this.#confirmPress(parameters)
      case 'sendmessage':
        return this.#withValidChat(parameters, (chat) => this.#sendMessage(chat, parameters))
      case 'editmessagetext':
        return this.#withValidChat(parameters, (chat) => this.#editMessage(chat, parameters))
      case 'deletemessage':
        return this.#withValidChat(parameters, (chat) => this.#handleDelete(chat, parameters))
      default:
        return errorReply(404, 'Not Found')
    }
  }

  async #getUpdates(parameters: RequestParameters, closed: AbortSignal | undefined): Promise<ChannelReply> {
    if (this.webhookUrl !== '') {
      return errorReply(
        409,
        "Conflict: can't use getUpdates method while webhook is active; use deleteWebhook to delete the webhook first",
      )
    }
    const updates = await this.updates.read(parameters, closed)
    if (updates !== 'displaced') return successReply(updates)
    return errorReply(
      409,
      'Conflict: terminated by other getUpdates request; make sure that only one bot instance is running',
    )
  }

  #confirmPress({ callback_query_id: id, text = '' }: RequestParameters): ChannelReply {
    const pressedAtMs = this.#pressTimes.get(String(id))
    if (pressedAtMs === undefined || this.#now() - pressedAtMs > MAX_CONFIRMATION_DELAY_MS) {
      return errorReply(400, 'Bad Request: query is too old and response timeout expired or query ID is invalid')
    }
    if (String(text).length > MAX_CONFIRMATION_LENGTH) return errorReply(400, 'Bad Request: MESSAGE_TOO_LONG')
    this.confirmedPresses.push(String(id))
    return successReply(true)
  }

  #withValidChat({ chat_id: id }: RequestParameters, handler: (chat: string) => ChannelReply): ChannelReply {
    if (id === undefined || id === '') return errorReply(400, 'Bad Request: chat_id is empty')
    const name = String(id)
    const chat = Object.hasOwn(this.#chats, name) ? this.#chats[name] : undefined
    if (chat === undefined) return errorReply(400, 'Bad Request: chat not found')
    if (chat.kicked === true) return errorReply(403, 'Forbidden: bot was kicked from the supergroup chat')
    if (chat.movedTo !== undefined) {
      const description = 'Bad Request: group chat was upgraded to a supergroup chat'
      return errorReply(400, description, { migrate_to_chat_id: chat.movedTo })
    }
    const bucket = this.#buckets.get(name) ?? new RateLimitBucket(this.#bucketOptions)
    this.#buckets.set(name, bucket)
    const { isAllowed, resetAfterMs } = bucket.consume()
    return isAllowed ? handler(name) : rateLimitReply(Math.ceil(resetAfterMs / 1000))
  }

  #sendMessage(chat: string, parameters: RequestParameters): ChannelReply {
    const thread = parameters.message_thread_id
    if (thread !== undefined && !this.#chats[chat]?.topics?.includes(Number(thread))) {
      return errorReply(400, 'Bad Request: message thread not found')
    }
    const parsed = parseContent(parameters)
    if (!parsed.ok) return errorReply(400, parsed.description)
    this.#lastId += 1
    const message: TelegramMessage = {
      id: this.#lastId,
      chat,
      ...(thread === undefined ? {} : { thread: Number(thread) }),
      ...parsed.fields,
      silent: parameters.disable_notification === true || parameters.disable_notification === 'true',
      edits: 0,
    }
    this.#messages.set(message.id, message)
    return successReply({ message_id: message.id, chat: { id: Number(chat) || chat }, date: 0, text: message.text })
  }

  #editMessage(chat: string, parameters: RequestParameters): ChannelReply {
    const id = Number(parameters.message_id)
    if (!Number.isInteger(id) || id <= 0) return errorReply(400, 'Bad Request: message identifier is not specified')
    const found = this.#messages.get(id)
    if (found === undefined || found.chat !== chat) return errorReply(400, 'Bad Request: message to edit not found')
    const editError = this.#uneditableMessages.get(id)
    if (editError !== undefined) return errorReply(400, `Bad Request: ${editError}`)
    const parsed = parseContent(parameters)
    if (!parsed.ok) return errorReply(400, parsed.description)
    const edited = { ...found, ...parsed.fields, edits: found.edits + 1 }
    if (JSON.stringify({ ...edited, edits: 0 }) === JSON.stringify({ ...found, edits: 0 })) {
      const detail =
        'specified new message content and reply markup are exactly the same as a current content and reply markup of the message'
      return errorReply(400, `Bad Request: message is not modified: ${detail}`)
    }
    this.#messages.set(id, edited)
    return successReply({ message_id: id, chat: { id: Number(chat) || chat }, date: 0, text: edited.text })
  }

  #handleDelete(chat: string, parameters: RequestParameters): ChannelReply {
    const id = Number(parameters.message_id)
    if (this.#messages.get(id)?.chat !== chat) return errorReply(400, 'Bad Request: message to delete not found')
    this.#messages.delete(id)
    return successReply(true)
  }
}

/** Parses the request parameters. Like Telegram, it ignores a body with an unknown content type. */
function parseParameters({ headers, query, text }: ChannelRequest): RequestParameters | undefined {
  const type = headers['content-type'] ?? ''
  if (/^application\/x-www-form-urlencoded\b/.test(type)) return Object.fromEntries(new URLSearchParams(text))
  if (!/^application\/json\b/.test(type)) return Object.fromEntries(query)
  try {
    const found: unknown = JSON.parse(text)
    return typeof found === 'object' && found !== null && !Array.isArray(found) ? { ...found } : undefined
  } catch {
    return undefined
  }
}

/** Parses the text and the buttons of a post. An edit without `reply_markup` removes the buttons. */
function parseContent(parameters: RequestParameters) {
  const parsed = parseMessageText(parameters)
  if (!parsed.ok) return parsed
  const keyboard = keyboardSchema.safeParse(parameters.reply_markup)
  if (!keyboard.success) return badRequest("can't parse inline keyboard button")
  const buttons = keyboard.data?.inline_keyboard.flat()
  if (buttons?.some(({ data }) => Buffer.byteLength(data) > 64)) return badRequest('BUTTON_DATA_INVALID')
  return { ok: true, fields: { ...toMessageFields(parsed), buttons } } as const
}

function toChat(chat: string): object {
  if (chat.startsWith('@')) return { id: PUBLIC_CHANNEL_ID, type: 'channel', username: chat.slice(1) }
  return { id: Number(chat), type: chat.startsWith('-') ? 'supergroup' : 'private' }
}

function toUser(id: number | string): object {
  return { id: Number(id), is_bot: false, first_name: 'Anna' }
}

function parseMessageText({ text = '', parse_mode: mode }: RequestParameters): ParsedMarkup {
  const modes = [undefined, '', 'html']
  const parseMode = typeof mode === 'string' ? mode.toLowerCase() : mode
  if (!modes.includes(parseMode as string | undefined)) return badRequest('unsupported parse_mode')
  if (typeof text !== 'string') return badRequest('message text must be a string')
  const parsed: ParsedMarkup =
    parseMode === 'html' ? parseHtml(text) : { ok: true, text: text.trim(), links: [], bold: [] }
  if (!parsed.ok) return parsed
  if (parsed.text === '') return badRequest('message text is empty')
  return parsed.text.length > MAX_TEXT_LENGTH ? badRequest('message is too long') : parsed
}

function badRequest(reason: string): Extract<ParsedMarkup, { ok: false }> {
  return { ok: false, description: `Bad Request: ${reason}` }
}

function toMessageFields({ text, bold, links }: Extract<ParsedMarkup, { ok: true }>) {
  return { text, bold, links, called: text.match(/(?<![\w@])@[A-Za-z]\w{3,31}/g) ?? [] }
}

function rateLimitReply(seconds: number): ChannelReply {
  const reply = errorReply(429, `Too Many Requests: retry after ${seconds}`, { retry_after: seconds })
  return { ...reply, headers: { ...reply.headers, 'retry-after': String(seconds) } }
}

function successReply(result: unknown): ChannelReply {
  return jsonReply(200, { ok: true, result })
}

function errorReply(status: number, description: string, parameters?: RequestParameters): ChannelReply {
  return jsonReply(status, {
    ok: false,
    error_code: status,
    description,
    ...(parameters === undefined ? {} : { parameters }),
  })
}

function jsonReply(status: number, body: unknown): ChannelReply {
  return { status, headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
}
