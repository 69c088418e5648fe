import type { Clock } from '../../../ports/clock.ts'
import type { EventDeliveryState, RelayAnswer, RelayPeer } from '../../../ports/relay-peer.ts'

/**
 * The next step for an alert event: query the other relay (`ask`), wait for its response (`asking`), skip the event
 * because the other relay has sent it (`delivered`), or send the event from this instance (`deliver`).
 */
export type RelayVerdict = 'ask' | 'asking' | 'delivered' | 'deliver'

const RESPONSE_TIMEOUT_MS = 5_000
/** A relay that did not respond is not queried again for this long. Events are delivered locally in the meantime. */
const NO_REPLY_PAUSE_MS = 30_000
/** A cached response expires after this time. */
const CACHE_TTL_MS = 60_000
const MAX_KEYS_PER_QUERY = 200
const MAX_CACHED_ANSWERS = 5_000

type CachedRelayAnswer = { readonly delivered: boolean; readonly atMs: number }

/**
 * Queries the other relay and caches its responses. If there is no other relay or a query fails, events are delivered
 * locally.
 */
export class Relay {
  readonly #clock: Clock
  readonly #closing: AbortSignal
  readonly #cachedAnswers = new Map<string, CachedRelayAnswer>()
  readonly #queriesInFlight = new Map<string, Promise<void>>()
  #peer: RelayPeer | undefined
  #skipUntilMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, peer: RelayPeer | undefined, closing: AbortSignal) {
    this.#clock = clock
    this.#peer = peer
    this.#closing = closing
  }

  /** The number of keys with a query in flight. */
  get pendingKeyCount(): number {
    return this.#queriesInFlight.size
  }

  get hasPeer(): boolean {
    return this.#peer !== undefined
  }

  usePeer(peer: RelayPeer | undefined): void {
    this.#peer = peer
    this.#skipUntilMs = Number.NEGATIVE_INFINITY
  }

  verdict(key: string): RelayVerdict {
    if (this.#queriesInFlight.has(key)) return 'asking'
    const nowMs = this.#clock.now().monoMs
    const known = this.#cachedAnswers.get(key)
    if (known !== undefined && nowMs - known.atMs < CACHE_TTL_MS) return known.delivered ? 'delivered' : 'deliver'
    return this.#peer === undefined || nowMs < this.#skipUntilMs ? 'deliver' : 'ask'
  }

  /**
   * Asks the other relay whether it has delivered the events with these keys, and caches the response for `verdict`.
   * Never rejects.
   */
  async ask(keys: readonly string[]): Promise<void> {
    const wanted = [...new Set(keys)]
    const fresh = wanted.filter((key) => !this.#queriesInFlight.has(key))
    for (let at = 0; at < fresh.length; at += MAX_KEYS_PER_QUERY) {
      const part = fresh.slice(at, at + MAX_KEYS_PER_QUERY)
      const answered = this.#queryAndCache(part)
      for (const key of part) this.#queriesInFlight.set(key, answered)
    }
    await Promise.all(wanted.map((key) => this.#queriesInFlight.get(key)))
  }

  async #queryAndCache(keys: readonly string[]): Promise<void> {
    const states = await this.#queryPeer(keys)
    const atMs = this.#clock.now().monoMs
    for (const key of keys) {
      this.#queriesInFlight.delete(key)
      this.#cachedAnswers.delete(key)
      this.#cachedAnswers.set(key, { delivered: states?.[key] === 'delivered', atMs })
    }
    for (const key of this.#cachedAnswers.keys()) {
      if (this.#cachedAnswers.size <= MAX_CACHED_ANSWERS) break
      this.#cachedAnswers.delete(key)
    }
  }

  async #queryPeer(keys: readonly string[]): Promise<Readonly<Record<string, EventDeliveryState>> | undefined> {
    // Yield first, so that the caller can mark the keys as in flight.
    await undefined
    const peer = this.#peer
    if (peer === undefined || this.#clock.now().monoMs < this.#skipUntilMs) return undefined
    const answer = await this.#queryWithTimeout(peer, keys)
    if (answer.ok) return answer.states
    this.#skipUntilMs = this.#clock.now().monoMs + NO_REPLY_PAUSE_MS
    return undefined
  }

  async #queryWithTimeout(peer: RelayPeer, keys: readonly string[]): Promise<RelayAnswer> {
    const ended = new AbortController()
    const giveUp = AbortSignal.any([ended.signal, this.#closing])
    const late = this.#clock.sleep(RESPONSE_TIMEOUT_MS * this.#clock.pace, giveUp).then((): RelayAnswer => NO_ANSWER)
    try {
      return await Promise.race([peer.ask(keys, giveUp), late])
    } catch {
      return NO_ANSWER
    } finally {
      ended.abort()
    }
  }
}

const NO_ANSWER: RelayAnswer = { ok: false, code: 'timeout', sentence: 'The other relay did not respond.' }
