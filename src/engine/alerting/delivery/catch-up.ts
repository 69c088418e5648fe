import type { AlertRecord } from '../../../core/alert-catalog/built-in-types.ts'
import { type AlertNames, isAlert, toRecordKey } from '../../../core/alert-catalog/names.ts'
import { severityRank } from '../../../core/alert-catalog/severity.ts'
import { joinAlertText } from '../../../core/alert-catalog/text.ts'
import type { AlertEvent, Delivery, Incident } from '../../../core/alert-catalog/types.ts'
import type { ProblemContent } from '../../../core/alerts/delivery/compose.ts'
import { hasOnlyUpdateEvents, listIncidentIds } from '../../../core/alerts/delivery/events.ts'
import { formatUtcTime } from '../../../core/problems/dry-run.ts'
import { splitTitle, stripTitlePrefix } from '../../../core/problems/format.ts'
import { toProblemAlert } from '../../../core/problems/grouping/alerts.ts'
import { getChannelRecord, type ProblemRecord } from '../../../core/problems/grouping/record.ts'
import { asOutage, getBeginMs, isOutage } from '../../../core/problems/grouping/types.ts'
import type { Loudness } from '../../../core/problems/loudness/rules.ts'
import { listNeeds } from '../../../core/problems/loudness/status.ts'
import type { Site } from '../../../core/problems/types.ts'
import { findClockStep, measureSinceMs } from '../../../core/queries/clock-step.ts'
import { getRoundState } from '../../../core/state/initial.ts'
import { listAlertRecords } from '../../../core/state/rows.ts'
import { elapsedMs } from '../../../core/time.ts'
import { formatWords, joinWords, type Words } from '../../../core/words.ts'
import {
  buildNextProblemMessage,
  findMessageHold,
  isCutAnnouncement,
  loadProblemMembers,
  loadSituation,
  type SentProblemMessage,
} from '../problems/messages.ts'
import { findProblemByGroup, listProblemRecords } from '../problems/records.ts'
import type { AlertTransaction } from '../transaction-runner.ts'

// After a channel could not be reached, its queue holds messages about things that are already over. This file combines
// them into one account. Whatever still goes on keeps its own message, which can be updated and acknowledged.

/** Something that has ended, and whose message is still queued. */
type Story = Pick<ProblemContent, 'title' | 'status' | 'severity' | 'planned' | 'startsMs' | 'endsMs'> & {
  readonly lines: readonly Words[]
  readonly delivery: Delivery
  readonly events: readonly AlertEvent[]
  readonly incident: Incident
  /** Set if the story is a problem and not a single alert. */
  readonly problem?: SentProblemMessage
  /** The reason for the loudness that the problem's own message would have had. */
  readonly reason?: Loudness['reason']
}

/** `lead` is the most important of `stories`, and gives the account its title. */
export type CatchUp = { readonly lead: Story; readonly lines: readonly Words[]; readonly stories: readonly Story[] }

const CONNECTION_ALERTS: AlertNames = [
  'WatchdogSelfIsolated',
  'WatchdogDnsFailing',
  'WatchdogUplinkDown',
  'WatchdogChannelFailing',
]
/** Messages are combined only if one of them has waited this long. */
const MIN_WAIT_MS = 60_000
const MAX_FIRST_PROBE_WAIT_MS = 30_000
const MAX_SUMMARY_WAIT_MS = 3 * 60_000
const NETWORK_RETRY_MS = 10 * 60_000
const MAX_DELIVERIES = 50
/** Pushover takes 1,024 characters. What does not fit goes into the next account. */
const MAX_CHARACTERS = 900
const CHARACTERS_PER_TIME = 30

/** Returns the account that includes `delivery`, or undefined if that should be sent by itself. */
export function findCatchUp(tx: AlertTransaction, delivery: Delivery): CatchUp | undefined {
  const { setup } = tx
  const stories = setup.site !== undefined && setup.isHumanFacing(delivery.channel) ? listStories(tx, delivery) : []
  const backlog = stories.length === 0 ? [] : listBacklog(tx, delivery.channel)
  if (backlog.length === 0) return undefined
  for (const story of backlog.flatMap((other) => listStories(tx, other))) {
    const isNew = !stories.some(({ incident }) => incident.id === story.incident.id)
    if (isNew && countCharacters([...stories, story]) <= MAX_CHARACTERS) stories.push(story)
  }
  const [lead, ...others] = stories.toSorted((a, b) => rank(b) - rank(a) || a.startsMs - b.startsMs)
  if (lead === undefined || others.length === 0) return undefined
  const formatTime = setup.site?.().formatTime ?? formatUtcTime
  const otherLines = others
    .toSorted((a, b) => a.startsMs - b.startsMs)
    .flatMap(({ title, lines, startsMs, endsMs = startsMs }) => [`${title} (${formatTime(endsMs)}).`, ...lines])
  return { lead, stories, lines: [...lead.lines, 'Also while messages were delayed:', ...otherLines].filter(Boolean) }
}

/**
 * Reports whether a delayed message about the watchdog's connection should wait a moment longer. When the connection
 * returns, its alerts end one after another, and each would otherwise be posted although it is no longer true.
 */
export function isAwaitingConnectionAlerts(tx: AlertTransaction, { id, channel }: Delivery): boolean {
  const site = tx.setup.isHumanFacing(channel) ? tx.setup.site?.() : undefined
  const isEnding = ({ overSince, flapping }: AlertRecord) => overSince !== undefined && flapping !== true
  if (site === undefined) return false
  const alerts = listAlertRecords(site.state.alerts).filter(
    ({ name, state }) => isAlert(name, ...CONNECTION_ALERTS) && state === 'firing',
  )
  if (alerts.length === 0) return false
  // Some of these alerts begin to end only when a summary that is still awaited has been delivered.
  const isSummaryAwaited = () => listProblemRecords(tx).some((record) => isAwaitingOutcome(tx, record, channel))
  const incidents = tx.rows.incidents(listIncidentIds(tx.rows.listDeliveryEvents(id)))
  if (!incidents.every(isAboutConnection) || listBacklog(tx, channel).length === 0) return false
  return alerts.some(isEnding) || isSummaryAwaited()
}

const isAboutConnection = ({ source, labels }: Incident) =>
  source === 'own' && isAlert(labels.alertname, ...CONNECTION_ALERTS)

/** A warning about the connection that could not leave at first is about an outage that its own delivery has ended. */
export function isOutdatedByDelivery({ nowMs }: AlertTransaction, delivery: Delivery, incident: Incident): boolean {
  const wasHeldUp = delivery.lastError !== undefined || nowMs - delivery.createdMs >= MIN_WAIT_MS
  return wasHeldUp && incident.severity === 'warning' && isAboutConnection(incident)
}

/**
 * Reports whether a quiet message about a reboot, or a delayed one about a failed host, should wait a moment longer. After a start, the host may be
 * back without the watchdog knowing it. If it is back and the channel has heard nothing yet, the summary says it all.
 */
export function isAwaitingOutcome(
  tx: AlertTransaction,
  record: ProblemRecord,
  channel: string,
  mayWait = false,
): boolean {
  const { cause, ending, goneMs } = record
  if (!isOutage(cause) || ending !== undefined) return false
  const site = tx.setup.site?.()
  if (site === undefined) return false
  const { state } = site
  const { hosts = [] } = cause
  // Until the first round begins, even a new message only has the state from before the stop, however long ago that was.
  if (hosts.some((host) => state.liveHosts[host] === undefined)) return isAwaitingProbes(site)
  const isDelayed = listBacklog(tx, channel).length > 0
  const isQuietReboot = cause.bootedMs !== undefined && mayWait
  if (!isDelayed && !isQuietReboot) return false
  if (hosts.some((host) => Object.keys(state.liveHosts[host]?.latest ?? {}).length === 0)) return isAwaitingProbes(site)
  if (goneMs === undefined || measureSinceMs(site, goneMs) >= MAX_SUMMARY_WAIT_MS) return false
  if ((getChannelRecord(record, channel)?.postedMs ?? 0) > 0) return false
  // A host that keeps failing may take the connection down again before there is a summary.
  const isBack = (host: string) =>
    (cause.bootedMs !== undefined || state.liveHosts[host]?.verdict === 'up') &&
    state.hosts[host]?.outage?.relapsedAt === undefined
  // A guest that became overdue while no message could leave may be seconds from its first sign of life.
  const hasJustReturned = isDelayed && measureSinceMs(site, goneMs) < MIN_WAIT_MS
  const isNeeded = listNeeds(loadSituation(tx, record)).some(({ kind }) => kind !== 'overdue' || !hasJustReturned)
  return (hosts.length > 0 || cause.origin === 'network') && hosts.every(isBack) && !isNeeded
}

/** There are no probe results just after a start, or after a step of the clock has discarded them. */
function isAwaitingProbes({ state, now }: Site): boolean {
  const step = findClockStep(state, now)
  const sinceStepMs = step === undefined ? Number.POSITIVE_INFINITY : now.wallMs - step.fromMs - step.byMs
  return Math.min(elapsedMs(getRoundState(state).startedAt, now), sinceStepMs) < MAX_FIRST_PROBE_WAIT_MS
}

/**
 * Reports whether a message about the loss of the network should wait for the probes. If its channel is cut off too, it
 * would otherwise ring in the seconds between the return of the network and the next round. It is still tried in
 * the last minute of each `NETWORK_RETRY_MS`, in case only the channel has come back.
 */
export function isAwaitingNetwork(tx: AlertTransaction, { cause }: ProblemRecord, channel: string): boolean {
  const site = asOutage(cause)?.origin === 'network' ? tx.setup.site?.() : undefined
  if (site === undefined || getRoundState(site.state).isolatedSince === undefined) return false
  const attempts = tx.rows.listQueuedDeliveries(channel, MAX_DELIVERIES).reduce((sum, each) => sum + each.attempts, 0)
  return attempts > 1 && (tx.nowMs - cause.sinceMs) % NETWORK_RETRY_MS < NETWORK_RETRY_MS - MIN_WAIT_MS
}

/** A drill that has failed for lack of an internet connection is repeated once that is back. Its message waits for that. */
export function isAwaitingRepeatedDrill(
  { setup }: AlertTransaction,
  { cause }: ProblemRecord,
  channel: string,
): boolean {
  if (!isAlert(cause.labels?.alertname, 'WatchdogDrillFailed') || setup.channel(channel)?.local) return false
  return setup.site?.().state.alerts[toRecordKey('WatchdogUplinkDown')]?.state === 'firing'
}

/** Returns a channel's queued deliveries, if they have been held up. */
function listBacklog({ rows, nowMs }: AlertTransaction, channel: string): readonly Delivery[] {
  const queued = rows.listQueuedDeliveries(channel, MAX_DELIVERIES)
  return queued.some(({ createdMs }) => nowMs - createdMs >= MIN_WAIT_MS) ? queued : []
}

/** Notices of trouble come first, then failures that have ended, and then the rest. */
function rank({ status, severity, problem, planned }: Story): number {
  return (status !== 'resolved' ? severityRank(severity) : 0) + (problem !== undefined && !planned ? 0.5 : 0)
}

function countCharacters(stories: readonly Story[]): number {
  return stories.reduce(
    (sum, { title, lines }) => sum + formatWords(joinWords([title, ...lines])).length + CHARACTERS_PER_TIME,
    0,
  )
}

/** Returns the stories of a delivery, or none if anything in it still goes on. */
function listStories(tx: AlertTransaction, delivery: Delivery): Story[] {
  const events = tx.rows.listDeliveryEvents(delivery.id)
  if (delivery.digest || delivery.progress !== undefined || hasOnlyUpdateEvents(events)) return []
  const record = findProblemByGroup(tx, tx.rows.notification(delivery.notification)?.group)
  return record === undefined
    ? listAlertStories(tx, delivery, events)
    : listProblemStories(tx, delivery, events, record)
}

function listProblemStories(
  tx: AlertTransaction,
  delivery: Delivery,
  events: readonly AlertEvent[],
  record: ProblemRecord,
): Story[] {
  if (record.ending === undefined) return []
  const members = loadProblemMembers(tx, record)
  const message = buildNextProblemMessage(tx, record, members, delivery.channel, events)
  const incident = members[0]?.incident
  if (!message || !incident || findMessageHold(tx, record, delivery.channel, message)) return []
  const { text, sendOptions } = message
  if (sendOptions.how !== 'post' || sendOptions.ref !== undefined) return []
  const times = { startsMs: getBeginMs(record.cause), endsMs: record.ending.overMs }
  return [{ ...text, ...times, delivery, events, incident, problem: { ...sendOptions, key: record.key } }]
}

/** An alert whose message has already been posted is not a story, because that message is edited. */
function listAlertStories(tx: AlertTransaction, delivery: Delivery, allEvents: readonly AlertEvent[]): Story[] {
  const incidents = tx.rows.incidents(listIncidentIds(allEvents))
  const isStory = ({ id, source, status }: Incident) =>
    source === 'own' && status !== 'firing' && tx.rows.findPostedMessage(delivery.channel, id) === undefined
  if (!incidents.every(isStory) || incidents.some(isCutAnnouncement)) return []
  return incidents.map((incident) => {
    const events = allEvents.filter((event) => event.incident === incident.id)
    return { ...incident, ...describeOwnAlert(tx, incident), planned: false, delivery, events, incident }
  })
}

/** Words one of the watchdog's own alerts in the style of a problem. */
export function describeOwnAlert({ setup }: AlertTransaction, incident: Incident) {
  const { summary, text } = toProblemAlert(incident, setup.site?.())
  const joined = joinAlertText(text)
  const description = formatWords(joined)
  // The title of an ending says how the alert ended, because its summary is no longer true.
  const ending = incident.status === 'resolved' ? splitTitle(description) : undefined
  const title = ending?.title ?? summary
  const lines =
    title === summary ? [stripTitlePrefix(joined, summary)] : [...(ending?.lines ?? []), `Earlier: ${summary}.`]
  return { title, description, lines }
}
