import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'
import type { KnownHost } from './settings.ts'

/** Resolves a name to all its addresses, or to an empty list on failure. It never rejects. */
export type Lookup = (name: string) => Promise<readonly string[]>

export const systemLookup: Lookup = async (name) => {
  try {
    return (await lookup(name, { all: true })).map(({ address }) => address)
  } catch {
    return []
  }
}

/** Maps source addresses to hosts. If a name temporarily fails to resolve, its previous addresses are kept. */
export class Senders {
  readonly #lookup: Lookup
  #hosts: readonly KnownHost[]
  #resolved = new Map<string, readonly string[]>()
  #byAddress = new Map<string, string>()

  constructor(hosts: readonly KnownHost[], lookUp: Lookup) {
    this.#hosts = hosts
    this.#lookup = lookUp
    this.#index()
  }

  hostOf(address: string): string | undefined {
    return this.#byAddress.get(normalizeAddress(address))
  }

  use(hosts: readonly KnownHost[]): void {
    this.#hosts = hosts
    this.#index()
  }

  /** Resolves all host names again. */
  async resolve(): Promise<void> {
    const names = [...new Set(this.#hosts.map(({ address }) => address).filter((address) => isIP(address) === 0))]
    const found = await Promise.all(names.map(async (name) => [name, await this.#lookup(name)] as const))
    this.#resolved = new Map(
      found.map(([name, addresses]) => [name, addresses.length > 0 ? addresses : (this.#resolved.get(name) ?? [])]),
    )
    this.#index()
  }

  #index(): void {
    this.#byAddress = new Map()
    for (const { name, address } of this.#hosts) {
      const addresses = isIP(address) === 0 ? (this.#resolved.get(address) ?? []) : [address]
      for (const each of addresses) {
        if (!this.#byAddress.has(normalizeAddress(each))) this.#byAddress.set(normalizeAddress(each), name)
      }
    }
  }
}

/** Normalizes an address by removing the prefix of an IPv4-mapped address and the zone of a link-local one. */
function normalizeAddress(address: string): string {
  return address
    .toLowerCase()
    .replace(/^::ffff:(?=\d+\.)/, '')
    .replace(/%.*$/, '')
}
