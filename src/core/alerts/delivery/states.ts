import type { AlertEvent, AlertUpdate, Incident, Labels } from '../../alert-catalog/types.ts'
import { fingerprintOf } from '../fingerprint.ts'
import type { MessageAlert } from '../message.ts'
import { matchedLabels } from '../routing/matchers.ts'

/**
 * Alertmanager keeps alerts as states: it forgets what is not pushed again, knows no moments, and notifies nobody of the end of
 * what it notified nobody of. How Prometheus deals with that is what it expects of everybody (prometheus/prometheus 3.14).
 */

/** How often what fires is pushed again: `--rules.alert.resend-delay`. */
export const RESEND_MS = 60_000
/** For how long what is over is pushed again: `resolvedRetention` of rules/alerting.go. */
export const RESEND_END_MS = 900_000
/**
 * How long a moment is shown as an alert that fires. Alertmanager looks at a group every `group_interval` (5 min where
 * nothing else is said), and what is over by then is not sent at all.
 */
export const MOMENT_MS = 900_000
/** What nobody pushes again must last. */
const UNREPEATED_MS = 21_600_000

/** Tells one moment from the next of its kind: it would else pass for an alert that goes on. */
const OCCURRENCE = 'watchdog_occurrence'

const BEGINS: readonly AlertEvent['kind'][] = ['firing', 'escalated']

/**
 * What came from an Alertmanager is pushed once and not again. It may be the very one that is pushed to: there an alert that
 * we repeat would go on although Prometheus has ended it, and we would wait for that end for ever.
 */
export function isRepeated({ source }: Pick<Incident, 'source'>): boolean {
  return source !== 'alertmanager'
}

/** How an incident is shown that is sent with these events; undefined where its own begin and end say it. */
export function stateOf(
  incident: Pick<Incident, 'id' | 'status' | 'source'>,
  events: readonly AlertEvent[],
): MessageAlert['state'] {
  const { id, status } = incident
  if (!isRepeated(incident)) return status === 'firing' ? { isMoment: false, forMs: UNREPEATED_MS } : undefined
  const begins = events.some((event) => event.incident === id && BEGINS.includes(event.kind))
  const isMoment = status === 'notice' || (status === 'resolved' && begins)
  return isMoment ? { isMoment, forMs: MOMENT_MS } : undefined
}

/** Of what is sent straight from memory, while nothing can be written down that would be pushed again. */
export function stateInPassing(status: Incident['status']): MessageAlert['state'] {
  return status === 'firing' ? { isMoment: false, forMs: UNREPEATED_MS } : undefined
}

export function withOccurrence(labels: Labels, at: string): Labels {
  return { ...labels, [OCCURRENCE]: at }
}

/** An alert that came back as the moment that it was for us; undefined where it was none. */
export function withoutOccurrence(update: AlertUpdate): AlertUpdate | undefined {
  const { [OCCURRENCE]: occurrence, ...labels } = update.labels
  return occurrence === undefined ? undefined : { ...update, labels, fingerprint: fingerprintOf(labels) }
}

/**
 * An incident with the labels that an Alertmanager routes by: with its severity, also where its source gave none, such as a
 * script. What came from an Alertmanager keeps its own, or it would be another alert there.
 */
export function asState(incident: Incident): Incident {
  return isRepeated(incident) ? { ...incident, labels: matchedLabels(incident) } : incident
}

/** An alert that came back, without the severity that only we may have given it; undefined where it has none. */
export function withoutSeverity(update: AlertUpdate): AlertUpdate | undefined {
  const { severity, ...labels } = update.labels
  return severity === undefined ? undefined : { ...update, labels, fingerprint: fingerprintOf(labels) }
}
