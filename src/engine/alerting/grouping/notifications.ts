import type { BuiltInAlertName } from '../../../core/alert-catalog/table.ts'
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
  escalationTargetsOf,
  lastImmediateEscalationStep,
  nextEscalationAction,
  nextEscalationStep,
} from '../../../core/alerts/delivery/chain.ts'
import {
  chunkEventsByIncident,
  deliveryPriorityOf,
  incidentsOf,
  isWorthNotifying,
  URGENT_PRIORITY,
} from '../../../core/alerts/delivery/events.ts'
import { toDeadLetter } from '../../../core/alerts/delivery/outcome.ts'
import { eventKey, highestSeverity, markNotified, newAlertEvent } from '../../../core/alerts/incidents/incident.ts'
import type { ReceiverPolicy } from '../../../core/alerts/policy.ts'
import { durationText, list } from '../../../core/phrase.ts'
import { type AlertTransaction, addTimelineEntries } from '../ledger.ts'
import { withProblemAcknowledged } from '../problems/records.ts'

// A notification sends a group of alert events along a receiver's escalation chain. It queues a delivery for each
// channel of the current step, and is re-evaluated whenever a delivery ends or the step times out.

export type NotificationGroup = { readonly receiver: ReceiverPolicy; readonly group: string; readonly digest: boolean }

/** The query limit, which is higher than the number of deliveries that one incident can have. */
const MAX_DELIVERIES = 100
const UPLINK_DOWN: BuiltInAlertName = 'WatchdogUplinkDown'

/** Starts the receiver's escalation chain for a group of events, and marks their incidents as notified. */
export function openNotifications(
  work: AlertTransaction,
  group: NotificationGroup,
  events: readonly AlertEvent[],
  incidents: ReadonlyMap<number, Incident>,
): void {
  for (const chunk of chunkEventsByIncident(events)) {
    const about = incidentsOf(chunk).flatMap((id) => incidents.get(id) ?? [])
    openNotification(work, group, chunk, about)
    for (const incident of about) {
      work.rows.updateIncident(markNotified(incident, work.setup.policy.remindEveryMs, work.nowMs))
    }
  }
}

function openNotification(
  work: AlertTransaction,
  { receiver, group, digest }: NotificationGroup,
  events: readonly AlertEvent[],
  about: readonly Incident[],
): void {
  const { isThere } = work.setup
  const severity = highestSeverity(about.map((incident) => incident.severity))
  const reached = lastImmediateEscalationStep(receiver, severity, reachedStep(work, receiver.name, events))
  const first = escalationTargetsOf(receiver, 0, reached, isThere)
  const step = first.length > 0 ? reached : (nextEscalationStep(receiver, reached, isThere) ?? reached)
  const posts = withLocalChannels(
    work,
    first.length > 0 ? first : escalationTargetsOf(receiver, step, step, isThere),
    about,
  )
  const next = nextEscalationStep(receiver, step, isThere)
  const notification = work.rows.insertNotification(
    {
      receiver: receiver.name,
      group,
      step,
      severity,
      digest,
      createdMs: work.nowMs,
      nextStepMs: next === undefined ? undefined : work.nowMs + receiver.escalateAfterMs,
      state: 'open',
    },
    events,
  )
  if (posts.length === 0) return recordMissingChannel(work, notification, receiver, events, about)
  // If every channel already got these events through another receiver, nothing is queued, so the notification is
  // evaluated right away.
  if (queueDeliveries(work, notification, posts, events, about) === 0) reviewNotification(work, notification.id)
}

/**
 * Adds all channels that work without internet access if the alert reports that the watchdog's own uplink is down,
 * because no other channel can deliver that alert.
 */
function withLocalChannels(
  { setup }: AlertTransaction,
  posts: readonly EscalationTarget[],
  about: readonly Incident[],
): readonly EscalationTarget[] {
  if (!about.some(({ source, labels }) => source === 'own' && labels.alertname === UPLINK_DOWN)) return posts
  const local = setup.policy.channels.filter(
    ({ name, local: isLocal }) => isLocal && setup.isThere(name) && !posts.some(({ channel }) => channel === name),
  )
  return [...posts, ...local.map(({ name }) => ({ channel: name, step: 0 }))]
}

/**
 * Returns the escalation step that the alerts reached while firing, so that the same channels are told about their
 * resolution.
 */
function reachedStep({ listDeliveries }: AlertTransaction, receiver: string, events: readonly AlertEvent[]): number {
  let reached = 0
  for (const incident of incidentsOf(events.filter(({ kind }) => kind === 'resolved'))) {
    for (const delivery of listDeliveries({ incident, limit: MAX_DELIVERIES })) {
      if (delivery.receiver === receiver) reached = Math.max(reached, delivery.step)
    }
  }
  return reached
}

/** Records a dead letter for a receiver that no longer has any configured channel. */
function recordMissingChannel(
  work: AlertTransaction,
  notification: Notification,
  receiver: ReceiverPolicy,
  events: readonly AlertEvent[],
  about: readonly Incident[],
): void {
  const channel = receiver.chain.flat()[0] ?? NO_CHANNEL
  const why = `${NO_CHANNEL_PREFIX} ${receiver.name} is configured.`
  const fresh = { ...newDelivery(work, notification, channel, 0, events, about), state: 'queued' as const }
  const delivery = work.rows.insertDelivery(fresh, events)
  if (delivery !== undefined) return moveToDeadLetters(work, delivery, 'channel-gone', why)
  addTimelineEntries(
    work,
    about.map(({ id }) => id),
    [{ kind: 'failed', sentence: why }],
  )
}

const COMPLETED_STATES: readonly (DeliveryState | undefined)[] = ['delivered', 'merged', 'dropped']
const FIRING_EVENT_KINDS: readonly AlertEventKind[] = ['firing', 'escalated', 'reminder']
const ESCALATION_BATCH_SIZE = 50

/** Advances the escalation chains whose next step is due. Returns true if more may be due. */
export function escalateDueNotifications(work: AlertTransaction): boolean {
  const due = work.rows.dueNotifications(work.nowMs, ESCALATION_BATCH_SIZE)
  for (const { id } of due) reviewNotification(work, id)
  return due.length === ESCALATION_BATCH_SIZE
}

export function reviewNotificationsOf(work: AlertTransaction, incident: number): void {
  for (const { id } of work.rows.openNotificationsOf(incident)) reviewNotification(work, id)
}

/** Decides whether a notification is confirmed, escalates by one step, or has exhausted its chain. */
export function reviewNotification(work: AlertTransaction, id: number): void {
  const notification = work.rows.notification(id)
  if (notification?.state !== 'open') return
  const { rows, setup, nowMs } = work
  const receiver = setup.receiver(notification.receiver)
  const events = rows.notificationEvents(id)
  const about = rows.incidents(incidentsOf(events))
  const deliveries = rows.deliveriesOf(id)
  const nextStep = nextEscalationStep(receiver, notification.step, setup.isThere)
  const begun = stillFiringIncidents(events, withProblemAcknowledged(work, notification, about))
  const move = nextEscalationAction({
    notification,
    deliveries,
    nextStep,
    loops: setup.loops,
    elsewhere: receiver !== undefined && wasDeliveredElsewhere(work, notification, receiver, events, about, deliveries),
    waitsForPerson: receiver?.until === 'acknowledged' && begun.some((each) => each.acknowledged === undefined),
    acknowledged: begun.length > 0 && begun.every((each) => each.acknowledged !== undefined),
    nowMs,
  })
  if (move === 'wait') return clearPastDueTime(work, notification, nextStep)
  if (move !== 'next-step' || receiver === undefined || nextStep === undefined) {
    return rows.updateNotification(withFinalState(notification, move === 'confirmed' ? 'confirmed' : 'exhausted'))
  }
  escalateToStep(work, notification, receiver, nextStep, events, about)
}

function escalateToStep(
  work: AlertTransaction,
  notification: Notification,
  receiver: ReceiverPolicy,
  step: number,
  events: readonly AlertEvent[],
  about: readonly Incident[],
): void {
  const { rows, setup, nowMs } = work
  const { nextStepMs: _, ...rest } = notification
  const further = nextEscalationStep(receiver, step, setup.isThere)
  const next = {
    ...rest,
    step,
    nextStepMs: further === undefined ? undefined : nowMs + receiver.escalateAfterMs,
  }
  rows.updateNotification(next)
  const posts = escalationTargetsOf(receiver, step, step, setup.isThere)
  const names = list(posts.map(({ channel }) => channel))
  const waited = durationText(nowMs - notification.createdMs)
  addTimelineEntries(
    work,
    about.map(({ id }) => id),
    [{ kind: 'failed', sentence: `Not confirmed after ${waited}, so the alert was escalated to ${names}.` }],
  )
  queueDeliveries(work, next, posts, events, about)
}

/** Clears a past due time if no step is left, so that the notification is not selected as due forever. */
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

/** Returns the incidents that these events report as firing, and that are still firing and not muted. */
function stillFiringIncidents(events: readonly AlertEvent[], about: readonly Incident[]): readonly Incident[] {
  const begun = new Set(events.filter(({ kind }) => FIRING_EVENT_KINDS.includes(kind)).map(({ incident }) => incident))
  return about.filter(({ id, status, muted }) => begun.has(id) && status === 'firing' && muted === undefined)
}

/**
 * Reports whether a channel in the escalation steps reached so far has already delivered all these events for another
 * receiver. Delivering the resolution of an incident counts as delivering all its events.
 */
function wasDeliveredElsewhere(
  work: AlertTransaction,
  notification: Notification,
  receiver: ReceiverPolicy,
  events: readonly AlertEvent[],
  about: readonly Incident[],
  deliveries: readonly Delivery[],
): boolean {
  const { rows, setup } = work
  const has = (channel: string, key: string) => COMPLETED_STATES.includes(rows.keyOn(channel, key))
  if (events.length === 0 || deliveries.some(({ state }) => state === 'delivered')) return false
  const own = new Set(deliveries.map(({ channel }) => channel))
  const others = escalationTargetsOf(receiver, 0, notification.step, setup.isThere).filter(
    ({ channel }) => !own.has(channel) && !setup.loops(channel),
  )
  return others.some(({ channel }) =>
    about.every((incident) => {
      if (incident.status === 'resolved' && has(channel, eventKey(incident, 'resolved', 0))) return true
      return events.every(({ incident: id, key }) => id !== incident.id || has(channel, key))
    }),
  )
}

/**
 * Queues one delivery per channel, without the events that the channel already has. Returns the number of deliveries.
 */
function queueDeliveries(
  work: AlertTransaction,
  notification: Notification,
  posts: readonly EscalationTarget[],
  events: readonly AlertEvent[],
  about: readonly Incident[],
): number {
  let made = 0
  const all = withResolutions(events, about)
  for (const { channel, step } of posts) {
    const toSend = eventsStillToSend(work, channel, all, about)
    if (toSend.length === 0) continue
    const fresh = { ...newDelivery(work, notification, channel, step, toSend, about), state: 'queued' as const }
    const delivery = work.rows.insertDelivery(fresh, toSend)
    if (delivery === undefined) continue
    made += 1
    work.after(() => work.effects.wakeChannel(channel, delivery.priority <= URGENT_PRIORITY))
  }
  return made
}

function newDelivery(
  { nowMs, setup }: AlertTransaction,
  notification: Notification,
  channel: string,
  step: number,
  events: readonly AlertEvent[],
  about: readonly Incident[],
): Omit<Delivery, 'id' | 'state'> {
  const severityOf = new Map(about.map(({ id, severity }) => [id, severity]))
  const toSend = events.map(({ kind, incident }) => ({
    kind,
    severity: severityOf.get(incident) ?? notification.severity,
  }))
  return {
    notification: notification.id,
    channel,
    receiver: notification.receiver,
    step,
    severity: notification.severity,
    priority: deliveryPriorityOf(toSend, notification.digest),
    createdMs: nowMs,
    dueMs: nowMs,
    expiresMs: nowMs + setup.policy.expireAfterMs,
    attempts: 0,
    plain: false,
    digest: notification.digest,
  }
}

/** Adds the resolutions of incidents that have already ended, so that they are not sent again in a separate message. */
function withResolutions(events: readonly AlertEvent[], about: readonly Incident[]): readonly AlertEvent[] {
  const ends = about
    .filter(({ status, muted }) => status === 'resolved' && muted === undefined)
    .map((incident) => newAlertEvent(incident, 'resolved', incident.endsMs ?? incident.updatedMs))
  return [...events, ...ends.filter(({ key }) => !events.some((event) => event.key === key))]
}

/** Drops the events of incidents whose resolution is already queued or delivered on this channel. */
function eventsStillToSend(
  { rows }: AlertTransaction,
  channel: string,
  events: readonly AlertEvent[],
  about: readonly Incident[],
): readonly AlertEvent[] {
  const over = about.filter(({ status }) => status === 'resolved')
  if (over.length === 0) return events
  const ended = new Map(
    over.map((incident) => [incident, rows.keyOn(channel, eventKey(incident, 'resolved', 0)) !== undefined]),
  )
  return events.filter((event) => {
    const incident = over.find(({ id }) => id === event.incident)
    return incident === undefined || isWorthNotifying(event, incident, ended.get(incident) === true)
  })
}

/** Changes to an incident within this time are combined into one edit of its message. */
const EDIT_DELAY_MS = 3_000
/** Edits have no receiver, because they go to every channel that shows a message about the incident. */
const NO_RECEIVER = ''

/**
 * Queues an edit of each message that shows an incident, on channels that support editing. The edit covers all
 * incidents of the message, and is skipped if a queued message will cover it. `only` limits this to one channel.
 */
export function queueMessageEdits(work: AlertTransaction, incident: Incident, only?: string): void {
  const { rows, setup } = work
  for (const { name } of setup.policy.channels) {
    const edits = (only ?? name) === name && setup.edits(name)
    const shown = edits === false ? undefined : rows.messageOf(name, incident.id)
    if (shown === undefined || rows.queuedAbout(name, [incident.id], 0, 1).length > 0) continue
    const all = rows.incidents(shown.incidents)
    if (edits === 'end' && all.some(needsAcknowledgement)) continue
    queueUpdate(work, name, all, 'update', 'update')
  }
}

/**
 * Queues a delivery that only brings a channel up to date. The delivery gets the same priority as an event of kind
 * `like`.
 */
export function queueUpdate(
  work: AlertTransaction,
  channel: string,
  about: readonly Incident[],
  group: string,
  like: AlertEventKind,
): void {
  const { rows, setup, nowMs } = work
  const events = about.map((each) => newAlertEvent(each, 'update', nowMs))
  const severity = highestSeverity(about.map((each) => each.severity))
  const common = { receiver: NO_RECEIVER, step: 0, severity, digest: false, createdMs: nowMs }
  const notification = rows.insertNotification({ ...common, group, state: 'confirmed' }, events)
  rows.insertDelivery(
    {
      ...common,
      notification: notification.id,
      channel,
      priority: deliveryPriorityOf([{ kind: like, severity }], false),
      state: 'queued',
      dueMs: nowMs + EDIT_DELAY_MS,
      expiresMs: nowMs + setup.policy.expireAfterMs,
      attempts: 0,
      plain: false,
    },
    events,
  )
  work.after(() => work.effects.wakeChannel(channel, false))
}

function needsAcknowledgement({ status, acknowledged }: Incident): boolean {
  return status === 'firing' && acknowledged === undefined
}

/** The placeholder channel name that is used if no channel is configured. */
export const NO_CHANNEL = 'none'
/** Stored dead letters are recognized by this text, so it must not change. */
const NO_CHANNEL_PREFIX = 'No channel of the receiver'

/**
 * Reports whether a message was undeliverable because no channel was configured. Checking the placeholder channel name
 * is not enough, because a real channel may also be called `none`.
 */
export function hadNoChannel({ channel, lastError }: Delivery): boolean {
  return channel === NO_CHANNEL && lastError?.sentence.startsWith(NO_CHANNEL_PREFIX) === true
}

/**
 * Turns a delivery into a dead letter, records the reason in the timeline, and lets the next escalation step take over.
 */
export function moveToDeadLetters(work: AlertTransaction, delivery: Delivery, code: string, sentence: string): void {
  const letter = toDeadLetter(delivery, code, sentence)
  work.rows.updateDelivery(letter)
  const isNobodys = hadNoChannel(letter)
  const line = isNobodys ? sentence : `Delivery via ${delivery.channel} failed: ${sentence}`
  addTimelineEntries(work, incidentsOf(work.rows.deliveryEvents(delivery.id)), [{ kind: 'failed', sentence: line }])
  const { channel } = delivery
  // No alert is raised if the delivery failed because no channel is configured, since that is the operator's choice and
  // `config check` reports it.
  if (!isNobodys) {
    work.after(() =>
      work.effects.observe({
        code: 'dead-letter',
        channel,
        sentence: `A message could not be delivered via ${channel} and was moved to the dead-letter queue: ${sentence}`,
      }),
    )
  }
  reviewNotification(work, delivery.notification)
}
