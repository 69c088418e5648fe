import type { Alert, AlertReport, Delivery } from '../alerts.ts'
import { formatCount, formatDurationText, formatLocalTime, formatTimeUntil } from './format.ts'

/** Explains why an alert causes no further notifications: it is muted, acknowledged or resolved. */
export function formatAlertNotes({ status, muted, acknowledged, started, ended }: Alert): string {
  const parts = [
    muted === undefined
      ? ''
      : muted.by === 'silence'
        ? muted.ignored
          ? `ignored by rule ${muted.id}`
          : `muted by silence ${muted.id}`
        : `inhibited by alert ${muted.id}`,
    acknowledged === undefined ? '' : `acknowledged by ${acknowledged.by}`,
    status === 'resolved' && ended !== undefined ? `after ${formatDurationText(started.agoMs - ended.agoMs)}` : '',
  ]
  return parts.filter((part) => part !== '').join('; ')
}

/**
 * Shortens text to one line of at most `max` characters. The caller must escape control characters before printing it.
 */
export function truncateLine(text: string, max: number): string {
  const characters = [...text.replaceAll(/\s+/g, ' ').trim()]
  return characters.length <= max ? characters.join('') : `${characters.slice(0, max - 1).join('')}…`
}

/** Describes the state of an alert: its severity, duration, source and next reminder. */
export function describeAlertStatus(alert: Alert): string {
  const { severity, status, source, started, ended } = alert
  const startTime = formatLocalTime(started.at)
  const state =
    status === 'firing'
      ? `firing for ${formatDurationText(started.agoMs)} (since ${startTime})`
      : status === 'resolved'
        ? `started ${startTime}, resolved ${ended === undefined ? '' : `after ${formatDurationText(started.agoMs - ended.agoMs)}`}`.trim()
        : `at ${startTime}`
  const sourceLabel = source === 'own' ? 'the watchdog itself' : source
  return [severity, state, `raised by ${sourceLabel}`, ...describePendingNotification(alert)].join(', ')
}

/**
 * Describes the next notification for an alert. Returns an empty list for a muted or acknowledged alert, because
 * `describeAlertDetails` explains why such an alert sends no notifications.
 */
function describePendingNotification({ notified, reminder, muted, acknowledged }: Alert): string[] {
  if (muted !== undefined || acknowledged !== undefined) return []
  if (!notified) return ['no notification sent yet']
  return reminder === undefined ? [] : [`next reminder ${formatTimeUntil(reminder.inMs)}`]
}

function describeMute({ by, id, since, ignored }: NonNullable<Alert['muted']>): string {
  if (ignored) return `Ignored for the last ${formatDurationText(since.agoMs)} by rule ${id}.`
  const reason = by === 'silence' ? `matched by silence ${id}` : `inhibited by alert ${id}`
  return `Muted for the last ${formatDurationText(since.agoMs)}: ${reason}.`
}

function describeAcknowledgement({ by, since, comment }: NonNullable<Alert['acknowledged']>): string {
  return `Acknowledged by ${by} ${formatDurationText(since.agoMs)} ago${comment === '' ? '.' : `: ${comment}`}`
}

const MAX_REASON_LENGTH = 100

export function formatDeliveryNotes(delivery: Delivery): string {
  const { state, delivered, created, due, digest, plain } = delivery
  const parts = [
    state === 'delivered' && delivered !== undefined
      ? `within ${formatDurationText(created.agoMs - delivered.agoMs)}`
      : '',
    digest ? 'in the digest' : '',
    plain ? 'as plain text' : '',
    state === 'queued' && due !== undefined ? `next attempt ${formatTimeUntil(due.inMs)}` : '',
    state === 'delivered' ? '' : describeDeliveryError(delivery),
  ]
  return parts.filter((part) => part !== '').join('; ')
}

export function describeDeliveryError({ lastError }: Delivery): string {
  return lastError === undefined ? '' : `${lastError.code}: ${truncateLine(lastError.sentence, MAX_REASON_LENGTH)}`
}

/** The annotations that are displayed separately from the others. */
const FEATURED_ANNOTATIONS = new Set(['summary', 'description'])

export function listOtherAnnotations({ annotations }: Alert): [string, string][] {
  return Object.entries(annotations).filter(([name]) => !FEATURED_ANNOTATIONS.has(name))
}

/** Returns the description of an alert, why it is muted, who acknowledged it, and how many alerts it inhibits. */
export function describeAlertDetails(
  { alert: { annotations, muted, acknowledged }, inhibits }: AlertReport,
  description = annotations.description ?? '',
): string[] {
  return [
    description,
    muted === undefined ? '' : describeMute(muted),
    acknowledged === undefined ? '' : describeAcknowledgement(acknowledged),
    inhibits === 0 ? '' : `This alert is inhibiting ${formatCount(inhibits, 'other alert')}.`,
  ].filter((text) => text !== '')
}
