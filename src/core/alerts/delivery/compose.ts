import type { AlertEventKind, Delivery, Incident, TimelineEntry, TimelineKind } from '../../alert-catalog/types.ts'
import { spell } from '../../phrase.ts'
import { descriptionOf, loudest, summaryOf } from '../incidents/incident.ts'
import type { Message, MessageAlert } from '../message.ts'

/** One incident in a message, and what happened to it. */
export type NotifiedIncident = {
  readonly incident: Incident
  readonly event: AlertEventKind
  /** The newest lines of its story, oldest first. */
  readonly story: readonly TimelineEntry[]
  readonly folded: number
  /** Of a message for a channel that keeps alerts as states. */
  readonly state?: MessageAlert['state']
}

export type Speaker = {
  readonly sender: string
  readonly timeZone?: string
  /** Where the project's own pages are to be read, in place of their path within it. */
  readonly runbookUrl?: string
  /** The base address of the watchdog's page. */
  readonly pageUrl?: string
}

/** Lines of a story that a message shows. That it was sent, and where, is of no use to who reads it. */
const SHOWN: readonly TimelineKind[] = ['changed', 'escalated', 'note', 'acknowledged']
const MAX_LINES = 5
const MAX_NAMED = 2

/** The message of a delivery, about incidents as they are now. There is at least one. */
export function compose(
  delivery: Pick<Delivery, 'id' | 'createdMs' | 'digest'>,
  shown: readonly NotifiedIncident[],
  { thread, late }: { readonly thread: string; readonly late: string | undefined },
  { sender, timeZone, runbookUrl, pageUrl }: Speaker,
): Message {
  const alerts = shown.map((each) => ({ ...alertOf(each, runbookUrl), pageUrl: cardUrl(each.incident, pageUrl) }))
  const firing = alerts.filter(({ status }) => status === 'firing')
  return {
    key: `d-${delivery.id}-${Math.round(delivery.createdMs).toString(36)}`,
    thread,
    kind: delivery.digest ? 'digest' : 'alerts',
    status: statusOf(alerts),
    severity: loudest((firing.length > 0 ? firing : alerts).map(({ severity }) => severity)),
    title: titleOf(alerts),
    alerts,
    late,
    createdMs: delivery.createdMs,
    sender,
    timeZone,
  }
}

/** The same for all messages about an incident. */
export function threadOf({ fingerprint, startsMs }: Pick<Incident, 'fingerprint' | 'startsMs'>): string {
  return `i-${fingerprint.replace(/[^0-9a-zA-Z]/g, '-')}-${Math.abs(Math.round(startsMs)).toString(36)}`
}

/** An alert that could not be stored has no number and no card: the overview says what is wrong. */
function cardUrl({ id }: Incident, base: string | undefined): string | undefined {
  if (base === undefined) return undefined
  return id > 0 ? `${base}/#/alerts/${id}` : `${base}/`
}

/** The path of the page that says what to do about alerts of ours. */
const OWN_RUNBOOK = 'docs/runbook.md'

function alertOf({ incident, event, story, folded, state }: NotifiedIncident, base: string | undefined): MessageAlert {
  const { labels, annotations, link, acknowledged, endsMs } = incident
  const given = annotations.runbook_url ?? annotations.runbook
  const own = base !== undefined && given?.startsWith(OWN_RUNBOOK) === true
  const runbookUrl = own ? `${base}${given.slice(OWN_RUNBOOK.length)}` : given
  return {
    incident: incident.id,
    fingerprint: incident.fingerprint,
    event: incident.status === 'resolved' ? 'resolved' : event,
    status: incident.status,
    severity: incident.severity,
    summary: summaryOf(incident),
    description: descriptionOf(incident),
    labels,
    annotations,
    startsMs: incident.startsMs,
    endsMs,
    runbookUrl,
    link,
    acknowledgedBy: acknowledged?.by,
    timeline: story
      .filter(({ kind }) => SHOWN.includes(kind))
      .slice(-MAX_LINES)
      .map(({ atMs, sentence }) => ({ atMs, sentence })),
    folded,
    state,
  }
}

function statusOf(alerts: readonly MessageAlert[]): Message['status'] {
  if (alerts.some(({ status }) => status === 'firing')) return 'firing'
  return alerts.some(({ status }) => status === 'resolved') ? 'resolved' : 'notice'
}

/** `pve3 is down`, or `5 alerts (2 resolved): pve3 is down, pve4 is down and 3 more`. */
function titleOf(alerts: readonly MessageAlert[]): string {
  const [only, ...others] = alerts
  if (only === undefined) return 'nothing'
  if (others.length === 0) return only.summary
  const resolved = alerts.filter(({ status }) => status === 'resolved').length
  const ended = resolved > 0 && resolved < alerts.length ? ` (${resolved} resolved)` : ''
  const named = alerts.slice(0, MAX_NAMED).map(({ summary }) => summary)
  const more = alerts.length - named.length
  const list = more === 0 ? named.join(' and ') : `${named.join(', ')} and ${more} more`
  return `${alerts.length} alerts${ended}: ${list}`
}

const LATE_MS = 300_000

/** A sentence where a message comes much later than it was made: `Delivered 3 h late: the connection failed.` */
export function lateSentence(
  { createdMs, lastError }: Pick<Delivery, 'createdMs' | 'lastError'>,
  nowMs: number,
): string | undefined {
  const lateMs = nowMs - createdMs
  if (lateMs < LATE_MS) return undefined
  const why = lastError?.sentence.replace(/\.$/, '') ?? 'it was waiting in the queue'
  return `Delivered ${spell(Math.round(lateMs / 60_000) * 60_000)} late: ${why}.`
}

const CANARY_TITLES = {
  drill: 'Drill: testing alert delivery; no action is needed',
  test: 'Test message: somebody is testing this channel',
} as const

/** The message of a drill or a test: it holds no alert. `id`: letters and digits; the same is never used twice. */
export function canaryMessage(
  kind: 'drill' | 'test',
  id: string,
  { sender, timeZone }: Speaker,
  nowMs: number,
): Message {
  return {
    key: `${kind}-${id}`,
    thread: kind,
    kind,
    status: 'notice',
    severity: 'info',
    title: CANARY_TITLES[kind],
    alerts: [],
    createdMs: nowMs,
    sender,
    timeZone,
  }
}
