import type { AlertEvent, Delivery, Incident } from '../../../core/alert-catalog/types.ts'
import {
  composeAlertMessage,
  composeProblemMessage,
  describeDeliveryDelay,
  type NotifiedIncident,
  threadIdOf,
} from '../../../core/alerts/delivery/compose.ts'
import {
  canDeliverAsEdit,
  deliveryPriorityOf,
  findMessageToEdit,
  hasOnlyUpdateEvents,
  incidentsOf,
  mostImportantEvents,
} from '../../../core/alerts/delivery/events.ts'
import { isPartialRetry, withoutProgress } from '../../../core/alerts/delivery/outcome.ts'
import { alertmanagerStateOf, withRoutingLabels } from '../../../core/alerts/delivery/states.ts'
import { isFromWebhook, newAlertEvent } from '../../../core/alerts/incidents/incident.ts'
import { parseJson } from '../../../core/json.ts'
import { toProblemAlert } from '../../../core/problems/alerts.ts'
import { NOTHING_SENT } from '../../../core/problems/notify.ts'
import { channelRecordOf, type ProblemRecord } from '../../../core/problems/record.ts'
import { withCommandsMarked, withoutTitle } from '../../../core/problems/words.ts'
import type { Message } from '../../../ports/notifier.ts'
import { reviewNotification } from '../grouping/notifications.ts'
import { type AlertTransaction, addTimelineEntries } from '../ledger.ts'
import { advanceProblem } from '../problems/follow.ts'
import { membersOf, messageFor, type SentProblem } from '../problems/messages.ts'
import { recordOfGroup, saveChannel } from '../problems/records.ts'
import type { AlertEventIdentity } from './direct.ts'
import type { Relay } from './relay.ts'

/** Another queued delivery that is merged into the outgoing message, with the IDs of the incidents that they share. */
export type MergedDelivery = { readonly delivery: number; readonly incidents: readonly number[] }

/**
 * An outgoing message with the incidents and deliveries that it covers. If only part of the message was sent, it is
 * stored in the delivery's `frozen` field.
 */
export type OutgoingMessage = {
  readonly message: Message
  readonly incidents: readonly number[]
  readonly merged: readonly MergedDelivery[]
  readonly edit?: string
  /** True if the edit only refreshes the existing message and contains no new events. */
  readonly update?: boolean
  /** Set if the message is about a problem rather than about single alerts. */
  readonly problem?: SentProblem
}

export type PreparedDelivery =
  /** No delivery is due yet. `dueMs` is the time at which the next delivery becomes due. */
  | { readonly kind: 'idle'; readonly dueMs?: number }
  /** A delivery was dropped or postponed, so the caller should try again. */
  | { readonly kind: 'again' }
  /** The other relay must first be asked whether it has already delivered the events with these keys. */
  | { readonly kind: 'ask'; readonly keys: readonly string[] }
  | { readonly kind: 'send'; readonly delivery: Delivery; readonly sent: OutgoingMessage }

const TRY_AGAIN: PreparedDelivery = { kind: 'again' }
const MAX_MERGED_DELIVERIES = 50
const MAX_TIMELINE_ENTRIES = 20
const POSTPONE_MS = 1_000

/** Picks the next delivery of a channel, marks it as being sent, and composes its message. */
export function prepareDelivery(
  work: AlertTransaction,
  channel: string,
  elsewhere: OtherDeliveryPaths,
): PreparedDelivery {
  const { rows, nowMs } = work
  const delivery = rows.nextDelivery(channel, nowMs)
  if (delivery === undefined) {
    const dueMs = rows.nextDeliveryMs(channel)
    return { kind: 'idle', dueMs }
  }
  const begun = partlySentMessage(delivery)
  if (begun !== undefined) return markSending(work, delivery, begun)
  const ask = keysToQueryRelayFor(work, delivery, elsewhere)
  if (ask.length > 0) return { kind: 'ask', keys: ask }
  if (dropSentElsewhere(work, delivery, elsewhere)) return TRY_AGAIN
  const events = rows.deliveryEvents(delivery.id)
  const problem = problemOf(work, delivery)
  if (problem !== undefined) return prepareProblemMessage(work, delivery, events, advanceProblem(work, problem))
  const others = rows
    .queuedAbout(channel, incidentsOf(events), delivery.id, MAX_MERGED_DELIVERIES)
    .filter((other) => !isPartialRetry(other))
  const before = others.find(({ progress }) => progress !== undefined)
  if (before !== undefined) return postponeAfter(work, delivery, before)
  const updates = hasOnlyUpdateEvents(events)
  // The edit is unnecessary, because another queued message will show the same changes.
  if (updates && others.length > 0) return dropDelivery(work, delivery)
  return prepareMessage(work, delivery, events, others)
}

/** Makes the first queued delivery of a channel due now. */
export function makeFirstDeliveryDue({ rows, nowMs }: AlertTransaction, channel: string): void {
  const first = rows.nextDelivery(channel, Number.MAX_SAFE_INTEGER)
  if (first !== undefined && first.dueMs > nowMs) rows.updateDelivery({ ...first, dueMs: nowMs })
}

function problemOf(work: AlertTransaction, { channel, notification }: Delivery): ProblemRecord | undefined {
  if (work.setup.site === undefined || !work.setup.isForPeople(channel)) return undefined
  return recordOfGroup(work, work.rows.notification(notification)?.group)
}

/**
 * Prepares the message about a problem. If an earlier message already covers the delivery, it completes the delivery
 * without sending anything.
 */
function prepareProblemMessage(
  work: AlertTransaction,
  delivery: Delivery,
  all: readonly AlertEvent[],
  record: ProblemRecord,
): PreparedDelivery {
  const { channel } = delivery
  const events = all.filter(({ kind }) => kind !== 'update')
  const members = membersOf(work, record)
  const next = messageFor(work, record, members, channel, events)
  const lead = members.find(({ incident }) => incident.id === next?.text.lead) ?? members[0]
  if (next === undefined || lead === undefined) {
    saveChannel(work, record.key, channel, { ...(channelRecordOf(record, channel) ?? NOTHING_SENT), queued: undefined })
    const sentence = `On ${channel}, this alert is grouped under the problem “${record.cause.title}”.`
    addTimelineEntries(work, incidentsOf(events.filter(({ kind }) => kind !== 'resolved')), [
      { kind: 'sent', sentence },
    ])
    const covered = { state: 'merged', deliveredMs: work.nowMs } as const
    work.rows.updateDelivery({ ...delivery, ...(events.length > 0 ? covered : { state: 'dropped' }) })
    reviewNotification(work, delivery.notification)
    return TRY_AGAIN
  }
  const { sending, text } = next
  const late = sending.how === 'post' ? describeDeliveryDelay(delivery, work.nowMs) : undefined
  const times = { startsMs: record.cause.sinceMs, endsMs: record.ending?.atMs, nowMs: work.nowMs }
  const lines = text.lines.map(withCommandsMarked)
  const thread = threadIdOf((members[0] ?? lead).incident)
  return markSending(work, delivery, {
    message: composeProblemMessage(
      delivery,
      lead.incident,
      { ...text, ...times, lines, thread, late },
      work.setup.speaker,
    ),
    incidents: incidentsOf(all),
    merged: [],
    problem: { ...sending, key: record.key },
    ...(sending.ref === undefined ? {} : { edit: sending.ref, update: sending.how === 'edit' }),
  })
}

function prepareMessage(
  work: AlertTransaction,
  delivery: Delivery,
  events: readonly AlertEvent[],
  others: readonly Delivery[],
): PreparedDelivery {
  const { rows, setup } = work
  const { channel } = delivery
  const incidents = new Set(incidentsOf(events))
  const merged = others.map((other) => ({ id: other.id, events: rows.deliveryEvents(other.id) }))
  const all = [...events, ...merged.flatMap((other) => other.events.filter(({ incident }) => incidents.has(incident)))]
  const shownBy = (incident: number) => rows.messageOf(channel, incident)
  const edit = setup.edits(channel) !== false && canDeliverAsEdit(all) ? findMessageToEdit(events, shownBy) : undefined
  if (edit === undefined && hasOnlyUpdateEvents(all)) return dropDelivery(work, delivery)
  const notified = shownIncidents(work, all, setup.keepsStates(channel))
  if (notified.length === 0) return dropDelivery(work, delivery)
  const thread = threadIdOf(threadRootIncident(work, channel, notified))
  const late = edit === undefined && !delivery.digest ? describeDeliveryDelay(delivery, work.nowMs) : undefined
  const message = composeAlertMessage(
    delivery,
    setup.isForPeople(channel) ? notified.map((each) => formatLikeProblem(work, each)) : notified,
    { thread, late },
    setup.speaker,
  )
  return markSending(work, delivery, {
    message,
    incidents: notified.map(({ incident }) => incident.id),
    merged: [
      ...merged.map((other) => ({
        delivery: other.id,
        incidents: incidentsOf(other.events).filter((incident) => incidents.has(incident)),
      })),
      ...includedResolutions(work, delivery, all, notified),
    ],
    ...(edit === undefined ? {} : { edit, update: hasOnlyUpdateEvents(all) }),
  })
}

/** Formats a standalone built-in alert like any other problem notification. */
function formatLikeProblem({ setup, nowMs }: AlertTransaction, shown: NotifiedIncident): NotifiedIncident {
  const { incident } = shown
  if (incident.source !== 'own') return shown
  const { summary, description } = toProblemAlert(incident, setup.site?.())
  return {
    ...shown,
    incident: { ...incident, annotations: { ...incident.annotations, summary, description } },
    problem: { lines: [withCommandsMarked(withoutTitle(description, summary))], asOfMs: nowMs },
  }
}

/**
 * Records which incidents a message shows as resolved because they ended while it was queued. Their resolutions are
 * treated like a merged delivery, so that they are not sent a second time.
 */
function includedResolutions(
  { rows, nowMs }: AlertTransaction,
  delivery: Delivery,
  events: readonly AlertEvent[],
  notified: readonly NotifiedIncident[],
): readonly MergedDelivery[] {
  const ends = notified
    .filter(({ incident }) => incident.status === 'resolved')
    .map(({ incident }) => newAlertEvent(incident, 'resolved', incident.endsMs ?? incident.updatedMs))
    .filter(({ key }) => !events.some((event) => event.key === key))
  if (ends.length === 0) return []
  const { id: _, lastError: __, ...rest } = withoutProgress(delivery)
  const priority = deliveryPriorityOf([{ kind: 'resolved', severity: delivery.severity }], false)
  const end = rows.insertDelivery({ ...rest, priority, state: 'queued', dueMs: nowMs, attempts: 0, plain: false }, ends)
  return end === undefined ? [] : [{ delivery: end.id, incidents: incidentsOf(ends) }]
}

function shownIncidents(
  { rows }: AlertTransaction,
  events: readonly AlertEvent[],
  asStates: boolean,
): readonly NotifiedIncident[] {
  const shown = mostImportantEvents(events)
  const incidents = new Map(rows.incidents(incidentsOf(shown)).map((incident) => [incident.id, incident]))
  return shown.flatMap(({ incident: id, kind }): NotifiedIncident[] => {
    const incident = incidents.get(id)
    if (incident === undefined) return []
    const folded = incident.status === 'firing' ? rows.countInhibitedBy(id) : 0
    const state = asStates ? alertmanagerStateOf(incident, events) : undefined
    if (asStates && state === undefined && firesAgain(rows, incident)) return []
    const story = rows.timeline(id, MAX_TIMELINE_ENTRIES)
    return [
      {
        incident: asStates ? withRoutingLabels(incident) : incident,
        event: kind,
        story,
        folded,
        state,
      },
    ]
  })
}

/**
 * Reports whether a resolved alert is firing again. On a channel that tracks alert state, such as Alertmanager, sending
 * the old resolution would end the new alert.
 */
function firesAgain(rows: AlertTransaction['rows'], { id, status, fingerprint }: Incident): boolean {
  const last = status === 'resolved' ? rows.lastIncident(fingerprint) : undefined
  return last !== undefined && last.id !== id && last.status === 'firing' && last.told
}

/**
 * Returns the incident that identifies the message thread. It is the oldest one in any earlier message about these
 * incidents, so that the thread stays the same as alerts are added and resolved.
 */
function threadRootIncident({ rows }: AlertTransaction, channel: string, notified: readonly NotifiedIncident[]) {
  const ids = notified.flatMap(({ incident }) => [
    incident.id,
    ...(rows.messageOf(channel, incident.id)?.incidents ?? []),
  ])
  const first = notified[0]?.incident
  return rows.incidents([Math.min(...ids)])[0] ?? first ?? { fingerprint: 'none', startsMs: 0 }
}

function markSending(work: AlertTransaction, delivery: Delivery, sent: OutgoingMessage): PreparedDelivery {
  const next: Delivery = { ...delivery, state: 'sending', attempts: delivery.attempts + 1 }
  work.rows.updateDelivery(next)
  return { kind: 'send', delivery: next, sent }
}

/** Postpones a delivery until a partly sent message about the same incidents is complete. */
function postponeAfter(work: AlertTransaction, delivery: Delivery, before: Delivery): PreparedDelivery {
  work.rows.updateDelivery({ ...delivery, dueMs: Math.max(before.dueMs, work.nowMs) + POSTPONE_MS })
  return TRY_AGAIN
}

function dropDelivery(work: AlertTransaction, delivery: Delivery): PreparedDelivery {
  work.rows.updateDelivery({ ...delivery, state: 'dropped' })
  return TRY_AGAIN
}

function partlySentMessage({ frozen, progress }: Delivery): OutgoingMessage | undefined {
  if (frozen === undefined || progress === undefined) return undefined
  return parseJson(frozen) as OutgoingMessage | undefined
}

/** The ways in which an event may already have been sent: by the other relay, or directly from memory. */
export type OtherDeliveryPaths = {
  readonly relay: Relay
  /**
   * Reports whether an event was sent from memory while the store was not writable. If it was not, the caller becomes
   * responsible for sending it.
   */
  readonly sentDirectly: (channel: string, fact: AlertEventIdentity) => boolean
}

/** A delivery this old was probably delayed by an outage, so the other relay may have sent it already. */
const RELAY_RECHECK_AGE_MS = 60_000

/** Returns the keys of the events that the other relay must be asked about before they are sent. */
function keysToQueryRelayFor(
  work: AlertTransaction,
  delivery: Delivery,
  { relay }: OtherDeliveryPaths,
): readonly string[] {
  return delayedWebhookEvents(work, delivery, relay)
    .filter(({ key }) => relay.verdict(key) === 'ask' || relay.verdict(key) === 'asking')
    .map(({ key }) => key)
}

/** Removes the events that were already sent by another path. Returns true if nothing is left to send. */
function dropSentElsewhere(work: AlertTransaction, delivery: Delivery, elsewhere: OtherDeliveryPaths): boolean {
  const { rows } = work
  const { relay, sentDirectly } = elsewhere
  const events = rows.deliveryEvents(delivery.id)
  const byOther = new Set(
    delayedWebhookEvents(work, delivery, relay)
      .filter(({ key }) => relay.verdict(key) === 'delivered')
      .map(({ key }) => key),
  )
  const incidents = new Map(rows.incidents(incidentsOf(events)).map((incident) => [incident.id, incident]))
  const isDirect = ({ incident: id, kind }: AlertEvent) => {
    const incident = incidents.get(id)
    return incident !== undefined && sentDirectly(delivery.channel, { ...incident, kind })
  }
  const directly = new Set(events.filter(isDirect).map(({ key }) => key))
  if (byOther.size + directly.size === 0) return false
  const notified = incidentsOf(events).filter((incident) =>
    events.every((event) => event.incident !== incident || byOther.has(event.key) || directly.has(event.key)),
  )
  if (notified.length === 0) return false
  addTimelineEntries(work, notified, [
    { kind: 'sent', sentence: describeSentElsewhere(delivery.channel, byOther.size > 0) },
  ])
  if (notified.length < incidentsOf(events).length) {
    rows.removeDeliveryEvents(delivery.id, notified)
    return false
  }
  const state = byOther.size > 0 ? 'dropped' : 'delivered'
  rows.updateDelivery({ ...delivery, state, ...(state === 'delivered' ? { deliveredMs: work.nowMs } : {}) })
  reviewNotification(work, delivery.notification)
  return true
}

function describeSentElsewhere(channel: string, byOther: boolean): string {
  return byOther
    ? `The other relay already delivered this alert, so it was not sent to ${channel}.`
    : `Delivered by ${channel} while the state database was not writable.`
}

function delayedWebhookEvents(
  { rows, nowMs }: AlertTransaction,
  delivery: Delivery,
  relay: Relay,
): readonly AlertEvent[] {
  if (!relay.hasPeer || nowMs - delivery.createdMs < RELAY_RECHECK_AGE_MS) return []
  const events = rows.deliveryEvents(delivery.id).filter(({ kind }) => kind !== 'update')
  const fromHooks = new Set(
    rows
      .incidents(incidentsOf(events))
      .filter(isFromWebhook)
      .map(({ id }) => id),
  )
  return events.filter(({ incident }) => fromHooks.has(incident))
}
