import { isCriticalOrWorse } from '../../../core/alert-catalog/severity.ts'
import { buildRunbookLink } from '../../../core/alert-catalog/table.ts'
import type { AlertEvent, Delivery, Incident } from '../../../core/alert-catalog/types.ts'
import { computeAlertmanagerState, withRoutingLabels } from '../../../core/alerts/delivery/alertmanager-state.ts'
import {
  buildThreadId,
  composeAlertMessage,
  composeProblemMessage,
  describeDeliveryDelay,
  type NotifiedIncident,
} from '../../../core/alerts/delivery/compose.ts'
import {
  canDeliverAsEdit,
  computeDeliveryPriority,
  findFollowUp,
  findMessageToEdit,
  hasOnlyUpdateEvents,
  hasTag,
  listIncidentIds,
  mostImportantEvents,
} from '../../../core/alerts/delivery/events.ts'
import { isPartialRetry, withoutProgress } from '../../../core/alerts/delivery/outcome.ts'
import { isFromWebhook, newAlertEvent } from '../../../core/alerts/incidents/incident.ts'
import { isCheckAlert } from '../../../core/checks/catalog.ts'
import { parseJson } from '../../../core/json.ts'
import { getChannelRecord, type ProblemRecord } from '../../../core/problems/grouping/record.ts'
import { getBeginMs } from '../../../core/problems/grouping/types.ts'
import { isHarmlessAlert } from '../../../core/problems/loudness/facts.ts'
import { rateFollowUp, ratePlainMessage } from '../../../core/problems/loudness/rules.ts'
import { FOLLOW_UP_SENTENCES } from '../../../core/problems/posting/follow-ups.ts'
import { holdNetworkRing } from '../../../core/problems/posting/network-ring.ts'
import { EMPTY_CHANNEL_RECORD, followQuietHours } from '../../../core/problems/posting/notify.ts'
import { getRingMode, markNewRing } from '../../../core/problems/posting/ring-modes.ts'
import { isThinnedReminderDue } from '../../../core/problems/posting/thinning.ts'
import { formatMessageLines } from '../../../core/problems/wording/commands.ts'
import { explainPost } from '../../../core/problems/wording/loudness.ts'
import type { Words } from '../../../core/words.ts'
import type { Message } from '../../../ports/notifier.ts'
import { withCurrentTexts } from '../descriptions.ts'
import { isEdit, reviewNotification } from '../grouping/notifications.ts'
import {
  buildNextProblemMessage,
  findMessageHold,
  hasWaitedForQuietHours,
  isDisprovedByDelivery,
  isOutdatedAnnouncement,
  type LoadedProblemMember,
  loadProblemMembers,
  precedesProgram,
  type SentProblemMessage,
} from '../problems/messages.ts'
import { findProblemByGroup, saveChannelRecord } from '../problems/records.ts'
import { advanceProblem } from '../problems/tracker.ts'
import { type AlertTransaction, addTimelineEntries } from '../transaction-runner.ts'
import {
  type CatchUp,
  describeOwnAlert,
  findCatchUp,
  isAwaitingConnectionAlerts,
  isAwaitingNetwork,
  isAwaitingOutcome,
  isAwaitingRepeatedDrill,
  isOutdatedByDelivery,
} from './catch-up.ts'
import type { AlertEventIdentity } from './direct.ts'
import type { Relay } from './relay.ts'

/**
 * A queued delivery that is merged into another delivery's message. `incidents` holds the IDs of the merged incidents.
 */
export type MergedDelivery = { readonly delivery: number; readonly incidents: readonly number[] }

/**
 * An outgoing message with the incidents and deliveries that it covers. If only part of the message was sent, this
 * object is stored in the delivery's `frozen` field, so that the next attempt continues with the same content.
 */
export type OutgoingMessage = {
  readonly message: Message
  /** The lines of each alert of a message for a person, with the actions that its buttons will replace. */
  readonly wording?: readonly (readonly Words[])[]
  readonly incidents: readonly number[]
  readonly merged: readonly MergedDelivery[]
  readonly edit?: string
  /** True if the edit only refreshes the existing message and contains no new events. */
  readonly update?: boolean
  /** Set if the message describes a problem (a group of alerts with a common cause) rather than individual alerts. */
  readonly problem?: SentProblemMessage
  /** The ended problems that the message reports, if it is an account of several things. */
  readonly endedProblems?: readonly SentProblemMessage[]
  /** Says for the timeline why a post to a person is as loud as it is. */
  readonly explanation?: string
}

export type PreparedDelivery =
  /** No delivery is due yet. `dueMs` is the time at which the next delivery becomes due. */
  | { readonly kind: 'idle'; readonly dueMs?: number }
  /** A delivery was dropped or postponed, so the caller should try again. */
  | { readonly kind: 'again' }
  /**
   * Before sending, the caller must check whether the other relay instance has already delivered the events in
   * `eventKeys`.
   */
  | { readonly kind: 'ask'; readonly eventKeys: readonly string[] }
  | { readonly kind: 'send'; readonly delivery: Delivery; readonly outgoing: OutgoingMessage }

const TRY_AGAIN: PreparedDelivery = { kind: 'again' }
const MAX_MERGED_DELIVERIES = 50
const MAX_TIMELINE_ENTRIES = 20
const MAX_SCANNED_DELIVERIES = 20
const POSTPONE_MS = 1_000
const CONNECTION_RECHECK_MS = 10_000

/** Picks the next delivery of a channel, marks it as being sent, and composes its message. */
export function prepareDelivery(
  tx: AlertTransaction,
  channel: string,
  otherPaths: OtherDeliveryPaths,
): PreparedDelivery {
  const { rows, nowMs } = tx
  const delivery = rows.findNextDueDelivery(channel, nowMs)
  if (delivery === undefined) {
    const dueMs = rows.nextDeliveryAtMs(channel)
    return { kind: 'idle', dueMs }
  }
  const partialMessage = parsePartlySentMessage(delivery)
  if (partialMessage !== undefined) return markSending(tx, delivery, partialMessage)
  const relayKeys = listRelayQueryKeys(tx, delivery, otherPaths)
  if (relayKeys.length > 0) return { kind: 'ask', eventKeys: relayKeys }
  if (dropAlreadySentEvents(tx, delivery, otherPaths)) return TRY_AGAIN
  if (isAwaitingConnectionAlerts(tx, delivery)) return postponeDelivery(tx, delivery, nowMs + CONNECTION_RECHECK_MS)
  const catchUp = findCatchUp(tx, delivery)
  if (catchUp !== undefined) return prepareCatchUp(tx, delivery, catchUp)
  const events = rows.listDeliveryEvents(delivery.id)
  const problem = findProblemForDelivery(tx, delivery)
  if (problem !== undefined) return prepareProblemMessage(tx, delivery, events, advanceProblem(tx, problem))
  if (isThinnedOut(tx, channel, events)) return completeUnsent(tx, delivery, 'merged')
  const otherDeliveries = rows
    .listQueuedIncidentDeliveries(channel, listIncidentIds(events), delivery.id, MAX_MERGED_DELIVERIES)
    .filter((other) => !isPartialRetry(other))
  const blockingDelivery = otherDeliveries.find(({ progress }) => progress !== undefined)
  if (blockingDelivery !== undefined) return postponeDelivery(tx, delivery, blockingDelivery.dueMs)
  const isUpdateOnly = hasOnlyUpdateEvents(events)
  // Drop a delivery that would only edit an existing message, because another queued message will show the same
  // changes.
  if (isUpdateOnly && otherDeliveries.length > 0) return dropDelivery(tx, delivery)
  return prepareMessage(tx, delivery, events, otherDeliveries)
}

/** Reports whether a person would get nothing but reminders of warnings that are not due yet. */
function isThinnedOut(tx: AlertTransaction, channel: string, events: readonly AlertEvent[]): boolean {
  if (!events.every((event) => hasTag(event, 'routine'))) return false
  if (!tx.setup.isHumanFacing(channel) || precedesProgram(tx.setup, channel)) return false
  return tx.rows.incidents(listIncidentIds(events)).every(({ id, severity, startsMs }) => {
    const sent = tx.listDeliveries({ incident: id, channel, states: ['delivered'], limit: MAX_SCANNED_DELIVERIES })
    const postedMs = sent.find((each) => !isEdit(each))?.deliveredMs ?? 0
    return !isCriticalOrWorse(severity) && !isThinnedReminderDue(startsMs, postedMs, tx.nowMs)
  })
}

/** Makes the first queued delivery of a channel due now. */
export function expediteNextDelivery({ rows, nowMs }: AlertTransaction, channel: string): void {
  const first = rows.findNextDueDelivery(channel, Number.MAX_SAFE_INTEGER)
  if (first !== undefined && first.dueMs > nowMs) rows.updateDelivery({ ...first, dueMs: nowMs })
}

function formatLines({ setup }: AlertTransaction, lines: readonly Words[]): string[] {
  return formatMessageLines(lines, setup.senderInfo.pageUrl !== undefined)
}

function findProblemForDelivery(tx: AlertTransaction, { channel, notification }: Delivery): ProblemRecord | undefined {
  if (tx.setup.site === undefined || !tx.setup.isHumanFacing(channel)) return undefined
  return findProblemByGroup(tx, tx.rows.notification(notification)?.group)
}

/**
 * Prepares the message for a problem (a group of alerts with a common cause). If an earlier message already covers the
 * delivery's events, the delivery is completed without sending anything.
 */
function prepareProblemMessage(
  tx: AlertTransaction,
  delivery: Delivery,
  allEvents: readonly AlertEvent[],
  record: ProblemRecord,
): PreparedDelivery {
  const { channel } = delivery
  const events = allEvents.filter(({ kind }) => kind !== 'update')
  const members = loadProblemMembers(tx, record)
  const next = buildNextProblemMessage(tx, record, members, channel, events)
  const mayWait = next?.mayWait === true
  const isAwaitingConnection =
    mayWait && (isAwaitingNetwork(tx, record, channel) || isAwaitingRepeatedDrill(tx, record, channel))
  if (isAwaitingOutcome(tx, record, channel, mayWait) || isAwaitingConnection)
    return postponeDelivery(tx, delivery, tx.nowMs + CONNECTION_RECHECK_MS)
  const leadMember = members.find(({ incident }) => incident.id === next?.text.primaryIncidentId) ?? members[0]
  // The problem's tracker sends such a post later, as the problem then stands.
  const hold = next && findMessageHold(tx, record, channel, next)
  if (next === undefined || leadMember === undefined || hold !== undefined) {
    saveChannelRecord(tx, record.key, channel, {
      ...followQuietHours(getChannelRecord(record, channel) ?? EMPTY_CHANNEL_RECORD, next, hold),
      queued: undefined,
      ...(hold && { isDeferred: true }),
    })
    const wait = hold === 'quiet-hours' ? ' Its post waits for the end of quiet hours.' : ''
    const sentence = `On ${channel}, this alert is grouped under the problem “${record.cause.title}”.${wait}`
    const grouped = events.filter(({ kind }) => kind !== 'resolved')
    addTimelineEntries(tx, listCoveredIncidents(grouped, members), [{ kind: 'sent', sentence }])
    return completeUnsent(tx, delivery, events.length > 0 ? 'merged' : 'dropped')
  }
  const site = tx.setup.channel(channel)?.local ? undefined : tx.setup.site?.()
  const confirmed = site === undefined ? next : holdNetworkRing(site, record, channel, next)
  if (confirmed === 'wait') return postponeDelivery(tx, delivery, tx.nowMs + CONNECTION_RECHECK_MS)
  const { sendOptions, text } = confirmed
  const late = sendOptions.how === 'post' ? describeDeliveryDelay(delivery, tx.nowMs) : undefined
  const times = { startsMs: getBeginMs(record.cause), endsMs: record.ending?.overMs, nowMs: tx.nowMs }
  const lines = formatLines(tx, text.lines)
  const thread = buildThreadId((members[0] ?? leadMember).incident)
  // If only a cause that has not fired keeps the problem open, the runbook of an alert that has ended does not apply.
  const causeName = text.primaryIncidentId === undefined ? record.cause.labels?.alertname : undefined
  const annotations = {
    ...leadMember.incident.annotations,
    ...(causeName && { runbook_url: buildRunbookLink(causeName) }),
  }
  const message = composeProblemMessage(
    delivery,
    { ...leadMember.incident, annotations },
    { ...text, ...times, lines, thread, late },
    tx.setup.senderInfo,
  )
  return markSending(tx, delivery, {
    message: markNewRing(tx.setup.policy, message, sendOptions.how === 'post' && text.reason !== 'still-down'),
    wording: [text.lines],
    incidents: listCoveredIncidents(
      allEvents,
      members,
      sendOptions.how === 'post' ? text.announcedIncidentId : undefined,
    ),
    merged: [],
    problem: { ...sendOptions, key: record.key },
    explanation: explainPost(text, text.status, delivery.digest || hasWaitedForQuietHours(tx, record, channel, text)),
    ...(sendOptions.ref === undefined ? {} : { edit: sendOptions.ref, update: sendOptions.how === 'edit' }),
  })
}

/**
 * Lists the incidents that count as sent with their problem. The delivery of an announcement permits a restart, so it
 * counts only with a post that announces this restart.
 */
function listCoveredIncidents(
  events: readonly AlertEvent[],
  members: readonly LoadedProblemMember[],
  announcedId?: number,
): number[] {
  const announcements = members.filter(
    ({ alert }) => alert.name === 'PveApplicationRestart' && alert.status === 'firing',
  )
  const others = listIncidentIds(events).filter((id) => !announcements.some(({ incident }) => incident.id === id))
  return announcedId === undefined ? others : [...others, announcedId]
}

/** The other deliveries of an ended problem need no merging, because they find that the channel is up to date. */
function prepareCatchUp(tx: AlertTransaction, delivery: Delivery, { lead, lines, stories }: CatchUp): PreparedDelivery {
  const { rows, nowMs } = tx
  const merged = stories.flatMap(({ problem, incident, events }) => {
    if (problem !== undefined) return []
    const others = rows.listQueuedIncidentDeliveries(
      delivery.channel,
      [incident.id],
      delivery.id,
      MAX_MERGED_DELIVERIES,
    )
    const allEvents = [...events, ...others.flatMap(({ id }) => rows.listDeliveryEvents(id))]
    return [
      ...others.map(({ id }) => ({ delivery: id, incidents: [incident.id] })),
      ...queueResolutionsForMerge(tx, delivery, allEvents, [{ incident }]),
    ]
  })
  const loudness = ratePlainMessage({
    mayBeSilent: getRingMode(tx.setup.policy).mayBeSilent,
    severity: lead.severity,
    isHarmless: stories.every(({ status }) => status === 'resolved'),
    isResolved: lead.status === 'resolved',
    isRingOwed: lead.reason === 'ring-still-owed',
  })
  const content = {
    ...{ ...lead, ...loudness, nowMs, isReminder: false, thread: buildThreadId(lead.incident) },
    lines: formatLines(tx, lines),
    late: describeDeliveryDelay(lead.delivery, nowMs),
  }
  const message = composeProblemMessage(delivery, lead.incident, content, tx.setup.senderInfo)
  return markSending(tx, delivery, {
    message: markNewRing(tx.setup.policy, message, lead.incident.source === 'own'),
    wording: [lines],
    incidents: listIncidentIds(stories.flatMap(({ events }) => events)),
    merged,
    endedProblems: stories.flatMap(({ problem }) => problem ?? []),
    explanation: explainPost(loudness, lead.status, false),
  })
}

function prepareMessage(
  tx: AlertTransaction,
  delivery: Delivery,
  events: readonly AlertEvent[],
  otherDeliveries: readonly Delivery[],
): PreparedDelivery {
  const { rows, setup } = tx
  const { channel } = delivery
  const incidents = new Set(listIncidentIds(events))
  const merged = otherDeliveries.map((other) => ({ id: other.id, events: rows.listDeliveryEvents(other.id) }))
  const allEvents = [
    ...events,
    ...merged.flatMap((other) => other.events.filter(({ incident }) => incidents.has(incident))),
  ]
  const findMessage = (incident: number) => rows.findPostedMessage(channel, incident)
  const edit =
    setup.getEditSupport(channel) !== false && canDeliverAsEdit(allEvents)
      ? findMessageToEdit(events, findMessage)
      : undefined
  if (edit === undefined && hasOnlyUpdateEvents(allEvents)) return dropDelivery(tx, delivery)
  const isPostForPeople = edit === undefined && setup.isHumanFacing(channel)
  const notified = loadNotifiedIncidents(tx, allEvents, setup.requiresResend(channel)).filter(
    ({ incident }) =>
      !isDisprovedByDelivery(tx, incident, channel) &&
      !isOutdatedAnnouncement(tx, incident) &&
      !(isPostForPeople && isReplaced(tx, incident, allEvents)),
  )
  if (notified.length === 0) return dropDelivery(tx, delivery)
  const thread = buildThreadId(findThreadRootIncident(tx, channel, notified))
  const delayNotice = edit === undefined && !delivery.digest ? describeDeliveryDelay(delivery, tx.nowMs) : undefined
  const worded = setup.isHumanFacing(channel) ? notified.map((entry) => formatStandaloneAlert(tx, entry)) : undefined
  const message = composeAlertMessage(delivery, worded ?? notified, { thread, delayNotice }, setup.senderInfo)
  return markSending(tx, delivery, {
    ...(setup.isHumanFacing(channel) ? rateLoneAlerts(tx, delivery, message, notified, allEvents) : { message }),
    wording: worded?.map(({ wording }) => wording),
    incidents: notified.map(({ incident }) => incident.id),
    merged: [
      ...merged.map((other) => ({
        delivery: other.id,
        incidents: listIncidentIds(other.events).filter((incident) => incidents.has(incident)),
      })),
      ...queueResolutionsForMerge(tx, delivery, allEvents, notified),
    ],
    ...(edit === undefined ? {} : { edit, update: hasOnlyUpdateEvents(allEvents) }),
  })
}

function rateLoneAlerts(
  tx: AlertTransaction,
  delivery: Delivery,
  message: Message,
  notified: readonly NotifiedIncident[],
  events: readonly AlertEvent[],
): Pick<OutgoingMessage, 'message' | 'explanation'> {
  // A follow-up must not quieten other news that has been merged with it.
  const hasOtherNews = events.some((event) => event.kind !== 'update' && findFollowUp([event]) === undefined)
  const followUp = message.status === 'firing' && !hasOtherNews ? findFollowUp(events) : undefined
  const plain = ratePlainMessage({
    mayBeSilent: getRingMode(tx.setup.policy).mayBeSilent,
    severity: message.severity,
    isHarmless: notified.every(({ incident }) =>
      isHarmlessAlert(incident, isOutdatedByDelivery(tx, delivery, incident)),
    ),
    isResolved: message.status === 'resolved',
  })
  const loudness = followUp === undefined ? plain : rateFollowUp(followUp, message)
  const { reason: _, ...level } = loudness
  const rated = { ...message, ...level, ...(followUp && { late: FOLLOW_UP_SENTENCES[followUp] }) }
  const isOwnNews = notified.some(
    ({ incident: { source, severity, status }, event }) =>
      source === 'own' &&
      isCriticalOrWorse(severity) &&
      status !== 'resolved' &&
      !['reminder', 'update'].includes(event),
  )
  return {
    message: markNewRing(tx.setup.policy, rated, isOwnNews),
    explanation: explainPost(loudness, message.status, delivery.digest),
  }
}

/**
 * Formats a single built-in alert in the style of a problem (a group of alerts with a common cause). Alerts from other
 * sources are returned unchanged.
 */
function formatStandaloneAlert(
  tx: AlertTransaction,
  entry: NotifiedIncident,
): NotifiedIncident & { readonly wording: readonly Words[] } {
  const { incident } = entry
  if (incident.source !== 'own') return { ...entry, wording: [] }
  const { title, description, lines } = describeOwnAlert(tx, incident)
  return {
    ...entry,
    incident: { ...incident, annotations: { ...incident.annotations, summary: title, description } },
    problem: { lines: formatLines(tx, lines), asOfMs: tx.nowMs },
    wording: lines,
  }
}

/**
 * Prevents a resolution from being sent twice. If an incident was resolved while its message was queued, the message
 * already shows it as resolved. This function queues a delivery for such resolutions and returns it, so that the caller
 * can merge it into the message.
 */
function queueResolutionsForMerge(
  { rows, nowMs }: AlertTransaction,
  delivery: Delivery,
  events: readonly AlertEvent[],
  notified: readonly Pick<NotifiedIncident, 'incident'>[],
): readonly MergedDelivery[] {
  const resolutionEvents = notified
    .filter(({ incident }) => incident.status === 'resolved')
    .map(({ incident }) => newAlertEvent(incident, 'resolved', incident.endsMs ?? incident.updatedMs))
    .filter(({ key }) => !events.some((event) => event.key === key))
  if (resolutionEvents.length === 0) return []
  const { id: _, lastError: __, ...rest } = withoutProgress(delivery)
  const priority = computeDeliveryPriority([{ kind: 'resolved', severity: delivery.severity }], false)
  const resolutionDelivery = rows.insertDelivery(
    { ...rest, priority, state: 'queued', dueMs: nowMs, attempts: 0, plain: false },
    resolutionEvents,
  )
  return resolutionDelivery === undefined
    ? []
    : [{ delivery: resolutionDelivery.id, incidents: listIncidentIds(resolutionEvents) }]
}

function loadNotifiedIncidents(
  { rows, setup }: AlertTransaction,
  events: readonly AlertEvent[],
  isStatefulChannel: boolean,
): readonly NotifiedIncident[] {
  const mainEvents = mostImportantEvents(events)
  const current = withCurrentTexts(setup, rows.incidents(listIncidentIds(mainEvents)))
  const incidents = new Map(current.map((incident) => [incident.id, incident]))
  return mainEvents.flatMap(({ incident: id, kind }): NotifiedIncident[] => {
    const incident = incidents.get(id)
    if (incident === undefined) return []
    const inhibitedCount = incident.status === 'firing' ? rows.countInhibitedBy(id) : 0
    const state = isStatefulChannel ? computeAlertmanagerState(incident, events) : undefined
    if (isStatefulChannel && state === undefined && isFiringAgain(rows, incident)) return []
    const timeline = rows.timeline(id, MAX_TIMELINE_ENTRIES)
    return [
      {
        incident: isStatefulChannel ? withRoutingLabels(incident) : incident,
        event: kind,
        timeline,
        inhibitedCount,
        state,
      },
    ]
  })
}

/**
 * Reports whether a resolved alert is firing again. On a channel that tracks alert state, such as Alertmanager, sending
 * the old resolution would resolve the new alert too.
 */
function isFiringAgain(rows: AlertTransaction['rows'], { id, status, fingerprint }: Incident): boolean {
  const last = status === 'resolved' ? rows.findLatestIncident(fingerprint) : undefined
  return last !== undefined && last.id !== id && last.status === 'firing' && last.told
}

/** Reports whether the only news about a check's alert is that it has ended, although its problem has occurred again. */
function isReplaced({ rows }: AlertTransaction, incident: Incident, events: readonly AlertEvent[]): boolean {
  const { id, source, status, labels, fingerprint } = incident
  if (source !== 'own' || status !== 'resolved' || !isCheckAlert(labels.alertname ?? '')) return false
  const isOnlyEnd = events.every((event) => event.incident !== id || event.kind !== 'firing')
  return isOnlyEnd && rows.findLatestIncident(fingerprint)?.status === 'firing'
}

/**
 * Returns the incident that identifies the message thread. This is the oldest incident that is in `notified` or shared
 * an earlier message with one of those incidents. The thread therefore stays the same as alerts are added and resolved.
 */
function findThreadRootIncident({ rows }: AlertTransaction, channel: string, notified: readonly NotifiedIncident[]) {
  const ids = notified.flatMap(({ incident }) => [
    incident.id,
    ...(rows.findPostedMessage(channel, incident.id)?.incidents ?? []),
  ])
  const first = notified[0]?.incident
  return rows.incidents([Math.min(...ids)])[0] ?? first ?? { fingerprint: 'none', startsMs: 0 }
}

function markSending(tx: AlertTransaction, delivery: Delivery, outgoing: OutgoingMessage): PreparedDelivery {
  const next: Delivery = { ...delivery, state: 'sending', attempts: delivery.attempts + 1 }
  tx.rows.updateDelivery(next)
  return { kind: 'send', delivery: next, outgoing }
}

/** Postpones a delivery, for example until a partly sent message about the same incidents is complete. */
function postponeDelivery(tx: AlertTransaction, delivery: Delivery, untilMs: number): PreparedDelivery {
  tx.rows.updateDelivery({ ...delivery, dueMs: Math.max(untilMs, tx.nowMs) + POSTPONE_MS })
  return TRY_AGAIN
}

/** A delivery that is `merged` counts as delivered, so that its receiver's chain does not go on. */
function completeUnsent(
  tx: AlertTransaction,
  delivery: Delivery,
  state: 'delivered' | 'merged' | 'dropped',
): PreparedDelivery {
  tx.rows.updateDelivery({ ...delivery, state, ...(state !== 'dropped' && { deliveredMs: tx.nowMs }) })
  reviewNotification(tx, delivery.notification)
  return TRY_AGAIN
}

function dropDelivery(tx: AlertTransaction, delivery: Delivery): PreparedDelivery {
  tx.rows.updateDelivery({ ...delivery, state: 'dropped' })
  return TRY_AGAIN
}

function parsePartlySentMessage({ frozen, progress }: Delivery): OutgoingMessage | undefined {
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
  readonly wasSentDirectly: (channel: string, event: AlertEventIdentity) => boolean
}

/**
 * Before sending a delivery that has been queued for this long, query the other relay instance. The delivery was
 * probably delayed by an outage, so the other instance may have sent it already.
 */
const RELAY_RECHECK_AGE_MS = 60_000

/**
 * Returns the keys of the events that the other relay instance may already have delivered. These events cannot be sent
 * until that instance has been queried.
 */
function listRelayQueryKeys(
  tx: AlertTransaction,
  delivery: Delivery,
  { relay }: OtherDeliveryPaths,
): readonly string[] {
  return listDelayedWebhookEvents(tx, delivery, relay)
    .filter(({ key }) => relay.verdict(key) === 'ask' || relay.verdict(key) === 'asking')
    .map(({ key }) => key)
}

/**
 * Removes the events that were already sent by the other relay instance or directly from memory. Returns true if the
 * delivery has nothing left to send.
 */
function dropAlreadySentEvents(tx: AlertTransaction, delivery: Delivery, otherPaths: OtherDeliveryPaths): boolean {
  const { rows } = tx
  const { relay, wasSentDirectly: sentDirectly } = otherPaths
  const events = rows.listDeliveryEvents(delivery.id)
  const relayedKeys = new Set(
    listDelayedWebhookEvents(tx, delivery, relay)
      .filter(({ key }) => relay.verdict(key) === 'delivered')
      .map(({ key }) => key),
  )
  const incidents = new Map(rows.incidents(listIncidentIds(events)).map((incident) => [incident.id, incident]))
  const wasSentDirectly = ({ incident: id, kind }: AlertEvent) => {
    const incident = incidents.get(id)
    return incident !== undefined && sentDirectly(delivery.channel, { ...incident, kind })
  }
  const directKeys = new Set(events.filter(wasSentDirectly).map(({ key }) => key))
  if (relayedKeys.size + directKeys.size === 0) return false
  const notified = listIncidentIds(events).filter((incident) =>
    events.every((event) => event.incident !== incident || relayedKeys.has(event.key) || directKeys.has(event.key)),
  )
  if (notified.length === 0) return false
  addTimelineEntries(tx, notified, [
    { kind: 'sent', sentence: describeSkippedDuplicate(delivery.channel, relayedKeys.size > 0) },
  ])
  if (notified.length < listIncidentIds(events).length) {
    rows.removeDeliveryEvents(delivery.id, notified)
    return false
  }
  completeUnsent(tx, delivery, relayedKeys.size > 0 ? 'dropped' : 'delivered')
  return true
}

function describeSkippedDuplicate(channel: string, wasRelayed: boolean): string {
  return wasRelayed
    ? `The other relay already delivered this alert, so it was not sent to ${channel}.`
    : `Delivered by ${channel} while the state database was not writable.`
}

function listDelayedWebhookEvents(
  { rows, nowMs }: AlertTransaction,
  delivery: Delivery,
  relay: Relay,
): readonly AlertEvent[] {
  if (!relay.hasPeer || nowMs - delivery.createdMs < RELAY_RECHECK_AGE_MS) return []
  const events = rows.listDeliveryEvents(delivery.id).filter(({ kind }) => kind !== 'update')
  const webhookIncidentIds = new Set(
    rows
      .incidents(listIncidentIds(events))
      .filter(isFromWebhook)
      .map(({ id }) => id),
  )
  return events.filter(({ incident }) => webhookIncidentIds.has(incident))
}
