import type { AlertSeverity, InboxItem, Labels } from '../../core/alert-catalog/types.ts'
import { isRecord } from '../../core/json.ts'
import { formatThousands } from '../responses.ts'

/**
 * The result of converting one payload.
 *
 * `reasons` describes the invalid fields of both accepted and rejected alerts. It never includes field values.
 * `rejectedAlerts` holds the alerts that were rejected, or is undefined if the whole payload was rejected.
 */
export type ConvertedPayload = {
  readonly incoming: readonly InboxItem[]
  readonly rejected: number
  readonly reasons: readonly string[]
  readonly rejectedAlerts?: readonly unknown[]
}

/** The position of a batch within a payload's alerts: the index of its first alert, and the total number of alerts. */
export type BatchPosition = { readonly startIndex: number; readonly total: number }

export function rejectPayload(...reasons: string[]): ConvertedPayload {
  return { incoming: [], rejected: 1, reasons }
}

export type Fields = Readonly<Record<string, unknown>>

/**
 * Converts any JSON value to a string, because scripts may put a number or a boolean in a text field. A missing value
 * becomes the empty string.
 */
export function coerceToString(value: unknown): string {
  if (typeof value === 'string') return value
  return value === undefined || value === null ? '' : (JSON.stringify(value) ?? '')
}

/**
 * Converts an object to a map of strings. Returns an empty map for a missing value, and undefined for any other
 * non-object.
 */
export function toStringMap(value: unknown): Labels | undefined {
  if (value === undefined || value === null) return {}
  if (!isRecord(value)) return undefined
  // Avoid copying the object if all values are already strings. Alertmanager can send thousands of requests per second.
  for (const name of Object.keys(value)) if (typeof value[name] !== 'string') return stringifyValues(value)
  return value as Labels
}

function stringifyValues(value: Fields): Labels {
  return Object.fromEntries(Object.entries(value).map(([name, fieldValue]) => [name, coerceToString(fieldValue)]))
}

const MAX_LINK_LENGTH = 2048
const HTTP_URL_PATTERN = /^https?:\/\/[^\s\p{Cc}]+$/iu

/** Returns the value if it is an HTTP or HTTPS URL, and undefined otherwise. */
export function parseHttpUrl(value: unknown): string | undefined {
  return typeof value === 'string' && value.length <= MAX_LINK_LENGTH && HTTP_URL_PATTERN.test(value)
    ? value
    : undefined
}

/** Maps the severity names of other monitoring systems to the watchdog's severities. */
const SEVERITY_BY_NAME = new Map<string, AlertSeverity>([
  ...severityAliases('info', ['info', 'information', 'informational', 'notice', 'none', 'ok', 'debug', 'low']),
  ...severityAliases('warning', ['warning', 'warn', 'minor', 'medium', 'unknown']),
  ...severityAliases('critical', [
    'critical',
    'crit',
    'error',
    'err',
    'major',
    'high',
    'page',
    'fatal',
    'alert',
    'disaster',
  ]),
  ...severityAliases('emergency', ['emergency', 'emerg', 'panic']),
])

function severityAliases(severity: AlertSeverity, list: readonly string[]): [string, AlertSeverity][] {
  return list.map((name) => [name, severity])
}

/** Maps a severity name to one of the watchdog's severities. Returns undefined if the name is unknown. */
export function lookupSeverity(name: string): AlertSeverity | undefined {
  return SEVERITY_BY_NAME.get(name) ?? SEVERITY_BY_NAME.get(name.trim().toLowerCase())
}

/**
 * Maps a severity name to one of the watchdog's severities. Unknown names map to `warning`, so that the alert is
 * neither dropped nor treated as critical.
 */
export function parseSeverityOrDefault(name: unknown): AlertSeverity {
  return (typeof name === 'string' ? lookupSeverity(name) : undefined) ?? 'warning'
}

/** Matches RFC 3339 times as Go writes them. A time without a zone is ambiguous, so it does not match. */
const RFC3339_PATTERN = /^\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:[Zz]|[+-]\d\d:?\d\d)$/

export const INVALID_TIME_MESSAGE = 'expected a time such as 2025-03-01T12:00:00Z'

/** Numeric timestamps above this value are milliseconds, and smaller ones are seconds. */
const MAX_UNIX_SECONDS = 1e11

/**
 * Parses a time in a payload into Unix milliseconds. Returns `none` for a missing value or for Go's zero time
 * (`0001-01-01T00:00:00Z`), which Alertmanager sends as the end of a firing alert. Returns `wrong` if the value is not
 * a time.
 */
export function parsePayloadTime(value: unknown): number | 'none' | 'wrong' {
  if (value === undefined || value === null || value === '') return 'none'
  if (typeof value === 'number' && value >= 1 && value < 1e14) {
    return Math.round(value > MAX_UNIX_SECONDS ? value : value * 1000)
  }
  if (typeof value !== 'string' || !RFC3339_PATTERN.test(value)) return 'wrong'
  const ms = Date.parse(value)
  if (Number.isNaN(ms)) return 'wrong'
  return ms <= 0 ? 'none' : ms
}

type MapSizeLimits = { readonly max: number; readonly maxNameLength: number; readonly maxValueLength: number }

const LABEL_LIMITS: MapSizeLimits = { max: 64, maxNameLength: 128, maxValueLength: 1024 }
const ANNOTATION_LIMITS: MapSizeLimits = { max: 32, maxNameLength: 128, maxValueLength: 8192 }
const MAX_EXTRA_FIELDS_LENGTH = 16 * 1024

/**
 * The keys to keep first when an alert has too many labels or annotations. They are needed to route, inhibit or
 * describe the alert.
 */
const PRIORITY_KEYS = [
  'alertname',
  'severity',
  'host',
  'instance',
  'cluster',
  'drill_id',
  'summary',
  'description',
  'runbook_url',
]

/** The name of the annotation that records what was truncated, so that nothing is dropped silently. */
export const TRUNCATION_ANNOTATION = 'watchdog_cut'

/**
 * Limits the number and length of an alert's labels and annotations, so that they fit in the database, in notifications
 * and in the web UI.
 */
export function truncateAlert(
  labels: Labels,
  annotations: Labels,
): { readonly labels: Labels; readonly annotations: Labels } {
  const keptLabels = truncateMap(labels, LABEL_LIMITS)
  const keptAnnotations = truncateMap(annotations, ANNOTATION_LIMITS)
  const notes = [
    ...truncationNotes(keptLabels, 'labels', LABEL_LIMITS),
    ...truncationNotes(keptAnnotations, 'annotations', ANNOTATION_LIMITS),
  ]
  if (notes.length === 0) return { labels, annotations }
  return {
    labels: keptLabels.map,
    annotations: { ...keptAnnotations.map, [TRUNCATION_ANNOTATION]: notes.join('; ') },
  }
}

/** Returns a payload's unknown fields. If they exceed the size limit, returns a placeholder note instead. */
export function limitExtraFields(
  extra: Readonly<Record<string, unknown>>,
  maxLength = MAX_EXTRA_FIELDS_LENGTH,
): Readonly<Record<string, unknown>> {
  const { length } = JSON.stringify(extra)
  const max = Math.floor(Math.min(maxLength, MAX_EXTRA_FIELDS_LENGTH))
  if (length <= max) return extra
  const fields = `${Object.keys(extra).length} fields (${formatThousands(length)} characters)`
  return { [TRUNCATION_ANNOTATION]: `${fields} were dropped: the limit is ${formatThousands(max)} characters` }
}

/** Truncates text to at most `max` characters, ending in an ellipsis. It never splits a surrogate pair. */
export function truncateWithEllipsis(text: string, max: number): string {
  if (text.length <= max) return text
  const end = /[\uD800-\uDBFF]$/.test(text.slice(0, max - 1)) ? max - 2 : max - 1
  return `${text.slice(0, end)}…`
}

type TruncatedMap = { readonly map: Labels; readonly droppedCount: number; readonly truncatedCount: number }

function truncateMap(map: Labels, { max, maxNameLength, maxValueLength }: MapSizeLimits): TruncatedMap {
  const names = Object.keys(map)
  const fits =
    names.length <= max &&
    names.every((name) => name.length <= maxNameLength && (map[name] as string).length <= maxValueLength)
  if (fits) return { map, droppedCount: 0, truncatedCount: 0 }
  const orderedNames = [
    ...PRIORITY_KEYS.filter((name) => Object.hasOwn(map, name)),
    ...names.filter((name) => !PRIORITY_KEYS.includes(name)),
  ]
  let truncatedCount = 0
  const entries = orderedNames.slice(0, max).map((name) => {
    const value = map[name] as string
    if (name.length > maxNameLength || value.length > maxValueLength) truncatedCount += 1
    return [truncateWithEllipsis(name, maxNameLength), truncateWithEllipsis(value, maxValueLength)] as const
  })
  return { map: Object.fromEntries(entries), droppedCount: names.length - entries.length, truncatedCount }
}

function truncationNotes(
  { droppedCount, truncatedCount }: TruncatedMap,
  kind: string,
  { max, maxValueLength }: MapSizeLimits,
): string[] {
  return [
    ...(droppedCount === 0 ? [] : [`${kind} dropped: ${droppedCount} (the limit is ${max})`]),
    ...(truncatedCount === 0
      ? []
      : [`${kind} truncated: ${truncatedCount} (the limit is ${formatThousands(maxValueLength)} characters)`]),
  ]
}
