import type { Alert, AlertReport, Delivery, DrillChannelResult, IgnoreRule, Silence } from '../../api/alerts.ts'
import {
  describeAlertDetails,
  describeAlertStatus,
  describeDeliveryError,
  formatAlertNotes,
  formatDeliveryNotes,
  listOtherAnnotations,
  truncateLine,
} from '../../api/text/alerts.ts'
import { formatDurationText, formatLocalTime, formatTimeUntil } from '../../api/text/format.ts'
import { severityRank } from '../../core/alert-catalog/severity.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { SEVERITY_STYLE, type Style, sanitizeLine } from '../text/paint.ts'
import { type Cell, renderTable } from '../text/table.ts'

/** Alert summaries are truncated to this length, because they come from other systems and can be very long. */
const MAX_SUMMARY_LENGTH = 100

const COLUMNS = [
  { title: 'ID', alignRight: true },
  { title: 'SEVERITY' },
  { title: 'STATE', dropPriority: 1 },
  { title: 'AGE', alignRight: true },
  { title: 'ALERT' },
  { title: 'SUMMARY', isFreeText: true },
  { title: 'REMARKS', isFreeText: true },
] as const

/**
 * Renders one row per alert: firing alerts first, then muted, then resolved. Firing and muted alerts are sorted by
 * severity.
 */
export function alertsTable(alerts: readonly Alert[], canvas: Canvas): string[] {
  const rank = ({ status, severity, muted }: Alert) =>
    status === 'resolved' ? 20 : (muted === undefined ? 0 : 10) - severityRank(severity)
  const ordered = alerts.toSorted((a, b) => rank(a) - rank(b))
  const rows = ordered.map((alert): Cell[] => [
    String(alert.id),
    { text: alert.severity, style: alert.status === 'resolved' ? undefined : SEVERITY_STYLE[alert.severity] },
    { text: alertStateLabel(alert), style: alert.status === 'resolved' ? 'green' : undefined },
    formatDurationText(alert.started.agoMs),
    truncateLine(alert.name, 40),
    alert.summary === alert.name ? '' : truncateLine(alert.summary, MAX_SUMMARY_LENGTH),
    formatAlertNotes(alert),
  ])
  return renderTable(COLUMNS, rows, canvas)
}

function alertStateLabel({ status, muted }: Alert): string {
  return status === 'firing' && muted !== undefined ? (muted.ignored ? 'ignored' : 'muted') : status
}

/** Renders one alert in full detail. */
export function renderAlert(report: AlertReport, canvas: Canvas): string {
  const { alert, timeline, deliveries, extra } = report
  const innerCanvas = { ...canvas, columns: canvas.columns === 0 ? 0 : canvas.columns - 2 }
  const otherAnnotations = listOtherAnnotations(alert)
  const sections = [
    headerLines(report, canvas),
    titledSection('Labels', keyValueLines(Object.entries(alert.labels)), canvas),
    titledSection('Annotations', keyValueLines(otherAnnotations), canvas),
    titledSection('Other fields', extra === undefined ? [] : [sanitizeLine(JSON.stringify(extra))], canvas),
    titledSection('Timeline', timelineLines(timeline, canvas), canvas),
    titledSection('Messages', deliveries.length === 0 ? [] : deliveriesTable(deliveries, innerCanvas), canvas),
  ]
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

function headerLines(report: AlertReport, { paint, columns }: Canvas): string[] {
  const { alert } = report
  const { id, name, summary, link } = alert
  const title = summary === name ? name : `${name}: ${summary}`
  const details = [...describeAlertDetails(report), link === undefined ? '' : `Source: ${link}`]
  return [
    paint('bold', wrap(`${id}  ${sanitizeLine(title)}`, columns, '  ')),
    wrap(
      `  ${paint(alert.status === 'resolved' ? 'green' : SEVERITY_STYLE[alert.severity], describeAlertStatus(alert))}`,
      columns,
      '  ',
    ),
    ...details
      .filter((text) => text !== '')
      .map((text) => `  ${wrap(sanitizeLine(text), columns === 0 ? 0 : columns - 2, '  ')}`),
  ]
}

function timelineLines(timeline: AlertReport['timeline'], { paint }: Canvas): string[] {
  return timeline.map(({ at, kind, sentence }) =>
    [paint('dim', formatLocalTime(at)), paint('dim', kind.padEnd(12)), sanitizeLine(sentence)].join('  '),
  )
}

function keyValueLines(entries: readonly (readonly [string, string])[]): string[] {
  const width = Math.min(24, Math.max(0, ...entries.map(([name]) => sanitizeLine(name).length)))
  return entries.map(([name, value]) => `${sanitizeLine(name).padEnd(width)}  ${sanitizeLine(value)}`)
}

function titledSection(title: string, lines: readonly string[], { paint, columns }: Canvas): string[] {
  if (lines.length === 0) return []
  return [paint('bold', title), ...lines.map((line) => `  ${wrap(line, columns === 0 ? 0 : columns - 2, '      ')}`)]
}

const DELIVERY_STATE_STYLE: Readonly<Record<Delivery['state'], Style | undefined>> = {
  queued: 'yellow',
  sending: 'cyan',
  delivered: 'green',
  merged: 'green',
  dropped: 'dim',
  dead: 'red',
}

/** Renders the notifications that were sent for one alert. */
export function deliveriesTable(deliveries: readonly Delivery[], canvas: Canvas): string[] {
  const columns = [
    { title: 'CHANNEL' },
    { title: 'RECEIVER', dropPriority: 3 },
    { title: 'STEP', alignRight: true, dropPriority: 4 },
    { title: 'STATE' },
    { title: 'AGE', alignRight: true },
    { title: 'TRIES', alignRight: true, dropPriority: 2 },
    { title: 'REMARKS', isFreeText: true },
  ]
  const rows = deliveries.map((delivery): Cell[] => [
    delivery.channel,
    delivery.receiver,
    String(delivery.step + 1),
    { text: delivery.state, style: DELIVERY_STATE_STYLE[delivery.state] },
    formatDurationText(delivery.created.agoMs),
    String(delivery.attempts),
    formatDeliveryNotes(delivery),
  ])
  return renderTable(columns, rows, canvas)
}

/** Renders the dead letters (notifications that could not be delivered) with the IDs that `alerts replay` accepts. */
export function deadLettersTable(deliveries: readonly Delivery[], canvas: Canvas): string[] {
  const columns = [
    { title: 'ID', alignRight: true },
    { title: 'CHANNEL' },
    { title: 'RECEIVER', dropPriority: 3 },
    { title: 'SEVERITY' },
    { title: 'AGE', alignRight: true },
    { title: 'TRIES', alignRight: true, dropPriority: 2 },
    { title: 'REASON', isFreeText: true },
  ]
  const rows = deliveries.map((delivery): Cell[] => [
    String(delivery.id),
    delivery.channel,
    delivery.receiver,
    { text: delivery.severity, style: SEVERITY_STYLE[delivery.severity] },
    formatDurationText(delivery.created.agoMs),
    String(delivery.attempts),
    describeDeliveryError(delivery) || 'it expired',
  ])
  return renderTable(columns, rows, canvas)
}

const MAX_MATCHERS_LENGTH = 80

/** Renders the silences and ignore rules with the IDs that `alerts unsilence` accepts. */
export function silencesTable(
  silences: readonly Silence[],
  canvas: Canvas,
  ignored: readonly IgnoreRule[] = [],
): string[] {
  const columns = [
    { title: 'ID', alignRight: true },
    { title: 'MATCHES' },
    { title: 'ENDS' },
    { title: 'BY', dropPriority: 1 },
    { title: 'COMMENT', isFreeText: true },
  ]
  const rows = silences.map(({ id, matchers, problem, ends, by, comment }): Cell[] => [
    String(id),
    truncateLine(problem ?? matchers.join(', '), MAX_MATCHERS_LENGTH),
    formatTimeUntil(ends.inMs),
    by,
    truncateLine(comment, MAX_MATCHERS_LENGTH),
  ])
  for (const { id, what, by, comment } of ignored) rows.push([String(id), what, 'never (ignored)', by, comment])
  return renderTable(columns, rows, canvas)
}

const DELIVERY_CONFIRMATION_LABELS = { accepted: 'accepted', 'read-back': 'read back', returned: 'came back' } as const
const MAX_DRILL_MESSAGE_LENGTH = 120

/**
 * Renders the results of a test alert, one row per channel. Each row includes the latency and how delivery was
 * confirmed.
 */
export function drillResultsTable(results: readonly DrillChannelResult[], canvas: Canvas): string[] {
  const columns = [
    { title: 'CHANNEL' },
    { title: 'RESULT' },
    { title: 'LATENCY', alignRight: true },
    { title: 'DELIVERY' },
    { title: 'REMARKS', isFreeText: true },
  ]
  const rows = results.map(({ channel, ok, proof, latencyMs, sentence }): Cell[] => [
    channel,
    { text: ok ? 'ok' : 'FAILED', style: ok ? 'green' : 'red' },
    latencyMs === undefined ? '' : formatLatency(latencyMs),
    proof === undefined ? '' : DELIVERY_CONFIRMATION_LABELS[proof],
    truncateLine(sentence, MAX_DRILL_MESSAGE_LENGTH),
  ])
  return renderTable(columns, rows, canvas)
}

function formatLatency(ms: number): string {
  return ms < 10_000 ? `${Math.round(ms)} ms` : `${Math.round(ms / 1000)} s`
}
