import type { SQLInputValue, SQLOutputValue } from 'node:sqlite'
import {
  ALERT_SEVERITIES,
  type AlertEvent,
  DELIVERY_STATES,
  type Delivery,
  type DeliveryState,
} from '../../core/alert-catalog/types.ts'
import type { AlertRows, ChannelQueue, DeliveryQuery, WithoutId } from '../../ports/alert-store.ts'
import {
  type AlertSql,
  clampPageSize,
  decodeAlertEvent,
  decodeEnum,
  encodeIds,
  insertStatement,
  optionalField,
  orNull,
  type Row,
  toSqlBoolean,
  updateStatement,
} from './sql.ts'

const INSERT_EVENT = insertStatement('delivery_event', ['delivery', 'channel', 'incident', 'kind', 'at_ms', 'key'])

/** Selects the first channel name that sorts after the given name. This lists channels without a full table scan. */
const SELECT_NEXT_CHANNEL = 'select min(channel) as channel from delivery where channel > ?'
const COUNT_DELIVERIES = 'select count(*) from delivery where channel = ? and state = ?'
const SELECT_OLDEST_DELIVERY = 'select created_ms from delivery where channel = +? and state = +? order by id limit 1'

type DeliveryAccessors = Pick<
  AlertRows,
  'insertDelivery' | 'updateDelivery' | 'deliveries' | 'listNotificationDeliveries' | 'listDeliveryEvents'
>

export function createDeliveryAccessors(sql: AlertSql): DeliveryAccessors {
  return {
    insertDelivery(delivery, events) {
      const newEvents = filterNewEvents(sql, delivery.channel, events)
      if (newEvents.length === 0) return undefined
      const id = sql.insert(INSERT_DELIVERY, ...toInsertValues(delivery))
      for (const { incident, kind, atMs, key } of newEvents) {
        sql.run(INSERT_EVENT, id, delivery.channel, incident, kind, atMs, key)
      }
      return { ...delivery, id }
    },
    updateDelivery(delivery) {
      sql.run(UPDATE_DELIVERY, ...toUpdateValues(delivery))
    },
    deliveries: (ids) =>
      sql
        .rows('select * from delivery where id in (select value from json_each(?)) order by id', encodeIds(ids))
        .map(decodeDelivery),
    listNotificationDeliveries: (notification) =>
      sql.rows('select * from delivery where notification = +? order by id', notification).map(decodeDelivery),
    listDeliveryEvents: (id) =>
      sql
        .rows('select * from delivery_event where delivery = +? and told_by is null order by id', id)
        .map(decodeAlertEvent),
  }
}

/** Returns the events that have never been queued for this channel, without duplicates. */
function filterNewEvents(sql: AlertSql, channel: string, events: readonly AlertEvent[]): readonly AlertEvent[] {
  const byKey = new Map(events.toReversed().map((event) => [event.key, event]))
  const findEventRow = (key: string) =>
    sql.queryRow('select 1 from delivery_event where key = ? and channel = ?', key, channel)
  return events.filter((event) => byKey.get(event.key) === event && findEventRow(event.key) === undefined)
}

/** Lists deliveries, newest first. Each state is read with its own index scan, and the results are merged here. */
export function listDeliveries(sql: AlertSql, query: DeliveryQuery): readonly Delivery[] {
  const limit = clampPageSize(query.limit)
  const beforeId = query.beforeId ?? Number.MAX_SAFE_INTEGER
  const { states, channel, incident } = query
  if (incident !== undefined) return listIncidentDeliveries(sql, incident, query)
  if (states === undefined && channel === undefined) {
    return sql
      .rows('select * from delivery where id < ? order by id desc limit +?', beforeId, limit)
      .map(decodeDelivery)
  }
  const channelClause = channel === undefined ? '' : 'channel = +? and '
  const channelParams: SQLInputValue[] = channel === undefined ? [] : [channel]
  return [...new Set(states ?? DELIVERY_STATES)]
    .flatMap((state) =>
      sql.rows(
        `select * from delivery where ${channelClause}state = +? and id < ? order by id desc limit +?`,
        ...channelParams,
        state,
        beforeId,
        limit,
      ),
    )
    .map(decodeDelivery)
    .sort((a, b) => b.id - a.id)
    .slice(0, limit)
}

/**
 * Lists the deliveries of one incident. An incident has few deliveries, so the channel and state filters need no index.
 */
function listIncidentDeliveries(sql: AlertSql, incident: number, query: DeliveryQuery): readonly Delivery[] {
  const { channel = null, states = DELIVERY_STATES, beforeId = Number.MAX_SAFE_INTEGER } = query
  return sql
    .rows(
      `select * from delivery where id in (select delivery from delivery_event where incident = +?) and id < ?
       and channel = coalesce(?, channel) and state in (select value from json_each(?)) order by id desc limit +?`,
      incident,
      beforeId,
      channel,
      JSON.stringify(states),
      clampPageSize(query.limit),
    )
    .map(decodeDelivery)
}

/**
 * Returns queue statistics per channel, sorted by channel name. Channels without deliveries are omitted. A delivery in
 * the `sending` state is counted as queued.
 */
export function listChannelQueues(sql: AlertSql): readonly ChannelQueue[] {
  const channels: string[] = []
  for (let last = ''; ;) {
    const next: SQLOutputValue | undefined = sql.queryRow(SELECT_NEXT_CHANNEL, last)?.channel
    if (typeof next !== 'string') return channels.map((channel) => getChannelQueue(sql, channel))
    channels.push(next)
    last = next
  }
}

function getChannelQueue(sql: AlertSql, channel: string): ChannelQueue {
  const count = (state: DeliveryState) => sql.selectNumber(COUNT_DELIVERIES, channel, state) ?? 0
  const oldestTimes = (['queued', 'sending'] as const).flatMap(
    (state) => sql.selectNumber(SELECT_OLDEST_DELIVERY, channel, state) ?? [],
  )
  return {
    channel,
    queued: count('queued') + count('sending'),
    dead: count('dead'),
    ...optionalField('oldestMs', oldestTimes.length === 0 ? undefined : Math.min(...oldestTimes)),
  }
}

type QueueAccessors = Pick<
  AlertRows,
  | 'findNextDueDelivery'
  | 'nextDeliveryAtMs'
  | 'requeueInFlightDeliveries'
  | 'listQueuedDeliveries'
  | 'listQueuedIncidentDeliveries'
  | 'removeDeliveryEvents'
  | 'listExpiredDeliveries'
  | 'getChannelDeliveryState'
  | 'getEventDeliveryState'
>

export function createQueueAccessors(sql: AlertSql): QueueAccessors {
  return {
    findNextDueDelivery(channel, nowMs) {
      sql.run(
        `update delivery set waiting = 0 where channel = ? and state = 'queued' and waiting = 1 and due_ms <= ?`,
        channel,
        nowMs,
      )
      const row = sql.queryRow(
        `select * from delivery indexed by delivery_order
         where channel = +? and state = 'queued' and waiting = 0 and due_ms <= ? order by priority, id limit 1`,
        channel,
        nowMs,
      )
      return row === undefined ? undefined : decodeDelivery(row)
    },
    nextDeliveryAtMs: (channel) => nextDeliveryMs(sql, channel),
    requeueInFlightDeliveries: (nowMs) =>
      sql.run(`update delivery set state = 'queued', due_ms = ?, waiting = 0 where state = 'sending'`, nowMs),
    listQueuedDeliveries: (channel, limit) =>
      sql
        .rows(
          `select * from delivery where channel = +? and state = 'queued' order by id limit +?`,
          channel,
          clampPageSize(limit),
        )
        .map(decodeDelivery),
    listQueuedIncidentDeliveries: (channel, incidents, excludedId, limit) =>
      sql
        .rows(
          `select * from delivery where state = 'queued' and id <> ? and id in (
             select delivery from delivery_event
             where incident in (select value from json_each(?)) and channel = +? and told_by is null
           ) order by id limit +?`,
          excludedId,
          encodeIds(incidents),
          channel,
          clampPageSize(limit),
        )
        .map(decodeDelivery),
    removeDeliveryEvents: (delivery, incidents, targetDelivery) =>
      removeDeliveryEvents(sql, delivery, incidents, targetDelivery),
    listExpiredDeliveries: (nowMs, limit) =>
      sql
        .rows(
          `select * from delivery indexed by delivery_expiry where state = 'queued' and expires_ms <= ? order by expires_ms, id limit +?`,
          nowMs,
          clampPageSize(limit),
        )
        .map(decodeDelivery),
    getChannelDeliveryState: (channel, key) => getChannelEventState(sql, channel, key),
    getEventDeliveryState: (key) => getEventDeliveryState(sql, key),
  }
}

function nextDeliveryMs(sql: AlertSql, channel: string): number | undefined {
  const dueTimes = [0, 1].map((waiting) =>
    sql.selectNumber(
      `select min(due_ms) from delivery where channel = +? and state = 'queued' and waiting = +?`,
      channel,
      waiting,
    ),
  )
  return dueTimes.reduce((a, b) => (a === undefined || (b !== undefined && b < a) ? b : a))
}

/**
 * Moves the events that belong to `incidents` from `delivery` to `targetDelivery`. If `targetDelivery` is 0, the events
 * are marked as dropped instead. Returns the number of events left in `delivery`.
 *
 * The event rows are kept, so that the same events cannot be queued for the channel again. A moved event takes its
 * delivery state from `targetDelivery`.
 */
function removeDeliveryEvents(
  sql: AlertSql,
  delivery: number,
  incidents: readonly number[],
  targetDelivery = 0,
): number {
  const incidentIds = encodeIds(incidents)
  sql.run(
    'update delivery_event set told_by = ? where delivery = ? and told_by is null and incident in (select value from json_each(?))',
    targetDelivery,
    delivery,
    incidentIds,
  )
  sql.run(
    'update delivery_event set told_by = ? where told_by = ? and incident in (select value from json_each(?))',
    targetDelivery,
    delivery,
    incidentIds,
  )
  return sql.selectNumber('select count(*) from delivery_event where delivery = ? and told_by is null', delivery) ?? 0
}

function getChannelEventState(sql: AlertSql, channel: string, key: string): Delivery['state'] | undefined {
  const row = sql.queryRow(
    `select told_by, (select state from delivery where id = coalesce(told_by, delivery_event.delivery)) as state
     from delivery_event where key = ? and channel = ?`,
    key,
    channel,
  )
  if (row === undefined) return undefined
  return row.told_by === 0 ? 'dropped' : DELIVERY_STATES.find((state) => state === row.state)
}

/**
 * Returns the delivery state of an event. A peer instance uses the state to decide whether to deliver the event itself.
 *
 * The state is `held` while the event is pending. It is `unknown` if the event is neither delivered nor pending, for
 * example after its delivery failed permanently or was dropped. In that case, the peer delivers the event.
 */
function getEventDeliveryState(sql: AlertSql, key: string): 'delivered' | 'held' | 'unknown' {
  const states = sql
    .rows(
      'select delivery.state from delivery_event join delivery on delivery.id = coalesce(told_by, delivery) where key = +?',
      key,
    )
    .map((row) => row.state)
  if (states.includes('delivered')) return 'delivered'
  if (states.includes('queued') || states.includes('sending')) return 'held'
  const pendingRow =
    sql.queryRow('select 1 from held where key = ? limit 1', key) ??
    sql.queryRow(
      `select 1 from notification_event join notification on notification.id = notification
       where key = ? and notification.state = 'open' limit 1`,
      key,
    )
  return pendingRow === undefined ? 'unknown' : 'held'
}

/** The columns that never change after a delivery is created. */
const IMMUTABLE_COLUMNS = ['notification', 'channel', 'receiver', 'created_ms']
const MUTABLE_COLUMNS = [
  'step',
  'severity',
  'priority',
  'state',
  'due_ms',
  'waiting',
  'expires_ms',
  'attempts',
  'plain',
  'digest',
  'progress',
  'frozen',
  'error_code',
  'error_sentence',
  'delivered_ms',
]
const INSERT_DELIVERY = insertStatement('delivery', [...IMMUTABLE_COLUMNS, ...MUTABLE_COLUMNS])
const UPDATE_DELIVERY = updateStatement('delivery', MUTABLE_COLUMNS)

/** Returns the values for `INSERT_DELIVERY`. The `waiting` column is true only if the delivery is not due yet. */
function toInsertValues(delivery: WithoutId<Delivery>): SQLInputValue[] {
  const { notification, channel, receiver, createdMs, dueMs } = delivery
  return [notification, channel, receiver, createdMs, ...toMutableValues(delivery, dueMs > createdMs)]
}

/**
 * Returns the values for `UPDATE_DELIVERY`, including the ID. The `waiting` column is always set to true.
 * `findNextDueDelivery` resets it once the delivery is due.
 */
function toUpdateValues(delivery: Delivery): SQLInputValue[] {
  return [...toMutableValues(delivery, true), delivery.id]
}

function toMutableValues(delivery: WithoutId<Delivery>, waiting: boolean): SQLInputValue[] {
  return [
    delivery.step,
    delivery.severity,
    delivery.priority,
    delivery.state,
    delivery.dueMs,
    toSqlBoolean(waiting),
    delivery.expiresMs,
    delivery.attempts,
    toSqlBoolean(delivery.plain),
    toSqlBoolean(delivery.digest),
    orNull(delivery.progress),
    orNull(delivery.frozen),
    orNull(delivery.lastError?.code),
    orNull(delivery.lastError?.sentence),
    orNull(delivery.deliveredMs),
  ]
}

function decodeDelivery(row: Row): Delivery {
  return {
    id: row.id as number,
    notification: row.notification as number,
    channel: row.channel as string,
    receiver: row.receiver as string,
    step: row.step as number,
    severity: decodeEnum(ALERT_SEVERITIES, row.severity, 'critical'),
    priority: row.priority as number,
    state: decodeEnum(DELIVERY_STATES, row.state, 'dead'),
    createdMs: row.created_ms as number,
    dueMs: row.due_ms as number,
    expiresMs: row.expires_ms as number,
    attempts: row.attempts as number,
    plain: row.plain === 1,
    digest: row.digest === 1,
    ...optionalField('progress', row.progress as string | null),
    ...optionalField('frozen', row.frozen as string | null),
    ...optionalField('lastError', decodeLastError(row)),
    ...optionalField('deliveredMs', row.delivered_ms as number | null),
  }
}

function decodeLastError(row: Row): Delivery['lastError'] {
  if (row.error_code === null) return undefined
  return { code: row.error_code as string, sentence: (row.error_sentence ?? '') as string }
}
