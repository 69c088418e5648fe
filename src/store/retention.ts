import type { DatabaseSync, StatementSync } from 'node:sqlite'
import type { Instant } from '../core/time.ts'
import { ClockStability } from './clock-stability.ts'

export type RetentionLimits = {
  /** Events older than this are removed. */
  readonly retentionMs: number
  /** Above this count, the oldest events are removed regardless of their age. */
  readonly maxEvents: number
}

export const DEFAULT_RETENTION: RetentionLimits = { retentionMs: 90 * 86_400_000, maxEvents: 200_000 }

/** One transaction removes at most this many rows, which takes about a millisecond. */
const BATCH_SIZE = 500
const MAX_BATCHES = 10

/**
 * Enforces the retention limits of the event history, a few batches per call. A clock jump must not empty the history,
 * so the age limit applies only after the wall clock has agreed with the monotonic clock for ten minutes. Removal by
 * age proceeds in ID order and stops at the first unexpired event, so an event that was written while the clock showed
 * 1970 is kept as long as the events before it.
 */
export class EventRetention {
  readonly #limits: RetentionLimits
  readonly #selectFirstUnexpired: StatementSync
  readonly #selectIdRange: StatementSync
  readonly #remove: StatementSync
  readonly #clock = new ClockStability()

  constructor(database: DatabaseSync, limits: RetentionLimits) {
    this.#limits = limits
    this.#selectFirstUnexpired = database.prepare(
      'select id from event where wall_ms between ? and ? order by id limit 1',
    )
    this.#selectIdRange = database.prepare('select min(id) as first, max(id) as last from event')
    this.#remove = database.prepare(
      'delete from event where id in (select id from event where id < ? order by id limit ?)',
    )
  }

  /**
   * Removes old events. `hasMore` is true if rows remain for the next call. Throws SQLite errors, in which case earlier
   * batches are not rolled back.
   */
  prune(now: Instant): { readonly removed: number; readonly hasMore: boolean } {
    const keepFromId = this.#lowestIdToKeep(now)
    let removed = 0
    for (let batch = 0; batch < MAX_BATCHES; batch += 1) {
      const { first } = this.#selectIdRange.get() as { first: number | null }
      if (first === null || first >= keepFromId) return { removed, hasMore: false }
      removed += Number(this.#remove.run(keepFromId, BATCH_SIZE).changes)
    }
    const { first } = this.#selectIdRange.get() as { first: number | null }
    return { removed, hasMore: first !== null && first < keepFromId }
  }

  /** Returns the lowest ID to keep. */
  #lowestIdToKeep(now: Instant): number {
    const { last } = this.#selectIdRange.get() as { last: number | null }
    if (last === null) return 0
    const lowestIdByCount = last - this.#limits.maxEvents + 1
    if (!this.#clock.isStable(now)) return lowestIdByCount
    const firstUnexpired = this.#selectFirstUnexpired.get(now.wallMs - this.#limits.retentionMs, now.wallMs) as
      | { id: number }
      | undefined
    return Math.max(lowestIdByCount, firstUnexpired?.id ?? lowestIdByCount)
  }
}
