import type { AlertText } from '../../alert-catalog/text.ts'
import type {
  AlertEvent,
  AlertEventKind,
  AlertSource,
  AlertUpdate,
  Incident,
  Labels,
  TimelineEntry,
} from '../../alert-catalog/types.ts'
import { formatDurationText } from '../../format.ts'

/** An incident that has not been stored yet. */
export type NewIncident = Omit<Incident, 'id'>

export type TimelineLine = Omit<TimelineEntry, 'incident' | 'atMs'>

/** A change to one incident: the row to write, the new timeline entries, and the events to send, in order. */
export type IncidentChange = {
  /** The incident to store. It has no ID yet if it is new. */
  readonly incident: Incident | NewIncident
  readonly lines: readonly TimelineLine[]
  readonly events: readonly AlertEventKind[]
}

/** Reports whether the incident has been stored. */
export function isStoredIncident(incident: Incident | NewIncident): incident is Incident {
  return 'id' in incident
}

/** Creates an incident for an alert that has not been seen before. */
export function newIncident(update: AlertUpdate, status: Incident['status'], nowMs: number): NewIncident {
  const { fingerprint, source, severity, labels, annotations, text, link, extra, startsMs } = update
  return {
    fingerprint,
    source,
    status,
    severity,
    labels,
    annotations,
    text,
    link,
    extra,
    startsMs,
    updatedMs: nowMs,
    told: false,
  }
}

/**
 * Acknowledges an incident, which stops its reminders. It also stops escalation for receivers that require an
 * acknowledgement.
 */
export function acknowledgeIncident(incident: Incident, by: string, comment: string, nowMs: number): IncidentChange {
  const { remindAtMs: _, ...rest } = incident
  return {
    incident: { ...rest, acknowledged: { by, atMs: nowMs, comment }, updatedMs: nowMs },
    lines: [{ kind: 'acknowledged', sentence: `${by} acknowledged it${comment === '' ? '.' : `: ${comment}`}` }],
    events: ['update'],
  }
}

/** Takes an acknowledgement back, and schedules the next reminder. `sentence` is for the timeline. */
export function withdrawAcknowledgement(
  { acknowledged: _, ...incident }: Incident,
  sentence: string,
  everyMs: number,
  nowMs: number,
): IncidentChange {
  return {
    incident: incident.told ? markNotified(incident, everyMs, nowMs) : incident,
    lines: [{ kind: 'note', sentence }],
    events: ['update'],
  }
}

/**
 * Returns the time of the next reminder, or undefined if none is needed. The result is at least `everyMs / 2` from now.
 * Reminders are due at multiples of `everyMs` after the incident's start, so redundant watchdog instances compute the
 * same time.
 */
export function nextReminderMs(
  { startsMs, status, acknowledged }: Pick<Incident, 'startsMs' | 'status' | 'acknowledged'>,
  everyMs: number,
  nowMs: number,
): number | undefined {
  if (everyMs <= 0 || status !== 'firing' || acknowledged !== undefined) return undefined
  const earliestMs = nowMs + everyMs / 2
  return startsMs + Math.max(1, Math.ceil((earliestMs - startsMs) / everyMs)) * everyMs
}

/** Marks the incident as notified and schedules its next reminder. */
export function markNotified(incident: Incident, everyMs: number, nowMs: number): Incident {
  const { remindAtMs: _, ...rest } = incident
  const remindAtMs = nextReminderMs(incident, everyMs, nowMs)
  return { ...rest, told: true, remindAtMs }
}

type EventKeyFields = Pick<Incident, 'id' | 'fingerprint' | 'source' | 'severity' | 'startsMs'>

/**
 * The alert sources that send their alerts by webhook. If a second watchdog instance (a peer relay) is configured,
 * these sources send each alert to both instances.
 */
const WEBHOOK_SOURCES: readonly AlertSource[] = ['alertmanager', 'proxmox', 'generic']

export function isFromWebhook({ source }: Pick<Incident, 'source'>): boolean {
  return WEBHOOK_SOURCES.includes(source)
}

/**
 * Returns the deduplication key of an event.
 *
 * For a webhook alert, the key contains the start time, so all watchdog instances compute the same key. For any other
 * alert, it contains the incident ID, because the start time can shift when the system clock is set.
 *
 * Some events can occur more than once per incident, so their keys get a suffix. The suffix is the severity for an
 * escalation, and the time for a reminder or an update.
 */
export function eventKey(incident: EventKeyFields, kind: AlertEventKind, atMs: number): string {
  const occurrenceId = isFromWebhook(incident) ? incident.startsMs : `#${incident.id}`
  const key = `${incident.fingerprint}:${kind}:${occurrenceId}`
  if (kind === 'escalated') return `${key}:${incident.severity}`
  return kind === 'reminder' || kind === 'update' ? `${key}:${atMs}` : key
}

export function newAlertEvent(incident: EventKeyFields, kind: AlertEventKind, atMs: number): AlertEvent {
  return { incident: incident.id, kind, atMs, key: eventKey(incident, kind, atMs) }
}

type LabelsAndAnnotations = { readonly labels: Labels; readonly annotations: Labels }

/**
 * The labels that identify what an alert is about, in order of preference. They are used to build a default summary.
 */
const SUBJECT_LABELS = ['host', 'node', 'instance', 'device', 'guest', 'job']

/** Returns the alert's one-line summary, or its name and subject if the source provided none. */
export function getAlertSummary({ labels, annotations }: LabelsAndAnnotations): string {
  const summary = getTrimmedValue(annotations, 'summary') || getTrimmedValue(annotations, 'title')
  if (summary !== '') return summary
  const name = getTrimmedValue(labels, 'alertname') || 'unnamed alert'
  const subject = SUBJECT_LABELS.map((label) => getTrimmedValue(labels, label)).find((value) => value !== '')
  return subject === undefined ? name : `${name} (${subject})`
}

export function getAlertText(incident: Pick<Incident, 'labels' | 'annotations' | 'text'>): AlertText {
  return incident.text ?? { finding: getAlertDescription(incident) }
}

export function getAlertDescription({ annotations }: LabelsAndAnnotations): string {
  return getTrimmedValue(annotations, 'description') || getTrimmedValue(annotations, 'message')
}

/** Returns a sentence such as `The alert resolved after 15 min.` */
export function describeResolution(startsMs: number, endsMs: number): string {
  return endsMs > startsMs
    ? `The alert resolved after ${formatDurationText(endsMs - startsMs)}.`
    : 'The alert resolved.'
}

function getTrimmedValue(values: Labels, name: string): string {
  return Object.hasOwn(values, name) ? (values[name] ?? '').trim() : ''
}
