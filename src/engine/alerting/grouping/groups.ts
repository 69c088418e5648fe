import {
  ALERT_SEVERITIES,
  type AlertEvent,
  type AlertEventKind,
  type HeldEvent,
  type Incident,
} from '../../../core/alert-catalog/types.ts'
import { isWorthNotifying } from '../../../core/alerts/delivery/events.ts'
import { eventKey, isFromWebhook, markNotified, newAlertEvent } from '../../../core/alerts/incidents/incident.ts'
import type { ReceiverPolicy } from '../../../core/alerts/policy.ts'
import { applyMuteCause, whyMuted } from '../../../core/alerts/routing/muting.ts'
import {
  groupKeyOf,
  isDeferredByQuietHours,
  nextTimeOfDayMs,
  receiversFor,
} from '../../../core/alerts/routing/routing.ts'
import type { Relay } from '../delivery/relay.ts'
import { type AlertTransaction, addTimelineEntries } from '../ledger.ts'
import { splitByProblem } from '../problems/records.ts'
import { openNotifications, queueMessageEdits } from './notifications.ts'

// This file groups alert events. Each event is buffered per receiver until its group is due to be sent.

/**
 * Buffers an alert event for each of its receivers until the group wait, the quiet hours or the wait for the other
 * relay has ended.
 */
export function queueEventForReceivers(
  work: AlertTransaction,
  incident: Incident,
  kind: AlertEventKind,
  atMs: number,
): void {
  if (kind === 'update') return queueMessageEdits(work, incident)
  const event = newAlertEvent(incident, kind, atMs)
  for (const receiver of receiversOf(work, incident, kind)) bufferEvent(work, receiver, incident, event)
}

function bufferEvent(work: AlertTransaction, receiver: string, incident: Incident, event: AlertEvent): void {
  const { nowMs, setup } = work
  const { policy } = setup
  const { severity } = incident
  const relayMs = isFromWebhook(incident) ? setup.relayWaitMs : 0
  const quiet = isDeferredByQuietHours(policy.quietHours, severity, setup.quietMinute(nowMs))
  const why: HeldEvent['why'] = quiet ? 'quiet-hours' : relayMs > 0 ? 'relay' : 'group'
  const groupMs = severity === 'emergency' ? 0 : policy.groupWaitMs
  work.rows.hold({
    ...event,
    receiver,
    group: groupKeyOf(why, incident, policy.groupBy),
    severity,
    why,
    heldAtMs: nowMs,
    dueMs: quiet ? quietHoursEndMs(work) + relayMs : nowMs + Math.max(groupMs, relayMs),
  })
}

/** Returns the time at which the current quiet hours end. */
export function quietHoursEndMs({ nowMs, setup }: AlertTransaction): number {
  return nextTimeOfDayMs(setup.policy.quietHours?.toMinute ?? 0, setup.quietMinute(nowMs), nowMs)
}

/**
 * Returns the receivers of an event. A resolution also goes to every receiver that was notified of the alert, at any
 * severity.
 */
function receiversOf({ rows, setup }: AlertTransaction, incident: Incident, kind: AlertEventKind): readonly string[] {
  const receivers = receiversFor(setup.routing, incident)
  if (kind !== 'resolved') return receivers
  const keys = [
    eventKey(incident, 'firing', 0),
    ...ALERT_SEVERITIES.map((severity) => eventKey({ ...incident, severity }, 'escalated', 0)),
  ]
  const notified = setup.routing.receivers.filter(
    (receiver) => !receivers.includes(receiver) && keys.some((key) => rows.knowsEvent(receiver, key)),
  )
  return [...receivers, ...notified]
}

/** The maximum number of events that one transaction processes. */
const MAX_EVENTS_PER_FLUSH = 100

export type FlushResult = {
  /** True if more events may be due. */
  readonly more: boolean
  /** The keys of events that the other relay must be asked about first. */
  readonly ask: readonly string[]
}

/** Creates notifications for the buffered alert events that are now due. */
export function flushDueGroups(work: AlertTransaction, relay: Relay): FlushResult {
  const limit = MAX_EVENTS_PER_FLUSH + relay.pendingKeyCount
  const due = work.rows.dueHeld(work.nowMs, limit)
  const ask: string[] = []
  let waiting = 0
  for (const held of groupsOf(due)) {
    const [first] = held
    if (first === undefined) continue
    const receiver = work.setup.receiver(first.receiver)
    if (receiver === undefined) reroute(work, held)
    else {
      const group = flushGroup(work, receiver, held, relay)
      ask.push(...group.ask)
      waiting += group.waiting
    }
  }
  return { more: due.length >= limit && waiting < due.length, ask }
}

function groupsOf(due: readonly HeldEvent[]): Iterable<readonly HeldEvent[]> {
  const groups = new Map<string, HeldEvent[]>()
  for (const event of due) {
    const key = JSON.stringify([event.receiver, event.group])
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [event])
    else group.push(event)
  }
  return groups.values()
}

/** Routes events again after their receiver was removed from the configuration. */
function reroute(work: AlertTransaction, held: readonly HeldEvent[]): void {
  work.rows.removeHeld(held.map(({ id }) => id))
  for (const { incident: id, kind, atMs } of held) {
    for (const incident of work.rows.incidents([id])) queueEventForReceivers(work, incident, kind, atMs)
  }
}

/**
 * Creates the notifications for one group of alert events. `waiting` is the number of events that stay buffered until
 * the other relay responds.
 */
function flushGroup(
  work: AlertTransaction,
  receiver: ReceiverPolicy,
  held: readonly HeldEvent[],
  relay: Relay,
): { readonly ask: readonly string[]; readonly waiting: number } {
  const incidents = new Map(loadWithMuting(work, held).map((incident) => [incident.id, incident]))
  const done: number[] = []
  const ask: string[] = []
  let waiting = 0
  const toSend: AlertEvent[] = []
  for (const event of held) {
    const incident = incidents.get(event.incident)
    if (incident === undefined || !isStillRelevant(work, receiver, event, incident, held)) {
      done.push(event.id)
      continue
    }
    if (event.why === 'quiet-hours' && isStillInQuietHours(work, incident)) {
      work.rows.removeHeld([event.id])
      bufferEvent(work, receiver.name, incident, toAlertEvent(event))
      continue
    }
    const verdict = isFromWebhook(incident) && work.setup.relayWaitMs > 0 ? relay.verdict(event.key) : 'deliver'
    if (verdict === 'ask') ask.push(event.key)
    if (verdict === 'ask' || verdict === 'asking') {
      waiting += 1
      continue
    }
    done.push(event.id)
    if (verdict === 'deliver') toSend.push(toAlertEvent(event))
    else recordSentByOtherRelay(work, incident, event)
  }
  work.rows.removeHeld(done)
  const [first] = held
  if (toSend.length > 0 && first !== undefined) {
    const isRead = receiver.chain.flat().some(work.setup.isForPeople)
    const parts = isRead ? splitByProblem(work, first.group, toSend, incidents) : [[first.group, toSend] as const]
    for (const [group, events] of parts)
      openNotifications(work, { receiver, group, digest: first.why === 'quiet-hours' }, events, incidents)
  }
  return { ask, waiting }
}

/** Loads the incidents of these events and re-evaluates whether they are muted. */
function loadWithMuting(work: AlertTransaction, held: readonly HeldEvent[]): readonly Incident[] {
  return work.rows.incidents([...new Set(held.map(({ incident }) => incident))]).map((incident) => {
    if (incident.status === 'resolved' && incident.told) return incident
    const cause = work.muting.causeOf(work.rows, incident, work.nowMs)
    // An incident that was resolved while muted stays muted.
    if (cause === undefined && incident.status === 'resolved') return incident
    const next = applyMuteCause(incident, cause, work.nowMs)
    if (next === incident) return incident
    work.rows.updateIncident(next)
    work.muting.note(next)
    addTimelineEntries(work, incident.id, [
      cause === undefined
        ? { kind: 'unmuted', sentence: 'The alert is no longer muted.' }
        : { kind: 'muted', sentence: whyMuted(cause) },
    ])
    return next
  })
}

function isStillRelevant(
  { rows }: AlertTransaction,
  receiver: ReceiverPolicy,
  event: AlertEvent,
  incident: Incident,
  held: readonly HeldEvent[],
): boolean {
  if (incident.muted !== undefined && !(incident.told && event.kind === 'resolved')) return false
  const end = eventKey(incident, 'resolved', 0)
  const endIsSent =
    incident.status === 'resolved' && !held.some(({ key }) => key === end) && rows.knowsEvent(receiver.name, end)
  return isWorthNotifying(event, incident, endIsSent)
}

function isStillInQuietHours({ nowMs, setup }: AlertTransaction, { severity }: Incident): boolean {
  return isDeferredByQuietHours(setup.policy.quietHours, severity, setup.quietMinute(nowMs))
}

/** Marks an incident as notified after the other relay delivered it, so that its resolution is sent too. */
function recordSentByOtherRelay(work: AlertTransaction, incident: Incident, event: AlertEvent): void {
  addTimelineEntries(work, incident.id, [
    { kind: 'sent', sentence: `The other relay already delivered this alert (${event.kind}).` },
  ])
  if (!incident.told) work.rows.updateIncident(markNotified(incident, work.setup.policy.remindEveryMs, work.nowMs))
}

function toAlertEvent({ incident, kind, atMs, key }: HeldEvent): AlertEvent {
  return { incident, kind, atMs, key }
}
