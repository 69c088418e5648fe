import { isRinging } from '../../core/alerts/delivery/compose.ts'
import type { SendMode } from '../../core/alerts/policy.ts'
import type { Message, MessageAlert } from '../../ports/notifier.ts'
import { isValidTimestamp, plainText, titleLine, truncate } from './format.ts'

/** The payload version. Fields may be added within a version, so consumers should ignore unknown fields. */
export const PAYLOAD_VERSION = '1'

const SHORT_FORM_LINE_LENGTH = 300
const SHORT_FORM_TEXT_LENGTH = 2000

export type PayloadLoudness = 'ring' | 'sound' | 'silent'

/**
 * Returns how loud a message should be on a phone. Returns undefined for a channel that gets each alert, because nothing
 * has rated its messages.
 */
export function findLoudness(message: Message, sends: SendMode | undefined): PayloadLoudness | undefined {
  if (sends !== 'problems') return undefined
  if (isRinging(message)) return 'ring'
  return message.isSilent === true || message.kind === 'report' ? 'silent' : 'sound'
}

/**
 * Serializes a message as the JSON object that the webhook channel posts and the command channel reads.
 *
 * - `version` is '1'. `key` is the same for every attempt, so receivers can deduplicate. `thread` is the same for all
 * messages about the same subject.
 * - `kind` is alerts, digest, drill, test or report. `status` is firing, resolved or notice. `severity` is info, warning,
 * critical or emergency. `sender` is the name of this watchdog, and `createdAt` is when the message was created.
 * - `loudness` is ring, sound or silent. It is present only with `sends: problems`.
 * - `title` and `text` are the plain-text rendering. `late` is a sentence that is present if delivery was delayed.
 * - Each of the `alerts` has `fingerprint` (16 hex digits), `event` (firing, escalated, reminder, resolved, notice or
 * update), `status`, `severity`, `summary`, `description`, `labels`, `annotations`, `startsAt`, `endsAt`, `runbookUrl`,
 * `link`, `pageUrl` (its card on the status page), `acknowledgedBy`, `folded` (the number of alerts that it inhibits)
 * and `timeline` (`at`, `sentence`).
 *
 * Times are RFC 3339 in UTC. Unknown values are omitted. Text is not escaped and may contain anything that a label can.
 * With `short`, long texts are truncated, and the annotations and the timeline are empty.
 */
export function serializePayload(message: Message, short = false, loudness?: PayloadLoudness): string {
  // Replace lone surrogates. JSON can encode them, but many parsers would reject the whole document.
  const replacer = (_key: string, value: unknown) => (typeof value === 'string' ? value.toWellFormed() : value)
  return JSON.stringify(buildPayload(message, short, loudness), replacer)
}

function buildPayload(message: Message, short: boolean, loudness: PayloadLoudness | undefined): object {
  const { key, thread, kind, status, severity, late, sender, createdMs } = message
  const text = plainText(message)
  return {
    version: PAYLOAD_VERSION,
    key,
    thread,
    kind,
    status,
    severity,
    loudness,
    sender,
    createdAt: toIsoTime(createdMs),
    title: titleLine(message),
    text: short ? truncate(text, SHORT_FORM_TEXT_LENGTH) : text,
    late,
    alerts: message.alerts.map((alert) => buildAlertPayload(alert, short)),
  }
}

function buildAlertPayload(alert: MessageAlert, short: boolean): object {
  const { fingerprint, event, status, severity, folded, pageUrl, runbookUrl, link, acknowledgedBy } = alert
  const truncateLine = (text: string) => (short ? truncate(text, SHORT_FORM_LINE_LENGTH) : text)
  const annotations = Object.fromEntries(
    Object.entries(alert.annotations).map(([name, value]) => [name.toWellFormed(), value]),
  )
  const labels = Object.entries(alert.labels).map(([name, value]) => [name.toWellFormed(), truncateLine(value)])
  return {
    fingerprint,
    event,
    status,
    severity,
    summary: truncateLine(alert.summary),
    description: truncateLine(alert.description),
    labels: Object.fromEntries(labels),
    annotations: short ? {} : annotations,
    startsAt: toIsoTime(alert.startsMs),
    endsAt: toIsoTime(alert.endsMs),
    runbookUrl,
    link,
    pageUrl,
    acknowledgedBy,
    folded,
    timeline: short ? [] : alert.timeline.map(({ atMs, sentence }) => ({ at: toIsoTime(atMs), sentence })),
  }
}

function toIsoTime(ms: number | undefined): string | undefined {
  return ms !== undefined && isValidTimestamp(ms) ? new Date(ms).toISOString() : undefined
}
