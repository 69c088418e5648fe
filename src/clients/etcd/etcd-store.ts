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
 * Implements the shared store on etcd's v3 JSON API, as of etcd 3.4.23: bytes are base64, 64-bit numbers are strings,
 * and zero values are omitted. It never touches keys outside the prefix and never compacts.
 */
export class EtcdStore implements SharedStore {
  readonly #gateway: EtcdGateway
  readonly #prefix: string
  readonly #leaseSeconds: number
  /** The last result for each set of key prefixes, which is cached so that only changed values have to be fetched. */
  readonly #cache = new Map<string, { readonly revision: number; readonly found: EntriesByKey }>()

  constructor(settings: EtcdSettings) {
    this.#gateway = new EtcdGateway(settings)
    this.#prefix = settings.prefix.replace(/\/?$/, '/')
    this.#leaseSeconds = Math.ceil(settings.leaseMs / 1000)
  }

  async grant(): Promise<SharedStoreResult<{ lease: string }>> {
    this.#cache.clear()
    const answer = await this.#call('lease/grant', { TTL: this.#leaseSeconds })
    if (!answer.ok) return answer
    return typeof answer.body.ID === 'string' ? { ok: true, lease: answer.body.ID } : MALFORMED_RESPONSE
  }

  async renew(lease: string): Promise<SharedStoreResult<{ isAlive: boolean }>> {
    const answer = await this.#call('lease/keepalive', { ID: lease })
    return answer.ok ? { ok: true, isAlive: Number(answer.body.TTL) > 0 } : answer
  }

  async revoke(lease: string): Promise<SharedStoreResult> {
    const answer = await this.#call('lease/revoke', { ID: lease })
    // An etcd user that has lost write access cannot revoke its lease, which then simply expires.
    return answer.ok || answer.code === 'no-lease' || answer.code === 'forbidden' ? { ok: true } : answer
  }

  async read(folders: readonly string[]): Promise<SharedStoreResult<{ entries: EtcdEntries }>> {
    const name = folders.join()
    const known = this.#cache.get(name)
    // To cover all keys under a prefix that ends in "/", the range ends at "0", which is the next ASCII character.
    const ranges = folders.map((folder) => ({
      key: this.#encodeKey(folder),
      range_end: this.#encodeKey(`${folder.slice(0, -1)}0`),
    }))
    const success = [{ keys_only: true }, { min_mod_revision: (known?.revision ?? 0) + 1 }].flatMap((filter) =>
      ranges.map((range) => ({ request_range: { ...range, ...filter } })),
    )
    const answer = await this.#call('kv/txn', { success })
    if (!answer.ok) return answer
    const { responses, header } = answer.body
    if (!Array.isArray(responses) || responses.length !== success.length) return MALFORMED_RESPONSE
    const changed = this.#parseEntries(responses.slice(ranges.length))
    const found: EntriesByKey = new Map()
    for (const [key, { revision }] of this.#parseEntries(responses.slice(0, ranges.length))) {
      const entry = changed.get(key) ?? known?.found.get(key)
      if (entry?.revision !== revision) {
        // The revisions went backwards, which means that etcd was restored from a backup.
        this.#cache.clear()
        return known === undefined ? MALFORMED_RESPONSE : this.read(folders)
      }
      found.set(key, entry)
    }
    this.#cache.set(name, { revision: Number((header as Record<string, unknown>).revision) || 0, found })
    return { ok: true, entries: valuesByKey(found) }
  }

  async write({
    expect,
    put,
    lease,
  }: SharedStoreWrite): Promise<SharedStoreResult<{ isWritten: boolean; found: EtcdEntries }>> {
    const answer = await this.#call('kv/txn', {
      compare: Object.entries(expect).map(([key, text]) => ({
        key: this.#encodeKey(key),
        result: 'EQUAL',
        ...(text === undefined ? { target: 'CREATE', create_revision: 0 } : { target: 'VALUE', value: encode(text) }),
      })),
      success: put.map(([key, text]) =>
        text === undefined
          ? { request_delete_range: { key: this.#encodeKey(key) } }
          : { request_put: { key: this.#encodeKey(key), value: encode(text), lease } },
      ),
      failure: Object.keys(expect).map((key) => ({ request_range: { key: this.#encodeKey(key) } })),
    })
    if (!answer.ok) return answer
    const { succeeded, responses } = answer.body
    if (!Array.isArray(responses)) return MALFORMED_RESPONSE
    return { ok: true, isWritten: succeeded === true, found: valuesByKey(this.#parseEntries(responses)) }
  }

  close(): void {
    this.#gateway.close()
  }

  async #call(path: string, body: object) {
    const answer = await this.#gateway.call(path, body)
    // The cache is cleared after a failure, because etcd may be restored from a backup and reuse revisions for
    // different values.
    if (!answer.ok) this.#cache.clear()
    return answer
  }

  #encodeKey(key: string): string {
    return encode(`${this.#prefix}${key}`)
  }

  #parseEntries(responses: readonly unknown[]): EntriesByKey {
    const pairs = responses.flatMap((each) =>
      isRecord(each) && isRecord(each.response_range) ? each.response_range.kvs : [],
    )
    return new Map(
      pairs
        .filter(isRecord)
        .map(({ key, value, mod_revision }) => [
          decode(key).slice(this.#prefix.length),
          { revision: Number(mod_revision), text: decode(value) },
        ]),
    )
  }
}

const encode = (text: string) => Buffer.from(text).toString('base64')
const decode = (bytes: unknown) => (typeof bytes === 'string' ? Buffer.from(bytes, 'base64').toString('utf8') : '')
const valuesByKey = (found: EntriesByKey): EtcdEntries => new Map([...found].map(([key, { text }]) => [key, text]))
