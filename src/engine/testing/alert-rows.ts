import type {
  AlertEvent,
  DeferredAlertEvent,
  Delivery,
  Incident,
  Notification,
  Silence,
  TimelineEntry,
} from '../../core/alert-catalog/types.ts'
import { ALERT_SEVERITIES } from '../../core/alert-catalog/types.ts'
import type { AlertRows, DueTimeLimits, InboxRow, PostedMessage, RecordKind } from '../../ports/alert-store.ts'
import { filterRows, findRow, MemoryTable, minOrUndefined, takeRows, UndoLog } from './alert-tables.ts'
import { withShiftedTimestamps } from './alert-times.ts'

type StoredAlertEvent = AlertEvent & { readonly id: number; readonly parentId: number }
type ReceiverEventRow = StoredAlertEvent & { readonly receiver: string }
type ChannelEventRow = StoredAlertEvent & { readonly channel: string; readonly mergedIntoDeliveryId?: number }
type TimelineRow = TimelineEntry & { readonly id: number }
type MessageRow = PostedMessage & { readonly id: number; readonly channel: string }
type KeyValueRow = { readonly id: number; readonly kind: RecordKind; readonly key: string; readonly value: string }

/**
 * A simple in-memory implementation of the alert tables. Tests use it as a fake and as a reference for the SQLite
 * implementation.
 */
export class MemoryAlertRows implements AlertRows {
  readonly log = new UndoLog()
  readonly inboxRows = new MemoryTable<InboxRow>(this.log)
  readonly incidentRows = new MemoryTable<Incident>(this.log)
  readonly timelineRows = new MemoryTable<TimelineRow>(this.log)
  readonly silenceRows = new MemoryTable<Silence>(this.log)
  readonly heldEventRows = new MemoryTable<DeferredAlertEvent>(this.log)
  readonly notifications = new MemoryTable<Notification>(this.log)
  readonly notificationEventRows = new MemoryTable<ReceiverEventRow>(this.log)
  readonly deliveryRows = new MemoryTable<Delivery>(this.log)
  readonly delivered = new MemoryTable<ChannelEventRow>(this.log)
  readonly messages = new MemoryTable<MessageRow>(this.log)
  readonly keyValueRows = new MemoryTable<KeyValueRow>(this.log)

  inbox(limit: number) {
    return takeRows(this.inboxRows.all(), limit)
  }

  removeInboxRows(ids: readonly number[]) {
    for (const id of ids) this.inboxRows.remove(id)
  }

  findFiringIncident(fingerprint: string) {
    return findRow(this.incidentRows.all(), (row) => row.fingerprint === fingerprint && row.status === 'firing')
  }

  findLatestIncident(fingerprint: string) {
    return filterRows(this.incidentRows.all(), (row) => row.fingerprint === fingerprint).at(-1)
  }

  incidents(ids: readonly number[]) {
    const sortedIds = [...new Set(ids)].sort((a, b) => a - b)
    return sortedIds.flatMap((id) => this.incidentRows.get(id) ?? [])
  }

  firingIncidents(afterId: number, limit: number) {
    return takeRows(this.incidentRows.all(), limit, (row) => row.id > afterId && row.status === 'firing')
  }

  findWatchdogIncidents({ host, device }: { readonly host?: string; readonly device?: string }) {
    return filterRows(this.incidentRows.all(), ({ status, source, labels }) => {
      if (status !== 'firing' || source !== 'own') return false
      return (host !== undefined && labels.host === host) || (device !== undefined && labels.device === device)
    })
  }

  listMutedIncidents(afterId: number, limit: number) {
    return takeRows(
      this.incidentRows.all(),
      limit,
      ({ id, status, muted }) => id > afterId && status === 'firing' && muted !== undefined,
    )
  }

  listIncidentsDueForReminder(nowMs: number, limit: number) {
    return filterRows(this.incidentRows.all(), (row) => needsReminder(row) && (row.remindAtMs ?? nowMs) <= nowMs)
      .sort((a, b) => (a.remindAtMs ?? 0) - (b.remindAtMs ?? 0) || a.id - b.id)
      .slice(0, limit)
  }

  insertIncident(incident: Omit<Incident, 'id'>) {
    return this.incidentRows.insert(incident)
  }

  updateIncident(incident: Incident) {
    this.incidentRows.put(incident)
  }

  addTimelineEntries(entries: readonly TimelineEntry[]) {
    for (const entry of entries) this.timelineRows.insert(entry)
  }

  timeline(incident: number, limit: number) {
    return filterRows(this.timelineRows.all(), (line) => line.incident === incident)
      .slice(-limit)
      .map(({ id: _, ...entry }) => entry)
  }

  countInhibitedBy(incident: number) {
    return filterRows(
      this.incidentRows.all(),
      ({ status, muted }) => status === 'firing' && muted?.by === 'inhibition' && muted.id === incident,
    ).length
  }

  silences(nowMs: number) {
    return filterRows(this.silenceRows.all(), ({ endsMs }) => endsMs >= nowMs)
  }

  insertSilence(silence: Omit<Silence, 'id'>) {
    return this.silenceRows.insert(silence)
  }

  updateSilence(silence: Silence) {
    this.silenceRows.put(silence)
  }

  holdEvent(event: Omit<DeferredAlertEvent, 'id'>) {
    if (!this.hasReceiverEvent(event.receiver, event.key)) this.heldEventRows.insert(event)
  }

  listDueHeldEvents(nowMs: number, limit: number) {
    const groups = new Map<string, DeferredAlertEvent[]>()
    for (const event of this.heldEventRows.all()) {
      const key = JSON.stringify([event.receiver, event.group])
      groups.set(key, [...(groups.get(key) ?? []), event])
    }
    const dueGroups = [...groups.values()].filter((events) => earliestDueMs(events) <= nowMs)
    dueGroups.sort(
      (a, b) =>
        urgencyRank(a) - urgencyRank(b) || earliestDueMs(a) - earliestDueMs(b) || firstEventId(a) - firstEventId(b),
    )
    const found: DeferredAlertEvent[] = []
    for (const events of dueGroups) {
      if (found.length > 0 && found.length + events.length > limit) break
      found.push(...events)
    }
    return found.slice(0, limit)
  }

  removeHeldEvents(ids: readonly number[]) {
    for (const id of ids) this.heldEventRows.remove(id)
  }

  hasReceiverEvent(receiver: string, key: string) {
    const existing = (event: { readonly receiver: string; readonly key: string }) =>
      event.key === key && event.receiver === receiver
    return (
      findRow(this.heldEventRows.all(), existing) !== undefined ||
      findRow(this.notificationEventRows.all(), existing) !== undefined
    )
  }

  insertNotification(notification: Omit<Notification, 'id'>, events: readonly AlertEvent[]) {
    const inserted = this.notifications.insert(notification)
    for (const event of events)
      this.notificationEventRows.insert({ ...event, parentId: inserted.id, receiver: inserted.receiver })
    return inserted
  }

  updateNotification(notification: Notification) {
    this.notifications.put(notification)
  }

  notification(id: number) {
    return this.notifications.get(id)
  }

  listNotificationEvents(id: number) {
    return filterRows(this.notificationEventRows.all(), ({ parentId }) => parentId === id).map(toAlertEvent)
  }

  listDueNotifications(nowMs: number, limit: number) {
    return filterRows(
      this.notifications.all(),
      ({ state, nextStepMs }) => state === 'open' && nextStepMs !== undefined && nextStepMs <= nowMs,
    )
      .sort((a, b) => (a.nextStepMs ?? 0) - (b.nextStepMs ?? 0) || a.id - b.id)
      .slice(0, limit)
  }

  listOpenNotifications(incident: number) {
    const relatedIds = new Set(
      filterRows(this.notificationEventRows.all(), (event) => event.incident === incident).map(
        ({ parentId }) => parentId,
      ),
    )
    return filterRows(this.notifications.all(), ({ id, state }) => state === 'open' && relatedIds.has(id))
  }

  insertDelivery(delivery: Omit<Delivery, 'id'>, events: readonly AlertEvent[]) {
    const existing = new Set(
      filterRows(this.delivered.all(), ({ channel }) => channel === delivery.channel).map(({ key }) => key),
    )
    const newEvents = events.filter(({ key }) => !existing.has(key))
    if (newEvents.length === 0) return undefined
    const inserted = this.deliveryRows.insert(delivery)
    for (const event of newEvents) this.delivered.insert({ ...event, parentId: inserted.id, channel: inserted.channel })
    return inserted
  }

  updateDelivery(delivery: Delivery) {
    this.deliveryRows.put(delivery)
  }

  deliveries(ids: readonly number[]) {
    const sortedIds = [...new Set(ids)].sort((a, b) => a - b)
    return sortedIds.flatMap((id) => this.deliveryRows.get(id) ?? [])
  }

  listNotificationDeliveries(notification: number) {
    return filterRows(this.deliveryRows.all(), (row) => row.notification === notification)
  }

  listDeliveryEvents(id: number) {
    return filterRows(
      this.delivered.all(),
      ({ parentId, mergedIntoDeliveryId }) => parentId === id && mergedIntoDeliveryId === undefined,
    ).map(toAlertEvent)
  }

  findNextDueDelivery(channel: string, nowMs: number) {
    let next: Delivery | undefined
    for (const row of this.#queuedDeliveries(channel)) {
      if (row.dueMs <= nowMs && (next === undefined || row.priority < next.priority)) next = row
    }
    return next
  }

  nextDeliveryAtMs(channel: string) {
    return minOrUndefined(this.#queuedDeliveries(channel).map(({ dueMs }) => dueMs))
  }

  requeueInFlightDeliveries(nowMs: number) {
    const sending = filterRows(this.deliveryRows.all(), ({ state }) => state === 'sending')
    for (const row of sending) this.deliveryRows.put({ ...row, state: 'queued', dueMs: nowMs })
    return sending.length
  }

  listQueuedIncidentDeliveries(channel: string, incidents: readonly number[], excludedId: number, limit: number) {
    const relatedIds = new Set(
      filterRows(
        this.delivered.all(),
        ({ incident, mergedIntoDeliveryId }) => mergedIntoDeliveryId === undefined && incidents.includes(incident),
      ).map(({ parentId }) => parentId),
    )
    return this.#queuedDeliveries(channel)
      .filter(({ id }) => id !== excludedId && relatedIds.has(id))
      .slice(0, limit)
  }

  removeDeliveryEvents(delivery: number, incidents: readonly number[], targetDelivery = 0) {
    for (const event of filterRows(this.delivered.all(), ({ incident }) => incidents.includes(incident))) {
      const belongsToDelivery = event.parentId === delivery && event.mergedIntoDeliveryId === undefined
      if (belongsToDelivery || event.mergedIntoDeliveryId === delivery)
        this.delivered.put({ ...event, mergedIntoDeliveryId: targetDelivery })
    }
    return this.listDeliveryEvents(delivery).length
  }

  listExpiredDeliveries(nowMs: number, limit: number) {
    return filterRows(this.deliveryRows.all(), ({ state, expiresMs }) => state === 'queued' && expiresMs <= nowMs)
      .sort((a, b) => a.expiresMs - b.expiresMs || a.id - b.id)
      .slice(0, limit)
  }

  getChannelDeliveryState(channel: string, key: string) {
    const event = findRow(this.delivered.all(), (row) => row.key === key && row.channel === channel)
    if (event === undefined) return undefined
    return event.mergedIntoDeliveryId === 0
      ? 'dropped'
      : this.deliveryRows.get(event.mergedIntoDeliveryId ?? event.parentId)?.state
  }

  getEventDeliveryState(key: string) {
    const states = filterRows(this.delivered.all(), (event) => event.key === key).map(
      ({ parentId, mergedIntoDeliveryId }) => this.deliveryRows.get(mergedIntoDeliveryId ?? parentId)?.state,
    )
    if (states.includes('delivered')) return 'delivered'
    if (states.includes('queued') || states.includes('sending')) return 'held'
    const isPending =
      findRow(this.heldEventRows.all(), (event) => event.key === key) !== undefined ||
      findRow(
        this.notificationEventRows.all(),
        (event) => event.key === key && this.notifications.get(event.parentId)?.state === 'open',
      ) !== undefined
    return isPending ? 'held' : 'unknown'
  }

  findPostedMessage(channel: string, incident: number) {
    const found = filterRows(this.messages.all(), (row) => row.channel === channel && row.incidents.includes(incident))
    const last = found.at(-1)
    return last === undefined ? undefined : { ref: last.ref, incidents: last.incidents }
  }

  putMessage(channel: string, ref: string, incidents: readonly number[]) {
    const existing = findRow(this.messages.all(), (row) => row.channel === channel && row.ref === ref)
    if (existing === undefined) this.messages.insert({ channel, ref, incidents: [...new Set(incidents)] })
    else this.messages.put({ ...existing, incidents: [...new Set(incidents)] })
  }

  removeMessage(channel: string, ref: string) {
    const existing = findRow(this.messages.all(), (row) => row.channel === channel && row.ref === ref)
    if (existing !== undefined) this.messages.remove(existing.id)
  }

  putRecord(kind: RecordKind, key: string, value: unknown) {
    const text = JSON.stringify(value)
    const existing = findRow(this.keyValueRows.all(), (row) => row.kind === kind && row.key === key)
    if (existing === undefined) this.keyValueRows.insert({ kind, key, value: text })
    else this.keyValueRows.put({ ...existing, value: text })
  }

  listRecords(kind: RecordKind) {
    return filterRows(this.keyValueRows.all(), (row) => row.kind === kind).map(
      ({ key, value }) => [key, JSON.parse(value)] as const,
    )
  }

  deleteRecord(kind: RecordKind, key: string) {
    const existing = findRow(this.keyValueRows.all(), (row) => row.kind === kind && row.key === key)
    if (existing !== undefined) this.keyValueRows.remove(existing.id)
  }

  nextDueAtMs(nowMs: number) {
    return minOrUndefined([
      ...filterRows(this.heldEventRows.all()).map(({ dueMs }) => dueMs),
      ...filterRows(this.notifications.all(), ({ state }) => state === 'open').flatMap(
        ({ nextStepMs }) => nextStepMs ?? [],
      ),
      ...filterRows(this.incidentRows.all(), needsReminder).flatMap(({ remindAtMs }) => remindAtMs ?? []),
      ...filterRows(this.silenceRows.all()).flatMap(({ startsMs, endsMs }) =>
        [startsMs, endsMs].filter((at) => at > nowMs),
      ),
      ...filterRows(this.deliveryRows.all(), ({ state }) => state === 'queued').map(({ expiresMs }) => expiresMs),
    ])
  }

  /**
   * Adds `byMs` to every timestamp at or after `sinceMs`. Unlike the SQLite store, this fake does not skip rows from
   * before a restart, because no in-memory test needs that.
   */
  shiftTimes(sinceMs: number, byMs: number) {
    const shift = <Row extends { readonly id: number }>(table: MemoryTable<Row>) => {
      for (const row of filterRows(table.all())) table.put(withShiftedTimestamps(row, sinceMs, byMs))
    }
    shift(this.inboxRows)
    shift(this.incidentRows)
    shift(this.timelineRows)
    shift(this.silenceRows)
    shift(this.heldEventRows)
    shift(this.notifications)
    shift(this.notificationEventRows)
    shift(this.deliveryRows)
    shift(this.delivered)
  }

  clampDueTimes(nowMs: number, max: DueTimeLimits) {
    const clamp = (dueMs: number, maxAheadMs: number) => (dueMs > nowMs + maxAheadMs ? nowMs : dueMs)
    for (const row of filterRows(this.heldEventRows.all())) {
      this.heldEventRows.put({
        ...row,
        dueMs: clamp(row.dueMs, row.why === 'quiet-hours' ? max.quietHoursDelayMs : max.groupingDelayMs),
      })
    }
    for (const row of filterRows(this.deliveryRows.all(), ({ state }) => state === 'queued')) {
      this.deliveryRows.put({ ...row, dueMs: clamp(row.dueMs, max.deliveryMs) })
    }
    for (const row of filterRows(this.notifications.all(), ({ nextStepMs }) => nextStepMs !== undefined)) {
      this.notifications.put({ ...row, nextStepMs: clamp(row.nextStepMs ?? 0, max.stepMs) })
    }
    for (const row of filterRows(this.incidentRows.all(), ({ remindAtMs }) => remindAtMs !== undefined)) {
      this.incidentRows.put({ ...row, remindAtMs: clamp(row.remindAtMs ?? 0, max.reminderMs) })
    }
  }

  #queuedDeliveries(channel: string): Delivery[] {
    return filterRows(this.deliveryRows.all(), (row) => row.state === 'queued' && row.channel === channel)
  }
}

function needsReminder({ status, told, acknowledged, muted, remindAtMs }: Incident): boolean {
  return status === 'firing' && told && acknowledged === undefined && muted === undefined && remindAtMs !== undefined
}

function toAlertEvent({ incident, kind, atMs, key }: StoredAlertEvent): AlertEvent {
  return { incident, kind, atMs, key }
}

function urgencyRank(events: readonly DeferredAlertEvent[]): number {
  return Math.min(...events.map(({ severity }) => -ALERT_SEVERITIES.indexOf(severity)))
}

function earliestDueMs(events: readonly DeferredAlertEvent[]): number {
  return Math.min(...events.map(({ dueMs }) => dueMs))
}

function firstEventId(events: readonly DeferredAlertEvent[]): number {
  return events[0]?.id ?? 0
}
