import type { Instant } from '../../core/time.ts'
import { ClockStabilityTracker } from '../clock-stability.ts'
import type { WriteResult, Writer } from '../writer.ts'
import { AlertSql, encodeIds } from './sql.ts'

export type AlertLimits = {
  /** The retention period. Older rows are removed unless they are still in use. */
  readonly retentionMs: number
  /**
   * The maximum number of rows in each of the incident, notification, delivery and message tables. If a table has more,
   * its oldest rows are removed unless they are still in use.
   */
  readonly maxAlerts: number
}

export const DEFAULT_MAX_ALERTS = 200_000

/**
 * The maximum number of rows that one transaction removes from a table, not counting dependent rows. A batch of this
 * size takes a few milliseconds.
 */
const BATCH_SIZE = 100
const MAX_BATCHES = 10

type PruneResult = { readonly removed: number; readonly hasMore: boolean }
/** The cutoff IDs for the count limit and the age limit. Rows with a lower ID are candidates for removal. */
type RetentionCutoffs = { readonly minIdByCount: number; readonly minIdByAge: number }

/**
 * Enforces the retention limits for alerts. Each call to `prune` removes a few batches of rows, but never a row that is
 * still in use. The age limit works as in `EventRetention`: it applies only while the wall clock is stable. Rows are
 * removed in ID order, up to the first unexpired row.
 */
export class AlertRetention {
  readonly #writer: Writer
  readonly #sql: AlertSql
  readonly #limits: AlertLimits
  readonly #clockStability = new ClockStabilityTracker()
  /**
   * The ID of each table's first unexpired row, as of the last scan. The next scan resumes from this ID unless the
   * clock has jumped.
   */
  readonly #firstUnexpiredIds = new Map<string, number>()

  constructor(writer: Writer, limits: AlertLimits) {
    this.#writer = writer
    this.#sql = new AlertSql(writer.database, () => 0)
    this.#limits = limits
  }

  /**
   * Removes old rows. `hasMore` is true if rows remain for the next call. If a batch fails, earlier batches are not
   * rolled back.
   */
  prune(now: Instant): WriteResult<PruneResult> {
    const isClockStable = this.#clockStability.isStable(now)
    const total = { removed: 0, hasMore: false }
    const steps = [
      ...PRUNED_TABLES.map((tableSpec) => () => this.#pruneTable(tableSpec, now, isClockStable)),
      () => this.#pruneSilences(now, isClockStable),
    ]
    for (const step of steps) {
      const outcome = step()
      if (!outcome.ok) return outcome
      total.removed += outcome.value.removed
      total.hasMore ||= outcome.value.hasMore
    }
    return { ok: true, value: total }
  }

  #pruneTable(tableSpec: PrunedTable, now: Instant, isClockStable: boolean): WriteResult<PruneResult> {
    const { minIdByCount, minIdByAge } = this.#computeCutoffs(tableSpec, now, isClockStable)
    let removed = 0
    let afterId = 0
    for (let batch = 0; batch < MAX_BATCHES; batch += 1) {
      const result = this.#writer.write('Could not delete old alerts', () => {
        const ids = this.#findExpiredIds(tableSpec, now, afterId, { minIdByCount, minIdByAge })
        this.#remove(tableSpec, ids)
        return ids
      })
      if (!result.ok) return result
      removed += result.value.length
      afterId = result.value.at(-1) ?? afterId
      if (result.value.length < BATCH_SIZE) return { ok: true, value: { removed, hasMore: false } }
    }
    return { ok: true, value: { removed, hasMore: true } }
  }

  #computeCutoffs({ table, createdAtColumn }: PrunedTable, now: Instant, isClockStable: boolean): RetentionCutoffs {
    const maxId = this.#sql.selectNumber(`select max(id) from ${table}`) ?? 0
    const minIdByCount = maxId - this.#limits.maxAlerts + 1
    if (!isClockStable) this.#firstUnexpiredIds.clear()
    if (!isClockStable) return { minIdByCount, minIdByAge: 0 }
    const byAge = this.#sql.selectNumber(
      `select id from ${table} where id >= ? and ${createdAtColumn} between ? and ? order by id limit 1`,
      this.#firstUnexpiredIds.get(table) ?? 0,
      now.wallMs - this.#limits.retentionMs,
      now.wallMs,
    )
    if (byAge !== undefined) this.#firstUnexpiredIds.set(table, byAge)
    return { minIdByCount, minIdByAge: byAge ?? 0 }
  }

  #findExpiredIds(
    { table, lastUsedSql, finishedCondition }: PrunedTable,
    now: Instant,
    afterId: number,
    { minIdByCount, minIdByAge }: RetentionCutoffs,
  ): readonly number[] {
    const rows = this.#sql.rows(
      `select id from ${table} where id > ? and id < ? and ${finishedCondition}
       and (id < ? or (id < ? and ${lastUsedSql} not between ? and ?)) order by id limit +?`,
      afterId,
      Math.max(minIdByCount, minIdByAge),
      minIdByCount,
      minIdByAge,
      now.wallMs - this.#limits.retentionMs,
      now.wallMs,
      BATCH_SIZE,
    )
    return rows.map(({ id }) => id as number)
  }

  #remove({ table, dependentTable }: PrunedTable, ids: readonly number[]): void {
    const idsJson = encodeIds(ids)
    const inClause = 'in (select value from json_each(?))'
    if (dependentTable !== undefined)
      this.#sql.run(`delete from ${dependentTable.table} where ${dependentTable.column} ${inClause}`, idsJson)
    this.#sql.run(`delete from ${table} where id ${inClause}`, idsJson)
  }

  /**
   * Removes the silences that ended longer ago than the retention period. No count limit applies, because there are few
   * silences. Removing an expired silence is harmless even if the clock was wrong when it was created.
   */
  #pruneSilences(now: Instant, isClockStable: boolean): WriteResult<PruneResult> {
    if (!isClockStable) return { ok: true, value: { removed: 0, hasMore: false } }
    const result = this.#writer.write('Could not delete old silences', () =>
      this.#sql.run(
        'delete from silence where id in (select id from silence where ends_ms < ? order by ends_ms limit +?)',
        now.wallMs - this.#limits.retentionMs,
        BATCH_SIZE,
      ),
    )
    return result.ok ? { ok: true, value: { removed: result.value, hasMore: result.value === BATCH_SIZE } } : result
  }
}

/** Describes a table whose old, finished rows are removed along with their dependent rows. */
type PrunedTable = {
  readonly table: string
  /**
   * The column with the creation time. Rows are ordered by ID and not by this column, because the clock may have been
   * wrong.
   */
  readonly createdAtColumn: string
  /** The SQL expression for the time at which a row was last used. */
  readonly lastUsedSql: string
  /** The SQL condition that matches rows that are no longer in use. Rows still in use are never removed. */
  readonly finishedCondition: string
  /** The child table and its foreign key column. Child rows are removed along with their parent row. */
  readonly dependentTable?: { readonly table: string; readonly column: string }
}

/**
 * Returns an SQL condition that matches a delivery or notification if one of its incidents is still firing. These rows
 * must be kept, because they record which channels and receivers have been notified.
 */
const buildFiringIncidentCondition = (table: string, parentTable: string) =>
  `exists (
     select 1 from ${table} join incident on incident.id = ${table}.incident
     where ${table}.${parentTable} = ${parentTable}.id and ${table}.kind in ('firing', 'escalated') and incident.status = 'firing'
   )`

/**
 * The tables to prune, in order. Incidents come last, because replaying a stored delivery requires its incidents to
 * still exist.
 */
const PRUNED_TABLES: readonly PrunedTable[] = [
  {
    table: 'delivery',
    createdAtColumn: 'created_ms',
    lastUsedSql: 'coalesce(delivered_ms, due_ms)',
    finishedCondition: `state not in ('queued', 'sending') and not ${buildFiringIncidentCondition('delivery_event', 'delivery')}`,
    dependentTable: { table: 'delivery_event', column: 'delivery' },
  },
  {
    table: 'notification',
    createdAtColumn: 'created_ms',
    lastUsedSql: 'created_ms',
    finishedCondition: `state <> 'open' and not exists (select 1 from delivery where delivery.notification = notification.id)
           and not ${buildFiringIncidentCondition('notification_event', 'notification')}`,
    dependentTable: { table: 'notification_event', column: 'notification' },
  },
  {
    table: 'message',
    createdAtColumn: 'at_ms',
    lastUsedSql: 'at_ms',
    finishedCondition: `not exists (
             select 1 from message_incident join incident on incident.id = message_incident.incident
             where message_incident.message = message.id and incident.status = 'firing'
           )`,
    dependentTable: { table: 'message_incident', column: 'message' },
  },
  {
    table: 'incident',
    createdAtColumn: 'made_ms',
    lastUsedSql: 'updated_ms',
    finishedCondition: `status <> 'firing' and not exists (select 1 from held where held.incident = incident.id)
           and not exists (
             select 1 from notification_event join notification on notification.id = notification_event.notification
             where notification_event.incident = incident.id and notification.state = 'open'
           )
           and not exists (
             select 1 from delivery_event join delivery on delivery.id = delivery_event.delivery
             where delivery_event.incident = incident.id and delivery.state in ('queued', 'sending', 'dead')
           )`,
    dependentTable: { table: 'timeline', column: 'incident' },
  },
]
