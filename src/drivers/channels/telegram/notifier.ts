import { parseJsonObject } from '../../../core/json.ts'
import { type HttpFailure, type HttpResponse, httpCall } from '../../../io/http-client/call.ts'
import type { Notifier, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import {
  isAllSent,
  NO_PROGRESS,
  type PostFailure,
  type PostResult,
  type Progress,
  parseProgress,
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
import type { TelegramSettings } from './driver.ts'
import { type Post, splitIntoTelegramPosts } from './layout.ts'

/** The delivery progress of a message in each chat. */
type ProgressByChat = Readonly<Record<string, Progress>>

type ChatFailure = { readonly chat: string; readonly failure: PostFailure }

/** The kinds of retry advice, highest priority first. If several chats fail, the highest-priority advice is used. */
const RETRY_ADVICE_PRIORITY = ['anew', 'later', 'plain', 'never'] as const

/**
 * Sends and edits messages through a Telegram bot. Messages cannot be read back, because bots cannot read chat history.
 * Progress is tracked per chat, so that a failing chat does not delay the others and no chat gets a duplicate.
 */
export class TelegramNotifier implements Notifier {
  readonly name: string
  readonly type = 'telegram'
  readonly edits = true
  readonly #settings: TelegramSettings
  readonly #client: TelegramClient
  readonly #now: () => number
  /** Maps each chat to the time when its rate limit expires. */
  readonly #rateLimitedUntil = new Map<string, number>()

  constructor(name: string, settings: TelegramSettings, now = () => performance.now()) {
    this.name = name
    this.#settings = settings
    this.#client = new TelegramClient(settings)
    this.#now = now
  }

  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return catchMissingSecret(async () => {
      if (!this.#client.hasValidToken())
        return sendFailure('rejected', 'later', 'the token is not of the form 123456:ABC-DEF')
      const initialProgress = parseChatProgress(request.progress)
      const original = parseChatProgress(request.edit)
      let progressByChat: ProgressByChat = initialProgress
      const failures: ChatFailure[] = []
      for (const chat of this.#settings.chats) {
        const { progress, failure } = await this.#sendTo(chat, request, initialProgress[chat], original[chat], signal)
        progressByChat = { ...progressByChat, [chat]: progress }
        if (failure !== undefined) failures.push({ chat, failure })
        // The service itself is failing, so the remaining chats would fail too.
        if (failure !== undefined && isServiceFailure(failure)) break
      }
      return this.#combineOutcomes(progressByChat, failures, request)
    })
  }

  async close(): Promise<void> {}

  async #sendTo(
    chat: string,
    { message, isPlainText }: SendRequest,
    initialProgress = NO_PROGRESS,
    { ids: original } = NO_PROGRESS,
    signal: AbortSignal,
  ): Promise<{ readonly progress: Progress; readonly failure?: PostFailure }> {
    if (isAllSent(initialProgress, message.alerts.length)) return { progress: initialProgress }
    const rateLimitFailure = await waitForRateLimit((this.#rateLimitedUntil.get(chat) ?? 0) - this.#now(), signal)
    if (rateLimitFailure !== undefined) return { progress: initialProgress, failure: rateLimitFailure }
    const isSilent = message.kind === 'report' || message.isSilent === true
    const post = async (body: Post, index: number) => {
      const id = original[index]
      if (id === undefined)
        return this.#client.post(chat, isSilent ? { ...body, disable_notification: true } : body, signal)
      const edited = await this.#client.edit(chat, id, body, signal)
      // Do not fall back to a new message if the chat has blocked the bot. The new message would be blocked too, and
      // the other chats would get a duplicate.
      return !edited.ok && edited.retryAdvice === 'never' ? edited : resendIfEditRejected(edited, isPlainText)
    }
    const options = { timeLimitMs: this.#settings.timeout, signal, now: this.#now }
    const result = await sendParts(
      splitIntoTelegramPosts(initialProgress.alerts, message, isPlainText),
      initialProgress,
      post,
      options,
    )
    if (result.failure !== undefined) {
      const { code, retryAfterMs = 0 } = result.failure
      if (code === 'rate-limited') this.#rateLimitedUntil.set(chat, this.#now() + retryAfterMs)
      return result
    }
    // The edited message may need fewer posts than the original, so the surplus posts are deleted.
    for (const id of original.slice(result.progress.ids.length)) await this.#client.remove(chat, id, signal)
    return result
  }

  #combineOutcomes(
    progressByChat: ProgressByChat,
    failures: readonly ChatFailure[],
    { message, isPlainText }: SendRequest,
  ): SendOutcome {
    const nonEmptyProgress = Object.fromEntries(Object.entries(progressByChat).filter(([, { ids }]) => ids.length > 0))
    const advice = RETRY_ADVICE_PRIORITY.find((candidate) =>
      failures.some(({ failure }) => failure.retryAdvice === candidate),
    )
    const first = failures.find(({ failure }) => failure.retryAdvice === advice)
    if (first === undefined) return { ok: true, ref: JSON.stringify(nonEmptyProgress) }
    const retryDelaysMs = failures.flatMap(({ failure }) => failure.retryAfterMs ?? [])
    const refusal = preventRepeatedPlainTextRetry(first.failure, isPlainText)
    const chatCount = this.#settings.chats.length
    const sentCount = Object.values(progressByChat).filter((progress) =>
      isAllSent(progress, message.alerts.length),
    ).length
    return {
      ...refusal,
      sentence:
        chatCount === 1
          ? refusal.sentence
          : `${sentCount} of ${chatCount} chats received the message; chat ${first.chat}: ${refusal.sentence}`,
      // Retry after the shortest delay. Chats that are still rate-limited by then are skipped on that attempt.
      ...(retryDelaysMs.length === 0 ? {} : { retryAfterMs: Math.min(...retryDelaysMs) }),
      mayHaveArrived: failures.some(({ failure: { mayHaveArrived } }) => mayHaveArrived),
      ...(advice === 'anew' || Object.keys(nonEmptyProgress).length === 0
        ? {}
        : { progress: JSON.stringify(nonEmptyProgress) }),
    }
  }
}

function isServiceFailure({ code, retryAdvice }: PostFailure): boolean {
  return (retryAdvice === 'later' && code !== 'rate-limited') || code === 'credentials-refused'
}

/** Parses the progress from an earlier attempt. Invalid input means that nothing has been sent. */
function parseChatProgress(text: string | undefined): ProgressByChat {
  const entries = Object.entries(parseJsonObject(text ?? '') ?? {})
  return Object.fromEntries(
    entries.flatMap(([chat, value]) => {
      const progress = parseProgress(value)
      return progress === undefined ? [] : [[chat, progress]]
    }),
  )
}

/** A client for the Bot API. Every request URL contains the secret token. */
class TelegramClient {
  readonly #settings: TelegramSettings
  /** Maps the configured ID of each group that has become a supergroup to its new ID. */
  readonly #migratedChats = new Map<string, string>()

  constructor(settings: TelegramSettings) {
    this.#settings = settings
  }

  hasValidToken(): boolean {
    return /^\d+:[\w-]+$/.test(this.#token())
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
    return httpCall({
      url: `${this.#settings.apiUrl.replace(/\/+$/, '')}/bot${token}/${method}`,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ chat_id: id.startsWith('@') ? id : Number(id), ...body }),
      timeoutMs: this.#settings.timeout,
      signal,
    })
  }
}

/** Link previews are disabled so that a graph does not appear below every alert. */
const NO_LINK_PREVIEW = { link_preview_options: { is_disabled: true } }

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
    const sentence = 'the response (HTTP 200) is not from Telegram: check apiUrl'
    return sendFailure('malformed-answer', 'later', sentence, { mayHaveArrived: true })
  }
  return { ok: true, id: String(id) }
}

/** Returns the new chat ID if the response says that the group has become a supergroup. */
export function parseMigratedChatId(response: HttpResponse | HttpFailure): string | undefined {
  const id =
    response.ok && response.status === 400 ? parseResponseBody(response)?.parameters?.migrate_to_chat_id : undefined
  return Number.isInteger(id) ? String(id) : undefined
}

function failureFromResponse(response: HttpResponse, body: TelegramResponse | undefined, token: string): PostFailure {
  const { status } = response
  const secrets = [token, token.split(':')[1] ?? '']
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
