import { failure } from '../../../src/core/result.ts'
import type { SharedStoreResult, SharedStoreWrite } from '../../../src/ports/pair.ts'

export const LEASE_MS = 15_000
const MAX_OPERATIONS = 128

type Keys = Map<string, { readonly text: string; readonly lease?: string }>

/** A linearizable model of etcd. test/peers/etcd.test.ts checks it and the real etcd against the same contract. */
export class EtcdModel {
  isFull = false
  readonly #nowMs: () => number
  #keys: Keys = new Map()
  /** The expiry time of each lease. */
  #leases = new Map<string, number>()
  #granted = 0
  #isDown = false

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  get isDown(): boolean {
    return this.#isDown
  }

  /** No lease expires while etcd has no majority, and every lease is renewed when the majority returns. */
  set isDown(isDown: boolean) {
    this.#expire()
    if (this.#isDown) for (const lease of this.#leases.keys()) this.#leases.set(lease, this.#nowMs() + LEASE_MS)
    this.#isDown = isDown
  }

  get leader(): string | undefined {
    this.#expire()
    return JSON.parse(this.#keys.get('live/leader')?.text ?? '{}').name
  }

  /** Takes a backup, and returns a function that restores it. */
  backUp(): () => void {
    const [keys, leases] = [new Map(this.#keys), [...this.#leases.keys()]]
    return () => {
      this.#keys = new Map(keys)
      this.#leases = new Map(leases.map((lease) => [lease, this.#nowMs() + LEASE_MS]))
    }
  }

  /** Revokes the leader's lease, as `etcdctl lease revoke` would. */
  depose(): void {
    this.revoke(this.#keys.get('live/leader')?.lease ?? '')
  }

  grant(): SharedStoreResult<{ lease: string }> {
    if (this.isFull) return failure('full', 'It is full.')
    this.#granted += 1
    this.#leases.set(`${this.#granted}`, this.#nowMs() + LEASE_MS)
    return { ok: true, lease: `${this.#granted}` }
  }

  renew(lease: string) {
    this.#expire()
    const isAlive = this.#leases.has(lease)
    if (isAlive) this.#leases.set(lease, this.#nowMs() + LEASE_MS)
    return { ok: true, isAlive } as const
  }

  revoke(lease: string) {
    this.#leases.delete(lease)
    for (const [key, entry] of this.#keys) if (entry.lease === lease) this.#keys.delete(key)
    return { ok: true } as const
  }

  read(folders: readonly string[]) {
    this.#expire()
    return { ok: true, entries: this.#select((key) => folders.some((folder) => key.startsWith(folder))) } as const
  }

  write({
    expect,
    put,
    lease,
  }: SharedStoreWrite): SharedStoreResult<{ isWritten: boolean; found: Map<string, string> }> {
    this.#expire()
    if (put.length > MAX_OPERATIONS) return failure('too-large', 'Too many operations.')
    if (this.isFull) return failure('full', 'It is full.')
    if (Object.entries(expect).some(([key, text]) => this.#keys.get(key)?.text !== text)) {
      return { ok: true, isWritten: false, found: this.#select((key) => key in expect) }
    }
    if (lease !== undefined && !this.#leases.has(lease)) return failure('no-lease', 'No such lease.')
    for (const [key, text] of put) {
      if (text === undefined) this.#keys.delete(key)
      else this.#keys.set(key, { text, lease })
    }
    return { ok: true, isWritten: true, found: new Map() }
  }

  #select(isWanted: (key: string) => boolean): Map<string, string> {
    const found = new Map<string, string>()
    for (const [key, { text }] of this.#keys) if (isWanted(key)) found.set(key, text)
    return found
  }

  #expire(): void {
    if (this.#isDown) return
    for (const [lease, endMs] of this.#leases) if (endMs <= this.#nowMs()) this.revoke(lease)
  }
}
