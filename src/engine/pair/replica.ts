import { decodeRow, pairMsAt, type TimeAnchor, updateAnchor } from '../../core/pair/pair-time.ts'
import { type Entries, HEAD, type HeadRecord, parseHead } from '../../core/pair/records.ts'
import { adoptRows } from '../../core/pair/rows.ts'
import { count } from '../../core/phrase.ts'
import type { Change } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import type { PairParts, Position } from './parts.ts'

/**
 * After a restore, the transaction counter jumps by this amount, which is far more than any other instance can be
 * ahead.
 */
const RESTORE_COUNT_JUMP = 1_000_000

/**
 * The starting state of a new leader. If `rows` is undefined, the leader keeps its own rows and writes them to etcd.
 */
export type Inheritance = Position & { readonly rows?: readonly Change[]; readonly doubt?: string }

/** Tracks this instance's copy of the leader's rows: its replication position and its offset to the leader's clock. */
export class Replica {
  readonly #parts: PairParts
  #count: number
  #anchor: TimeAnchor | undefined
  #savedCount: number
  /** The rows that were last copied from etcd. Undefined if the local rows may differ from them. */
  #adopted: { readonly entries: Entries; readonly rowsAt: number } | undefined
  #lastRead: { readonly count: number; readonly askedAt: At } | undefined

  constructor(parts: PairParts) {
    const position = parts.position.load()
    this.#parts = parts
    this.#count = position?.count ?? 0
    this.#savedCount = this.#count
    this.#anchor = position?.anchor
  }

  get anchor(): TimeAnchor | undefined {
    return this.#anchor
  }

  /** Returns the local transaction count if it is ahead of etcd, and otherwise undefined. */
  ahead(head: HeadRecord | undefined): number | undefined {
    return (head?.count ?? 0) < this.#count ? this.#count : undefined
  }

  /** Reports whether the data in etcd is complete and at least as new as the local copy. */
  trusts(head: HeadRecord | undefined): head is HeadRecord {
    return head?.whole === true && head.count >= this.#count
  }

  /**
   * Estimates the offset to the leader's clock from a timestamp in etcd, which this follower requested at `askedAt`.
   */
  syncClock(head: HeadRecord | undefined, askedAt: At): void {
    const now = this.#parts.clock.now()
    const last = this.#lastRead
    this.#lastRead = { count: head?.count ?? 0, askedAt }
    if (!this.trusts(head)) return
    const sinceMs = last === undefined || last.count === head.count ? undefined : now.monoMs - last.askedAt.monoMs
    const { leaseMs } = this.#parts.settings
    // Allow extra time, because the leader's write may have been in flight for a while before it became readable.
    const maxAgeMs = sinceMs === undefined || sinceMs > leaseMs ? undefined : sinceMs + leaseMs / 3
    const anchor = updateAnchor(this.#anchor, head, now, maxAgeMs)
    if (anchor !== this.#anchor) this.#adopted = undefined
    this.#anchor = anchor
  }

  isCurrent(head: HeadRecord): boolean {
    return this.#adopted?.rowsAt === head.rowsAt
  }

  /** Marks the local rows as modified, so that the next copy from etcd replaces all of them. */
  discard(): void {
    this.#adopted = undefined
  }

  /**
   * Replaces the local silences with those from etcd, and returns the changes that do the same for the core's state.
   */
  adopt(
    entries: Entries,
    head: HeadRecord,
  ): { readonly changes: readonly Change[]; readonly unreadable: readonly string[] } {
    const { clock, state, troubleWith, sideRows } = this.#parts
    const now = clock.now()
    const anchor = updateAnchor(this.#anchor, head, now, undefined)
    const before = anchor === this.#anchor ? this.#adopted?.entries : undefined
    const decode = (text: string) => decodeRow(text, anchor, now)
    this.#anchor = anchor
    this.#adopted = { entries, rowsAt: head.rowsAt }
    sideRows.replace(
      new Map([...entries].filter(([path]) => sideRows.owns(path)).map(([path, text]) => [path, decode(text)])),
    )
    return adoptRows(state(), entries, before ?? new Map(), decode, troubleWith)
  }

  /**
   * Computes the starting state of a new leader. `storeLost` says why the local rows are incomplete, which only matters
   * if etcd has no better ones.
   */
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
      const doubt = `The row ${unreadable[0]} in etcd cannot be used (${count(unreadable.length, 'unreadable row')} in total).`
      return { anchor, count: foundCount, rows: changes, doubt: unreadable.length === 0 ? undefined : doubt }
    }
    if (this.#count === 0 && foundCount === 0) return { anchor, count: 0, doubt: storeLost }
    const doubt = `etcd was emptied, restored from a backup or only partly written, so ${this.#parts.settings.name} has rebuilt it from its local copy. The most recent changes may be missing.`
    return { anchor, count: Math.max(this.#count, foundCount) + RESTORE_COUNT_JUMP, doubt }
  }

  /** Records that the local rows include this transaction. */
  advanceTo(count: number): void {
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
