import type { Alert, AlertReport, Delivery, DrillLeg, Silence } from '../../api/alerts.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { count, localTime, span, until } from '../text/format.ts'
import { type Style, tame } from '../text/paint.ts'
import { type Cell, table } from '../text/table.ts'

const ALERT_STYLE: Readonly<Record<Alert['severity'], Style | undefined>> = {
  info: undefined,
  warning: 'yellow',
  critical: 'red',
  emergency: 'red',
}

/** A summary is from outside and may be a whole page. */
const MAX_SUMMARY = 100

const COLUMNS = [
  { title: 'ID', right: true },
  { title: 'SEVERITY' },
  { title: 'STATE', spare: 1 },
  { title: 'AGE', right: true },
  { title: 'ALERT' },
  { title: 'SUMMARY', prose: true },
  { title: 'REMARKS', prose: true },
] as const

const RANK: Readonly<Record<Alert['severity'], number>> = { emergency: 0, critical: 1, warning: 2, info: 3 }

/** One row an alert: what fires first, the worst on top, else in the order given. */
export function alertsTable(alerts: readonly Alert[], canvas: Canvas): string[] {
  const rankOf = ({ status, severity, muted }: Alert) =>
    status === 'resolved' ? 20 : RANK[severity] + (muted === undefined ? 0 : 10)
  const ordered = alerts.toSorted((a, b) => rankOf(a) - rankOf(b))
  const rows = ordered.map((alert): Cell[] => [
    String(alert.id),
    { text: alert.severity, style: alert.status === 'resolved' ? undefined : ALERT_STYLE[alert.severity] },
    { text: stateOf(alert), style: alert.status === 'resolved' ? 'green' : undefined },
    span(alert.started.agoMs),
    brief(alert.name, 40),
    alert.summary === alert.name ? '' : brief(alert.summary, MAX_SUMMARY),
    remarks(alert),
  ])
  return table(COLUMNS, rows, canvas)
}

function stateOf({ status, muted }: Alert): string {
  return status === 'firing' && muted !== undefined ? 'muted' : status
}

/** Why nobody is notified of it (any more). */
export function remarks({ status, muted, acknowledged, started, ended }: Alert): string {
  const parts = [
    muted === undefined ? '' : muted.by === 'silence' ? `silenced by ${muted.id}` : `inhibited by ${muted.id}`,
    acknowledged === undefined ? '' : `acknowledged by ${acknowledged.by}`,
    status === 'resolved' && ended !== undefined ? `after ${span(started.agoMs - ended.agoMs)}` : '',
  ]
  return parts.filter((part) => part !== '').join('; ')
}

/** One line of at most so many characters; control characters are left to whoever prints it. */
function brief(text: string, max: number): string {
  const characters = [...text.replaceAll(/\s+/g, ' ').trim()]
  return characters.length <= max ? characters.join('') : `${characters.slice(0, max - 1).join('')}…`
}

/** Annotations that have a place of their own. */
const SHOWN = new Set(['summary', 'description'])

/** One alert with everything that is known of it. */
export function renderAlert(report: AlertReport, canvas: Canvas): string {
  const { alert, timeline, deliveries, extra } = report
  const inside = { ...canvas, columns: canvas.columns === 0 ? 0 : canvas.columns - 2 }
  const others = Object.entries(alert.annotations).filter(([name]) => !SHOWN.has(name))
  const sections = [
    head(report, canvas),
    titled('Labels', pairs(Object.entries(alert.labels)), canvas),
    titled('Annotations', pairs(others), canvas),
    titled('Further fields', extra === undefined ? [] : [tame(JSON.stringify(extra))], canvas),
    titled('Timeline', storyOf(timeline, canvas), canvas),
    titled('Messages', deliveries.length === 0 ? [] : messagesTable(deliveries, inside), canvas),
  ]
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

function head({ alert, inhibits }: AlertReport, { paint, columns }: Canvas): string[] {
  const { id, name, summary, annotations, link, muted, acknowledged } = alert
  const title = summary === name ? name : `${name}: ${summary}`
  const said = [
    annotations.description ?? '',
    muted === undefined ? '' : mutedSentence(muted),
    acknowledged === undefined ? '' : acknowledgedSentence(acknowledged),
    inhibits === 0 ? '' : `It inhibits ${count(inhibits, 'other alert')}.`,
    link === undefined ? '' : `Source: ${link}`,
  ]
  return [
    paint('bold', wrap(`${id}  ${tame(title)}`, columns, '  ')),
    wrap(
      `  ${paint(alert.status === 'resolved' ? 'green' : ALERT_STYLE[alert.severity], stateSentence(alert))}`,
      columns,
      '  ',
    ),
    ...said.filter((text) => text !== '').map((text) => `  ${wrap(tame(text), columns === 0 ? 0 : columns - 2, '  ')}`),
  ]
}

/** `critical, firing for 5m0s since 2025-03-01 11:55:00, next reminder in 4h0m` */
function stateSentence(alert: Alert): string {
  const { severity, status, source, started, ended } = alert
  const begun = localTime(started.at)
  const state =
    status === 'firing'
      ? `firing for ${span(started.agoMs)} since ${begun}`
      : status === 'resolved'
        ? `from ${begun}, resolved ${ended === undefined ? '' : `after ${span(started.agoMs - ended.agoMs)}`}`.trim()
        : `at ${begun}`
  const by = source === 'own' ? 'the watchdog itself' : source
  return [severity, state, `by ${by}`, ...notificationOf(alert)].join(', ')
}

/** What is muted or taken care of says so in a sentence of its own. */
function notificationOf({ notified, reminder, muted, acknowledged }: Alert): string[] {
  if (muted !== undefined || acknowledged !== undefined) return []
  if (!notified) return ['nobody notified yet']
  return reminder === undefined ? [] : [`next reminder ${until(reminder.inMs)}`]
}

function mutedSentence({ by, id, since }: NonNullable<Alert['muted']>): string {
  const why = by === 'silence' ? `silence ${id} matches it` : `inhibited by alert ${id}`
  return `Muted for ${span(since.agoMs)}: ${why}.`
}

function acknowledgedSentence({ by, since, comment }: NonNullable<Alert['acknowledged']>): string {
  return `Acknowledged by ${by} ${span(since.agoMs)} ago${comment === '' ? '.' : `: ${comment}`}`
}

function storyOf(timeline: AlertReport['timeline'], { paint }: Canvas): string[] {
  return timeline.map(({ at, kind, sentence }) =>
    [paint('dim', localTime(at)), paint('dim', kind.padEnd(12)), tame(sentence)].join('  '),
  )
}

function pairs(entries: readonly (readonly [string, string])[]): string[] {
  const width = Math.min(24, Math.max(0, ...entries.map(([name]) => tame(name).length)))
  return entries.map(([name, value]) => `${tame(name).padEnd(width)}  ${tame(value)}`)
}

function titled(title: string, lines: readonly string[], { paint, columns }: Canvas): string[] {
  if (lines.length === 0) return []
  return [paint('bold', title), ...lines.map((line) => `  ${wrap(line, columns === 0 ? 0 : columns - 2, '      ')}`)]
}

const MAX_REASON = 100

const STATE_STYLE: Readonly<Record<Delivery['state'], Style | undefined>> = {
  queued: 'yellow',
  sending: 'cyan',
  delivered: 'green',
  merged: 'green',
  dropped: 'dim',
  dead: 'red',
}

/** The messages about one alert. */
export function messagesTable(deliveries: readonly Delivery[], canvas: Canvas): string[] {
  const columns = [
    { title: 'CHANNEL' },
    { title: 'RECEIVER', spare: 3 },
    { title: 'STEP', right: true, spare: 4 },
    { title: 'STATE' },
    { title: 'AGE', right: true },
    { title: 'TRIES', right: true, spare: 2 },
    { title: 'REMARKS', prose: true },
  ]
  const rows = deliveries.map((delivery): Cell[] => [
    delivery.channel,
    delivery.receiver,
    String(delivery.step + 1),
    { text: delivery.state, style: STATE_STYLE[delivery.state] },
    span(delivery.created.agoMs),
    String(delivery.attempts),
    deliveryRemarks(delivery),
  ])
  return table(columns, rows, canvas)
}

/** Dead letters, with the numbers that `alerts replay` takes. */
export function deadLettersTable(deliveries: readonly Delivery[], canvas: Canvas): string[] {
  const columns = [
    { title: 'ID', right: true },
    { title: 'CHANNEL' },
    { title: 'RECEIVER', spare: 3 },
    { title: 'SEVERITY' },
    { title: 'AGE', right: true },
    { title: 'TRIES', right: true, spare: 2 },
    { title: 'REASON', prose: true },
  ]
  const rows = deliveries.map((delivery): Cell[] => [
    String(delivery.id),
    delivery.channel,
    delivery.receiver,
    { text: delivery.severity, style: ALERT_STYLE[delivery.severity] },
    span(delivery.created.agoMs),
    String(delivery.attempts),
    reasonOf(delivery) || 'it expired',
  ])
  return table(columns, rows, canvas)
}

function deliveryRemarks(delivery: Delivery): string {
  const { state, delivered, created, due, digest, plain } = delivery
  const parts = [
    state === 'delivered' && delivered !== undefined ? `within ${span(created.agoMs - delivered.agoMs)}` : '',
    digest ? 'in the digest' : '',
    plain ? 'as plain text' : '',
    state === 'queued' && due !== undefined ? `next try ${until(due.inMs)}` : '',
    state === 'delivered' ? '' : reasonOf(delivery),
  ]
  return parts.filter((part) => part !== '').join('; ')
}

function reasonOf({ lastError }: Delivery): string {
  return lastError === undefined ? '' : `${lastError.code}: ${brief(lastError.sentence, MAX_REASON)}`
}

const MAX_MATCHERS = 80

/** One line a silence, with the number that `alerts unsilence` takes. */
export function silencesTable(silences: readonly Silence[], canvas: Canvas): string[] {
  const columns = [
    { title: 'ID', right: true },
    { title: 'MATCHES' },
    { title: 'ENDS' },
    { title: 'BY', spare: 1 },
    { title: 'COMMENT', prose: true },
  ]
  const rows = silences.map(({ id, matchers, ends, by, comment }): Cell[] => [
    String(id),
    brief(matchers.join(', '), MAX_MATCHERS),
    until(ends.inMs),
    by,
    brief(comment, MAX_MATCHERS),
  ])
  return table(columns, rows, canvas)
}

const PROOFS = { accepted: 'accepted', 'read-back': 'read back', returned: 'came back' } as const
const MAX_SENTENCE = 120

/** What came of a drill or a test on each channel: how fast, and by which proof. */
export function legsTable(legs: readonly DrillLeg[], canvas: Canvas): string[] {
  const columns = [
    { title: 'CHANNEL' },
    { title: 'RESULT' },
    { title: 'LATENCY', right: true },
    { title: 'PROOF' },
    { title: 'REMARKS', prose: true },
  ]
  const rows = legs.map(({ channel, ok, proof, latencyMs, sentence }): Cell[] => [
    channel,
    { text: ok ? 'ok' : 'FAILED', style: ok ? 'green' : 'red' },
    latencyMs === undefined ? '' : latency(latencyMs),
    proof === undefined ? '' : PROOFS[proof],
    brief(sentence, MAX_SENTENCE),
  ])
  return table(columns, rows, canvas)
}

function latency(ms: number): string {
  return ms < 10_000 ? `${Math.round(ms)} ms` : `${Math.round(ms / 1000)} s`
}
