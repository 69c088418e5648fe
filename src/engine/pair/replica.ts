import { type Anchor, anchored, decodeRow, pairMsAt } from '../../core/pair/pair-time.ts'
import { type Entries, HEAD, type Head, parseHead } from '../../core/pair/records.ts'
import { adoptRows } from '../../core/pair/rows.ts'
import type { Change } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import type { PairParts, Position } from './parts.ts'

/** Far more transactions than any instance can have seen and this one not. */
const AFTER_RESTORE = 1_000_000

/** What a new leader starts from. Without `rows` it keeps its own, and fills etcd with them. */
export type Inheritance = Position & { readonly rows?: readonly Change[]; readonly doubt?: string }

/** This instance's copy of the leader's rows: how far it goes, and what time it is by the leader's clock. */
export class Replica {
  readonly #parts: PairParts
  #count: number
  #anchor: Anchor | undefined
  #savedCount: number
  /** The rows as they were last adopted; missing where the local ones may differ from them. */
  #adopted: { readonly entries: Entries; readonly rowsAt: number } | undefined
  #lastRead: { readonly count: number; readonly askedAt: At } | undefined

  constructor(parts: PairParts) {
    const position = parts.position.load()
    this.#parts = parts
    this.#count = position?.count ?? 0
    this.#savedCount = this.#count
    this.#anchor = position?.anchor
  }

  get anchor(): Anchor | undefined {
    return this.#anchor
  }

  /** How far this instance has come, where etcd is behind that. */
  ahead(head: Head | undefined): number | undefined {
    return (head?.count ?? 0) < this.#count ? this.#count : undefined
  }

  /** Whether the rows that go with this head are whole, and not older than the local ones. */
  trusts(head: Head | undefined): head is Head {
    return head?.whole === true && head.count >= this.#count
  }

  /** Takes the time from a head that a follower asked for at `askedAt`. */
  hear(head: Head | undefined, askedAt: At): void {
    const now = this.#parts.clock.now()
    const last = this.#lastRead
    this.#lastRead = { count: head?.count ?? 0, askedAt }
    if (!this.trusts(head)) return
    const sinceMs = last === undefined || last.count === head.count ? undefined : now.monoMs - last.askedAt.monoMs
    const { leaseMs } = this.#parts.settings
    // Its transaction may have been on its way for a while before it could be read.
    const maxAgeMs = sinceMs === undefined || sinceMs > leaseMs ? undefined : sinceMs + leaseMs / 3
    const anchor = anchored(this.#anchor, head, now, maxAgeMs)
    if (anchor !== this.#anchor) this.#adopted = undefined
    this.#anchor = anchor
  }

  isCurrent(head: Head): boolean {
    return this.#adopted?.rowsAt === head.rowsAt
  }

  /** The local rows have been written to, so all of them are replaced at the next chance. */
  discard(): void {
    this.#adopted = undefined
  }

  /** Replaces the side rows, and answers the changes that replace those of the core. */
  adopt(entries: Entries, head: Head): { readonly changes: readonly Change[]; readonly unreadable: readonly string[] } {
    const { clock, state, troubleWith, sideRows } = this.#parts
    const now = clock.now()
    const anchor = anchored(this.#anchor, head, now, undefined)
    const before = anchor === this.#anchor ? this.#adopted?.entries : undefined
    const decode = (text: string) => decodeRow(text, anchor, now)
    this.#anchor = anchor
    this.#adopted = { entries, rowsAt: head.rowsAt }
    sideRows.replace(
      new Map([...entries].filter(([path]) => sideRows.owns(path)).map(([path, text]) => [path, decode(text)])),
    )
    return adoptRows(state(), entries, before ?? new Map(), decode, troubleWith)
  }

  /** `storeLost`: why the local rows are incomplete, which matters only if etcd has no better ones. */
  inherit(entries: Entries, storeLost: string | undefined): Inheritance {
    const now = this.#parts.clock.now()
    const head = parseHead(entries.get(HEAD))
    const foundCount = head?.count ?? 0
    this.discard()
    const adopted = this.trusts(head) ? this.adopt(entries, head) : undefined
    this.discard()
    const anchor = {
      pairMs: this.#anchor === undefined ? now.wallMs : pairMsAt(this.#anchor, now),
      at: now,
      isGuess: false,
    }
    this.#anchor = anchor
    if (adopted !== undefined) {
      const { changes, unreadable } = adopted
      const doubt = `The row ${unreadable[0]} in etcd cannot be used (${unreadable.length} in all).`
      return { anchor, count: foundCount, rows: changes, doubt: unreadable.length === 0 ? undefined : doubt }
    }
    if (this.#count === 0 && foundCount === 0) return { anchor, count: 0, doubt: storeLost }
    const doubt = `etcd was emptied, restored from a backup or left half filled, so ${this.#parts.settings.name} has filled it from its own copy, which may lack the last changes.`
    return { anchor, count: Math.max(this.#count, foundCount) + AFTER_RESTORE, doubt }
  }

  /** The local rows are at least those of this transaction. */
  reach(count: number): void {
    this.#count = Math.max(this.#count, count)
    if (this.#count === this.#savedCount || this.#anchor === undefined) return
    this.#savedCount = this.#count
    const now = this.#parts.clock.now()
    this.#parts.position.save({
      count: this.#count,
      anchor: { ...this.#anchor, pairMs: pairMsAt(this.#anchor, now), at: now },
    })
  }
}
