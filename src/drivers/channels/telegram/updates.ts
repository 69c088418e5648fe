import { z } from 'zod'
import type { Failure, Result } from '../../../core/result.ts'
import { MINUTE_MS } from '../../../core/time.ts'
import { type BotSettings, callBot, NOT_TELEGRAM_MESSAGE } from './client.ts'

type UpdateKind = 'callback_query' | 'message'
type ReadFailure = Failure<{ retryAfterMs?: number; isFinal?: boolean }>

export const MIN_READ_INTERVAL_MS = 1000
const LONG_POLL_SECONDS = 50
const BOT_CHECK_INTERVAL_MS = 10 * MINUTE_MS
/** One conflict can come from a change of leader. A second one within this time means that the bot is shared. */
const CONFLICT_WINDOW_MS = 10 * MINUTE_MS
/** After an idle week, IDs restart at random, and an old offset could discard new updates. */
const OFFSET_LIFETIME_MS = 10 * MINUTE_MS

const webhookInfoSchema = z.object({ url: z.string(), allowed_updates: z.array(z.string()).optional() })
const updatesSchema = z.array(z.looseObject({ update_id: z.int() }))

/**
 * Reads one kind of a bot's updates (https://core.telegram.org/bots/api#getupdates). It never deletes a webhook or sends
 * `allowed_updates`, because Telegram stores both for the bot, and another program may depend on them.
 */
export class UpdateReader {
  readonly #bot: BotSettings
  readonly #kind: UpdateKind
  readonly #now: () => number
  /** The offset that confirms the previous batch. */
  #offset: number | undefined
  #readAtMs = Number.NEGATIVE_INFINITY
  #checkedAtMs = Number.NEGATIVE_INFINITY
  #conflictAtMs = Number.NEGATIVE_INFINITY

  constructor(bot: BotSettings, kind: UpdateKind, now = () => performance.now()) {
    this.#bot = bot
    this.#kind = kind
    this.#now = now
  }

  /** Fails if the bot's settings keep the updates from us. This disturbs no other reader, and cannot detect one. */
  async checkBot(signal: AbortSignal): Promise<Result<unknown, ReadFailure>> {
    const response = await callBot(this.#bot, 'getWebhookInfo', {}, signal)
    if (!response.ok) return response
    const info = webhookInfoSchema.safeParse(response.value).data
    if (info === undefined) return { ok: false, sentence: NOT_TELEGRAM_MESSAGE }
    if (info.url !== '') return sharedBotFailure('this bot sends its updates to the webhook of another program')
    if (info.allowed_updates?.includes(this.#kind) === false) {
      return sharedBotFailure(`another program has left ${this.#kind} out of this bot’s allowed_updates`)
    }
    this.#checkedAtMs = this.#now()
    return { ok: true }
  }

  /** Waits for the next batch, and returns the contents of its updates without validating them. */
  async read(signal: AbortSignal): Promise<Result<{ updates: readonly unknown[] }, ReadFailure>> {
    if (this.#now() - this.#checkedAtMs > BOT_CHECK_INTERVAL_MS) {
      const checked = await this.checkBot(signal)
      if (!checked.ok) return checked
    }
    const offset = this.#now() - this.#readAtMs > OFFSET_LIFETIME_MS ? undefined : this.#offset
    const waitingBot = { ...this.#bot, timeout: this.#bot.timeout + LONG_POLL_SECONDS * 1000 }
    const response = await callBot(waitingBot, 'getUpdates', { offset, timeout: LONG_POLL_SECONDS }, signal)
    if (!response.ok) return response.isConflict === true ? this.#handleConflict(signal) : response
    const batch = updatesSchema.safeParse(response.value).data
    if (batch === undefined) return { ok: false, sentence: NOT_TELEGRAM_MESSAGE }
    const last = batch.at(-1)
    this.#offset = last === undefined ? undefined : last.update_id + 1
    this.#readAtMs = this.#now()
    return { ok: true, updates: batch.flatMap((update) => update[this.#kind] ?? []) }
  }

  /** A successful read between two conflicts proves nothing, because two readers take turns. */
  async #handleConflict(signal: AbortSignal): Promise<ReadFailure> {
    const isRepeated = this.#now() - this.#conflictAtMs < CONFLICT_WINDOW_MS
    this.#conflictAtMs = this.#now()
    const checked = await this.checkBot(signal)
    if (!checked.ok && checked.isFinal === true) return checked
    return { ...sharedBotFailure('another program is reading this bot’s updates (HTTP 409)'), isFinal: isRepeated }
  }
}

function sharedBotFailure(reason: string): ReadFailure {
  return { ok: false, sentence: `${reason}: ask BotFather for a bot that only the watchdog uses`, isFinal: true }
}
