import type { Clock } from '../../../ports/clock.ts'
import type { EventDeliveryState, RelayPeer, RelayResponse } from '../../../ports/relay-peer.ts'

/**
 * The next step for an alert event:
 * - `ask`: query the other relay instance.
 * - `asking`: wait for the response to that query.
 * - `delivered`: skip the event, because the other instance has sent it.
 * - `deliver`: send the event from this instance.
 */
export type RelayVerdict = 'ask' | 'asking' | 'delivered' | 'deliver'

const RESPONSE_TIMEOUT_MS = 5_000
/** A relay that did not respond is not queried again for this long. Events are delivered locally in the meantime. */
const NO_REPLY_PAUSE_MS = 30_000
/** How long a response from the other relay instance is cached. */
const CACHE_TTL_MS = 60_000
const MAX_KEYS_PER_QUERY = 200
const MAX_CACHED_RESPONSES = 5_000

type CachedRelayResponse = { readonly delivered: boolean; readonly atMs: number }

/**
 * Checks which alert events another watchdog instance has already delivered, and caches the responses. This avoids
 * duplicates when two instances relay the same alerts. If there is no other instance or a query fails, this instance
 * delivers the events.
 */
export class Relay {
  readonly #clock: Clock
  readonly #closing: AbortSignal
  readonly #cachedResponses = new Map<string, CachedRelayResponse>()
  readonly #queriesInFlight = new Map<string, Promise<void>>()
  #peer: RelayPeer | undefined
  #skipUntilMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, peer: RelayPeer | undefined, closing: AbortSignal) {
    this.#clock = clock
    this.#peer = peer
    this.#closing = closing
  }

  /** The number of event keys for which a query is in flight. */
  get pendingKeyCount(): number {
    return this.#queriesInFlight.size
  }

  get hasPeer(): boolean {
    return this.#peer !== undefined
  }

  setPeer(peer: RelayPeer | undefined): void {
    this.#peer = peer
    this.#skipUntilMs = Number.NEGATIVE_INFINITY
  }

  verdict(key: string): RelayVerdict {
    if (this.#queriesInFlight.has(key)) return 'asking'
    const nowMs = this.#clock.now().monoMs
    const cached = this.#cachedResponses.get(key)
    if (cached !== undefined && nowMs - cached.atMs < CACHE_TTL_MS) return cached.delivered ? 'delivered' : 'deliver'
    return this.#peer === undefined || nowMs < this.#skipUntilMs ? 'deliver' : 'ask'
  }

  /**
   * Queries whether the other relay instance has delivered the events in `keys`, and caches the response for use by
   * `verdict`. Never rejects.
   */
  async queryPeer(keys: readonly string[]): Promise<void> {
    const uniqueKeys = [...new Set(keys)]
    const newKeys = uniqueKeys.filter((key) => !this.#queriesInFlight.has(key))
    for (let offset = 0; offset < newKeys.length; offset += MAX_KEYS_PER_QUERY) {
      const batch = newKeys.slice(offset, offset + MAX_KEYS_PER_QUERY)
      const query = this.#queryAndCache(batch)
      for (const key of batch) this.#queriesInFlight.set(key, query)
    }
    await Promise.all(uniqueKeys.map((key) => this.#queriesInFlight.get(key)))
  }

  async #queryAndCache(keys: readonly string[]): Promise<void> {
    const states = await this.#queryPeer(keys)
    const atMs = this.#clock.now().monoMs
    for (const key of keys) {
      this.#queriesInFlight.delete(key)
      this.#cachedResponses.delete(key)
      this.#cachedResponses.set(key, { delivered: states?.[key] === 'delivered', atMs })
    }
    for (const key of this.#cachedResponses.keys()) {
      if (this.#cachedResponses.size <= MAX_CACHED_RESPONSES) break
      this.#cachedResponses.delete(key)
    }
  }

  async #queryPeer(keys: readonly string[]): Promise<Readonly<Record<string, EventDeliveryState>> | undefined> {
    // Yield first, so that the caller can mark the keys as in flight.
    await undefined
    const peer = this.#peer
    if (peer === undefined || this.#clock.now().monoMs < this.#skipUntilMs) return undefined
    const response = await this.#queryWithTimeout(peer, keys)
    if (response.ok) return response.states
    this.#skipUntilMs = this.#clock.now().monoMs + NO_REPLY_PAUSE_MS
    return undefined
  }

  async #queryWithTimeout(peer: RelayPeer, keys: readonly string[]): Promise<RelayResponse> {
    const cleanup = new AbortController()
    const signal = AbortSignal.any([cleanup.signal, this.#closing])
    const timeout = this.#clock
      .sleep(RESPONSE_TIMEOUT_MS * this.#clock.pace, signal)
      .then((): RelayResponse => NO_RESPONSE)
    try {
      return await Promise.race([peer.queryDeliveredKeys(keys, signal), timeout])
    } catch {
      return NO_RESPONSE
    } finally {
      cleanup.abort()
    }
  }
}

const NO_RESPONSE: RelayResponse = { ok: false, code: 'timeout', sentence: 'The other relay did not respond.' }
