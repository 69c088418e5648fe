import type { SQLInputValue } from 'node:sqlite'
import { ALERT_SEVERITIES, type Notification } from '../../core/alert-catalog/types.ts'
import type { AlertRows, WithoutId } from '../../ports/alert-store.ts'
import type { AlertSql } from './sql.ts'
import {
  clampPageSize,
  decodeAlertEvent,
  decodeEnum,
  insertStatement,
  optionalField,
  orNull,
  type Row,
  toSqlBoolean,
  updateStatement,
} from './sql.ts'

const COLUMNS = ['receiver', 'group_key', 'step', 'severity', 'digest', 'created_ms', 'next_step_ms', 'state']
const INSERT = insertStatement('notification', COLUMNS)
const UPDATE = updateStatement('notification', COLUMNS)
const INSERT_EVENT = insertStatement('notification_event', [
  'notification',
  'receiver',
  'incident',
  'kind',
  'at_ms',
  'key',
])

type NotificationAccessors = Pick<
  AlertRows,
  | 'insertNotification'
  | 'updateNotification'
  | 'notification'
  | 'listNotificationEvents'
  | 'listDueNotifications'
  | 'listOpenNotifications'
>

export function createNotificationAccessors(sql: AlertSql): NotificationAccessors {
  return {
    insertNotification(notification, events) {
      const id = sql.insert(INSERT, ...toColumnValues(notification))
      for (const { incident, kind, atMs, key } of events) {
        sql.run(INSERT_EVENT, id, notification.receiver, incident, kind, atMs, key)
      }
      return { ...notification, id }
    },
    updateNotification(notification) {
      sql.run(UPDATE, ...toColumnValues(notification), notification.id)
    },
    notification(id) {
      const row = sql.queryRow('select * from notification where id = ?', id)
      return row === undefined ? undefined : decodeNotification(row)
    },
    listNotificationEvents: (id) =>
      sql.rows('select * from notification_event where notification = +? order by id', id).map(decodeAlertEvent),
    listDueNotifications: (nowMs, limit) =>
      sql
        .rows(
          `select * from notification where state = 'open' and next_step_ms <= ? order by next_step_ms, id limit +?`,
          nowMs,
          clampPageSize(limit),
        )
        .map(decodeNotification),
    listOpenNotifications: (incident) =>
      sql
        .rows(
          `select * from notification where state = 'open' and id in (select notification from notification_event where incident = +?) order by id`,
          incident,
        )
        .map(decodeNotification),
  }
}

function toColumnValues(notification: WithoutId<Notification>): SQLInputValue[] {
  return [
    notification.receiver,
    notification.group,
    notification.step,
    notification.severity,
    toSqlBoolean(notification.digest),
    notification.createdMs,
    orNull(notification.nextStepMs),
    notification.state,
  ]
}

function decodeNotification(row: Row): Notification {
  return {
    id: row.id as number,
    receiver: row.receiver as string,
    group: row.group_key as string,
    step: row.step as number,
    severity: decodeEnum(ALERT_SEVERITIES, row.severity, 'critical'),
    digest: row.digest === 1,
    createdMs: row.created_ms as number,
    ...optionalField('nextStepMs', row.next_step_ms as number | null),
    state: decodeEnum(['open', 'confirmed', 'exhausted'], row.state, 'exhausted'),
  }
}
