import { type GenericAlert, genericAlert } from '../../api/hooks.ts'
import { fingerprintOf } from '../../core/alerts/fingerprint.ts'
import { isRecord } from '../../core/json.ts'
import { parse } from '../answers.ts'
import { fromAlertmanager } from './alertmanager.ts'
import {
  type BatchPosition,
  type ConvertedPayload,
  coerceToString,
  type Fields,
  knownSeverity,
  linkOf,
  parsePayloadTime,
  rejectPayload,
  toStringMap,
  truncateAlert,
  truncateWithEllipsis,
} from './converted.ts'

const MAX_TITLE_LENGTH = 255

/** Converts one generic alert or a list of them. Each is validated separately. */
export function fromGeneric(
  payload: unknown,
  nowMs: number,
  { first }: Pick<BatchPosition, 'first'> = { first: 0 },
): ConvertedPayload {
  // Grafana and other programs send Alertmanager's format to whatever URL they are given.
  if (isRecord(payload) && payload.title === undefined && Array.isArray(payload.alerts)) {
    return fromAlertmanager(payload, nowMs)
  }
  if (!Array.isArray(payload) || payload.length === 0) return convertAlert(payload, nowMs)
  const all = payload.map((each) => ({ each, read: convertAlert(each, nowMs) }))
  const unread = all.flatMap(({ each, read }) => (read.incoming.length === 0 ? [each] : []))
  return {
    incoming: all.flatMap(({ read }) => read.incoming),
    rejected: unread.length,
    reasons: all.flatMap(({ read }, index) => read.reasons.map((reason) => `${first + index}: ${reason}`)).slice(0, 5),
    ...(unread.length === 0 ? {} : { unread }),
  }
}

/**
 * Converts one alert in the watchdog's own format. Invalid fields are reported, because a misspelled one could go
 * unnoticed for years, but the alert is still accepted.
 */
function convertAlert(payload: unknown, nowMs: number): ConvertedPayload {
  const strict = parse(genericAlert, payload)
  const given = strict.ok ? strict.value : parseLeniently(payload)
  const reasons = strict.ok ? [] : [strict.sentence.replace(/\.$/, '')]
  if (given === undefined) return rejectPayload(...reasons)
  const { status, title, summary, description, runbookUrl, link, startsAt, endsAt } = given
  const word = given.severity ?? 'warning'
  const severity = knownSeverity(word)
  const labels = { ...given.labels, alertname: given.labels?.alertname || (title ?? '') }
  const annotations = {
    ...given.annotations,
    summary: summary ?? title ?? given.annotations?.summary ?? labels.alertname,
    ...(description === undefined ? {} : { description }),
    ...(runbookUrl === undefined ? {} : { runbook_url: runbookUrl }),
    ...(severity === undefined ? { severity: word } : {}),
  }
  const starts = parsePayloadTime(startsAt)
  const ends = parsePayloadTime(endsAt)
  const startsMs = typeof starts === 'number' ? starts : nowMs
  const update = {
    kind: 'alert' as const,
    source: 'generic' as const,
    status,
    fingerprint: fingerprintOf(labels),
    ...truncateAlert(labels, annotations),
    severity: severity ?? 'warning',
    startsMs,
    ...(status === 'resolved' ? { endsMs: typeof ends === 'number' ? ends : Math.max(nowMs, startsMs) } : {}),
    link,
  }
  const unknown = severity === undefined ? ['severity: expected info, warning, critical or emergency'] : []
  return { incoming: [update], rejected: 0, reasons: [...reasons, ...unknown] }
}

const STATUSES = ['firing', 'resolved', 'notice'] as const
const KNOWN_FIELDS = new Set(Object.keys(genericAlert.shape))
/** The top-level fields that become labels, because they distinguish alerts with the same title. */
const IDENTITY_FIELDS = ['host', 'hostname', 'instance', 'cluster', 'node', 'service']

/**
 * Reads an alert that does not match the schema, keeping unknown fields as annotations. Returns undefined if no name
 * can be found.
 */
function parseLeniently(written: unknown): GenericAlert | undefined {
  if (!isRecord(written)) return undefined
  const payload = normalizeFieldNames(written)
  const text = (name: string) => coerceToString(payload[name]).trim() || undefined
  const given = toStringMap(payload.labels)
  const beside = IDENTITY_FIELDS.flatMap((name) => (text(name) === undefined ? [] : [[name, text(name) as string]]))
  const labels = beside.length === 0 ? given : { ...Object.fromEntries(beside), ...given }
  const description = text('description') ?? text('message') ?? text('text') ?? text('msg')
  const title =
    text('title') ??
    text('alertname') ??
    text('name') ??
    text('subject') ??
    text('summary') ??
    description?.split('\n')[0]
  if (title === undefined && !labels?.alertname) return undefined
  const status = STATUSES.find((one) => one === text('status')?.toLowerCase())
  const [link, runbookUrl] = [linkOf(payload.link), linkOf(payload.runbookUrl)]
  const extraAnnotations = {
    ...unknownFields(payload),
    ...(given === undefined ? { labels: text('labels') } : {}),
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
  const plain = (name: string) => name.toLowerCase().replaceAll(/[-_]/g, '')
  const entries = Object.entries(payload).map(([name, value]) => {
    const known = [...KNOWN_FIELDS, ...IDENTITY_FIELDS, 'alertname', 'message'].find(
      (one) => plain(one) === plain(name),
    )
    return [known === undefined || Object.hasOwn(payload, known) ? name : known, value]
  })
  return Object.fromEntries(entries)
}

function unknownFields(payload: Fields): Record<string, string> {
  const unknownEntries = Object.entries(payload).filter(
    ([name]) => name !== '' && !KNOWN_FIELDS.has(name) && !IDENTITY_FIELDS.includes(name),
  )
  return Object.fromEntries(unknownEntries.map(([name, value]) => [name, coerceToString(value)]))
}

function withoutEmptyValues(texts: Readonly<Record<string, string | undefined>>): Record<string, string> {
  return Object.fromEntries(Object.entries(texts).flatMap(([name, text]) => (text ? [[name, text]] : [])))
}
