import { parseJsonObject } from '../../../core/json.ts'
import type { PressReader } from '../../../ports/buttons.ts'
import type { Notifier, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import {
  isAllSent,
  NO_PROGRESS,
  type PostFailure,
  type Progress,
  parseProgress,
  sendParts,
  waitForRateLimit,
} from '../message-parts.ts'
import { catchMissingSecret, preventRepeatedPlainTextRetry, resendIfEditRejected, sendFailure } from '../outcome.ts'
import { INVALID_TOKEN_MESSAGE, TelegramClient } from './client.ts'
import type { TelegramSettings } from './driver.ts'
import { type Post, splitIntoTelegramPosts } from './layout.ts'
import { TelegramPressReader } from './presses.ts'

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
  readonly presses: PressReader
  readonly #settings: TelegramSettings
  readonly #client: TelegramClient
  readonly #now: () => number
  /** Maps each chat to the time when its rate limit expires. */
  readonly #rateLimitedUntil = new Map<string, number>()

  constructor(name: string, settings: TelegramSettings, now = () => performance.now()) {
    this.name = name
    this.#settings = settings
    this.#client = new TelegramClient(settings)
    this.presses = new TelegramPressReader(settings, this.#client, now)
    this.#now = now
  }

  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    return catchMissingSecret(async () => {
      if (!this.#client.hasValidToken()) return sendFailure('rejected', 'later', INVALID_TOKEN_MESSAGE)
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
    { message, isPlainText, buttons }: SendRequest,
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
      splitIntoTelegramPosts(initialProgress.alerts, message, isPlainText, buttons),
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
