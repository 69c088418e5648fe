import { MissingSecretError } from '../../../config/secret.ts'
import { parseJsonObject } from '../../../core/json.ts'
import type { Failure, Result } from '../../../core/result.ts'
import { type HttpFailure, type HttpResponse, httpCall } from '../../../io/http-client/call.ts'
import type { PostFailure, PostResult } from '../message-parts.ts'
import { failureFromStatus, noResponseFailure, redactedExcerpt, sendFailure } from '../outcome.ts'
import type { TelegramSettings } from './driver.ts'
import type { Post } from './layout.ts'

export type BotSettings = Pick<TelegramSettings, 'token' | 'apiUrl' | 'timeout'>

type BotResult = Result<{ value: unknown }, Failure<{ retryAfterMs?: number; isConflict?: boolean }>>

const TOKEN_PATTERN = /^\d+:[\w-]+$/
export const INVALID_TOKEN_MESSAGE = 'the token is not of the form 123456:ABC-DEF'
export const NOT_TELEGRAM_MESSAGE = 'the response (HTTP 200) is not from Telegram: check apiUrl'
/** Anyone can write to a bot, and a batch of long messages that could not be read would block all later updates. */
const MAX_RESPONSE_BYTES = 8 * 1024 * 1024

/** Posts, edits and deletes the messages of a bot. */
export class TelegramClient {
  readonly #settings: TelegramSettings
  /** Maps the configured ID of each group that has become a supergroup to its new ID. */
  readonly #migratedChats = new Map<string, string>()

  constructor(settings: TelegramSettings) {
    this.#settings = settings
  }

  hasValidToken(): boolean {
    return TOKEN_PATTERN.test(this.#token())
  }

  /** Returns the current ID or the `@name` of a configured chat, without its topic. */
  resolveChatId(chat: string): string {
    const [id = ''] = chat.split(':')
    return this.#migratedChats.get(id) ?? id
  }

  async post(chat: string, post: Post, signal: AbortSignal): Promise<PostResult> {
    const { silent, threadId } = this.#settings
    const [id = '', topic] = chat.split(':')
    const thread = topic === undefined ? threadId : Number(topic)
    // To post to a forum's General topic (ID 1), the thread ID must be omitted.
    const options = {
      disable_notification: post.disable_notification ?? silent,
      message_thread_id: thread === 1 ? undefined : thread,
      ...NO_LINK_PREVIEW,
    }
    const token = this.#token()
    return toPostResult(await this.#callWithMigration('sendMessage', token, id, { ...post, ...options }, signal), token)
  }

  async edit(chat: string, messageId: string, post: Post, signal: AbortSignal): Promise<PostResult> {
    const [id = ''] = chat.split(':')
    const token = this.#token()
    const body = { ...post, message_id: Number(messageId), ...NO_LINK_PREVIEW }
    return toPostResult(await this.#callWithMigration('editMessageText', token, id, body, signal), token, messageId)
  }

  /** Deletes a post and ignores failures. For example, Telegram does not delete messages older than two days. */
  async remove(chat: string, messageId: string, signal: AbortSignal): Promise<void> {
    const [id = ''] = chat.split(':')
    await this.#callWithMigration('deleteMessage', this.#token(), id, { message_id: Number(messageId) }, signal)
  }

  #token(): string {
    return this.#settings.token.reveal().trim()
  }

  async #callWithMigration(method: string, token: string, id: string, body: object, signal: AbortSignal) {
    const response = await this.#call(method, token, this.#migratedChats.get(id) ?? id, body, signal)
    const newChatId = parseMigratedChatId(response)
    if (newChatId === undefined) return response
    this.#migratedChats.set(id, newChatId)
    return this.#call(method, token, newChatId, body, signal)
  }

  #call(
    method: string,
    token: string,
    id: string,
    body: object,
    signal: AbortSignal,
  ): Promise<HttpResponse | HttpFailure> {
    return sendRequest(
      this.#settings,
      token,
      method,
      { chat_id: id.startsWith('@') ? id : Number(id), ...body },
      signal,
    )
  }
}

/** Link previews are disabled so that a graph does not appear below every alert. */
const NO_LINK_PREVIEW = { link_preview_options: { is_disabled: true } }

/** Calls a method that is not about a chat. The returned value is not validated. */
export async function callBot(bot: BotSettings, method: string, body: object, signal: AbortSignal): Promise<BotResult> {
  let token: string
  try {
    token = bot.token.reveal().trim()
  } catch (error) {
    if (error instanceof MissingSecretError) return { ok: false, sentence: error.message }
    throw error
  }
  if (!TOKEN_PATTERN.test(token)) return { ok: false, sentence: INVALID_TOKEN_MESSAGE }
  const response = await sendRequest(bot, token, method, body, signal)
  if (!response.ok) return noResponseFailure(response)
  const parsed = parseResponseBody(response)
  if (response.status !== 200)
    return { ...failureFromResponse(response, parsed, token), isConflict: response.status === 409 }
  return parsed?.ok === true ? { ok: true, value: parsed.result } : { ok: false, sentence: NOT_TELEGRAM_MESSAGE }
}

/** Sends a request to the Bot API. Its URL contains the secret token. */
function sendRequest(
  { apiUrl, timeout }: BotSettings,
  token: string,
  method: string,
  body: object,
  signal: AbortSignal,
): Promise<HttpResponse | HttpFailure> {
  return httpCall({
    url: `${apiUrl.replace(/\/+$/, '')}/bot${token}/${method}`,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
    timeoutMs: timeout,
    maxResponseBytes: method === 'getUpdates' ? MAX_RESPONSE_BYTES : undefined,
    signal,
  })
}

/** The common format of Bot API responses (https://core.telegram.org/bots/api#making-requests). */
type TelegramResponse = {
  readonly ok?: unknown
  readonly description?: unknown
  readonly result?: { readonly message_id?: unknown } | boolean
  readonly parameters?: { readonly retry_after?: unknown; readonly migrate_to_chat_id?: unknown }
}

const CHAT_NOT_FOUND_PATTERN =
  /chat not found|message thread not found|group is deactivated|PEER_ID_INVALID|TOPIC_(?:CLOSED|DELETED)/i
/**
 * Matches errors for messages that can no longer be edited. The Bot API forwards the upper-case error codes from
 * Telegram's servers.
 */
const NOT_EDITABLE_PATTERN =
  /message to edit not found|message can't be edited|no text in the message to edit|MESSAGE_(?:ID_INVALID|EDIT_TIME_EXPIRED|AUTHOR_REQUIRED)/i

/**
 * Interprets the response to a post or an edit. For an edit, `editedId` is the ID of the edited message. An edit that
 * changes nothing is treated as a success.
 */
function toPostResult(response: HttpResponse | HttpFailure, token: string, editedId?: string): PostResult {
  if (!response.ok) return noResponseFailure(response)
  const body = parseResponseBody(response)
  if (response.status !== 200) {
    if (editedId !== undefined && /message is not modified/i.test(String(body?.description)))
      return { ok: true, id: editedId }
    return failureFromResponse(response, body, token)
  }
  const id = typeof body?.result === 'object' && body.ok === true ? body.result?.message_id : undefined
  if (typeof id !== 'number') {
    return sendFailure('malformed-answer', 'later', NOT_TELEGRAM_MESSAGE, { mayHaveArrived: true })
  }
  return { ok: true, id: String(id) }
}

/** Returns the new chat ID if the response says that the group has become a supergroup. */
function parseMigratedChatId(response: HttpResponse | HttpFailure): string | undefined {
  const id =
    response.ok && response.status === 400 ? parseResponseBody(response)?.parameters?.migrate_to_chat_id : undefined
  return Number.isInteger(id) ? String(id) : undefined
}

function failureFromResponse(response: HttpResponse, body: TelegramResponse | undefined, token: string): PostFailure {
  const { status } = response
  const buttonKeys = response.text.match(/[0-9a-f]{32,}/g) ?? []
  const secrets = [token, token.split(':')[1] ?? '', ...buttonKeys]
  const detail = redactedExcerpt(typeof body?.description === 'string' ? body.description : response.text, secrets)
  const sentence = `the server returned HTTP ${status}: ${detail}`
  if (status === 429) {
    const seconds = body?.parameters?.retry_after
    const requestedDelayMs =
      typeof seconds === 'number' && seconds >= 0 && seconds <= 86_400 ? Math.ceil(seconds * 1000) : undefined
    return sendFailure('rate-limited', 'later', sentence, {
      retryAfterMs: requestedDelayMs ?? response.retryAfterMs ?? 1000,
    })
  }
  if (status === 400 && NOT_EDITABLE_PATTERN.test(detail)) return sendFailure('not-found', 'anew', sentence)
  if (status === 400 && CHAT_NOT_FOUND_PATTERN.test(detail)) return sendFailure('not-found', 'never', sentence)
  // The bot was removed from this chat or blocked in it. Other chats may still work.
  if (status === 403) return sendFailure('rejected', 'never', sentence)
  if (status === 404)
    return sendFailure(
      'not-found',
      'never',
      `${sentence}: the bot does not exist, or apiUrl does not point to a Bot API server`,
    )
  return failureFromStatus(response, detail)
}

function parseResponseBody({ text }: HttpResponse): TelegramResponse | undefined {
  return parseJsonObject(text)
}
