import { highestSeverity, isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import type { AlertEventKind, Delivery, Incident, TimelineEntry, TimelineKind } from '../../alert-catalog/types.ts'
import { formatDurationText, formatShortList } from '../../format.ts'
import { getAlertDescription, getAlertSummary } from '../incidents/incident.ts'
import type { Message, MessageAlert } from '../message.ts'

/** An incident in a message, together with the event that is being reported. */
export type NotifiedIncident = {
  readonly incident: Incident
  readonly event: AlertEventKind
  /** The most recent timeline entries, oldest first. */
  readonly timeline: readonly TimelineEntry[]
  readonly inhibitedCount: number
  /**
   * How to present the alert to channels that track alert state, such as Alertmanager. Undefined for other channels.
   */
  readonly state?: MessageAlert['state']
  readonly problem?: MessageAlert['problem']
}

export type SenderInfo = {
  readonly sender: string
  readonly timeZone?: string
  /** The URL of the runbook. It replaces `docs/runbook.md` in the runbook links of built-in alerts. */
  readonly runbookUrl?: string
  /** The base URL of the watchdog's web interface. */
  readonly pageUrl?: string
}

/**
 * The kinds of timeline entry that are shown in a message. Entries about message delivery are omitted, because they are
 * of no use to the recipient.
 */
const SHOWN_TIMELINE_KINDS: readonly TimelineKind[] = ['changed', 'escalated', 'note', 'acknowledged']
const MAX_TIMELINE_LINES = 5
const MAX_ALERTS_IN_TITLE = 2

/** Builds the message for a delivery from the current state of its incidents. There must be at least one incident. */
export function composeAlertMessage(
  delivery: Pick<Delivery, 'id' | 'createdMs' | 'digest'>,
  incidents: readonly NotifiedIncident[],
  { thread, delayNotice }: { readonly thread: string; readonly delayNotice: string | undefined },
  { sender, timeZone, runbookUrl, pageUrl }: SenderInfo,
): Message {
  const runbook = runbookUrl ?? (pageUrl === undefined ? undefined : `${pageUrl}/runbook`)
  const alerts = incidents.map((entry) => ({
    ...toMessageAlert(entry, runbook),
    pageUrl: alertPageUrl(entry.incident, pageUrl),
  }))
  const firing = alerts.filter(({ status }) => status === 'firing')
  return {
    key: `d-${delivery.id}-${Math.round(delivery.createdMs).toString(36)}`,
    thread,
    kind: delivery.digest ? 'digest' : 'alerts',
    status: computeMessageStatus(alerts),
    severity: highestSeverity((firing.length > 0 ? firing : alerts).map(({ severity }) => severity)),
    title: formatMessageTitle(alerts),
    alerts,
    late: delayNotice,
    createdMs: delivery.createdMs,
    sender,
    timeZone,
  }
}

/** The content of a message about a problem. A problem is a group of alerts that have the same root cause. */
export type ProblemContent = Pick<MessageAlert, 'status' | 'severity' | 'startsMs' | 'endsMs' | 'acknowledgedBy'> &
  Pick<Message, 'title' | 'thread' | 'late' | 'isSilent'> & {
    readonly lines: readonly string[]
    readonly planned: boolean
    readonly isReminder: boolean
    readonly nowMs: number
  }

/**
 * Builds the message about a problem (a group of related alerts). The message is structured like a single alert, and
 * links to the detail page and the runbook of `leadIncident`.
 */
export function composeProblemMessage(
  delivery: Pick<Delivery, 'id' | 'createdMs'>,
  leadIncident: Incident,
  { title, lines, thread, late: delayNotice, isReminder, nowMs, ...content }: ProblemContent,
  sender: SenderInfo,
): Message {
  const { status, severity, planned, startsMs, endsMs, acknowledgedBy } = content
  const entry = { incident: leadIncident, event: 'firing', timeline: [], inhibitedCount: 0 } as const
  const message = composeAlertMessage({ ...delivery, digest: false }, [entry], { thread, delayNotice }, sender)
  const alerts = message.alerts.map(
    (alert): MessageAlert => ({
      ...alert,
      ...{ status, severity, planned, startsMs, endsMs, acknowledgedBy },
      event: isReminder ? 'reminder' : status,
      summary: title,
      description: lines.join(' '),
      problem: { lines, asOfMs: nowMs },
      labels: { alertname: leadIncident.labels.alertname ?? '' },
      runbookUrl: status === 'firing' && !planned ? alert.runbookUrl : undefined,
    }),
  )
  return { ...message, status, severity, planned, title, alerts, isSilent: content.isSilent }
}

/** Returns the thread ID that all messages about an incident share. */
export function buildThreadId({ fingerprint, startsMs }: Pick<Incident, 'fingerprint' | 'startsMs'>): string {
  return `i-${fingerprint.replace(/[^0-9a-zA-Z]/g, '-')}-${Math.abs(Math.round(startsMs)).toString(36)}`
}

/**
 * Returns the URL of the alert in the web interface. An alert that could not be stored has no ID and no detail page, so
 * the URL of the overview page is returned instead.
 */
function alertPageUrl({ id }: Incident, baseUrl: string | undefined): string | undefined {
  if (baseUrl === undefined) return undefined
  return id > 0 ? `${baseUrl}/#/alerts/${id}` : `${baseUrl}/`
}

/** The relative path of the runbook for built-in alerts. */
export const BUILT_IN_RUNBOOK_PATH = 'docs/runbook.md'

function toMessageAlert(
  { incident, event, timeline, inhibitedCount, state, problem }: NotifiedIncident,
  baseUrl: string | undefined,
): MessageAlert {
  const { labels, annotations, link, acknowledged, endsMs } = incident
  const annotatedUrl = annotations.runbook_url ?? annotations.runbook
  const isBuiltIn = baseUrl !== undefined && annotatedUrl?.startsWith(BUILT_IN_RUNBOOK_PATH) === true
  const runbookUrl = isBuiltIn ? `${baseUrl}${annotatedUrl.slice(BUILT_IN_RUNBOOK_PATH.length)}` : annotatedUrl
  return {
    incident: incident.id,
    fingerprint: incident.fingerprint,
    event: incident.status === 'resolved' ? 'resolved' : event,
    status: incident.status,
    severity: incident.severity,
    summary: getAlertSummary(incident),
    description: getAlertDescription(incident),
    labels,
    annotations,
    startsMs: incident.startsMs,
    endsMs,
    runbookUrl,
    link,
    acknowledgedBy: acknowledged?.by,
    timeline: timeline
      .filter(({ kind }) => SHOWN_TIMELINE_KINDS.includes(kind))
      .slice(-MAX_TIMELINE_LINES)
      .map(({ atMs, sentence }) => ({ atMs, sentence })),
    folded: inhibitedCount,
    state,
    problem,
  }
}

function computeMessageStatus(alerts: readonly MessageAlert[]): Message['status'] {
  if (alerts.some(({ status }) => status === 'firing')) return 'firing'
  return alerts.some(({ status }) => status === 'resolved') ? 'resolved' : 'notice'
}

/** Returns a title such as `pve3 is down` or `5 alerts (2 resolved): pve3 is down, pve4 is down and 3 more`. */
function formatMessageTitle(alerts: readonly MessageAlert[]): string {
  const [first, ...others] = alerts
  if (first === undefined) return 'nothing'
  if (others.length === 0) return first.summary
  const resolvedCount = alerts.filter(({ status }) => status === 'resolved').length
  const resolvedSuffix = resolvedCount > 0 && resolvedCount < alerts.length ? ` (${resolvedCount} resolved)` : ''
  const summaries = alerts.map(({ summary }) => summary)
  return `${alerts.length} alerts${resolvedSuffix}: ${formatShortList(summaries, MAX_ALERTS_IN_TITLE)}`
}

const LATE_DELIVERY_MS = 300_000

/** Returns a note for a message that is sent late, such as `Delivered 3 h late: the connection failed.` */
export function describeDeliveryDelay(
  { createdMs, lastError }: Pick<Delivery, 'createdMs' | 'lastError'>,
  nowMs: number,
): string | undefined {
  const lateMs = nowMs - createdMs
  if (lateMs < LATE_DELIVERY_MS) return undefined
  const reason = lastError?.sentence.replace(/\.$/, '') ?? 'it was waiting in the queue'
  return `Delivered ${formatDurationText(Math.round(lateMs / 60_000) * 60_000)} late: ${reason}.`
}

export type ReportContent = { readonly id: string; readonly title: string; readonly lines: readonly string[] }

/** Builds the message with the weekly report. `id` must be alphanumeric, and the same for every attempt. */
export function composeReportMessage(
  { id, title, lines }: ReportContent,
  { sender, timeZone, pageUrl }: SenderInfo,
  nowMs: number,
): Message {
  const common = { status: 'notice', severity: 'info' } as const
  const alert: MessageAlert = {
    ...{ ...common, incident: 0, fingerprint: id.padStart(16, '0'), event: 'notice', startsMs: nowMs, pageUrl },
    ...{ summary: title, description: lines.join('\n'), problem: { lines, asOfMs: nowMs } },
    ...{ labels: {}, annotations: {}, timeline: [], folded: 0 },
  }
  const key = `report-${id}`
  return { ...common, key, thread: key, kind: 'report', title, alerts: [alert], createdMs: nowMs, sender, timeZone }
}

const TEST_MESSAGE_TITLES = {
  drill: 'Drill: testing alert delivery; no action is needed',
  test: 'Test message: no action is needed',
} as const

/** Builds a drill or test message, which contains no alerts. `id` must be unique and alphanumeric. */
export function composeTestMessage(
  kind: 'drill' | 'test',
  id: string,
  { sender, timeZone }: SenderInfo,
  nowMs: number,
): Message {
  return {
    key: `${kind}-${id}`,
    thread: kind,
    kind,
    status: 'notice',
    severity: 'info',
    isSilent: kind === 'drill',
    title: TEST_MESSAGE_TITLES[kind],
    alerts: [],
    createdMs: nowMs,
    sender,
    timeZone,
  }
}

/** Makes a test message as loud as a critical alert. It remains a test, which Pushover does not repeat. */
export function toTestRing(testMessage: Message): Message {
  const title = 'Test ring: no action is needed'
  return { ...testMessage, status: 'firing', severity: 'critical', title }
}

/** Reports whether a message rings if it is sent as a new post. */
export function isRinging({ severity, status, isSilent }: Message): boolean {
  return isCriticalOrWorse(severity) && status !== 'resolved' && isSilent !== true
}
