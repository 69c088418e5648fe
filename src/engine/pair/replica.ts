import { formatCount } from '../../core/format.ts'
import { type EtcdEntries, HEAD_KEY, type HeadRecord, parseHead } from '../../core/pair/records.ts'
import { diffAgainstEtcdRows } from '../../core/pair/rows.ts'
import {
  decodeRow,
  type SharedClockMapping,
  toSharedClockMs,
  updateClockMapping,
} from '../../core/pair/shared-clock.ts'
import type { Change } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import type { PairDeps, ReplicationPosition } from './deps.ts'

/**
 * After a restore from a backup, the transaction counter is increased by this amount, so that it exceeds the counter of
 * every other instance.
 */
const RESTORE_COUNTER_INCREMENT = 1_000_000

/**
 * The starting state of a new leader. If `rows` is undefined, the leader keeps its own rows and writes them to etcd.
 */
export type InheritedState = ReplicationPosition & {
  readonly rows?: readonly Change[]
  readonly uncertaintyReason?: string
}

/**
 * Tracks this instance's copy of the leader's state: the last transaction that the copy includes, and the offset
 * between the local clock and the leader's clock.
 */
export class Replica {
  readonly #deps: PairDeps
  #transactionCount: number
  #timeAnchor: SharedClockMapping | undefined
  #savedCount: number
  /** The rows that were last copied from etcd. Undefined if the local rows may differ from them. */
  #adoptedRows: { readonly entries: EtcdEntries; readonly rowsAt: number } | undefined
  #lastRead: { readonly transactionCount: number; readonly requestedAt: Instant } | undefined

  constructor(deps: PairDeps) {
    const position = deps.position.load()
    this.#deps = deps
    this.#transactionCount = position?.count ?? 0
    this.#savedCount = this.#transactionCount
    this.#timeAnchor = position?.anchor
  }

  get clockMapping(): SharedClockMapping | undefined {
    return this.#timeAnchor
  }

  /** Returns the local transaction count if it is higher than the count in etcd. Otherwise returns undefined. */
  getTransactionCountIfAhead(head: HeadRecord | undefined): number | undefined {
    return (head?.count ?? 0) < this.#transactionCount ? this.#transactionCount : undefined
  }

  /** Reports whether the data in etcd is complete and at least as new as the local copy. */
  canLoadSnapshot(head: HeadRecord | undefined): head is HeadRecord {
    return head?.whole === true && head.count >= this.#transactionCount
  }

  /**
   * Estimates the offset to the leader's clock from the timestamp in `head`. `requestedAt` is when this follower
   * requested `head` from etcd.
   */
  syncClock(head: HeadRecord | undefined, requestedAt: Instant): void {
    const now = this.#deps.clock.now()
    const lastRead = this.#lastRead
    this.#lastRead = { transactionCount: head?.count ?? 0, requestedAt }
    if (!this.canLoadSnapshot(head)) return
    const sinceMs =
      lastRead === undefined || lastRead.transactionCount === head.count
        ? undefined
        : now.monoMs - lastRead.requestedAt.monoMs
    const { leaseMs } = this.#deps.settings
    // Allow extra time, because the leader's write may have been in flight for a while before it became readable.
    const maxAgeMs = sinceMs === undefined || sinceMs > leaseMs ? undefined : sinceMs + leaseMs / 3
    const anchor = updateClockMapping(this.#timeAnchor, head, now, maxAgeMs)
    if (anchor !== this.#timeAnchor) this.#adoptedRows = undefined
    this.#timeAnchor = anchor
  }

  isCurrent(head: HeadRecord): boolean {
    return this.#adoptedRows?.rowsAt === head.rowsAt
  }

  /** Marks the local rows as out of sync with etcd, so that the next `loadSnapshot` call reloads all of them. */
  discard(): void {
    this.#adoptedRows = undefined
  }

  /**
   * Replaces the local silences with those from etcd. Returns the changes needed to sync the core's state with etcd.
   */
  loadSnapshot(
    entries: EtcdEntries,
    head: HeadRecord,
  ): { readonly changes: readonly Change[]; readonly unreadable: readonly string[] } {
    const { clock, state, validateRow, replicatedSilences } = this.#deps
    const now = clock.now()
    const anchor = updateClockMapping(this.#timeAnchor, head, now, undefined)
    const previousEntries = anchor === this.#timeAnchor ? this.#adoptedRows?.entries : undefined
    const decode = (text: string) => decodeRow(text, anchor, now)
    this.#timeAnchor = anchor
    this.#adoptedRows = { entries, rowsAt: head.rowsAt }
    replicatedSilences.replace(
      new Map(
        [...entries].filter(([path]) => replicatedSilences.ownsPath(path)).map(([path, text]) => [path, decode(text)]),
      ),
    )
    return diffAgainstEtcdRows(state(), entries, previousEntries ?? new Map(), decode, validateRow)
  }

  /**
   * Computes the starting state of a new leader. `stateLossReason` explains why the local state is incomplete, and is
   * ignored if etcd has a usable copy of the state.
   */
  inherit(entries: EtcdEntries, stateLossReason: string | undefined): InheritedState {
    const now = this.#deps.clock.now()
    const head = parseHead(entries.get(HEAD_KEY))
    const etcdCount = head?.count ?? 0
    this.discard()
    const adopted = this.canLoadSnapshot(head) ? this.loadSnapshot(entries, head) : undefined
    this.discard()
    const anchor = {
      pairMs: this.#timeAnchor === undefined ? now.wallMs : toSharedClockMs(this.#timeAnchor, now),
      at: now,
      isGuess: false,
    }
    this.#timeAnchor = anchor
    if (adopted !== undefined) {
      const { changes, unreadable } = adopted
      const stateWarning = `The etcd entry ${unreadable[0]} is unreadable (${formatCount(unreadable.length, 'unreadable entry', 'unreadable entries')} in total).`
      return {
        anchor,
        count: etcdCount,
        rows: changes,
        uncertaintyReason: unreadable.length === 0 ? undefined : stateWarning,
      }
    }
    if (this.#transactionCount === 0 && etcdCount === 0) return { anchor, count: 0, uncertaintyReason: stateLossReason }
    const stateWarning = `etcd was emptied, restored from a backup or only partly written, so ${this.#deps.settings.name} has rebuilt it from its local copy. The most recent changes may be missing.`
    return {
      anchor,
      count: Math.max(this.#transactionCount, etcdCount) + RESTORE_COUNTER_INCREMENT,
      uncertaintyReason: stateWarning,
    }
  }

  /** Records that the local rows are up to date as of transaction number `count`. */
  advanceTo(count: number): void {
    this.#transactionCount = Math.max(this.#transactionCount, count)
    if (this.#transactionCount === this.#savedCount || this.#timeAnchor === undefined) return
    this.#savedCount = this.#transactionCount
    const now = this.#deps.clock.now()
    this.#deps.position.save({
      count: this.#transactionCount,
      anchor: { ...this.#timeAnchor, pairMs: toSharedClockMs(this.#timeAnchor, now), at: now },
    })
  }
}
