import type { AlertSeverity } from '../../core/alert-catalog/types.ts'
import { BUILT_IN_RUNBOOK_PATH } from '../../core/alerts/delivery/compose.ts'
import { formatDurationText } from '../../core/format.ts'
import type { Message, MessageAlert } from '../../ports/notifier.ts'

/** The emoji for each severity, used in every channel. `SEVERITY_COLOURS` is used only by rich formats. */
const SEVERITY_EMOJI: Record<AlertSeverity, string> = { info: 'ℹ️', warning: '⚠️', critical: '🔥', emergency: '🚨' }
export const SEVERITY_COLOURS: Record<AlertSeverity | 'resolved', number> = {
  info: 0x3b_82_f6,
  warning: 0xf5_9e_0b,
  critical: 0xdc_26_26,
  emergency: 0x9f_12_39,
  resolved: 0x16_a3_4a,
}

/** Returns the prefix of a title, such as `🔥 CRITICAL`, `✅ RESOLVED` or `🧪 DRILL`. */
export function titlePrefix(message: Pick<Message, 'kind' | 'status' | 'severity' | 'planned'>): string {
  if (message.kind === 'drill') return '🧪 DRILL'
  if (message.kind === 'test') return '🧪 TEST'
  if (message.kind === 'report') return '📋'
  if (message.kind === 'digest') return '🌅 DIGEST'
  return severityLabel(message)
}

export function severityLabel({
  status,
  severity,
  planned,
}: Pick<MessageAlert, 'status' | 'severity' | 'planned'>): string {
  if (planned === true) return status === 'resolved' ? '✅ DONE' : '🔧 IN PROGRESS'
  return status === 'resolved' ? '✅ RESOLVED' : `${SEVERITY_EMOJI[severity]} ${severity.toUpperCase()}`
}

/** Returns the title of a message as one line of at most `max` characters. */
export function titleLine(message: Message, max = 250): string {
  return truncate(oneLine(`${titlePrefix(message)} ${message.title}`), max)
}

/** Renders an alert's times, description, timeline and links as plain lines. Each channel escapes the lines itself. */
export function alertLines(alert: MessageAlert, message: Pick<Message, 'timeZone' | 'createdMs'>): string[] {
  const { timeZone } = message
  const { problem, description, summary } = alert
  const lines =
    problem === undefined
      ? [formatAlertTimes(alert, timeZone), description === summary ? '' : description]
      : [...problem.lines, formatProblemTimes(alert, problem.asOfMs, timeZone)]
  if (alert.acknowledgedBy !== undefined) lines.push(`Acknowledged by ${alert.acknowledgedBy}.`)
  if (alert.folded > 0)
    lines.push(`${alert.folded} more ${alert.folded === 1 ? 'alert is' : 'alerts are'} inhibited by this one.`)
  for (const { atMs, sentence } of alert.timeline) lines.push(`${formatTime(atMs, timeZone)} ${sentence}`)
  if (alert.pageUrl !== undefined) lines.push(`Open: ${alert.pageUrl}`)
  // Without `http.url`, built-in alerts have only a relative path, which a reader cannot open.
  if (alert.runbookUrl?.startsWith(`${BUILT_IN_RUNBOOK_PATH}#`) === false) lines.push(`Runbook: ${alert.runbookUrl}`)
  if (alert.link !== undefined) lines.push(`Source: ${alert.link}`)
  return lines.map(oneLine).filter((line) => line !== '')
}

/** Formats the times of a problem, for example `Since 2026-03-01 02:10, updated 02:14`. */
function formatProblemTimes(
  { status, startsMs, endsMs }: MessageAlert,
  asOfMs: number,
  timeZone: string | undefined,
): string {
  const start = formatTime(startsMs, timeZone)
  const end = formatTime(endsMs ?? asOfMs, timeZone)
  const shortEnd = end.replace(start.slice(0, 'YYYY-MM-DD '.length), '')
  if (status === 'notice' && (endsMs ?? startsMs) === startsMs) return `At ${start}`
  if (endsMs !== undefined) return `From ${start} to ${shortEnd}`
  return end === start ? `Since ${start}` : `Since ${start}, updated ${shortEnd}`
}

/** Formats the times of an alert, for example `fired 02:10, resolved 02:25 (after 15 min)`. */
export function formatAlertTimes(alert: MessageAlert, timeZone: string | undefined): string {
  const { status, startsMs, endsMs } = alert
  if (status === 'notice') return `at ${formatTime(startsMs, timeZone)}`
  const fired = `fired ${formatTime(startsMs, timeZone)}`
  if (status === 'firing' || endsMs === undefined) return alert.event === 'reminder' ? `${fired}, still firing` : fired
  return `${fired}, resolved ${formatTime(endsMs, timeZone)} (after ${formatDurationText(endsMs - startsMs)})`
}

/** Renders the whole message as plain text without its title. Every channel can send this form. */
export function plainText(message: Message): string {
  const parts: string[] = []
  if (message.late !== undefined) parts.push(oneLine(message.late))
  for (const alert of message.alerts) {
    // The summary of a single alert is already in the title.
    const heading = message.alerts.length === 1 ? [] : [oneLine(`${severityLabel(alert)} ${alert.summary}`)]
    parts.push([...heading, ...alertLines(alert, message)].join('\n'))
  }
  return parts.join('\n\n')
}

/**
 * Formats a time as `2026-03-01 02:10` in the given time zone. If the zone is missing or unknown, the time is shown in
 * UTC with the suffix `UTC`.
 */
export function formatTime(ms: number, timeZone: string | undefined): string {
  if (!isValidTimestamp(ms)) return 'at an unknown time'
  const format = timeZone === undefined ? undefined : cachedFormatter(timeZone)
  return format?.format(ms) ?? `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`
}

/** Reports whether a timestamp is between 1970 and the year 9999. Times come from other machines and may be wrong. */
export function isValidTimestamp(ms: number): boolean {
  return ms >= 0 && ms < 253_402_300_800_000
}

/**
 * Formatters are cached because they are slow to create. The cache stays small, because zones come from the
 * configuration.
 */
const FORMATTER_CACHE = new Map<string, Intl.DateTimeFormat | undefined>()

function cachedFormatter(timeZone: string): Intl.DateTimeFormat | undefined {
  if (!FORMATTER_CACHE.has(timeZone)) FORMATTER_CACHE.set(timeZone, createFormatter(timeZone))
  return FORMATTER_CACHE.get(timeZone)
}

function createFormatter(timeZone: string): Intl.DateTimeFormat | undefined {
  try {
    return new Intl.DateTimeFormat('sv-SE', { dateStyle: 'short', timeStyle: 'short', timeZone })
  } catch {
    // The error is ignored, because an unknown time zone must not prevent a message from being sent.
    return undefined
  }
}

/**
 * Reduces untrusted text to one line without control characters, direction marks, line separators or lone surrogates.
 */
export function oneLine(text: string): string {
  return text
    .toWellFormed()
    .replace(/[\p{Cc}\p{Zl}\p{Zp}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]+/gu, ' ')
    .trim()
}

/**
 * Reports whether the message has a single alert whose summary is fully shown in the title. Returns false for a long
 * title, because some channels truncate titles to 150 characters.
 */
export function titleContainsSummary(message: Message): boolean {
  const [alert, ...others] = message.alerts
  if (alert === undefined || others.length > 0) return false
  return oneLine(alert.summary) === oneLine(message.title) && titleLine(message).length <= 100
}

/** Truncates the text to `max` UTF-16 code units, ending with an ellipsis. It never splits a surrogate pair. */
export function truncate(text: string, max: number): string {
  if (text.length <= max) return text
  let end = Math.max(0, max - 1)
  const last = text.charCodeAt(end - 1)
  if (last >= 0xd8_00 && last <= 0xdb_ff) end -= 1
  return `${text.slice(0, end)}…`
}

/** Truncates the text to `max` bytes of UTF-8, ending with an ellipsis. */
export function truncateBytes(text: string, max: number): string {
  if (Buffer.byteLength(text) <= max) return text
  const bytes = Buffer.from(text).subarray(0, Math.max(0, max - 3))
  // A partial character at the end decodes to U+FFFD.
  return `${bytes.toString('utf8').replace(/\uFFFD+$/, '')}…`
}
