import type { AlertSeverity, Incoming, Labels } from '../../core/alert-catalog/types.ts'
import { isRecord } from '../../core/json.ts'
import { grouped } from '../answers.ts'

/**
 * What became of one payload. `reasons` name the field that is wrong, also where the alert was taken without it, and hold
 * no more of it than its place. `unread`: the parts that were rejected; missing where that is all of it.
 */
export type Converted = {
  readonly incoming: readonly Incoming[]
  readonly rejected: number
  readonly reasons: readonly string[]
  readonly unread?: readonly unknown[]
}

/** Where a part of a long list stands: at which of them it begins, and of how many. */
export type Part = { readonly first: number; readonly of: number }

export function rejectedWhole(...reasons: string[]): Converted {
  return { incoming: [], rejected: 1, reasons }
}

export type Fields = Readonly<Record<string, unknown>>

/** What a script meant as a text: `98` and `true` are words, too. Empty where there is nothing. */
export function wordOf(value: unknown): string {
  if (typeof value === 'string') return value
  return value === undefined || value === null ? '' : (JSON.stringify(value) ?? '')
}

/** An object of texts; undefined where it is no object. A missing one is empty. */
export function textsOf(value: unknown): Labels | undefined {
  if (value === undefined || value === null) return {}
  if (!isRecord(value)) return undefined
  // The usual case costs nothing: a burst of an Alertmanager is thousands of posts a second.
  for (const name of Object.keys(value)) if (typeof value[name] !== 'string') return wordsOf(value)
  return value as Labels
}

function wordsOf(value: Fields): Labels {
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, wordOf(each)]))
}

const MAX_LINK_LENGTH = 2048
const LINK = /^https?:\/\/[^\s\p{Cc}]+$/iu

/** A page that can be opened; undefined for anything else, which stays among the unknown fields. */
export function linkOf(value: unknown): string | undefined {
  return typeof value === 'string' && value.length <= MAX_LINK_LENGTH && LINK.test(value) ? value : undefined
}

/** The words that monitoring systems use, in ours. */
const SEVERITY_WORDS = new Map<string, AlertSeverity>([
  ...words('info', ['info', 'information', 'informational', 'notice', 'none', 'ok', 'debug', 'low']),
  ...words('warning', ['warning', 'warn', 'minor', 'medium', 'unknown']),
  ...words('critical', ['critical', 'crit', 'error', 'err', 'major', 'high', 'page', 'fatal', 'alert', 'disaster']),
  ...words('emergency', ['emergency', 'emerg', 'panic']),
])

function words(severity: AlertSeverity, list: readonly string[]): [string, AlertSeverity][] {
  return list.map((word) => [word, severity])
}

/** What a word for a severity means; undefined for one that is not known. */
export function knownSeverity(word: string): AlertSeverity | undefined {
  return SEVERITY_WORDS.get(word) ?? SEVERITY_WORDS.get(word.trim().toLowerCase())
}

/** The same with a default: an unknown word is no reason to drop an alert, nor to wake people. */
export function severityOf(word: unknown): AlertSeverity {
  return (typeof word === 'string' ? knownSeverity(word) : undefined) ?? 'warning'
}

/** RFC 3339, as Go writes its times; a time without a zone is nobody's. */
const INSTANT = /^\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:[Zz]|[+-]\d\d:?\d\d)$/

export const TIME_EXPECTED = 'a time such as 2025-03-01T12:00:00Z is expected'

/** Of numbers above it milliseconds are meant, below it seconds. */
const MAX_SECONDS = 1e11

/**
 * Wall clock milliseconds of a time in a payload. `none`: nothing was said, or Go's zero time (`0001-01-01T00:00:00Z`),
 * which Alertmanager sends for the end of what has not ended. `wrong`: it is something else than a time.
 */
export function instantOf(value: unknown): number | 'none' | 'wrong' {
  if (value === undefined || value === null || value === '') return 'none'
  if (typeof value === 'number' && value >= 1 && value < 1e14) {
    return Math.round(value > MAX_SECONDS ? value : value * 1000)
  }
  if (typeof value !== 'string' || !INSTANT.test(value)) return 'wrong'
  const ms = Date.parse(value)
  if (Number.isNaN(ms)) return 'wrong'
  return ms <= 0 ? 'none' : ms
}

type Bounds = { readonly max: number; readonly nameLength: number; readonly valueLength: number }

const OF_LABELS: Bounds = { max: 64, nameLength: 128, valueLength: 1024 }
const OF_ANNOTATIONS: Bounds = { max: 32, nameLength: 128, valueLength: 8192 }
const MAX_EXTRA_LENGTH = 16 * 1024

/** These stay whatever else has to go: everything that routes, inhibits or names an alert. */
const FIRST = [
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

/** The annotation that says what was cut: nothing is left out in silence. */
export const CUT_NOTE = 'watchdog_cut'

/** Labels and annotations of an alert in a size that a database, a message and a screen can bear. */
export function bounded(
  labels: Labels,
  annotations: Labels,
): { readonly labels: Labels; readonly annotations: Labels } {
  const keptLabels = within(labels, OF_LABELS)
  const keptAnnotations = within(annotations, OF_ANNOTATIONS)
  const notes = [...noteOf(keptLabels, 'labels', OF_LABELS), ...noteOf(keptAnnotations, 'annotations', OF_ANNOTATIONS)]
  if (notes.length === 0) return { labels, annotations }
  return {
    labels: keptLabels.map,
    annotations: { ...keptAnnotations.map, [CUT_NOTE]: notes.join('; ') },
  }
}

/** Unknown fields of a payload, as long as they are of a size that is worth keeping. */
export function boundedExtra(
  extra: Readonly<Record<string, unknown>>,
  room = MAX_EXTRA_LENGTH,
): Readonly<Record<string, unknown>> {
  const { length } = JSON.stringify(extra)
  const max = Math.floor(Math.min(room, MAX_EXTRA_LENGTH))
  if (length <= max) return extra
  const fields = `${Object.keys(extra).length} fields of ${grouped(length)} characters`
  return { [CUT_NOTE]: `${fields} were left out: there is room for ${grouped(max)}` }
}

/** At most `most` characters, the last of them an ellipsis where something was cut; never half a character. */
export function shortened(text: string, max: number): string {
  if (text.length <= max) return text
  const end = /[\uD800-\uDBFF]$/.test(text.slice(0, max - 1)) ? max - 2 : max - 1
  return `${text.slice(0, end)}…`
}

type Within = { readonly map: Labels; readonly left: number; readonly cut: number }

function within(map: Labels, { max, nameLength, valueLength }: Bounds): Within {
  const names = Object.keys(map)
  const fits =
    names.length <= max &&
    names.every((name) => name.length <= nameLength && (map[name] as string).length <= valueLength)
  if (fits) return { map, left: 0, cut: 0 }
  const inOrder = [
    ...FIRST.filter((name) => Object.hasOwn(map, name)),
    ...names.filter((name) => !FIRST.includes(name)),
  ]
  let cut = 0
  const kept = inOrder.slice(0, max).map((name) => {
    const value = map[name] as string
    if (name.length > nameLength || value.length > valueLength) cut += 1
    return [shortened(name, nameLength), shortened(value, valueLength)] as const
  })
  return { map: Object.fromEntries(kept), left: names.length - kept.length, cut }
}

function noteOf({ left, cut }: Within, what: string, { max, valueLength }: Bounds): string[] {
  return [
    ...(left === 0 ? [] : [`${what} left out: ${left} (${max} are kept)`]),
    ...(cut === 0 ? [] : [`${what} shortened: ${cut} (to ${grouped(valueLength)} characters)`]),
  ]
}
