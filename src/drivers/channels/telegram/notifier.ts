import { parseJsonObject } from '../../../core/json.ts'
import { type HttpFailure, type HttpResponse, httpCall } from '../../../io/http-client/call.ts'
import type { Notifier, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import {
  catchMissingSecret,
  failureFromStatus,
  noResponseFailure,
  permanentIfAlreadyPlain,
  redactedExcerpt,
  resendIfEditRejected,
  sendFailure,
} from '../outcome.ts'
import {
  isAllSent,
  NO_PROGRESS,
  type PostFailure,
  type PostResult,
  type Progress,
  parseProgress,
  sendParts,
  waitForRateLimit,
} from '../parts.ts'
import type { TelegramSettings } from './driver.ts'
import { type Post, partsFrom } from './layout.ts'

/** The delivery progress of a message in each chat. */
type ProgressByChat = Readonly<Record<string, Progress>>

type ChatFailure = { readonly chat: string; readonly refusal: PostFailure }

/** If sending fails for several chats, the retry strategy that comes first in this list is used. */
const RETRY_ADVICE_PRIORITY = ['anew', 'later', 'plain', 'never'] as const

/**
 * Sends messages through a Telegram bot. It can edit them but not read them back, because bots cannot read chat
 * history. Progress is tracked per chat, so that a failing chat does not delay the others and no chat gets a duplicate.
 */
export class TelegramNotifier implements Notifier {
  readonly name: string
  readonly type = 'telegram'
  readonly edits = true
  readonly #settings: TelegramSettings
  readonly #client: TelegramClient
  readonly #now: () => number
  /** The time until which each chat is rate-limited. */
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
      const before = parseChatProgress(request.progress)
      const old = parseChatProgress(request.edit)
      let reached: ProgressByChat = before
      const refusals: ChatFailure[] = []
      for (const chat of this.#settings.chats) {
        const { progress, stopped } = await this.#sendTo(chat, request, before[chat], old[chat], signal)
        reached = { ...reached, [chat]: progress }
        if (stopped !== undefined) refusals.push({ chat, refusal: stopped })
        // The service itself is failing, so the remaining chats would fail too.
        if (stopped !== undefined && isServiceFailure(stopped)) break
      }
      return this.#combineOutcomes(reached, refusals, request)
    })
  }

  async close(): Promise<void> {}

  async #sendTo(
    chat: string,
    { message, plain }: SendRequest,
    before = NO_PROGRESS,
    { ids: old } = NO_PROGRESS,
    signal: AbortSignal,
  ): Promise<{ readonly progress: Progress; readonly stopped?: PostFailure }> {
    if (isAllSent(before, message.alerts.length)) return { progress: before }
    const waiting = await waitForRateLimit((this.#rateLimitedUntil.get(chat) ?? 0) - this.#now(), signal)
    if (waiting !== undefined) return { progress: before, stopped: waiting }
    const post = async (body: Post, index: number) => {
      const id = old[index]
      if (id === undefined) return this.#client.post(chat, body, signal)
      const edited = await this.#client.edit(chat, id, body, signal)
      // If the edit failed because the chat has blocked the bot, no new message is sent in its place. A new message
      // would be blocked too, and the other chats would get a duplicate.
      return !edited.ok && edited.advice === 'never' ? edited : resendIfEditRejected(edited, plain)
    }
    const way = { withinMs: this.#settings.timeout, signal, now: this.#now }
    const end = await sendParts(partsFrom(before.alerts, message, plain), before, post, way)
    if (end.stopped !== undefined) {
      const { code, retryAfterMs = 0 } = end.stopped
      if (code === 'rate-limited') this.#rateLimitedUntil.set(chat, this.#now() + retryAfterMs)
      return end
    }
    // The edited message may need fewer posts than the original, so the surplus posts are deleted.
    for (const id of old.slice(end.progress.ids.length)) await this.#client.remove(chat, id, signal)
    return end
  }

  #combineOutcomes(
    reached: ProgressByChat,
    refusals: readonly ChatFailure[],
    { message, plain }: SendRequest,
  ): SendOutcome {
    const written = Object.fromEntries(Object.entries(reached).filter(([, { ids }]) => ids.length > 0))
    const advice = RETRY_ADVICE_PRIORITY.find((wanted) => refusals.some(({ refusal }) => refusal.advice === wanted))
    const first = refusals.find(({ refusal }) => refusal.advice === advice)
    if (first === undefined) return { ok: true, ref: JSON.stringify(written) }
    const waits = refusals.flatMap(({ refusal }) => refusal.retryAfterMs ?? [])
    const refusal = permanentIfAlreadyPlain(first.refusal, plain)
    const all = this.#settings.chats.length
    const sent = Object.values(reached).filter((progress) => isAllSent(progress, message.alerts.length)).length
    return {
      ...refusal,
      sentence:
        all === 1
          ? refusal.sentence
          : `${sent} of ${all} chats received the message; chat ${first.chat}: ${refusal.sentence}`,
      // The shortest delay is enough, because chats with a longer rate limit are skipped on the retry.
      ...(waits.length === 0 ? {} : { retryAfterMs: Math.min(...waits) }),
      mayHaveArrived: refusals.some(({ refusal: { mayHaveArrived } }) => mayHaveArrived),
      ...(advice === 'anew' || Object.keys(written).length === 0 ? {} : { progress: JSON.stringify(written) }),
    }
  }
}

function isServiceFailure({ code, advice }: PostFailure): boolean {
  return (advice === 'later' && code !== 'rate-limited') || code === 'credentials-refused'
}

/** Parses the progress from an earlier attempt. Invalid input means that nothing has been sent. */
function parseChatProgress(text: string | undefined): ProgressByChat {
  const found = Object.entries(parseJsonObject(text ?? '') ?? {})
  return Object.fromEntries(
    found.flatMap(([chat, value]) => {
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
    // The general topic has the ID 1 and is addressed by omitting the thread ID.
    const options = {
      disable_notification: silent,
      message_thread_id: thread === 1 ? undefined : thread,
      ...NO_LINK_PREVIEW,
    }
    const token = this.#token()
    return toPostResult(await this.#callWithMigration('sendMessage', token, id, { ...post, ...options }, signal), token)
  }

  async edit(chat: string, message: string, post: Post, signal: AbortSignal): Promise<PostResult> {
    const [id = ''] = chat.split(':')
    const token = this.#token()
    const body = { ...post, message_id: Number(message), ...NO_LINK_PREVIEW }
    return toPostResult(await this.#callWithMigration('editMessageText', token, id, body, signal), token, message)
  }

  /** Deletes a post and ignores failures. For example, Telegram does not delete messages older than two days. */
  async remove(chat: string, message: string, signal: AbortSignal): Promise<void> {
    const [id = ''] = chat.split(':')
    await this.#callWithMigration('deleteMessage', this.#token(), id, { message_id: Number(message) }, signal)
  }

  #token(): string {
    return this.#settings.token.reveal().trim()
  }

  async #callWithMigration(method: string, token: string, id: string, body: object, signal: AbortSignal) {
    const answer = await this.#call(method, token, this.#migratedChats.get(id) ?? id, body, signal)
    const moved = migratedChatId(answer)
    if (moved === undefined) return answer
    this.#migratedChats.set(id, moved)
    return this.#call(method, token, moved, body, signal)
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

const CHAT_NOT_FOUND =
  /chat not found|message thread not found|group is deactivated|PEER_ID_INVALID|TOPIC_(?:CLOSED|DELETED)/i
/**
 * Matches errors for edits that can never succeed. The Bot API passes on the upper-case codes from Telegram's servers.
 */
const MESSAGE_NOT_EDITABLE =
  /message to edit not found|message can't be edited|no text in the message to edit|MESSAGE_(?:ID_INVALID|EDIT_TIME_EXPIRED|AUTHOR_REQUIRED)/i

/**
 * Interprets the response to a post or an edit. `edited` is the ID of the edited message. An edit that changes nothing
 * succeeds.
 */
function toPostResult(answer: HttpResponse | HttpFailure, token: string, edited?: string): PostResult {
  if (!answer.ok) return noResponseFailure(answer)
  const said = bodyOf(answer)
  if (answer.status !== 200) {
    if (edited !== undefined && /message is not modified/i.test(String(said?.description)))
      return { ok: true, id: edited }
    return failureFromResponse(answer, said, token)
  }
  const id = typeof said?.result === 'object' && said.ok === true ? said.result?.message_id : undefined
  if (typeof id !== 'number') {
    const sentence = 'the response (HTTP 200) is not from Telegram: check apiUrl'
    return sendFailure('malformed-answer', 'later', sentence, { mayHaveArrived: true })
  }
  return { ok: true, id: String(id) }
}

/** Returns the new chat ID if the response says that the group has become a supergroup. */
export function migratedChatId(answer: HttpResponse | HttpFailure): string | undefined {
  const id = answer.ok && answer.status === 400 ? bodyOf(answer)?.parameters?.migrate_to_chat_id : undefined
  return Number.isInteger(id) ? String(id) : undefined
}

function failureFromResponse(answer: HttpResponse, said: TelegramResponse | undefined, token: string): PostFailure {
  const { status } = answer
  const secrets = [token, token.split(':')[1] ?? '']
  const words = redactedExcerpt(typeof said?.description === 'string' ? said.description : answer.text, secrets)
  const sentence = `the server returned HTTP ${status}: ${words}`
  if (status === 429) {
    const seconds = said?.parameters?.retry_after
    const askedMs =
      typeof seconds === 'number' && seconds >= 0 && seconds <= 86_400 ? Math.ceil(seconds * 1000) : undefined
    return sendFailure('rate-limited', 'later', sentence, { retryAfterMs: askedMs ?? answer.retryAfterMs ?? 1000 })
  }
  if (status === 400 && MESSAGE_NOT_EDITABLE.test(words)) return sendFailure('not-found', 'anew', sentence)
  if (status === 400 && CHAT_NOT_FOUND.test(words)) return sendFailure('not-found', 'never', sentence)
  // The bot was removed from this chat or blocked in it. Other chats may still work.
  if (status === 403) return sendFailure('rejected', 'never', sentence)
  if (status === 404)
    return sendFailure(
      'not-found',
      'never',
      `${sentence}: the bot does not exist, or apiUrl does not point to a Bot API server`,
    )
  return failureFromStatus(answer, words)
}

function bodyOf({ text }: HttpResponse): TelegramResponse | undefined {
  return parseJsonObject(text)
}
