import type {
  AlertEvent,
  DeferredAlertEvent,
  Delivery,
  InboxItem,
  Incident,
  Notification,
  Silence,
  TimelineEntry,
} from '../core/alert-catalog/types.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { CommitOutcome } from './journal.ts'

/** A batch of alerts that were received and stored together. Rows are dispatched in ID order. */
export type InboxRow = { readonly id: number; readonly receivedAtMs: number; readonly incoming: readonly InboxItem[] }

/**
 * The kinds of key-value record in the alert store. Each record holds a small JSON value, whose format is defined by
 * the component that owns the record.
 */
export const RECORD_KINDS = [
  'heartbeat',
  'drill',
  'channel',
  'images',
  'relay',
  'patching',
  'pair',
  'problem',
  'past-problem',
  'down',
  'reading',
  'button',
] as const
export type RecordKind = (typeof RECORD_KINDS)[number]

export type WithoutId<Row extends { readonly id: number }> = Omit<Row, 'id'>

/**
 * Provides synchronous access to the alert tables within one transaction. The object is valid only inside the
 * `transact` callback. All returned lists are bounded in size, either by `limit` or by the method's other arguments.
 */
export interface AlertRows {
  /** Returns inbox rows, oldest first. */
  inbox(limit: number): readonly InboxRow[]
  removeInboxRows(ids: readonly number[]): void

  /** Returns the firing incident with this fingerprint. There is at most one. */
  findFiringIncident(fingerprint: string): Incident | undefined
  /** Returns the newest incident with this fingerprint, whatever its status. */
  findLatestIncident(fingerprint: string): Incident | undefined
  incidents(ids: readonly number[]): readonly Incident[]
  /** Returns one page of firing incidents in ID order. The dispatcher uses it at startup to fill its cache. */
  firingIncidents(afterId: number, limit: number): readonly Incident[]
  /** Returns the firing incidents that the watchdog itself raised about this host or device. */
  findWatchdogIncidents(subject: { readonly host?: string; readonly device?: string }): readonly Incident[]
  listMutedIncidents(afterId: number, limit: number): readonly Incident[]
  /**
   * Returns the incidents that are due for a reminder: firing, already notified, and neither acknowledged nor muted.
   */
  listIncidentsDueForReminder(nowMs: number, limit: number): readonly Incident[]
  insertIncident(incident: WithoutId<Incident>): Incident
  updateIncident(incident: Incident): void
  addTimelineEntries(entries: readonly TimelineEntry[]): void
  /** Returns the newest `limit` timeline entries, oldest first. */
  timeline(incident: number, limit: number): readonly TimelineEntry[]
  /** Returns the newest entry with `isPost` in the timelines of these incidents, up to `untilMs`. */
  findNewestPost(incidents: readonly number[], untilMs?: number): TimelineEntry | undefined
  /** Returns the number of firing incidents that this incident inhibits. */
  countInhibitedBy(incident: number): number

  /** Returns the silences that are active at `nowMs` or start later. */
  silences(nowMs: number): readonly Silence[]
  insertSilence(silence: WithoutId<Silence>): Silence
  updateSilence(silence: Silence): void

  /**
   * Buffers an event for a receiver. Does nothing if the receiver already has a buffered or queued event with the same
   * key.
   */
  holdEvent(event: WithoutId<DeferredAlertEvent>): void
  /**
   * Returns the buffered events of all alert groups that are due. A group is due if any of its events is due. Groups
   * are sorted by urgency and then by due time.
   */
  listDueHeldEvents(nowMs: number, limit: number): readonly DeferredAlertEvent[]
  removeHeldEvents(ids: readonly number[]): void
  /** Reports whether the alert event with this key has already been buffered for the receiver or routed to it. */
  hasReceiverEvent(receiver: string, key: string): boolean

  insertNotification(notification: WithoutId<Notification>, events: readonly AlertEvent[]): Notification
  updateNotification(notification: Notification): void
  notification(id: number): Notification | undefined
  listNotificationEvents(id: number): readonly AlertEvent[]
  /** Returns the open notifications whose next escalation step is due. */
  listDueNotifications(nowMs: number, limit: number): readonly Notification[]
  listOpenNotifications(incident: number): readonly Notification[]

  /**
   * Queues a delivery. An alert event is skipped if an event with the same key has already been queued for the channel.
   * Returns undefined if all events were skipped. `reminder` and `update` events can still be sent repeatedly, because
   * their keys include a timestamp.
   */
  insertDelivery(delivery: WithoutId<Delivery>, events: readonly AlertEvent[]): Delivery | undefined
  updateDelivery(delivery: Delivery): void
  deliveries(ids: readonly number[]): readonly Delivery[]
  listNotificationDeliveries(notification: number): readonly Delivery[]
  listDeliveryEvents(id: number): readonly AlertEvent[]
  /**
   * Returns the channel's next due delivery. Deliveries are ordered by ascending priority number, then oldest first.
   */
  findNextDueDelivery(channel: string, nowMs: number): Delivery | undefined
  /** Returns the time at which the channel's next queued delivery is due. */
  nextDeliveryAtMs(channel: string): number | undefined
  /**
   * Requeues the deliveries that were being sent when the previous process exited, and makes them due now. Returns the
   * number of requeued deliveries.
   */
  requeueInFlightDeliveries(nowMs: number): number
  /** Returns the channel's queued deliveries, oldest first, also those that are not due yet. */
  listQueuedDeliveries(channel: string, limit: number): readonly Delivery[]
  /** Returns the channel's queued deliveries for the given incidents, except the delivery with the ID `excludedId`. */
  listQueuedIncidentDeliveries(
    channel: string,
    incidents: readonly number[],
    excludedId: number,
    limit: number,
  ): readonly Delivery[]
  /**
   * Removes the events of these incidents from a queued delivery and returns the number of events left.
   * `targetDelivery` is the ID of the delivery that now carries the removed events. If `targetDelivery` is omitted,
   * `getEventDeliveryState` reports those events as `unknown`.
   */
  removeDeliveryEvents(delivery: number, incidents: readonly number[], targetDelivery?: number): number
  /** Returns the queued deliveries that have expired. */
  listExpiredDeliveries(nowMs: number, limit: number): readonly Delivery[]
  /**
   * Returns the delivery state of an alert event on one channel, or undefined if the event was never routed there. The
   * state is `dropped` if `removeDeliveryEvents` removed the event without moving it to another delivery.
   */
  getChannelDeliveryState(channel: string, key: string): Delivery['state'] | undefined
  /**
   * Returns the delivery state of the alert event with this key across all channels. The state is `delivered` as soon
   * as any channel has delivered the event.
   */
  getEventDeliveryState(key: string): 'delivered' | 'held' | 'unknown'

  /**
   * Finds the message that was posted to the channel for an incident. Returns the message's reference and the IDs of
   * all incidents in that message.
   */
  findPostedMessage(channel: string, incident: number): PostedMessage | undefined
  putMessage(channel: string, ref: string, incidents: readonly number[], nowMs: number): void
  removeMessage(channel: string, ref: string): void

  putRecord(kind: RecordKind, key: string, value: unknown): void
  listRecords(kind: RecordKind): readonly (readonly [string, unknown])[]
  deleteRecord(kind: RecordKind, key: string): void

  /**
   * Returns the next time at which the dispatcher has work to do. This is the earliest of the following:
   * - A buffered event, an escalation step or a reminder becomes due.
   * - A silence starts or ends.
   * - A queued delivery expires.
   */
  nextDueAtMs(nowMs: number): number | undefined
  /**
   * Compensates for a jump of the wall clock by adding `byMs` to the timestamps of all rows written since `sinceMs`.
   * `sinceMs` must have been read from the clock before the jump.
   */
  shiftTimes(sinceMs: number, byMs: number): void
  /**
   * Resets due times to `nowMs` if they are further in the future than `limits` allows. This prevents an incorrect
   * clock from delaying alerts.
   */
  clampDueTimes(nowMs: number, limits: DueTimeLimits): void
}

/** The maximum delay in milliseconds for each kind of due time. `clampDueTimes` resets due times that exceed it. */
export type DueTimeLimits = {
  readonly deliveryMs: number
  /**
   * The maximum delay for alert events that are waiting to be grouped. It also limits how long this instance waits for
   * a second watchdog instance to deliver an event.
   */
  readonly groupingDelayMs: number
  /** The maximum delay for alert events that are waiting for quiet hours to end. */
  readonly quietHoursDelayMs: number
  readonly stepMs: number
  readonly reminderMs: number
}

export type PostedMessage = { readonly ref: string; readonly incidents: readonly number[] }

export type IncidentQuery = {
  readonly status?: 'firing' | 'resolved' | 'notice'
  readonly limit: number
  readonly beforeId?: number
}
export type DeliveryQuery = {
  readonly states?: readonly Delivery['state'][]
  readonly channel?: string
  readonly incident?: number
  readonly limit: number
  readonly beforeId?: number
}

/**
 * The creation times of the oldest pending items.
 * - `criticalMs`: the oldest critical message that no channel has accepted yet.
 * - `inboxMs`: the oldest inbox row.
 */
export type OldestPendingTimes = { readonly criticalMs?: number; readonly inboxMs?: number }

export type ChannelQueue = {
  readonly channel: string
  readonly queued: number
  readonly dead: number
  /** The creation time of the oldest queued delivery. */
  readonly oldestMs?: number
}

export type TransactionResult<T> = Result<{ value: T }, CodedFailure>

/**
 * The persistent storage of the alerting subsystem. The engine's state is stored in the same database file, and both
 * use the same writer.
 */
export interface AlertStore {
  /**
   * Appends alerts to the inbox. Calls in the same event loop iteration are committed together. Resolves once the
   * commit is on disk (`synchronous=FULL`). On failure, nothing from this call is stored.
   */
  accept(incoming: readonly InboxItem[], receivedMs: number): Promise<CommitOutcome>
  /** Runs `work` in one transaction. If it throws, the transaction is rolled back and the error is rethrown. */
  transact<T>(work: (rows: AlertRows) => T): TransactionResult<T>
  /** Returns the matching incidents, newest first. */
  listIncidents(query: IncidentQuery): readonly Incident[]
  listDeliveries(query: DeliveryQuery): readonly Delivery[]
  queues(): readonly ChannelQueue[]
  /** Returns the number of inbox rows that have not been dispatched yet. */
  inboxSize(): number
  /** Returns the creation times of the oldest pending items, for the health check. */
  oldestPendingTimes(): OldestPendingTimes
}
