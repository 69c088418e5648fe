import { isRecord } from '../../core/json.ts'
import type { EtcdEntries } from '../../core/pair/records.ts'
import { failure } from '../../core/result.ts'
import type { SharedStore, SharedStoreResult, SharedStoreWrite } from '../../ports/pair.ts'
import { EtcdGateway, type GatewaySettings } from './gateway.ts'

export type EtcdSettings = GatewaySettings & { readonly prefix: string; readonly leaseMs: number }

type Entry = { readonly revision: number; readonly text: string }
type EntriesByKey = Map<string, Entry>

const MALFORMED_RESPONSE = failure('malformed-answer', 'The response from etcd is incomplete.')

/**
 * Implements the shared store on etcd's v3 JSON API. In that API (as of etcd 3.4.23), bytes are base64-encoded, 64-bit
 * numbers are strings, and zero values are omitted. The store never accesses keys outside the configured prefix and
 * never compacts etcd's history.
 */
export class EtcdStore implements SharedStore {
  readonly #gateway: EtcdGateway
  readonly #prefix: string
  readonly #leaseSeconds: number
  /** Caches the last read result for each set of key prefixes, so that the next read fetches only changed values. */
  readonly #cache = new Map<string, { readonly revision: number; readonly found: EntriesByKey }>()

  constructor(settings: EtcdSettings) {
    this.#gateway = new EtcdGateway(settings)
    this.#prefix = settings.prefix.replace(/\/?$/, '/')
    this.#leaseSeconds = Math.ceil(settings.leaseMs / 1000)
  }

  async grant(): Promise<SharedStoreResult<{ lease: string }>> {
    this.#cache.clear()
    const response = await this.#call('lease/grant', { TTL: this.#leaseSeconds })
    if (!response.ok) return response
    return typeof response.body.ID === 'string' ? { ok: true, lease: response.body.ID } : MALFORMED_RESPONSE
  }

  async renew(lease: string): Promise<SharedStoreResult<{ isAlive: boolean }>> {
    const response = await this.#call('lease/keepalive', { ID: lease })
    return response.ok ? { ok: true, isAlive: Number(response.body.TTL) > 0 } : response
  }

  async revoke(lease: string): Promise<SharedStoreResult> {
    const response = await this.#call('lease/revoke', { ID: lease })
    // `forbidden` is treated as success. An etcd user that has lost write access cannot revoke its lease, but the lease
    // expires on its own.
    return response.ok || response.code === 'no-lease' || response.code === 'forbidden' ? { ok: true } : response
  }

  async read(prefixes: readonly string[]): Promise<SharedStoreResult<{ entries: EtcdEntries }>> {
    const cacheKey = prefixes.join()
    const cached = this.#cache.get(cacheKey)
    // Each prefix ends in "/", and "0" is the next ASCII character. So the range from "a/" to "a0" covers all keys that
    // start with "a/".
    const ranges = prefixes.map((keyPrefix) => ({
      key: this.#encodeKey(keyPrefix),
      range_end: this.#encodeKey(`${keyPrefix.slice(0, -1)}0`),
    }))
    const success = [{ keys_only: true }, { min_mod_revision: (cached?.revision ?? 0) + 1 }].flatMap((filter) =>
      ranges.map((range) => ({ request_range: { ...range, ...filter } })),
    )
    const response = await this.#call('kv/txn', { success })
    if (!response.ok) return response
    const { responses, header } = response.body
    if (!Array.isArray(responses) || responses.length !== success.length) return MALFORMED_RESPONSE
    const changed = this.#parseEntries(responses.slice(ranges.length))
    const found: EntriesByKey = new Map()
    for (const [key, { revision }] of this.#parseEntries(responses.slice(0, ranges.length))) {
      const entry = changed.get(key) ?? cached?.found.get(key)
      if (entry?.revision !== revision) {
        // The key's revision does not match the cached one, although etcd reported no newer change. This happens when
        // etcd is restored from a backup, so discard the cache and read all values again.
        this.#cache.clear()
        return cached === undefined ? MALFORMED_RESPONSE : this.read(prefixes)
      }
      found.set(key, entry)
    }
    this.#cache.set(cacheKey, { revision: Number((header as Record<string, unknown>).revision) || 0, found })
    return { ok: true, entries: valuesByKey(found) }
  }

  async write({
    expect,
    put,
    lease,
  }: SharedStoreWrite): Promise<SharedStoreResult<{ isWritten: boolean; found: EtcdEntries }>> {
    const response = await this.#call('kv/txn', {
      compare: Object.entries(expect).map(([key, text]) => ({
        key: this.#encodeKey(key),
        result: 'EQUAL',
        ...(text === undefined
          ? { target: 'CREATE', create_revision: 0 }
          : { target: 'VALUE', value: encodeBase64(text) }),
      })),
      success: put.map(([key, text]) =>
        text === undefined
          ? { request_delete_range: { key: this.#encodeKey(key) } }
          : { request_put: { key: this.#encodeKey(key), value: encodeBase64(text), lease } },
      ),
      failure: Object.keys(expect).map((key) => ({ request_range: { key: this.#encodeKey(key) } })),
    })
    if (!response.ok) return response
    const { succeeded, responses } = response.body
    if (!Array.isArray(responses)) return MALFORMED_RESPONSE
    return { ok: true, isWritten: succeeded === true, found: valuesByKey(this.#parseEntries(responses)) }
  }

  close(): void {
    this.#gateway.close()
  }

  async #call(path: string, body: object) {
    const response = await this.#gateway.call(path, body)
    // Clear the cache after a failure, because etcd may be restored from a backup during an outage. A restored etcd can
    // reuse revision numbers for different values.
    if (!response.ok) this.#cache.clear()
    return response
  }

  #encodeKey(key: string): string {
    return encodeBase64(`${this.#prefix}${key}`)
  }

  #parseEntries(responses: readonly unknown[]): EntriesByKey {
    const pairs = responses.flatMap((item) =>
      isRecord(item) && isRecord(item.response_range) ? item.response_range.kvs : [],
    )
    return new Map(
      pairs
        .filter(isRecord)
        .map(({ key, value, mod_revision }) => [
          decodeBase64(key).slice(this.#prefix.length),
          { revision: Number(mod_revision), text: decodeBase64(value) },
        ]),
    )
  }
}

const encodeBase64 = (text: string) => Buffer.from(text).toString('base64')
const decodeBase64 = (bytes: unknown) =>
  typeof bytes === 'string' ? Buffer.from(bytes, 'base64').toString('utf8') : ''
const valuesByKey = (found: EntriesByKey): EtcdEntries => new Map([...found].map(([key, { text }]) => [key, text]))
