import type { AlertUpdate, Labels } from '../../core/alert-catalog/types.ts'
import { computeFingerprint } from '../../core/alerts/fingerprint.ts'
import { isRecord } from '../../core/json.ts'
import type { Result } from '../../core/result.ts'
import {
  type BatchPosition,
  type ConvertedPayload,
  coerceToString,
  type Fields,
  INVALID_TIME_MESSAGE,
  limitExtraFields,
  parseHttpUrl,
  parsePayloadTime,
  parseSeverityOrDefault,
  rejectPayload,
  toStringMap,
  truncateAlert,
} from './conversion.ts'

/**
 * The top-level fields in version 4 of the payload. See
 * https://prometheus.io/docs/alerting/latest/configuration/#webhook_config
 */
const PAYLOAD_FIELDS = new Set([
  'version',
  'groupKey',
  'truncatedAlerts',
  'status',
  'receiver',
  'groupLabels',
  'commonLabels',
  'commonAnnotations',
  'externalURL',
  'alerts',
])
const ALERT_FIELDS = new Set(['status', 'labels', 'annotations', 'startsAt', 'endsAt', 'generatorURL', 'fingerprint'])
const FINGERPRINT = /^[0-9a-f]{16}$/
const MAX_REASONS = 5
/**
 * A payload's unknown top-level fields are copied into each of its alerts. This constant limits the combined size of
 * the copies, in characters.
 */
const MAX_SHARED_FIELDS_LENGTH = 1024 * 1024

/** The result of converting one alert. `notes` lists minor problems that were found in an accepted alert. */
type AlertConversion = Result<{ update: AlertUpdate; notes: readonly string[] }>

/**
 * Converts an Alertmanager webhook payload. Each alert is converted separately, so an invalid one does not block the
 * others.
 */
export function fromAlertmanager(payload: unknown, nowMs: number, batch?: BatchPosition): ConvertedPayload {
  if (!isRecord(payload)) return rejectPayload('expected an object')
  const { alerts, truncatedAlerts } = payload
  if (!Array.isArray(alerts)) return rejectPayload('alerts: expected a list')
  const { startIndex, total } = batch ?? { startIndex: 0, total: alerts.length }
  const extraFields = pickUnknownFields(payload, PAYLOAD_FIELDS)
  const sharedFields = extraFields && limitExtraFields(extraFields, MAX_SHARED_FIELDS_LENGTH / total)
  const incoming: AlertUpdate[] = []
  const reasons: string[] = []
  const rejectedAlerts: unknown[] = []
  const addReason = (index: number, detail: string) => {
    if (reasons.length < MAX_REASONS) reasons.push(`alerts.${startIndex + index}${detail}`)
  }
  for (const [index, alert] of alerts.entries()) {
    const conversion = isRecord(alert)
      ? convertAlert(alert, payload.status, sharedFields, nowMs)
      : invalidAlert(': expected an object')
    if (conversion.ok) {
      incoming.push(conversion.update)
      for (const note of conversion.notes) addReason(index, note)
    } else {
      rejectedAlerts.push(alert)
      addReason(index, conversion.sentence)
    }
  }
  if (typeof truncatedAlerts === 'number' && truncatedAlerts > 0) {
    incoming.push(buildTruncationNotice(payload, truncatedAlerts, incoming, nowMs))
  }
  if (incoming.length + rejectedAlerts.length === 0) return rejectPayload('alerts: the list is empty')
  return {
    incoming,
    rejected: rejectedAlerts.length,
    reasons,
    ...(rejectedAlerts.length === 0 ? {} : { rejectedAlerts }),
  }
}

function convertAlert(
  alert: Fields,
  groupStatus: unknown,
  sharedFields: Fields | undefined,
  nowMs: number,
): AlertConversion {
  const labels = toStringMap(alert.labels)
  if (labels === undefined) return invalidAlert('.labels: expected an object with string values')
  if (Object.keys(labels).length === 0) return invalidAlert('.labels: expected at least one label')
  const annotations = toStringMap(alert.annotations)
  const status = parseStatus(alert.status ?? groupStatus)
  const [starts, ends] = [parsePayloadTime(alert.startsAt), parsePayloadTime(alert.endsAt)]
  const startsMs = typeof starts === 'number' ? starts : nowMs
  const { fingerprint } = alert
  const link = parseHttpUrl(alert.generatorURL)
  const extra = collectExtraFields(alert, sharedFields, link)
  return {
    ok: true,
    notes: [
      ...(annotations === undefined ? ['.annotations: expected an object with string values'] : []),
      ...(status === undefined ? ['.status: expected firing or resolved'] : []),
      ...(starts === 'wrong' ? [`.startsAt: ${INVALID_TIME_MESSAGE}`] : []),
      ...(ends === 'wrong' ? [`.endsAt: ${INVALID_TIME_MESSAGE}`] : []),
    ],
    update: {
      kind: 'alert',
      source: labels.drill_id === undefined ? 'alertmanager' : 'drill',
      // An alert without a valid status is treated as firing.
      status: status ?? 'firing',
      // Compute the fingerprint from the untruncated labels, so that two alerts whose labels differ only in the
      // truncated part stay distinct.
      fingerprint:
        typeof fingerprint === 'string' && FINGERPRINT.test(fingerprint) ? fingerprint : computeFingerprint(labels),
      ...truncateAlert(withDefaultName(labels), annotations ?? {}),
      severity: parseSeverityOrDefault(labels.severity),
      startsMs,
      ...(status === 'resolved' ? { endsMs: typeof ends === 'number' ? ends : Math.max(nowMs, startsMs) } : {}),
      link,
      extra,
    },
  }
}

/** Parses a status in any letter case. Returns undefined for an unknown status. */
function parseStatus(value: unknown): 'firing' | 'resolved' | undefined {
  if (value === 'firing' || value === 'resolved') return value
  const normalized = coerceToString(value).trim().toLowerCase()
  return normalized === 'firing' || normalized === 'resolved' ? normalized : undefined
}

/** Adds a default `alertname`. Alertmanager accepts alerts without a name, but the watchdog requires one. */
function withDefaultName(labels: Labels): Labels {
  return labels.alertname ? labels : { ...labels, alertname: 'unnamed' }
}

function collectExtraFields(
  alert: Fields,
  sharedFields: Fields | undefined,
  link: string | undefined,
): Fields | undefined {
  const alertFields = pickUnknownFields(alert, ALERT_FIELDS)
  const { generatorURL } = alert
  const invalidLink =
    link === undefined && generatorURL !== undefined && generatorURL !== '' ? { generatorURL } : undefined
  if (alertFields === undefined && sharedFields === undefined && invalidLink === undefined) return undefined
  return limitExtraFields({ ...sharedFields, ...alertFields, ...invalidLink })
}

function pickUnknownFields(fields: Fields, knownNames: ReadonlySet<string>): Fields | undefined {
  let extraFields: Fields | undefined
  for (const name of Object.keys(fields)) {
    if (!knownNames.has(name)) extraFields = { ...extraFields, [name]: fields[name] }
  }
  return extraFields
}

/**
 * Builds a one-time alert that reports how many alerts Alertmanager dropped because of its `max_alerts` setting.
 *
 * The start time is copied from the newest alert in the payload instead of being read from the clock. Two alert relays
 * that receive the same payload therefore build identical alerts.
 */
function buildTruncationNotice(
  payload: Fields,
  count: number,
  alerts: readonly AlertUpdate[],
  nowMs: number,
): AlertUpdate {
  const group = toStringMap(payload.groupLabels) ?? {}
  const labels = {
    ...group,
    alertname: 'AlertmanagerTruncated',
    ...(typeof payload.receiver === 'string' ? { receiver: payload.receiver } : {}),
  }
  const newestMs = alerts.reduce((newest, { startsMs }) => Math.max(newest, startsMs), 0)
  const summary = `Alertmanager dropped ${count} ${count === 1 ? 'alert' : 'alerts'} from a group: raise max_alerts in its webhook_configs, or set it to 0`
  return {
    kind: 'alert',
    source: 'alertmanager',
    status: 'notice',
    fingerprint: computeFingerprint(labels),
    ...truncateAlert(labels, { summary }),
    severity: 'warning',
    startsMs: newestMs === 0 ? nowMs : newestMs,
  }
}

function invalidAlert(sentence: string): AlertConversion {
  return { ok: false, sentence }
}
