import type { AlertEvent, AlertUpdate, Incident, Labels } from '../../alert-catalog/types.ts'
import { computeFingerprint } from '../fingerprint.ts'
import type { MessageAlert } from '../message.ts'
import { getMatchLabels } from '../routing/matchers.ts'

/**
 * Alertmanager expects every client to behave like Prometheus, so this file follows prometheus/prometheus 3.14.
 * Alertmanager expires alerts that are not resent, and does not support one-time events. It reports a resolution only
 * if it previously reported the alert as firing.
 */

/** How often firing alerts are resent. This matches Prometheus's `--rules.alert.resend-delay`. */
export const ALERT_RESEND_INTERVAL_MS = 60_000
/** How long resolved alerts keep being resent. This matches `resolvedRetention` in rules/alerting.go. */
export const RESOLVED_RETENTION_MS = 900_000
/**
 * How long a one-time event is sent to Alertmanager as a firing alert. This must exceed `group_interval` (5 min by
 * default), because Alertmanager drops alerts that resolve before it flushes their group.
 */
export const ONE_TIME_ALERT_MS = 900_000
/** The lifetime of a firing alert that will not be resent. */
const UNREPEATED_ALERT_LIFETIME_MS = 21_600_000

/**
 * A label that is unique to each occurrence of a one-time event. Without this label, Alertmanager would treat repeated
 * events as one ongoing alert.
 */
const OCCURRENCE_LABEL = 'watchdog_occurrence'

const STARTING_EVENT_KINDS: readonly AlertEvent['kind'][] = ['firing', 'escalated']

/**
 * Reports whether an incident is resent to Alertmanager periodically. Alerts that came from Alertmanager are not
 * resent, because the destination may be that same Alertmanager. Resent alerts would keep firing there after Prometheus
 * resolved them, and the watchdog would never receive the resolution.
 */
export function isResentPeriodically({ source }: Pick<Incident, 'source'>): boolean {
  return source !== 'alertmanager'
}

/**
 * Returns how long Alertmanager should treat an incident as firing. Returns undefined if the incident can be sent with
 * its actual start and end times.
 */
export function computeAlertmanagerState(
  incident: Pick<Incident, 'id' | 'status' | 'source'>,
  events: readonly AlertEvent[],
): MessageAlert['state'] {
  const { id, status } = incident
  if (!isResentPeriodically(incident))
    return status === 'firing' ? { isMoment: false, forMs: UNREPEATED_ALERT_LIFETIME_MS } : undefined
  const hasStartEvent = events.some((event) => event.incident === id && STARTING_EVENT_KINDS.includes(event.kind))
  const isMoment = status === 'notice' || (status === 'resolved' && hasStartEvent)
  return isMoment ? { isMoment, forMs: ONE_TIME_ALERT_MS } : undefined
}

/**
 * Returns how long Alertmanager should treat an alert as firing when the state store is unavailable. The watchdog
 * cannot resend the alert in that case, so a firing alert gets a long lifetime.
 */
export function fallbackAlertmanagerState(status: Incident['status']): MessageAlert['state'] {
  return status === 'firing' ? { isMoment: false, forMs: UNREPEATED_ALERT_LIFETIME_MS } : undefined
}

export function withOccurrenceLabel(labels: Labels, occurrence: string): Labels {
  return { ...labels, [OCCURRENCE_LABEL]: occurrence }
}

/**
 * Removes `OCCURRENCE_LABEL` from an alert that the watchdog forwarded to Alertmanager and then received back. Returns
 * undefined if the alert has no such label.
 */
export function withoutOccurrenceLabel(update: AlertUpdate): AlertUpdate | undefined {
  const { [OCCURRENCE_LABEL]: occurrence, ...labels } = update.labels
  return occurrence === undefined ? undefined : { ...update, labels, fingerprint: computeFingerprint(labels) }
}

/**
 * Adds a `severity` label if the alert has none, because Alertmanager uses that label for routing. Alerts that came
 * from Alertmanager are left unchanged, because Alertmanager would treat a new label set as a second alert.
 */
export function withRoutingLabels(incident: Incident): Incident {
  return isResentPeriodically(incident) ? { ...incident, labels: getMatchLabels(incident) } : incident
}

/**
 * Removes the `severity` label from an alert that the watchdog forwarded to Alertmanager and then received back.
 * `withRoutingLabels` may have added that label. Returns undefined if the alert has no such label.
 */
export function withoutSeverityLabel(update: AlertUpdate): AlertUpdate | undefined {
  const { severity, ...labels } = update.labels
  return severity === undefined ? undefined : { ...update, labels, fingerprint: computeFingerprint(labels) }
}
