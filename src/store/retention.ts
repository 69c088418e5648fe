import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { DAY_MS, type Instant } from '../core/time.ts'
import { ClockStabilityTracker } from './clock-stability.ts'

export type RetentionLimits = {
  /** Events older than this are removed. */
  readonly retentionMs: number
  /** Above this count, the oldest events are removed regardless of their age. */
  readonly maxEvents: number
}

export const DEFAULT_RETENTION: RetentionLimits = { retentionMs: 90 * DAY_MS, maxEvents: 200_000 }

/** One transaction removes at most this many rows, which takes about a millisecond. */
const BATCH_SIZE = 500
const MAX_BATCHES = 10

/**
 * Enforces the retention limits of the event history. Each call to `prune` removes a few batches of events.
 *
 * Two rules keep a wrong clock from erasing the history. First, the age limit applies only after the wall clock has run
 * for ten minutes without a jump. Second, expired events are removed in ID order, up to the first unexpired event. For
 * example, an event that is wrongly dated 1970 is kept until the events before it expire.
 */
export class EventRetention {
  readonly #limits: RetentionLimits
  readonly #selectFirstUnexpired: StatementSync
  readonly #selectIdRange: StatementSync
  readonly #remove: StatementSync
  readonly #clock = new ClockStabilityTracker()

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
