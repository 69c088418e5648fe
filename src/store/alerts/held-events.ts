import { SEVERITIES_BY_URGENCY } from '../../core/alert-catalog/severity.ts'
import type { DeferredAlertEvent } from '../../core/alert-catalog/types.ts'
import type { AlertRows } from '../../ports/alert-store.ts'
import type { AlertSql } from './sql.ts'
import { clampPageSize, decodeAlertEvent, decodeEnum, encodeIds, insertStatement, type Row } from './sql.ts'

const INSERT = insertStatement('held', [
  'receiver',
  'group_key',
  'key',
  'incident',
  'kind',
  'at_ms',
  'urgency',
  'why',
  'held_at_ms',
  'due_ms',
])

type GroupId = { readonly receiver: string; readonly group: string }

export function createHeldEventAccessors(
  sql: AlertSql,
): Pick<AlertRows, 'holdEvent' | 'listDueHeldEvents' | 'removeHeldEvents' | 'hasReceiverEvent'> {
  return {
    holdEvent(event) {
      const { receiver, group, key } = event
      if (isEventKnown(sql, receiver, key)) return
      const urgency = SEVERITIES_BY_URGENCY.indexOf(event.severity)
      const { incident, kind, atMs, why, heldAtMs, dueMs } = event
      const id = sql.insert(INSERT, receiver, group, key, incident, kind, atMs, urgency, why, heldAtMs, dueMs)
      sql.run(
        `insert into held_group (receiver, group_key, urgency, due_ms, first_id) values (?, ?, ?, ?, ?)
         on conflict do update set urgency = min(urgency, excluded.urgency), due_ms = min(due_ms, excluded.due_ms)`,
        receiver,
        group,
        urgency,
        dueMs,
        id,
      )
    },
    listDueHeldEvents: (nowMs, limit) => listDueEvents(sql, nowMs, clampPageSize(limit)),
    removeHeldEvents(ids) {
      const idsJson = encodeIds(ids)
      const rows = sql.rows(
        'select receiver, group_key from held where id in (select value from json_each(?))',
        idsJson,
      )
      const groups = new Map(rows.map((row) => [JSON.stringify([row.receiver, row.group_key]), decodeGroupId(row)]))
      sql.run('delete from held where id in (select value from json_each(?))', idsJson)
      for (const group of groups.values()) rebuildGroupRow(sql, group)
    },
    hasReceiverEvent: (receiver, key) => isEventKnown(sql, receiver, key),
  }
}

function isEventKnown(sql: AlertSql, receiver: string, key: string): boolean {
  const found =
    sql.queryRow('select 1 from held where key = ? and receiver = ?', key, receiver) ??
    sql.queryRow('select 1 from notification_event where key = ? and receiver = ? limit 1', key, receiver)
  return found !== undefined
}

/**
 * Returns up to `limit` postponed alert events that are now due. An alert group is split across calls only if it has
 * more than `limit` events. Groups are sorted by severity and then by due time.
 */
function listDueEvents(sql: AlertSql, nowMs: number, limit: number): readonly DeferredAlertEvent[] {
  const events: DeferredAlertEvent[] = []
  for (const group of listDueGroups(sql, nowMs, limit)) {
    const freeSlots = limit - events.length
    const rows = listGroupEvents(sql, group, freeSlots + 1)
    if (rows.length > freeSlots && events.length > 0) break
    if (rows.length === 0) rebuildGroupRow(sql, group)
    events.push(...rows.slice(0, freeSlots))
    if (events.length === limit) break
  }
  return events
}

/**
 * Returns the alert groups that are due, most severe first. The query fetches up to `limit` groups per severity. That
 * is enough for `limit` events, because a group is never empty. The result is an array rather than a cursor, so the
 * caller may modify groups while iterating.
 */
function listDueGroups(sql: AlertSql, nowMs: number, limit: number): readonly GroupId[] {
  return SEVERITIES_BY_URGENCY.flatMap((_, urgency) =>
    sql.rows(
      'select receiver, group_key from held_group where urgency = +? and due_ms <= ? order by due_ms, first_id limit +?',
      urgency,
      nowMs,
      limit,
    ),
  ).map(decodeGroupId)
}

function listGroupEvents(sql: AlertSql, { receiver, group }: GroupId, limit: number): DeferredAlertEvent[] {
  return sql
    .rows('select * from held where receiver = +? and group_key = +? order by id limit +?', receiver, group, limit)
    .map(decodeHeldEvent)
}

/** Rebuilds the summary row of a group from its events. */
function rebuildGroupRow(sql: AlertSql, { receiver, group }: GroupId): void {
  sql.run('delete from held_group where receiver = ? and group_key = ?', receiver, group)
  sql.run(
    `insert into held_group (receiver, group_key, urgency, due_ms, first_id)
     select receiver, group_key, min(urgency), min(due_ms), min(id) from held
     where receiver = +? and group_key = +? group by receiver, group_key`,
    receiver,
    group,
  )
}

function decodeGroupId(row: Row): GroupId {
  return { receiver: row.receiver as string, group: row.group_key as string }
}

function decodeHeldEvent(row: Row): DeferredAlertEvent {
  return {
    ...decodeAlertEvent(row),
    id: row.id as number,
    receiver: row.receiver as string,
    group: row.group_key as string,
    severity: SEVERITIES_BY_URGENCY[row.urgency as number] ?? 'critical',
    why: decodeEnum(['group', 'quiet-hours', 'relay'], row.why, 'group'),
    heldAtMs: row.held_at_ms as number,
    dueMs: row.due_ms as number,
  }
}
