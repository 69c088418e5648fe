import type { AlertUpdate } from '../../alert-catalog/types.ts'
import { formatDurationText } from '../../format.ts'
import { computeFingerprint } from '../fingerprint.ts'
import type { ExpectedSender, SenderRecord } from './types.ts'

export const HEARTBEAT_MISSING_ALERT = 'HeartbeatMissing'
export const HEARTBEAT_UNHEALTHY_ALERT = 'HeartbeatIll'

const MAX_REASONS = 10
const MAX_REASON_LENGTH = 300
const MAX_SENDER_LENGTH = 100

/**
 * Builds the alert for a sender whose heartbeats have stopped. The alert's start time is the time of the last
 * heartbeat. `intervalMs` is the sender's heartbeat interval, if known.
 */
export function buildMissingHeartbeatAlert(
  expectation: ExpectedSender,
  record: SenderRecord,
  intervalMs: number | undefined,
  silenceMs: number,
  nowMs: number,
): AlertUpdate {
  const { name, alertMatchers } = expectation
  const silenceText = formatDurationText(silenceMs)
  if (record.last === undefined) {
    const hint =
      alertMatchers === undefined
        ? `Check that the sender calls /heartbeats/${name}.`
        : `Check that the alert matching ${alertMatchers.join(' and ')} is routed to /hooks/alertmanager.`
    return buildHeartbeatAlert(expectation, HEARTBEAT_MISSING_ALERT, nowMs - silenceMs, {
      summary: `${name} has never sent a heartbeat`,
      description: `The watchdog has been waiting ${silenceText} for the first heartbeat from ${name}. ${hint} The sender may not have been set up yet.`,
    })
  }
  const intervalText =
    intervalMs === undefined
      ? 'Its heartbeat interval is not known yet.'
      : `A heartbeat is expected every ${formatDurationText(intervalMs)}.`
  return buildHeartbeatAlert(expectation, HEARTBEAT_MISSING_ALERT, nowMs - silenceMs, {
    summary: `${name} has stopped sending heartbeats`,
    description: `No heartbeat from ${senderDisplayName(name, record)} for ${silenceText}. ${intervalText} The sender is down or cannot reach this watchdog, and may be unable to send its own alerts.`,
  })
}

/** Builds the alert for a sender that reports itself as unhealthy. */
export function buildUnhealthySenderAlert(
  expectation: ExpectedSender,
  record: SenderRecord,
  reasons: readonly string[],
  startsMs: number,
): AlertUpdate {
  const cleanReasons = reasons.map((reason) => toSafeLine(reason, MAX_REASON_LENGTH)).filter((reason) => reason !== '')
  const overflowText = cleanReasons.length > MAX_REASONS ? ` And ${cleanReasons.length - MAX_REASONS} more.` : ''
  const reasonText =
    cleanReasons.length === 0
      ? 'No reason was given.'
      : `${cleanReasons.slice(0, MAX_REASONS).join(' ')}${overflowText}`
  return buildHeartbeatAlert(expectation, HEARTBEAT_UNHEALTHY_ALERT, startsMs, {
    summary: `${expectation.name} reports that it is unhealthy`,
    description: `${senderDisplayName(expectation.name, record)} reports: ${reasonText}`,
  })
}

export function toResolvedAlert(update: AlertUpdate, endsMs: number): AlertUpdate {
  return { ...update, status: 'resolved', endsMs: Math.max(update.startsMs, endsMs) }
}

/**
 * Identifies the reasons that a sender has reported. Any program may send them, so they have no codes. Numbers are left
 * out, so that a growing duration is not treated as a change.
 */
export function fingerprintReasons(reasons: readonly string[]): string {
  return computeFingerprint({ reasons: reasons.join('\n').replace(/\d+/g, '0') })
}

function buildHeartbeatAlert(
  { name, severity = 'critical' }: ExpectedSender,
  alertname: string,
  startsMs: number,
  annotations: AlertUpdate['annotations'],
): AlertUpdate {
  const labels = { alertname, heartbeat: name, severity }
  const fingerprint = computeFingerprint(labels)
  return { kind: 'alert', source: 'deadman', status: 'firing', fingerprint, labels, annotations, severity, startsMs }
}

/**
 * Returns the sender's configured name, followed by its self-reported name if that differs, as in `site (pve-watch-1)`.
 */
function senderDisplayName(name: string, { sender }: SenderRecord): string {
  const reportedName = sender === undefined ? '' : toSafeLine(sender, MAX_SENDER_LENGTH)
  return reportedName === '' || reportedName === name ? name : `${name} (${reportedName})`
}

/** Reduces untrusted text to one line without control characters, direction marks or line separators. */
function toSafeLine(text: string, max: number): string {
  const line = text.replace(/[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]+/gu, ' ').trim()
  return [...line.slice(0, 2 * max)].slice(0, max).join('')
}
