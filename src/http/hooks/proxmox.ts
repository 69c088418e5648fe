import type { AlertUpdate } from '../../core/alert-catalog/types.ts'
import { computeFingerprint } from '../../core/alerts/fingerprint.ts'
import { isRecord } from '../../core/json.ts'
import {
  type ConvertedPayload,
  coerceToString,
  type Fields,
  limitExtraFields,
  parseSeverityOrDefault,
  rejectPayload,
  truncateAlert,
  truncateWithEllipsis,
} from './conversion.ts'

const KNOWN_FIELDS = new Set(['title', 'message', 'severity', 'timestamp', 'fields'])
const MAX_TITLE_LENGTH = 200

/** Maps each Proxmox notification type to `[default alert name, alert name if the severity is error]`. */
const ALERT_NAMES = new Map<string, readonly [string, string]>([
  ['vzdump', ['ProxmoxBackup', 'ProxmoxBackupFailed']],
  ['replication', ['ProxmoxReplication', 'ProxmoxReplicationFailed']],
  ['fencing', ['ProxmoxFencing', 'ProxmoxFencing']],
  ['package-updates', ['ProxmoxPackageUpdates', 'ProxmoxPackageUpdatesFailed']],
  ['system-mail', ['ProxmoxSystemMail', 'ProxmoxSystemMail']],
])

/**
 * Converts a notification from Proxmox VE (8.3 and later) or Proxmox Backup Server. The sender must use the template in
 * docs/hooks.md, which produces these fields:
 * - `title` and `message`
 * - `severity`: info, notice, warning, error or unknown
 * - `timestamp`: Unix time in seconds
 * - `fields`: usually `type`, `hostname` and `job-id`
 *
 * The result is a one-time alert with the status `notice`, because Proxmox never reports that a problem is resolved.
 */
export function fromProxmox(payload: unknown, nowMs: number): ConvertedPayload {
  if (!isRecord(payload))
    return rejectPayload('expected an object: paste the template from docs/hooks.md into the Proxmox webhook target')
  const text = coerceToString(payload.message).trim()
  const title = resolveTitle(payload.title, text)
  if (title === '') return rejectPayload('title and message are both missing: use the template in docs/hooks.md')
  const fields = fieldsToLabels(payload.fields)
  const startsMs = parseTimestampMs(payload.timestamp, nowMs)
  const reasons = [
    ...(fields === undefined ? ['fields: expected an object; use {{ json fields }}'] : []),
    ...(startsMs === undefined ? ['timestamp: expected Unix time in seconds'] : []),
  ]
  return { incoming: [buildNotice(payload, title, text, fields ?? {}, startsMs ?? nowMs)], rejected: 0, reasons }
}

function buildNotice(
  payload: Fields,
  title: string,
  message: string,
  fields: Readonly<Record<string, string>>,
  startsMs: number,
): AlertUpdate {
  const severityText = coerceToString(payload.severity) || 'unknown'
  const labels = {
    ...fields,
    alertname: buildAlertName(fields.type, severityText),
    severity: severityText,
    ...(fields.hostname === undefined ? {} : { host: fields.hostname }),
    // The title is included in the labels, because it may be the only difference between two notifications that are
    // sent in the same second.
    title: truncateWithEllipsis(title, MAX_TITLE_LENGTH),
  }
  const unknownFields = Object.fromEntries(
    Object.entries(payload).filter(
      ([name, value]) => !KNOWN_FIELDS.has(name) || (name === 'fields' && typeof value === 'string'),
    ),
  )
  return {
    kind: 'alert',
    source: 'proxmox',
    status: 'notice',
    fingerprint: computeFingerprint(labels),
    ...truncateAlert(labels, { summary: title, ...(message === '' ? {} : { description: message }) }),
    severity: parseSeverityOrDefault(severityText),
    startsMs,
    ...(Object.keys(unknownFields).length === 0 ? {} : { extra: limitExtraFields(unknownFields) }),
  }
}

function resolveTitle(title: unknown, message: string): string {
  const explicitTitle = coerceToString(title).trim()
  return explicitTitle === '' ? (message.split('\n')[0] ?? '').trim() : explicitTitle
}

function buildAlertName(type: string | undefined, severity: string): string {
  if (type === undefined || type === '') return 'ProxmoxNotification'
  const failed = severity.trim().toLowerCase() === 'error'
  const knownNames = ALERT_NAMES.get(type)
  if (knownNames !== undefined) return knownNames[failed ? 1 : 0]
  const words = type.split(/[^A-Za-z0-9]+/).map((word) => word.slice(0, 1).toUpperCase() + word.slice(1))
  return `Proxmox${words.join('')}${failed ? 'Failed' : ''}`
}

/**
 * Converts the `fields` of a notification to labels. Characters that are not valid in a Prometheus label name are
 * replaced, so `job-id` becomes `job_id`. Returns undefined if `fields` is present but is not an object.
 */
function fieldsToLabels(fields: unknown): Record<string, string> | undefined {
  if (fields === undefined || fields === null) return {}
  if (!isRecord(fields)) return undefined
  const entries = Object.entries(fields).map(([name, value]) => {
    return [name.replace(/^(?=\d)|[^A-Za-z0-9_]/g, '_'), coerceToString(value)] as const
  })
  return Object.fromEntries(entries.filter(([name]) => name !== ''))
}

function parseTimestampMs(timestamp: unknown, nowMs: number): number | undefined {
  if (timestamp === undefined || timestamp === null || timestamp === '') return nowMs
  const seconds = typeof timestamp === 'string' && /^\d+(?:\.\d+)?$/.test(timestamp) ? Number(timestamp) : timestamp
  if (typeof seconds !== 'number' || !(seconds >= 1) || seconds > 1e11) return undefined
  return Math.round(seconds * 1000)
}
