import type { EtcdConversion } from '../../core/migration/etcd.ts'
import {
  ETCD_FORMAT_VERSION,
  type EtcdEntries,
  HEAD_KEY,
  type HeadRecord,
  LEADER_KEY,
  parseHead,
} from '../../core/pair/records.ts'
import { nextBatch } from '../../core/pair/rows.ts'
import { encodeRow, type SharedClockMapping, toSharedClockMs } from '../../core/pair/shared-clock.ts'
import { failure } from '../../core/result.ts'
import type { LeadershipCheckResult } from '../../ports/pair.ts'
import type { PairDeps } from './deps.ts'

export type LeadershipTermOptions = {
  /** The contents of etcd right after the election was won. */
  readonly entries: EtcdEntries
  readonly conversion: EtcdConversion
  readonly anchor: SharedClockMapping
  /** The transaction count at the start of the leadership term. */
  readonly count: number
  /**
   * Whether etcd already has a complete copy of the state. If false, this instance must write all of its rows to etcd.
   */
  readonly isFullyReplicated: boolean
  readonly onLeadershipLost: (sentence: string) => void
  /** Called when writes to etcd start to fail, fail for a different reason, or succeed again. */
  readonly onWriteStatusChange: () => void
}

/**
 * One uninterrupted term as leader, during which rows are replicated to etcd one transaction at a time. A transaction
 * succeeds only if the leader key still belongs to this term and the head record is unchanged. This prevents a delayed
 * transaction from overwriting a later one.
 *
 * If etcd has an older format, the term begins with all converted rows in its queue. The head names the new format only
 * in the transaction that empties the queue, so an interrupted conversion changes nothing for the next leader.
 */
export class LeadershipTerm {
  readonly clockMapping: SharedClockMapping
  /** The value of the leader key. */
  readonly key: string | undefined
  /** The sequence number of the last transaction that etcd confirmed. */
  transactionCount: number
  /** The reason why the last transaction failed. */
  lastError: string | undefined
  lastTransactionDurationMs: number | undefined
  readonly sinceMs: number
  readonly #deps: PairDeps
  readonly #options: Omit<LeadershipTermOptions, 'entries' | 'conversion'>
  readonly #queuedRows: Map<string, string | undefined>
  /** The format in the last head that etcd confirmed. */
  #format: number
  /** The keys of an older format that are not yet queued for deletion. */
  readonly #obsoleteKeys: string[]
  /** A copy of the silences that were last queued for replication, used to detect changes. */
  #lastQueuedExtraRows: Map<string, string>
  #permitWaiters: ((permit: LeadershipCheckResult) => void)[] = []
  #head: string | undefined
  #lastAttemptedCount: number
  #lastRowChangeCount: number
  #isFullyReplicated: boolean
  #lastWriteMs = Number.NEGATIVE_INFINITY
  #isReplicating = false
  #endFailure: LeadershipCheckResult | undefined

  constructor(deps: PairDeps, { entries, conversion, ...options }: LeadershipTermOptions) {
    this.#deps = deps
    this.#options = options
    this.clockMapping = options.anchor
    this.key = entries.get(LEADER_KEY)
    this.#head = entries.get(HEAD_KEY)
    this.#queuedRows = new Map(conversion.writes)
    this.#format = parseHead(this.#head)?.format ?? ETCD_FORMAT_VERSION
    this.#obsoleteKeys = [...conversion.obsoleteKeys]
    this.transactionCount = options.count
    this.#lastAttemptedCount = options.count
    this.#lastRowChangeCount = options.count
    this.#isFullyReplicated = options.isFullyReplicated
    this.sinceMs = toSharedClockMs(options.anchor, deps.clock.now())
    this.#lastQueuedExtraRows = new Map(
      [...entries.keys()].filter((path) => deps.replicatedSilences.ownsPath(path)).map((path) => [path, '']),
    )
  }

  get unreplicatedRowCount(): number {
    return this.#queuedRows.size
  }

  /** Queues a row for replication. If `row` is undefined, `path` is deleted from etcd. */
  put(path: string, row: unknown): void {
    this.#queuedRows.set(
      path,
      row === undefined ? undefined : encodeRow(row, this.clockMapping, this.#deps.clock.now()),
    )
  }

  /**
   * Ensures that the next transaction is numbered higher than `count`, the transaction count of another instance. That
   * instance rejects this leader's state as outdated until the count in etcd catches up.
   */
  advanceTransactionCount(count: number): void {
    this.#lastAttemptedCount = Math.max(this.#lastAttemptedCount, count)
  }

  /**
   * Writes the queued rows to etcd. Even if nothing is queued, it writes at least once per lease period. The extra
   * write gives followers a fresh timestamp and reveals whether etcd has run out of space.
   */
  replicatePending(): void {
    this.#queueExtraRows()
    const isDue = this.#deps.clock.now().monoMs - this.#lastWriteMs >= this.#deps.settings.leaseMs
    if (!this.#isReplicating && (isDue || this.unreplicatedRowCount > 0 || this.lastError !== undefined))
      void this.permit()
  }

  /**
   * Checks that this instance is still the leader by writing to etcd. Resolves successfully once a new transaction has
   * replicated everything that was queued before this call.
   */
  permit(): Promise<LeadershipCheckResult> {
    if (this.#endFailure !== undefined) return Promise.resolve(this.#endFailure)
    this.#queueExtraRows()
    return new Promise((resolve) => {
      this.#permitWaiters.push(resolve)
      if (!this.#isReplicating) void this.#replicate()
    })
  }

  end(sentence: string): void {
    this.#endFailure ??= failure('not-leader', sentence)
    this.#resolveWaiters(this.#permitWaiters.length, this.#endFailure)
  }

  #queueExtraRows(): void {
    const rows = this.#deps.replicatedSilences.read()
    if (rows === undefined) return
    const serializedRows = new Map([...rows].map(([path, row]) => [path, JSON.stringify(row)]))
    for (const path of new Set([...this.#lastQueuedExtraRows.keys(), ...serializedRows.keys()])) {
      if (this.#lastQueuedExtraRows.get(path) !== serializedRows.get(path)) this.put(path, rows.get(path))
    }
    this.#lastQueuedExtraRows = serializedRows
  }

  async #replicate(): Promise<void> {
    this.#isReplicating = true
    while (this.#permitWaiters.length > 0) await this.#transact()
    this.#isReplicating = false
  }

  async #transact(): Promise<void> {
    const { store, clock } = this.#deps
    const batch = nextBatch(this.#queuedRows)
    const isLastBatch = batch.length === this.#queuedRows.size
    const waiterCount = isLastBatch ? this.#permitWaiters.length : 0
    const head = this.#nextHead(batch.length > 0, isLastBatch)
    const text = JSON.stringify(head)
    const startedMs = clock.now().monoMs
    const result = await store.write({
      expect: { [LEADER_KEY]: this.key, [HEAD_KEY]: this.#head },
      put: [...batch, [HEAD_KEY, text]],
    })
    if (this.#endFailure !== undefined) return
    if (!result.ok) {
      this.#resolveWaiters(
        this.#permitWaiters.length,
        failure('not-leader', `etcd has not confirmed that this instance is the leader. ${result.sentence}`),
      )
      return this.#setError(result.sentence)
    }
    if (!result.isWritten) return this.#handleConflict(result.found)
    this.#head = text
    this.transactionCount = head.count
    this.#format = head.format
    this.#isFullyReplicated = head.whole
    this.#lastWriteMs = startedMs
    this.lastTransactionDurationMs = clock.now().monoMs - startedMs
    for (const [path, row] of batch) if (this.#queuedRows.get(path) === row) this.#queuedRows.delete(path)
    if (isLastBatch) for (const path of this.#obsoleteKeys.splice(0)) this.put(path, undefined)
    this.#resolveWaiters(waiterCount, { ok: true })
    this.#setError(undefined)
  }

  #nextHead(hasRows: boolean, isLastBatch: boolean): HeadRecord {
    const now = this.#deps.clock.now()
    this.#lastAttemptedCount += 1
    if (hasRows) this.#lastRowChangeCount = this.#lastAttemptedCount
    return {
      format: isLastBatch ? ETCD_FORMAT_VERSION : this.#format,
      count: this.#lastAttemptedCount,
      rowsAt: this.#lastRowChangeCount,
      whole: this.#isFullyReplicated || isLastBatch,
      by: this.#deps.settings.name,
      sinceMs: this.sinceMs,
      pairMs: toSharedClockMs(this.clockMapping, now),
      wallMs: now.wallMs,
    }
  }

  #handleConflict(entries: EtcdEntries): void {
    const count = parseHead(entries.get(HEAD_KEY))?.count ?? 0
    if (entries.get(LEADER_KEY) !== this.key) return this.#loseLeadership('Its etcd lease has expired.')
    if (count <= this.transactionCount)
      return this.#loseLeadership('etcd has lost changes that were already committed.')
    // An earlier transaction was applied although its response was lost. Its rows are still queued and will be written
    // again.
    this.#head = entries.get(HEAD_KEY)
    this.transactionCount = count
  }

  #loseLeadership(sentence: string): void {
    this.#options.onLeadershipLost(sentence)
    this.end(sentence)
  }

  #setError(error: string | undefined): void {
    if (error === this.lastError) return
    this.lastError = error
    this.#options.onWriteStatusChange()
  }

  #resolveWaiters(count: number, permit: LeadershipCheckResult): void {
    for (const resolve of this.#permitWaiters.splice(0, count)) resolve(permit)
  }
}
