import { DAY_MS } from '../../../../src/core/time.ts'

const LIFETIMES_MS = { callback_query: 150_000, message: DAY_MS }
const MAX_BATCH_SIZE = 100

type Entry = { readonly id: number; readonly expiresAtMs: number; readonly update: object }

/** The queue of a bot's updates, following Client.cpp in tdlib/telegram-bot-api 10.0. */
export class TelegramUpdates {
  /** The kinds of updates that the bot accepts. If this is undefined, it accepts all. */
  allowedKinds: readonly string[] | undefined
  readonly #now: () => number
  readonly #maxWaitMs: number
  #entries: Entry[] = []
  #lastId = 800_000_000
  #lastAddedAtMs = Number.POSITIVE_INFINITY
  #endWait: ((isDisplaced: boolean) => void) | undefined

  constructor(now: () => number, maxWaitMs = 50_000) {
    this.#now = now
    this.#maxWaitMs = maxWaitMs
  }

  /** Whether a long poll is waiting. */
  get hasReader(): boolean {
    return this.#endWait !== undefined
  }

  add(kind: keyof typeof LIFETIMES_MS, content: object): void {
    if (this.allowedKinds?.includes(kind) === false) return
    // After an idle week, IDs restart at random. A lower ID is the harder case for a reader.
    const hasBeenIdle = this.#now() - this.#lastAddedAtMs >= 7 * DAY_MS
    const id = hasBeenIdle ? Math.floor(this.#lastId / 2) : this.#lastId + 1
    this.#lastId = id
    this.#lastAddedAtMs = this.#now()
    this.#entries.push({
      id,
      expiresAtMs: this.#now() + LIFETIMES_MS[kind],
      update: { update_id: id, [kind]: content },
    })
    this.#endWait?.(false)
  }

  /** Serves `getUpdates`. A new long poll displaces the waiting one, and sees no error itself. */
  async read(parameters: Readonly<Record<string, unknown>>, closed?: AbortSignal): Promise<object[] | 'displaced'> {
    const { offset = 0, limit = MAX_BATCH_SIZE, timeout = 0, allowed_updates: kinds } = parameters
    if (Array.isArray(kinds)) this.allowedKinds = kinds.length === 0 ? undefined : kinds
    this.#discardBefore(Number(offset))
    if (this.#entries.length === 0 && Number(timeout) > 0) {
      const isDisplaced = await this.#wait(Math.min(Number(timeout) * 1000, this.#maxWaitMs), closed)
      if (isDisplaced) return 'displaced'
      this.#discardBefore(Number(offset))
    }
    return this.#entries.slice(0, Math.min(Number(limit), MAX_BATCH_SIZE)).map(({ update }) => update)
  }

  #discardBefore(offset: number): void {
    const live = this.#entries.filter(({ expiresAtMs }) => expiresAtMs > this.#now())
    this.#entries = offset < 0 ? live.slice(offset) : live.filter(({ id }) => id >= offset)
  }

  #wait(waitMs: number, closed: AbortSignal | undefined): Promise<boolean> {
    this.#endWait?.(true)
    return new Promise((resolve) => {
      const end = (isDisplaced: boolean) => {
        clearTimeout(timer)
        if (this.#endWait === end) this.#endWait = undefined
        resolve(isDisplaced)
      }
      const timer = setTimeout(end, waitMs, false)
      closed?.addEventListener('abort', () => end(false))
      this.#endWait = end
    })
  }
}
