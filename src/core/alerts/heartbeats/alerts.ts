import type { AlertUpdate } from '../../alert-catalog/types.ts'
import { durationText } from '../../phrase.ts'
import { fingerprintOf } from '../fingerprint.ts'
import type { ExpectedSender, SenderRecord } from './types.ts'

export const HEARTBEAT_MISSING = 'HeartbeatMissing'
export const HEARTBEAT_UNHEALTHY = 'HeartbeatIll'

const MAX_REASONS = 10
const MAX_REASON_LENGTH = 300
const MAX_SENDER_LENGTH = 100

/**
 * Builds the alert for a sender whose heartbeats have stopped. The alert starts at the last heartbeat. `usualMs` is the
 * sender's interval, if known.
 */
export function missingHeartbeatAlert(
  expectation: ExpectedSender,
  watched: SenderRecord,
  usualMs: number | undefined,
  quietMs: number,
  nowMs: number,
): AlertUpdate {
  const { name, alertMatchers } = expectation
  const quiet = durationText(quietMs)
  if (watched.last === undefined) {
    const where =
      alertMatchers === undefined
        ? `Does the sender call /heartbeats/${name}?`
        : `Is the alert that matches ${alertMatchers.join(' and ')} routed to /hooks/alertmanager?`
    return buildHeartbeatAlert(expectation, HEARTBEAT_MISSING, nowMs - quietMs, {
      summary: `${name} has never sent a heartbeat`,
      description: `The watchdog has been waiting ${quiet} for the first heartbeat from ${name}. ${where} The sender may not have been set up yet.`,
    })
  }
  const usual =
    usualMs === undefined
      ? 'Its heartbeat interval is not known yet.'
      : `One is expected every ${durationText(usualMs)}.`
  return buildHeartbeatAlert(expectation, HEARTBEAT_MISSING, nowMs - quietMs, {
    summary: `${name} has stopped sending heartbeats`,
    description: `No heartbeat from ${senderDisplayName(name, watched)} for ${quiet}. ${usual} The sender is down or cannot reach this watchdog, and may be unable to send its own alerts.`,
  })
}

/** Builds the alert for a sender that reports itself as unhealthy. */
export function unhealthyAlert(
  expectation: ExpectedSender,
  watched: SenderRecord,
  reasons: readonly string[],
  startsMs: number,
): AlertUpdate {
  const said = reasons.map((reason) => oneLine(reason, MAX_REASON_LENGTH)).filter((reason) => reason !== '')
  const more = said.length > MAX_REASONS ? ` And ${said.length - MAX_REASONS} more.` : ''
  const words = said.length === 0 ? 'No reason was given.' : `${said.slice(0, MAX_REASONS).join(' ')}${more}`
  return buildHeartbeatAlert(expectation, HEARTBEAT_UNHEALTHY, startsMs, {
    summary: `${expectation.name} reports that it is unhealthy`,
    description: `${senderDisplayName(expectation.name, watched)} reports: ${words}`,
  })
}

export function resolvedAlert(update: AlertUpdate, endsMs: number): AlertUpdate {
  return { ...update, status: 'resolved', endsMs: Math.max(update.startsMs, endsMs) }
}

/** Reports whether two alerts differ only in their numbers, so that a growing duration does not count as a change. */
export function sameReasons(one: AlertUpdate, other: AlertUpdate): boolean {
  const words = ({ annotations }: AlertUpdate) => annotations.description?.replace(/\d+/g, '0')
  return one.severity === other.severity && words(one) === words(other)
}

function buildHeartbeatAlert(
  { name, severity = 'critical' }: ExpectedSender,
  alertname: string,
  startsMs: number,
  annotations: AlertUpdate['annotations'],
): AlertUpdate {
  const labels = { alertname, heartbeat: name, severity }
  const fingerprint = fingerprintOf(labels)
  return { kind: 'alert', source: 'deadman', status: 'firing', fingerprint, labels, annotations, severity, startsMs }
}

/** Returns `site`, or `site (pve-watch-1)` if the sender reports a different name. */
function senderDisplayName(name: string, { sender }: SenderRecord): string {
  const own = sender === undefined ? '' : oneLine(sender, MAX_SENDER_LENGTH)
  return own === '' || own === name ? name : `${name} (${own})`
}

/** Reduces untrusted text to one line without control characters, direction marks or line separators. */
function oneLine(text: string, max: number): string {
  const line = text.replace(/[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]+/gu, ' ').trim()
  return [...line.slice(0, 2 * max)].slice(0, max).join('')
}
