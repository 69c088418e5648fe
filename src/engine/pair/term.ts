import { encodeRow, pairMsAt, type TimeAnchor } from '../../core/pair/pair-time.ts'
import { type Entries, FORMAT, HEAD, type HeadRecord, LEADER, parseHead } from '../../core/pair/records.ts'
import { nextBatch } from '../../core/pair/rows.ts'
import { failure } from '../../core/result.ts'
import type { Permit } from '../../ports/pair.ts'
import type { PairParts } from './parts.ts'

export type TermStart = {
  /** The contents of etcd right after the election was won. */
  readonly entries: Entries
  readonly anchor: TimeAnchor
  /** The transaction count from which the term continues. */
  readonly count: number
  /** False if etcd must be filled from this instance's rows. */
  readonly whole: boolean
  readonly onLost: (sentence: string) => void
  /** Called when `trouble` changes. */
  readonly onTrouble: () => void
}

/**
 * One uninterrupted term as leader. It replicates rows to etcd, one transaction at a time. Each transaction requires
 * that the leader key still belongs to this term and that no other write came first, so an abandoned transaction cannot
 * be applied after a later one.
 */
export class Term {
  readonly anchor: TimeAnchor
  /** The value of the leader key. */
  readonly key: string | undefined
  /** The sequence number of the last transaction that etcd confirmed. */
  count: number
  /** The reason why the last transaction failed. */
  trouble: string | undefined
  tookMs: number | undefined
  readonly sinceMs: number
  readonly #parts: PairParts
  readonly #start: Omit<TermStart, 'entries'>
  readonly #waiting = new Map<string, string | undefined>()
  /** The silences as they were last queued for replication. */
  #side: Map<string, string>
  #permitWaiters: ((permit: Permit) => void)[] = []
  #head: string | undefined
  #tried: number
  #rowsAt: number
  #whole: boolean
  #writtenMs = Number.NEGATIVE_INFINITY
  #isCopying = false
  #ended: Permit | undefined

  constructor(parts: PairParts, { entries, ...start }: TermStart) {
    this.#parts = parts
    this.#start = start
    this.anchor = start.anchor
    this.key = entries.get(LEADER)
    this.#head = entries.get(HEAD)
    this.count = start.count
    this.#tried = start.count
    this.#rowsAt = start.count
    this.#whole = start.whole
    this.sinceMs = pairMsAt(start.anchor, parts.clock.now())
    this.#side = new Map([...entries.keys()].filter((path) => parts.sideRows.owns(path)).map((path) => [path, '']))
  }

  get uncopied(): number {
    return this.#waiting.size
  }

  /** Queues a row for replication. An undefined row is deleted. */
  put(path: string, row: unknown): void {
    this.#waiting.set(path, row === undefined ? undefined : encodeRow(row, this.anchor, this.#parts.clock.now()))
  }

  /** Advances the transaction count past what another instance has seen, so that it follows this leader again. */
  skipTo(count: number): void {
    this.#tried = Math.max(this.#tried, count)
  }

  /**
   * Replicates the queued rows. It also writes at least once per lease period, which gives followers a fresh timestamp
   * and reveals a full etcd.
   */
  replicatePending(): void {
    this.#queueSideRows()
    const isDue = this.#parts.clock.now().monoMs - this.#writtenMs >= this.#parts.settings.leaseMs
    if (!this.#isCopying && (isDue || this.uncopied > 0 || this.trouble !== undefined)) void this.permit()
  }

  /**
   * Confirms the leadership. Resolves once a new etcd transaction has replicated everything that was queued before this
   * call.
   */
  permit(): Promise<Permit> {
    if (this.#ended !== undefined) return Promise.resolve(this.#ended)
    this.#queueSideRows()
    return new Promise((resolve) => {
      this.#permitWaiters.push(resolve)
      if (!this.#isCopying) void this.#copy()
    })
  }

  end(sentence: string): void {
    this.#ended ??= failure('not-leader', sentence)
    this.#answer(this.#permitWaiters.length, this.#ended)
  }

  #queueSideRows(): void {
    const rows = this.#parts.sideRows.read()
    if (rows === undefined) return
    const texts = new Map([...rows].map(([path, row]) => [path, JSON.stringify(row)]))
    for (const path of new Set([...this.#side.keys(), ...texts.keys()])) {
      if (this.#side.get(path) !== texts.get(path)) this.put(path, rows.get(path))
    }
    this.#side = texts
  }

  async #copy(): Promise<void> {
    this.#isCopying = true
    while (this.#permitWaiters.length > 0) await this.#transact()
    this.#isCopying = false
  }

  async #transact(): Promise<void> {
    const { store, clock } = this.#parts
    const batch = nextBatch(this.#waiting)
    const isAll = batch.length === this.#waiting.size
    const served = isAll ? this.#permitWaiters.length : 0
    const head = this.#nextHead(batch.length > 0, isAll)
    const text = JSON.stringify(head)
    const begunMs = clock.now().monoMs
    const done = await store.write({
      expect: { [LEADER]: this.key, [HEAD]: this.#head },
      put: [...batch, [HEAD, text]],
    })
    if (this.#ended !== undefined) return
    if (!done.ok) {
      this.#answer(
        this.#permitWaiters.length,
        failure('not-leader', `etcd has not confirmed that this instance is the leader. ${done.sentence}`),
      )
      return this.#setTrouble(done.sentence)
    }
    if (!done.isWritten) return this.#handleConflict(done.found)
    this.#head = text
    this.count = head.count
    this.#whole = head.whole
    this.#writtenMs = begunMs
    this.tookMs = clock.now().monoMs - begunMs
    for (const [path, row] of batch) if (this.#waiting.get(path) === row) this.#waiting.delete(path)
    this.#answer(served, { ok: true })
    this.#setTrouble(undefined)
  }

  #nextHead(hasRows: boolean, isAll: boolean): HeadRecord {
    const now = this.#parts.clock.now()
    this.#tried += 1
    if (hasRows) this.#rowsAt = this.#tried
    return {
      format: FORMAT,
      count: this.#tried,
      rowsAt: this.#rowsAt,
      whole: this.#whole || isAll,
      by: this.#parts.settings.name,
      sinceMs: this.sinceMs,
      pairMs: pairMsAt(this.anchor, now),
      wallMs: now.wallMs,
    }
  }

  #handleConflict(found: Entries): void {
    const count = parseHead(found.get(HEAD))?.count ?? 0
    if (found.get(LEADER) !== this.key) return this.#lose('Its lease has expired.')
    if (count <= this.count) return this.#lose('etcd has lost changes that it had confirmed.')
    // An earlier transaction was applied although its response was lost. Its rows are still queued and will be written
    // again.
    this.#head = found.get(HEAD)
    this.count = count
  }

  #lose(sentence: string): void {
    this.#start.onLost(sentence)
    this.end(sentence)
  }

  #setTrouble(trouble: string | undefined): void {
    if (trouble === this.trouble) return
    this.trouble = trouble
    this.#start.onTrouble()
  }

  #answer(count: number, permit: Permit): void {
    for (const resolve of this.#permitWaiters.splice(0, count)) resolve(permit)
  }
}
