import { type GenericAlert, genericAlertSchema } from '../../api/hooks.ts'
import { computeFingerprint } from '../../core/alerts/fingerprint.ts'
import { isRecord } from '../../core/json.ts'
import { validateInput } from '../responses.ts'
import { fromAlertmanager } from './alertmanager.ts'
import {
  type BatchPosition,
  type ConvertedPayload,
  coerceToString,
  type Fields,
  lookupSeverity,
  parseHttpUrl,
  parsePayloadTime,
  rejectPayload,
  toStringMap,
  truncateAlert,
  truncateWithEllipsis,
} from './conversion.ts'

const MAX_TITLE_LENGTH = 255

/**
 * Converts a payload sent to the generic webhook, which holds one alert or a list. Each alert is validated separately.
 */
export function fromGeneric(
  payload: unknown,
  nowMs: number,
  { startIndex }: Pick<BatchPosition, 'startIndex'> = { startIndex: 0 },
): ConvertedPayload {
  // Accept Alertmanager's format on this hook too, because Grafana and other programs send that format to any webhook
  // URL.
  if (isRecord(payload) && payload.title === undefined && Array.isArray(payload.alerts)) {
    return fromAlertmanager(payload, nowMs)
  }
  if (!Array.isArray(payload) || payload.length === 0) return convertAlert(payload, nowMs)
  const conversions = payload.map((item) => ({ each: item, read: convertAlert(item, nowMs) }))
  const rejectedAlerts = conversions.flatMap(({ each: item, read }) => (read.incoming.length === 0 ? [item] : []))
  return {
    incoming: conversions.flatMap(({ read }) => read.incoming),
    rejected: rejectedAlerts.length,
    reasons: conversions
      .flatMap(({ read }, index) => read.reasons.map((reason) => `${startIndex + index}: ${reason}`))
      .slice(0, 5),
    ...(rejectedAlerts.length === 0 ? {} : { rejectedAlerts }),
  }
}

/**
 * Converts one alert in the watchdog's own format. An alert with invalid fields is still accepted if it has a name. The
 * invalid fields are reported to the sender, because a misspelled field could otherwise go unnoticed for years.
 */
function convertAlert(payload: unknown, nowMs: number): ConvertedPayload {
  const validation = validateInput(genericAlertSchema, payload)
  const alert = validation.ok ? validation.value : parseLeniently(payload)
  const reasons = validation.ok ? [] : [validation.sentence.replace(/\.$/, '')]
  if (alert === undefined) return rejectPayload(...reasons)
  const { status, title, summary, description, runbookUrl, link, startsAt, endsAt } = alert
  const severityName = alert.severity ?? 'warning'
  const severity = lookupSeverity(severityName)
  const labels = { ...alert.labels, alertname: alert.labels?.alertname || (title ?? '') }
  const annotations = {
    ...alert.annotations,
    summary: summary ?? title ?? alert.annotations?.summary ?? labels.alertname,
    ...(description === undefined ? {} : { description }),
    ...(runbookUrl === undefined ? {} : { runbook_url: runbookUrl }),
    ...(severity === undefined ? { severity: severityName } : {}),
  }
  const starts = parsePayloadTime(startsAt)
  const ends = parsePayloadTime(endsAt)
  const startsMs = typeof starts === 'number' ? starts : nowMs
  const update = {
    kind: 'alert' as const,
    source: 'generic' as const,
    status,
    fingerprint: computeFingerprint(labels),
    ...truncateAlert(labels, annotations),
    severity: severity ?? 'warning',
    startsMs,
    ...(status === 'resolved' ? { endsMs: typeof ends === 'number' ? ends : Math.max(nowMs, startsMs) } : {}),
    link,
  }
  const severityErrors = severity === undefined ? ['severity: expected info, warning, critical or emergency'] : []
  return { incoming: [update], rejected: 0, reasons: [...reasons, ...severityErrors] }
}

const STATUSES = ['firing', 'resolved', 'notice'] as const
const KNOWN_FIELDS = new Set(Object.keys(genericAlertSchema.shape))
/** The top-level fields that become labels, because they distinguish alerts with the same title. */
const IDENTITY_FIELDS = ['host', 'hostname', 'instance', 'cluster', 'node', 'service']

/**
 * Reads an alert that does not match the schema, keeping unknown fields as annotations. Returns undefined if no name
 * can be found.
 */
function parseLeniently(rawPayload: unknown): GenericAlert | undefined {
  if (!isRecord(rawPayload)) return undefined
  const payload = normalizeFieldNames(rawPayload)
  const text = (name: string) => coerceToString(payload[name]).trim() || undefined
  const explicitLabels = toStringMap(payload.labels)
  const identityLabels = IDENTITY_FIELDS.flatMap((name) =>
    text(name) === undefined ? [] : [[name, text(name) as string]],
  )
  const labels =
    identityLabels.length === 0 ? explicitLabels : { ...Object.fromEntries(identityLabels), ...explicitLabels }
  const description = text('description') ?? text('message') ?? text('text') ?? text('msg')
  const title =
    text('title') ??
    text('alertname') ??
    text('name') ??
    text('subject') ??
    text('summary') ??
    description?.split('\n')[0]
  if (title === undefined && !labels?.alertname) return undefined
  const status = STATUSES.find((candidate) => candidate === text('status')?.toLowerCase())
  const [link, runbookUrl] = [parseHttpUrl(payload.link), parseHttpUrl(payload.runbookUrl)]
  const extraAnnotations = {
    ...pickUnknownFields(payload),
    ...(explicitLabels === undefined ? { labels: text('labels') } : {}),
    ...(status === undefined ? { status: text('status') } : {}),
    ...(link === undefined ? { link: text('link') } : {}),
    ...(runbookUrl === undefined ? { runbook_url: text('runbookUrl') } : {}),
  }
  return {
    status: status ?? 'notice',
    ...(title === undefined ? {} : { title: truncateWithEllipsis(title, MAX_TITLE_LENGTH) }),
    labels: labels ?? {},
    severity: text('severity'),
    summary: text('summary'),
    description,
    annotations: { ...toStringMap(payload.annotations), ...withoutEmptyValues(extraAnnotations) },
    link,
    runbookUrl,
    startsAt: payload.startsAt as string | undefined,
    endsAt: payload.endsAt as string | undefined,
  }
}

/** Normalizes field names, so that `Title` becomes `title` and `starts_at` becomes `startsAt`. */
function normalizeFieldNames(payload: Fields): Fields {
  const normalize = (name: string) => name.toLowerCase().replaceAll(/[-_]/g, '')
  const entries = Object.entries(payload).map(([name, value]) => {
    const canonicalName = [...KNOWN_FIELDS, ...IDENTITY_FIELDS, 'alertname', 'message'].find(
      (candidate) => normalize(candidate) === normalize(name),
    )
    return [canonicalName === undefined || Object.hasOwn(payload, canonicalName) ? name : canonicalName, value]
  })
  return Object.fromEntries(entries)
}

function pickUnknownFields(payload: Fields): Record<string, string> {
  const unknownEntries = Object.entries(payload).filter(
    ([name]) => name !== '' && !KNOWN_FIELDS.has(name) && !IDENTITY_FIELDS.includes(name),
  )
  return Object.fromEntries(unknownEntries.map(([name, value]) => [name, coerceToString(value)]))
}

function withoutEmptyValues(texts: Readonly<Record<string, string | undefined>>): Record<string, string> {
  return Object.fromEntries(Object.entries(texts).flatMap(([name, text]) => (text ? [[name, text]] : [])))
}
