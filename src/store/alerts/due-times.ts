import type { AlertRows, DueTimeLimits } from '../../ports/alert-store.ts'
import type { AlertSql } from './sql.ts'

/** The queries for the earliest due time of each table. Each reads only the first entry of an index. */
const NEXT_DUE_QUERIES = [
  'select min(due_ms) from held_group',
  `select min(next_step_ms) from notification indexed by notification_due where state = 'open' and next_step_ms is not null`,
  `select min(remind_at_ms) from incident indexed by incident_reminder where status = 'firing' and told = 1 and acknowledged_by is null and muted_by is null and remind_at_ms is not null`,
  `select min(expires_ms) from delivery indexed by delivery_expiry where state = 'queued'`,
]
const NEXT_SILENCE_QUERIES = [
  'select min(ends_ms) from silence where ends_ms > ?',
  'select min(starts_ms) from silence where starts_ms > ?',
]

type ClampStatement = readonly [what: keyof DueTimeLimits, statement: string]
/**
 * The SQL statements that clamp due times. A due time that is too far in the future is reset to the current time. The
 * end times of silences are not clamped, because a silence may have any duration. Expiry times are not clamped either,
 * because a late expiry is harmless.
 */
const CLAMP_STATEMENTS: readonly ClampStatement[] = [
  ['stepMs', `update notification set next_step_ms = ? where state = 'open' and next_step_ms > ?`],
  ['reminderMs', `update incident set remind_at_ms = ? where status = 'firing' and remind_at_ms > ?`],
  ['deliveryMs', `update delivery indexed by delivery_due set due_ms = ? where state = 'queued' and due_ms > ?`],
]
const LIMIT_HELD_DUE_TIMES_SQL: readonly ClampStatement[] = [
  ['groupingDelayMs', `update held set due_ms = ? where due_ms > ? and why <> 'quiet-hours'`],
  ['quietHoursDelayMs', `update held set due_ms = ? where due_ms > ? and why = 'quiet-hours'`],
]

/** The columns of each table that hold timestamps from the local clock. */
const LOCAL_TIME_COLUMNS = {
  inbox: ['received_ms'],
  incident: ['updated_ms', 'made_ms', 'acknowledged_ms', 'muted_since_ms', 'remind_at_ms'],
  timeline: ['at_ms'],
  silence: ['starts_ms', 'ends_ms'],
  held: ['at_ms', 'held_at_ms', 'due_ms'],
  notification: ['created_ms', 'next_step_ms'],
  notification_event: ['at_ms'],
  delivery: ['created_ms', 'due_ms', 'expires_ms', 'delivered_ms'],
  delivery_event: ['at_ms'],
  message: ['at_ms'],
} as const
/**
 * Selects the incidents whose start and end times come from this machine's clock. Alerts from a webhook carry the
 * sender's times.
 */
const LOCAL_SOURCE_CONDITION = `source in ('own', 'deadman', 'drill', 'test')`

/**
 * The SQL statements that shift due times after the clock jumps backwards. They apply to rows from before this process
 * started, whose due times may have been set while the clock was ahead.
 */
const DUE_TIME_SHIFT_STATEMENTS = {
  notification: `update notification set next_step_ms = next_step_ms + ? where state = 'open' and next_step_ms >= ? and id <= ?`,
  incident: `update incident set remind_at_ms = remind_at_ms + ? where status = 'firing' and remind_at_ms >= ? and id <= ?`,
  delivery: `update delivery set due_ms = due_ms + ? where state = 'queued' and due_ms >= ? and id <= ?`,
  silence: 'update silence set ends_ms = ends_ms + ? where ends_ms >= ? and id <= ?',
} as const

export function createDueTimeAccessors(sql: AlertSql): Pick<AlertRows, 'nextDueAtMs' | 'shiftTimes' | 'clampDueTimes'> {
  const initialMaxIds = readMaxIds(sql)
  return {
    nextDueAtMs(nowMs) {
      const times = [
        ...NEXT_DUE_QUERIES.map((query) => sql.selectNumber(query)),
        ...NEXT_SILENCE_QUERIES.map((query) => sql.selectNumber(query, nowMs)),
      ]
      const dueTimes = times.filter((time) => time !== undefined)
      return dueTimes.length === 0 ? undefined : Math.min(...dueTimes)
    },
    shiftTimes: (sinceMs, byMs) => shiftTimes(sql, initialMaxIds, sinceMs, byMs),
    clampDueTimes(nowMs, limits) {
      const clamp = ([limitKey, statement]: ClampStatement) => sql.run(statement, nowMs, nowMs + limits[limitKey])
      CLAMP_STATEMENTS.forEach(clamp)
      if (LIMIT_HELD_DUE_TIMES_SQL.map(clamp).some((changed) => changed > 0)) refreshGroupDueTimes(sql)
    },
  }
}

type Table = keyof typeof LOCAL_TIME_COLUMNS

/**
 * Returns the highest row ID of each table. The IDs are recorded when the database is opened, so any row with a higher
 * ID was written by this process. `shiftTimes` identifies such rows by ID, because timestamps are unreliable after a
 * clock jump.
 */
function readMaxIds(sql: AlertSql): Readonly<Record<Table, number>> {
  const entries = Object.keys(LOCAL_TIME_COLUMNS).map((table) => [
    table,
    sql.selectNumber(`select max(id) from ${table}`) ?? 0,
  ])
  return Object.fromEntries(entries) as Record<Table, number>
}

function shiftTimes(
  sql: AlertSql,
  initialMaxIds: Readonly<Record<Table, number>>,
  sinceMs: number,
  byMs: number,
): void {
  for (const [table, columns] of Object.entries(LOCAL_TIME_COLUMNS) as [Table, readonly string[]][]) {
    for (const column of columns) {
      const shift = `update ${table} set ${column} = ${column} + ? where id > ? and ${column} >= ?`
      sql.run(shift, byMs, initialMaxIds[table], sinceMs)
    }
  }
  for (const column of ['starts_ms', 'ends_ms']) {
    const shift = `update incident set ${column} = ${column} + ? where id > ? and ${column} >= ? and ${LOCAL_SOURCE_CONDITION}`
    sql.run(shift, byMs, initialMaxIds.incident, sinceMs)
  }
  if (byMs < 0) {
    for (const [table, shift] of Object.entries(DUE_TIME_SHIFT_STATEMENTS))
      sql.run(shift, byMs, sinceMs, initialMaxIds[table as Table])
  }
  refreshGroupDueTimes(sql)
}

function refreshGroupDueTimes(sql: AlertSql): void {
  sql.run(
    `update held_group set due_ms = coalesce(
       (select min(due_ms) from held where held.receiver = held_group.receiver and held.group_key = held_group.group_key),
       due_ms
     )`,
  )
}
