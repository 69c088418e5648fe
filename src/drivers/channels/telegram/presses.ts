import { z } from 'zod'
import type { Result } from '../../../core/result.ts'
import { BUTTON_KEY_PATTERN, type Press, type PressReader, type PressReadResult } from '../../../ports/buttons.ts'
import { catchMissingSecret } from '../outcome.ts'
import { findButtonProblem, mayPress } from './access.ts'
import { callBot, type TelegramClient } from './client.ts'
import type { TelegramSettings } from './driver.ts'
import { renderAnswer } from './layout.ts'
import { MIN_READ_INTERVAL_MS, UpdateReader } from './updates.ts'

/** A press carries no time, but the Bot API keeps it only for this long (Client.cpp in tdlib/telegram-bot-api). */
const PRESS_LIFETIME_MS = 150_000

/** See https://core.telegram.org/bots/api#callbackquery. A client can send `data` that no button has. */
const callbackQuerySchema = z.object({
  id: z.string(),
  data: z.string().regex(BUTTON_KEY_PATTERN),
  from: z.object({ id: z.int() }),
  message: z.object({
    chat: z.object({ id: z.int(), username: z.string().optional() }),
    message_thread_id: z.int().optional(),
  }),
})

type CallbackQuery = z.infer<typeof callbackQuerySchema>

/** Reads the presses in the configured chats. Those of strangers are dropped without an answer. */
export class TelegramPressReader implements PressReader {
  readonly minIntervalMs = MIN_READ_INTERVAL_MS
  readonly #settings: TelegramSettings
  readonly #client: TelegramClient
  readonly #updates: UpdateReader
  readonly #now: () => number

  constructor(settings: TelegramSettings, client: TelegramClient, now: () => number) {
    this.#settings = settings
    this.#client = client
    this.#updates = new UpdateReader(settings, 'callback_query', now)
    this.#now = now
  }

  async read(signal: AbortSignal): Promise<PressReadResult> {
    const startedAtMs = this.#now()
    const result = await this.#updates.read(signal)
    if (!result.ok) return result
    // The response may have been under way for as long as the request took.
    const ageMs = PRESS_LIFETIME_MS + this.#now() - startedAtMs
    return { ok: true, presses: result.updates.flatMap((update) => this.#acceptPress(update, ageMs) ?? []) }
  }

  async checkPrivacy(): Promise<Result> {
    const sentence = findButtonProblem(this.#settings)
    return sentence === undefined ? { ok: true } : { ok: false, sentence }
  }

  #acceptPress(update: unknown, ageMs: number): Press | undefined {
    const query = callbackQuerySchema.safeParse(update).data
    if (query === undefined) return undefined
    const chat = this.#findConfiguredChat(query.message)
    if (chat === undefined || !mayPress(this.#settings, query.message.chat.id, query.from.id)) return undefined
    return {
      id: query.id,
      key: query.data,
      ageMs,
      user: String(query.from.id),
      confirmReceipt: async (signal) => {
        // Telegram rejects a late confirmation, but the press still counts.
        await callBot(this.#settings, 'answerCallbackQuery', { callback_query_id: query.id }, signal)
      },
      answer: (text, signal) => catchMissingSecret(() => this.#client.post(chat, renderAnswer(text), signal)),
    }
  }

  /** If a group is listed with several topics, the topic of the message is preferred. */
  #findConfiguredChat({ chat, message_thread_id: thread = 1 }: CallbackQuery['message']): string | undefined {
    const { chats, threadId = 1 } = this.#settings
    const names = [String(chat.id), ...(chat.username === undefined ? [] : [`@${chat.username.toLowerCase()}`])]
    const entries = chats.filter((entry) => names.includes(this.#client.resolveChatId(entry).toLowerCase()))
    return entries.find((entry) => Number(entry.split(':')[1] ?? threadId) === thread) ?? entries[0]
  }
}
