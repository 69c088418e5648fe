import {
  ALERT_SEVERITIES,
  type AlertEvent,
  type AlertEventKind,
  type DeferredAlertEvent,
  type Incident,
} from '../../../core/alert-catalog/types.ts'
import { type EventTag, isEventRelevant, tagEvent } from '../../../core/alerts/delivery/events.ts'
import { eventKey, isFromWebhook, markNotified, newAlertEvent } from '../../../core/alerts/incidents/incident.ts'
import type { ReceiverPolicy } from '../../../core/alerts/policy.ts'
import { applyMuteCause, describeMuteCause } from '../../../core/alerts/routing/muting.ts'
import {
  buildGroupKey,
  ignoresQuietHours,
  isDeferredByQuietHours,
  nextTimeOfDayMs,
  selectReceivers,
} from '../../../core/alerts/routing/routing.ts'
import type { Relay } from '../delivery/relay.ts'
import { isCutAnnouncement } from '../problems/messages.ts'
import { splitByProblem } from '../problems/records.ts'
import { type AlertTransaction, addTimelineEntries } from '../transaction-runner.ts'
import { openNotifications, queueMessageEdits } from './notifications.ts'

// This file groups alert events. Each event is buffered per receiver until its group is due to be sent.

/**
 * Buffers an alert event for each of its receivers. The event is due after the grouping delay (`groupWaitMs`), or when
 * quiet hours end. Events from webhooks also wait for `relayWaitMs`, so that the other relay instance can deliver them
 * first.
 */
export function queueEventForReceivers(
  tx: AlertTransaction,
  incident: Incident,
  kind: AlertEventKind,
  atMs: number,
  tag?: EventTag,
): void {
  if (kind === 'update') return queueMessageEdits(tx, incident)
  const plainEvent = newAlertEvent(incident, kind, atMs)
  const event = tag === undefined ? plainEvent : tagEvent(plainEvent, tag)
  for (const receiver of listEventReceivers(tx, incident, kind)) bufferEvent(tx, receiver, incident, event)
}

function bufferEvent(tx: AlertTransaction, receiver: string, incident: Incident, event: AlertEvent): void {
  const { nowMs, setup } = tx
  const { policy } = setup
  const { severity } = incident
  const relayDelayMs = isFromWebhook(incident) ? setup.relayWaitMs : 0
  const isDeferred =
    isStillInQuietHours(tx, incident) && !(event.kind === 'firing' && ignoresQuietHours(incident.labels))
  if (isDeferred && isCutAnnouncement(incident)) return
  const why: DeferredAlertEvent['why'] = isDeferred ? 'quiet-hours' : relayDelayMs > 0 ? 'relay' : 'group'
  const groupDelayMs = severity === 'emergency' ? 0 : policy.groupWaitMs
  tx.rows.holdEvent({
    ...event,
    receiver,
    group: buildGroupKey(why, incident, policy.groupBy),
    severity,
    why,
    heldAtMs: nowMs,
    dueMs: isDeferred ? quietHoursEndMs(tx) + relayDelayMs : nowMs + Math.max(groupDelayMs, relayDelayMs),
  })
}

/** Returns the time at which the current quiet hours end. */
export function quietHoursEndMs({ nowMs, setup }: AlertTransaction): number {
  return nextTimeOfDayMs(setup.policy.quietHours?.toMinute ?? 0, setup.getQuietHoursMinuteOfDay(nowMs), nowMs)
}

/**
 * Returns the receivers of an event. A resolution also goes to every receiver that was notified of the alert earlier,
 * even if the alert had a different severity then.
 */
function listEventReceivers(
  { rows, setup }: AlertTransaction,
  incident: Incident,
  kind: AlertEventKind,
): readonly string[] {
  const receivers = selectReceivers(setup.routing, incident)
  if (kind !== 'resolved') return receivers
  const keys = [
    eventKey(incident, 'firing', 0),
    ...ALERT_SEVERITIES.map((severity) => eventKey({ ...incident, severity }, 'escalated', 0)),
  ]
  const notified = setup.routing.receivers.filter(
    (receiver) => !receivers.includes(receiver) && keys.some((key) => rows.hasReceiverEvent(receiver, key)),
  )
  return [...receivers, ...notified]
}

/** The maximum number of events that one transaction processes. */
const MAX_EVENTS_PER_FLUSH = 100

export type FlushResult = {
  /** True if more events may be due. */
  readonly hasMore: boolean
  /** The keys of the events that are waiting for a query to the other relay instance. */
  readonly relayQueryKeys: readonly string[]
}

/** Creates notifications for the buffered alert events that are now due. */
export function flushDueGroups(tx: AlertTransaction, relay: Relay): FlushResult {
  const limit = MAX_EVENTS_PER_FLUSH + relay.pendingKeyCount
  const dueEvents = tx.rows.listDueHeldEvents(tx.nowMs, limit)
  const relayQueryKeys: string[] = []
  let waiting = 0
  for (const bufferedEvents of groupDueEvents(dueEvents)) {
    const [first] = bufferedEvents
    if (first === undefined) continue
    const receiver = tx.setup.receiver(first.receiver)
    if (receiver === undefined) rerouteEvents(tx, bufferedEvents)
    else {
      const group = flushGroup(tx, receiver, bufferedEvents, relay)
      relayQueryKeys.push(...group.relayQueryKeys)
      waiting += group.bufferedCount
    }
  }
  return { hasMore: dueEvents.length >= limit && waiting < dueEvents.length, relayQueryKeys }
}

function groupDueEvents(dueEvents: readonly DeferredAlertEvent[]): Iterable<readonly DeferredAlertEvent[]> {
  const groups = new Map<string, DeferredAlertEvent[]>()
  for (const event of dueEvents) {
    const key = JSON.stringify([event.receiver, event.group])
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [event])
    else group.push(event)
  }
  return groups.values()
}

/** Routes events again after their receiver was removed from the configuration. */
function rerouteEvents(tx: AlertTransaction, bufferedEvents: readonly DeferredAlertEvent[]): void {
  tx.rows.removeHeldEvents(bufferedEvents.map(({ id }) => id))
  for (const { incident: id, kind, atMs } of bufferedEvents) {
    for (const incident of tx.rows.incidents([id])) queueEventForReceivers(tx, incident, kind, atMs)
  }
}

/**
 * Creates the notifications for one group of alert events. In the result, `bufferedCount` is the number of events that
 * stay buffered until the other relay instance responds.
 */
function flushGroup(
  tx: AlertTransaction,
  receiver: ReceiverPolicy,
  bufferedEvents: readonly DeferredAlertEvent[],
  relay: Relay,
): { readonly relayQueryKeys: readonly string[]; readonly bufferedCount: number } {
  const incidents = new Map(loadIncidentsAndApplyMuting(tx, bufferedEvents).map((incident) => [incident.id, incident]))
  const processedIds: number[] = []
  const relayQueryKeys: string[] = []
  let bufferedCount = 0
  const eventsToSend: AlertEvent[] = []
  for (const event of bufferedEvents) {
    const incident = incidents.get(event.incident)
    if (incident === undefined || !isStillRelevant(tx, receiver, event, incident, bufferedEvents)) {
      processedIds.push(event.id)
      continue
    }
    if (event.why === 'quiet-hours' && isStillInQuietHours(tx, incident)) {
      tx.rows.removeHeldEvents([event.id])
      bufferEvent(tx, receiver.name, incident, toAlertEvent(event))
      continue
    }
    const verdict = isFromWebhook(incident) && tx.setup.relayWaitMs > 0 ? relay.verdict(event.key) : 'deliver'
    if (verdict === 'ask') relayQueryKeys.push(event.key)
    if (verdict === 'ask' || verdict === 'asking') {
      bufferedCount += 1
      continue
    }
    processedIds.push(event.id)
    if (verdict === 'deliver') eventsToSend.push(toAlertEvent(event))
    else recordSentByOtherRelay(tx, incident, event)
  }
  tx.rows.removeHeldEvents(processedIds)
  const [first] = bufferedEvents
  if (eventsToSend.length > 0 && first !== undefined) {
    const hasHumanChannel = receiver.chain.flat().some(tx.setup.isHumanFacing)
    const subgroups = hasHumanChannel
      ? splitByProblem(tx, first.group, eventsToSend, incidents)
      : [[first.group, eventsToSend] as const]
    for (const [group, events] of subgroups)
      openNotifications(tx, { receiver, group, isDigest: first.why === 'quiet-hours' }, events, incidents)
  }
  return { relayQueryKeys, bufferedCount }
}

/** Loads the incidents that `bufferedEvents` refer to, and re-evaluates whether each incident is muted. */
function loadIncidentsAndApplyMuting(
  tx: AlertTransaction,
  bufferedEvents: readonly DeferredAlertEvent[],
): readonly Incident[] {
  return tx.rows.incidents([...new Set(bufferedEvents.map(({ incident }) => incident))]).map((incident) => {
    if (incident.status === 'resolved' && incident.told) return incident
    const cause = tx.muting.findMuteCause(tx.rows, incident, tx.nowMs)
    // An incident that was resolved while muted stays muted.
    if (cause === undefined && incident.status === 'resolved') return incident
    const next = applyMuteCause(incident, cause, tx.nowMs)
    if (next === incident) return incident
    tx.rows.updateIncident(next)
    tx.muting.updateCache(next)
    addTimelineEntries(tx, incident.id, [
      cause === undefined
        ? { kind: 'unmuted', sentence: 'The alert is no longer muted.' }
        : { kind: 'muted', sentence: describeMuteCause(cause) },
    ])
    return next
  })
}

function isStillRelevant(
  { rows }: AlertTransaction,
  receiver: ReceiverPolicy,
  event: AlertEvent,
  incident: Incident,
  bufferedEvents: readonly DeferredAlertEvent[],
): boolean {
  if (incident.muted !== undefined && !(incident.told && event.kind === 'resolved')) return false
  const resolvedKey = eventKey(incident, 'resolved', 0)
  const isResolutionSent =
    incident.status === 'resolved' &&
    !bufferedEvents.some(({ key }) => key === resolvedKey) &&
    rows.hasReceiverEvent(receiver.name, resolvedKey)
  return isEventRelevant(event, incident, isResolutionSent)
}

function isStillInQuietHours({ nowMs, setup }: AlertTransaction, { severity }: Incident): boolean {
  return isDeferredByQuietHours(setup.policy.quietHours, severity, setup.getQuietHoursMinuteOfDay(nowMs))
}

/** Marks an incident as notified after the other relay delivered it, so that its resolution is sent too. */
function recordSentByOtherRelay(tx: AlertTransaction, incident: Incident, event: AlertEvent): void {
  addTimelineEntries(tx, incident.id, [
    { kind: 'sent', sentence: `The other relay already delivered this alert (${event.kind}).` },
  ])
  if (!incident.told) tx.rows.updateIncident(markNotified(incident, tx.setup.policy.remindEveryMs, tx.nowMs))
}

function toAlertEvent({ incident, kind, atMs, key }: DeferredAlertEvent): AlertEvent {
  return { incident, kind, atMs, key }
}
