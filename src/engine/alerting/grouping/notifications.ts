import type { BuiltInAlertName } from '../../../core/alert-catalog/names.ts'
import { highestSeverity } from '../../../core/alert-catalog/severity.ts'
import type {
  AlertEvent,
  AlertEventKind,
  Delivery,
  DeliveryState,
  Incident,
  Notification,
} from '../../../core/alert-catalog/types.ts'
import {
  type EscalationTarget,
  lastImmediateEscalationStep,
  listEscalationTargets,
  nextEscalationAction,
  nextEscalationStep,
} from '../../../core/alerts/delivery/escalation.ts'
import {
  chunkEventsByIncident,
  computeDeliveryPriority,
  type FollowUp,
  hasTag,
  isEventRelevant,
  isOnlyForPeople,
  listIncidentIds,
  tagEvent,
  URGENT_PRIORITY,
} from '../../../core/alerts/delivery/events.ts'
import { toDeadLetter } from '../../../core/alerts/delivery/outcome.ts'
import { eventKey, markNotified, newAlertEvent } from '../../../core/alerts/incidents/incident.ts'
import type { ReceiverPolicy } from '../../../core/alerts/policy.ts'
import { NO_CHANNEL } from '../../../core/alerts/policy.ts'
import { formatDurationText, formatList } from '../../../core/format.ts'
import { isKeptQuiet } from '../problems/messages.ts'
import { applyProblemAcknowledgement, findProblemByGroup } from '../problems/records.ts'
import { type AlertTransaction, addTimelineEntries } from '../transaction-runner.ts'

// A notification sends a group of alert events along a receiver's escalation chain. It queues one delivery for each
// channel in the current escalation step. The notification is re-evaluated when a delivery succeeds or fails
// permanently, and when the step times out.

export type NotificationGroup = {
  readonly receiver: ReceiverPolicy
  readonly group: string
  readonly isDigest: boolean
}

/** The maximum number of deliveries to load for one incident. An incident never has this many. */
const MAX_DELIVERIES = 100
const UPLINK_DOWN_ALERT: BuiltInAlertName = 'WatchdogUplinkDown'
const DNS_ALERT: BuiltInAlertName = 'WatchdogDnsFailing'

/** Starts the receiver's escalation chain for a group of events, and marks their incidents as notified. */
export function openNotifications(
  tx: AlertTransaction,
  group: NotificationGroup,
  events: readonly AlertEvent[],
  incidents: ReadonlyMap<number, Incident>,
): void {
  for (const chunk of chunkEventsByIncident(events)) {
    const chunkIncidents = listIncidentIds(chunk).flatMap((id) => incidents.get(id) ?? [])
    openNotification(tx, group, chunk, chunkIncidents)
    const scheduled = listIncidentIds(chunk.filter((event) => !isOnlyForPeople(event)))
    for (const incident of chunkIncidents.filter(({ id }) => scheduled.includes(id))) {
      tx.rows.updateIncident(markNotified(incident, tx.setup.policy.remindEveryMs, tx.nowMs))
    }
  }
}

const isRing = (event: AlertEvent) => hasTag(event, 'ring') || hasTag(event, 'unhelped')
const isCall = (event: AlertEvent) => isRing(event) || hasTag(event, 'late') || hasTag(event, 'lasting')

/** Starts the receiver's chain for a problem's ring, or for its late post. Programs get nothing, because no alert has changed. */
export function openCall(
  tx: AlertTransaction,
  group: NotificationGroup,
  incident: Incident,
  tag: 'ring' | 'late' | FollowUp,
): void {
  const event = { incident: incident.id, kind: 'escalated', atMs: tx.nowMs, key: `${group.group}:${tx.nowMs}` } as const
  openNotification(tx, group, [tagEvent(event, tag)], [incident])
}

function openNotification(
  tx: AlertTransaction,
  { receiver, group, isDigest }: NotificationGroup,
  events: readonly AlertEvent[],
  incidents: readonly Incident[],
): void {
  const { isPresent } = tx.setup
  const severity = events.some(isRing) ? 'critical' : highestSeverity(incidents.map((incident) => incident.severity))
  const lastImmediateStep = lastImmediateEscalationStep(
    receiver,
    severity,
    findHighestEscalationStep(tx, receiver.name, events),
  )
  const initialTargets = listEscalationTargets(receiver, 0, lastImmediateStep, isPresent)
  const step =
    initialTargets.length > 0
      ? lastImmediateStep
      : (nextEscalationStep(receiver, lastImmediateStep, isPresent) ?? lastImmediateStep)
  const targets = withLocalChannels(
    tx,
    initialTargets.length > 0 ? initialTargets : listEscalationTargets(receiver, step, step, isPresent),
    incidents,
  )
  const next = nextEscalationStep(receiver, step, isPresent)
  const notification = tx.rows.insertNotification(
    {
      receiver: receiver.name,
      group,
      step,
      severity,
      digest: isDigest,
      createdMs: tx.nowMs,
      nextStepMs: next === undefined ? undefined : tx.nowMs + receiver.escalateAfterMs,
      state: 'open',
    },
    events,
  )
  if (targets.length === 0) return recordMissingChannel(tx, notification, receiver, events, incidents)
  // Nothing is queued if every channel has already received these events through another receiver. In that case,
  // evaluate the notification immediately.
  if (queueDeliveries(tx, notification, targets, events, incidents) === 0) reviewNotification(tx, notification.id)
}

/**
 * Returns `targets` plus all local channels if an incident reports that the watchdog's own uplink is down, or that a
 * channel's name cannot be resolved. Local channels may be the only ones that can deliver such an alert.
 */
function withLocalChannels(
  { setup }: AlertTransaction,
  targets: readonly EscalationTarget[],
  incidents: readonly Incident[],
): readonly EscalationTarget[] {
  const blocksChannels = ({ source, labels: { alertname, severity } }: Incident) =>
    source === 'own' && (alertname === UPLINK_DOWN_ALERT || (alertname === DNS_ALERT && severity === 'critical'))
  if (!incidents.some(blocksChannels)) return targets
  const local = setup.policy.channels.filter(
    ({ name, local: isLocal }) => isLocal && setup.isPresent(name) && !targets.some(({ channel }) => channel === name),
  )
  return [...targets, ...local.map(({ name }) => ({ channel: name, step: 0 }))]
}

/**
 * Returns the highest escalation step reached by any resolved alert in `events`. The caller uses it to send the
 * resolution to the same channels as the firing alert.
 */
function findHighestEscalationStep(
  { listDeliveries }: AlertTransaction,
  receiver: string,
  events: readonly AlertEvent[],
): number {
  let highestStep = 0
  for (const incident of listIncidentIds(events.filter(({ kind }) => kind === 'resolved'))) {
    for (const delivery of listDeliveries({ incident, limit: MAX_DELIVERIES })) {
      if (delivery.receiver === receiver) highestStep = Math.max(highestStep, delivery.step)
    }
  }
  return highestStep
}

/** Records a dead letter for a receiver that no longer has any configured channel. */
function recordMissingChannel(
  tx: AlertTransaction,
  notification: Notification,
  receiver: ReceiverPolicy,
  events: readonly AlertEvent[],
  incidents: readonly Incident[],
): void {
  const channel = receiver.chain.flat()[0] ?? NO_CHANNEL
  const reason = `No channel of the receiver ${receiver.name} is configured.`
  const queuedDelivery = { ...newDelivery(tx, notification, channel, 0, events, incidents), state: 'queued' as const }
  const delivery = tx.rows.insertDelivery(queuedDelivery, events)
  const code = channel === NO_CHANNEL ? 'no-channel' : 'channel-gone'
  if (delivery !== undefined) return moveToDeadLetters(tx, delivery, code, reason)
  addTimelineEntries(
    tx,
    incidents.map(({ id }) => id),
    [{ kind: 'failed', sentence: reason }],
  )
}

const COMPLETED_STATES: readonly (DeliveryState | undefined)[] = ['delivered', 'merged', 'dropped']
const FIRING_EVENT_KINDS: readonly AlertEventKind[] = ['firing', 'escalated', 'reminder']
const ESCALATION_BATCH_SIZE = 50

/** Advances the escalation chains whose next step is due. Returns true if more may be due. */
export function escalateDueNotifications(tx: AlertTransaction): boolean {
  const due = tx.rows.listDueNotifications(tx.nowMs, ESCALATION_BATCH_SIZE)
  for (const { id } of due) reviewNotification(tx, id)
  return due.length === ESCALATION_BATCH_SIZE
}

export function reviewIncidentNotifications(tx: AlertTransaction, incident: number): void {
  for (const { id } of tx.rows.listOpenNotifications(incident)) reviewNotification(tx, id)
}

/**
 * Re-evaluates an open notification. Depending on the state of its deliveries, the notification keeps waiting, is
 * marked as confirmed, escalates to the next step, or is marked as exhausted.
 */
export function reviewNotification(tx: AlertTransaction, id: number): void {
  const notification = tx.rows.notification(id)
  if (notification?.state !== 'open') return
  const { rows, setup, nowMs } = tx
  const receiver = setup.receiver(notification.receiver)
  const events = rows.listNotificationEvents(id)
  const incidents = rows.incidents(listIncidentIds(events))
  const deliveries = rows.listNotificationDeliveries(id)
  const nextStep = nextEscalationStep(receiver, notification.step, setup.isPresent)
  const firingIncidents = stillFiringIncidents(events, applyProblemAcknowledgement(tx, notification, incidents))
  const action = nextEscalationAction({
    notification,
    deliveries,
    nextStep,
    forwardsToWatchdog: setup.forwardsToWatchdog,
    isDeliveredElsewhere:
      receiver !== undefined && wasDeliveredElsewhere(tx, notification, receiver, events, incidents, deliveries),
    awaitsAcknowledgement:
      receiver?.until === 'acknowledged' &&
      firingIncidents.some((incident) => incident.acknowledged === undefined) &&
      !isLeftToRing(tx, receiver, notification),
    isAcknowledged:
      firingIncidents.length > 0 && firingIncidents.every((incident) => incident.acknowledged !== undefined),
    nowMs,
  })
  if (action === 'wait') return clearPastDueTime(tx, notification, nextStep)
  if (action !== 'next-step' || receiver === undefined || nextStep === undefined) {
    return rows.updateNotification(withFinalState(notification, action === 'confirmed' ? 'confirmed' : 'exhausted'))
  }
  escalateToStep(tx, notification, receiver, nextStep, events, incidents)
}

/** The ring of a quiet problem starts its chain anew. It skips programs, so a chain that leads to one must go on. */
function isLeftToRing(tx: AlertTransaction, { chain }: ReceiverPolicy, { group }: Notification): boolean {
  return chain.slice(1).flat().every(tx.setup.isHumanFacing) && isKeptQuiet(tx, findProblemByGroup(tx, group))
}

function escalateToStep(
  tx: AlertTransaction,
  notification: Notification,
  receiver: ReceiverPolicy,
  step: number,
  events: readonly AlertEvent[],
  incidents: readonly Incident[],
): void {
  const { rows, setup, nowMs } = tx
  const { nextStepMs: _, ...rest } = notification
  const followingStep = nextEscalationStep(receiver, step, setup.isPresent)
  const next = {
    ...rest,
    step,
    nextStepMs: followingStep === undefined ? undefined : nowMs + receiver.escalateAfterMs,
  }
  rows.updateNotification(next)
  const targets = listEscalationTargets(receiver, step, step, setup.isPresent)
  const names = formatList(targets.map(({ channel }) => channel))
  const elapsedText = formatDurationText(nowMs - notification.createdMs)
  addTimelineEntries(
    tx,
    incidents.map(({ id }) => id),
    [{ kind: 'failed', sentence: `Not confirmed after ${elapsedText}, so the alert was escalated to ${names}.` }],
  )
  queueDeliveries(tx, next, targets, events, incidents)
}

/**
 * Clears an expired `nextStepMs` if no escalation step is left. Otherwise the notification would be selected as due on
 * every dispatcher iteration.
 */
function clearPastDueTime(
  { rows, nowMs }: AlertTransaction,
  notification: Notification,
  nextStep: number | undefined,
): void {
  if (nextStep !== undefined || notification.nextStepMs === undefined || notification.nextStepMs > nowMs) return
  const { nextStepMs: _, ...rest } = notification
  rows.updateNotification(rest)
}

function withFinalState(notification: Notification, state: 'confirmed' | 'exhausted'): Notification {
  const { nextStepMs: _, ...rest } = notification
  return { ...rest, state }
}

/** Returns the incidents that have a firing event in `events`, except those that are now resolved or muted. */
function stillFiringIncidents(events: readonly AlertEvent[], incidents: readonly Incident[]): readonly Incident[] {
  const firingIds = new Set(
    events.filter(({ kind }) => FIRING_EVENT_KINDS.includes(kind)).map(({ incident }) => incident),
  )
  return incidents.filter(({ id, status, muted }) => firingIds.has(id) && status === 'firing' && muted === undefined)
}

/**
 * Reports whether a channel has already delivered all of `events` for another receiver. Only channels in the current or
 * an earlier escalation step are considered. A delivered resolution covers all events of its incident.
 */
function wasDeliveredElsewhere(
  tx: AlertTransaction,
  notification: Notification,
  receiver: ReceiverPolicy,
  events: readonly AlertEvent[],
  incidents: readonly Incident[],
  deliveries: readonly Delivery[],
): boolean {
  const { rows, setup } = tx
  const wasDelivered = (channel: string, key: string) =>
    COMPLETED_STATES.includes(rows.getChannelDeliveryState(channel, key))
  if (events.length === 0 || deliveries.some(({ state }) => state === 'delivered')) return false
  const queuedChannels = new Set(deliveries.map(({ channel }) => channel))
  const otherTargets = listEscalationTargets(receiver, 0, notification.step, setup.isPresent).filter(
    ({ channel }) => !queuedChannels.has(channel) && !setup.forwardsToWatchdog(channel),
  )
  return otherTargets.some(({ channel }) =>
    incidents.every((incident) => {
      if (incident.status === 'resolved' && wasDelivered(channel, eventKey(incident, 'resolved', 0))) return true
      return events.every(({ incident: id, key }) => id !== incident.id || wasDelivered(channel, key))
    }),
  )
}

/**
 * Queues one delivery per target channel, omitting events that are already queued or delivered on that channel. Returns
 * the number of deliveries that were queued.
 */
function queueDeliveries(
  tx: AlertTransaction,
  notification: Notification,
  targets: readonly EscalationTarget[],
  events: readonly AlertEvent[],
  incidents: readonly Incident[],
): number {
  let queuedCount = 0
  const allEvents = withResolutionEvents(events, incidents)
  for (const { channel, step } of targets) {
    const unsent = events.some(isCall) ? events : eventsStillToSend(tx, channel, allEvents, incidents)
    const toSend = tx.setup.isHumanFacing(channel) ? unsent : unsent.filter((event) => !isOnlyForPeople(event))
    if (toSend.length === 0) continue
    const queuedDelivery = {
      ...newDelivery(tx, notification, channel, step, toSend, incidents),
      state: 'queued' as const,
    }
    const delivery = tx.rows.insertDelivery(queuedDelivery, toSend)
    if (delivery === undefined) continue
    queuedCount += 1
    tx.afterCommit(() => tx.effects.wakeChannel(channel, delivery.priority <= URGENT_PRIORITY))
  }
  return queuedCount
}

function newDelivery(
  { nowMs, setup }: AlertTransaction,
  notification: Notification,
  channel: string,
  step: number,
  events: readonly AlertEvent[],
  incidents: readonly Incident[],
): Omit<Delivery, 'id' | 'state'> {
  const severityById = new Map(incidents.map(({ id, severity }) => [id, severity]))
  const toSend = events.map(({ kind, incident }) => ({
    kind,
    severity: severityById.get(incident) ?? notification.severity,
  }))
  return {
    notification: notification.id,
    channel,
    receiver: notification.receiver,
    step,
    severity: notification.severity,
    priority: events.some(isRing) ? URGENT_PRIORITY : computeDeliveryPriority(toSend, notification.digest),
    createdMs: nowMs,
    dueMs: nowMs,
    expiresMs: nowMs + setup.policy.expireAfterMs,
    attempts: 0,
    plain: false,
    digest: notification.digest,
  }
}

/**
 * Adds a resolution event for each incident that is already resolved and not muted, so that the resolution is not sent
 * again in a separate message.
 */
function withResolutionEvents(events: readonly AlertEvent[], incidents: readonly Incident[]): readonly AlertEvent[] {
  const resolutionEvents = incidents
    .filter(({ status, muted }) => status === 'resolved' && muted === undefined)
    .map((incident) => newAlertEvent(incident, 'resolved', incident.endsMs ?? incident.updatedMs))
  return [...events, ...resolutionEvents.filter(({ key }) => !events.some((event) => event.key === key))]
}

/** Drops the events of incidents whose resolution is already queued or delivered on this channel. */
function eventsStillToSend(
  { rows }: AlertTransaction,
  channel: string,
  events: readonly AlertEvent[],
  incidents: readonly Incident[],
): readonly AlertEvent[] {
  const resolvedIncidents = incidents.filter(({ status }) => status === 'resolved')
  if (resolvedIncidents.length === 0) return events
  const hasResolutionQueued = new Map(
    resolvedIncidents.map((incident) => [
      incident,
      rows.getChannelDeliveryState(channel, eventKey(incident, 'resolved', 0)) !== undefined,
    ]),
  )
  return events.filter((event) => {
    const incident = resolvedIncidents.find(({ id }) => id === event.incident)
    return incident === undefined || isEventRelevant(event, incident, hasResolutionQueued.get(incident) === true)
  })
}

/** Changes to an incident within this time are combined into one edit of its message. */
const EDIT_DELAY_MS = 3_000
/** Edits have no receiver, because they go to every channel that shows a message about the incident. */
const NO_RECEIVER = ''

export const isEdit = ({ receiver }: Delivery) => receiver === NO_RECEIVER

/**
 * Queues an edit of each message that shows the incident, on channels that support editing. The edit covers all
 * incidents in the message, and is skipped if another message about the incident is already queued. If `onlyChannel` is
 * set, only that channel is updated.
 */
export function queueMessageEdits(tx: AlertTransaction, incident: Incident, onlyChannel?: string): void {
  const { rows, setup } = tx
  for (const { name } of setup.policy.channels) {
    const edits = (onlyChannel ?? name) === name && setup.getEditSupport(name)
    const message = edits === false ? undefined : rows.findPostedMessage(name, incident.id)
    if (message === undefined || rows.listQueuedIncidentDeliveries(name, [incident.id], 0, 1).length > 0) continue
    const incidents = rows.incidents(message.incidents)
    if (edits === 'end' && incidents.some(needsAcknowledgement)) continue
    queueUpdate(tx, name, incidents, 'update', 'update')
  }
}

/**
 * Queues a delivery that updates a channel with the current state of `incidents` but reports no new event. The delivery
 * gets the same priority as an event of kind `priorityKind`.
 */
export function queueUpdate(
  tx: AlertTransaction,
  channel: string,
  incidents: readonly Incident[],
  group: string,
  priorityKind: AlertEventKind,
): void {
  const { rows, setup, nowMs } = tx
  const events = incidents.map((incident) => newAlertEvent(incident, 'update', nowMs))
  const severity = highestSeverity(incidents.map((incident) => incident.severity))
  const common = { receiver: NO_RECEIVER, step: 0, severity, digest: false, createdMs: nowMs }
  const notification = rows.insertNotification({ ...common, group, state: 'confirmed' }, events)
  rows.insertDelivery(
    {
      ...common,
      notification: notification.id,
      channel,
      priority: computeDeliveryPriority([{ kind: priorityKind, severity }], false),
      state: 'queued',
      dueMs: nowMs + EDIT_DELAY_MS,
      expiresMs: nowMs + setup.policy.expireAfterMs,
      attempts: 0,
      plain: false,
    },
    events,
  )
  tx.afterCommit(() => tx.effects.wakeChannel(channel, false))
}

function needsAcknowledgement({ status, acknowledged }: Incident): boolean {
  return status === 'firing' && acknowledged === undefined
}

/**
 * Reports whether a message was undeliverable because no channel was configured. Checking the placeholder channel name
 * is not enough, because a real channel may also be called `none`.
 */
export function isNoChannelDeadLetter({ channel, lastError }: Delivery): boolean {
  return channel === NO_CHANNEL && lastError?.code === 'no-channel'
}

/**
 * Turns a delivery into a dead letter, records the reason in the timeline, and lets the next escalation step take over.
 */
export function moveToDeadLetters(tx: AlertTransaction, delivery: Delivery, code: string, sentence: string): void {
  const deadLetter = toDeadLetter(delivery, code, sentence)
  tx.rows.updateDelivery(deadLetter)
  const hasNoChannel = isNoChannelDeadLetter(deadLetter)
  const line = hasNoChannel ? sentence : `Delivery via ${delivery.channel} failed: ${sentence}`
  addTimelineEntries(tx, listIncidentIds(tx.rows.listDeliveryEvents(delivery.id)), [{ kind: 'failed', sentence: line }])
  const { channel } = delivery
  // Raise no alert if no channel is configured. Running without channels is the operator's choice, and `config check`
  // already reports it.
  if (!hasNoChannel) {
    tx.afterCommit(() =>
      tx.effects.observe({
        code: 'dead-letter',
        channel,
        sentence: `A message could not be sent via ${channel} and was added to the list of undelivered messages: ${sentence}`,
      }),
    )
  }
  reviewNotification(tx, delivery.notification)
}
