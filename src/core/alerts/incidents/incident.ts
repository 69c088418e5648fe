import {
  ALERT_SEVERITIES,
  type AlertEvent,
  type AlertEventKind,
  type AlertSeverity,
  type AlertSource,
  type AlertUpdate,
  type Incident,
  type Labels,
  type TimelineKind,
} from '../../alert-catalog/types.ts'
import { spell } from '../../phrase.ts'

/** An incident that has no row yet. */
export type NewIncident = Omit<Incident, 'id'>

export type Line = { readonly kind: TimelineKind; readonly sentence: string }

/** What comes of something for one incident: the row to write, new lines of its story, and what is to be sent, in order. */
export type IncidentStep = {
  /** A new one has no id. */
  readonly incident: Incident | NewIncident
  readonly lines: readonly Line[]
  readonly events: readonly AlertEventKind[]
}

/** Whether it has a row already. */
export function hasRow(incident: Incident | NewIncident): incident is Incident {
  return 'id' in incident
}

/** The row of an alert that nothing is known of. */
export function newIncident(update: AlertUpdate, status: Incident['status'], nowMs: number): NewIncident {
  const { fingerprint, source, severity, labels, annotations, link, extra, startsMs } = update
  return {
    fingerprint,
    source,
    status,
    severity,
    labels,
    annotations,
    link,
    extra,
    startsMs,
    updatedMs: nowMs,
    told: false,
  }
}

/** A person has it: nobody is reminded, and no further step of a chain that waits for a person is taken. */
export function acknowledged(incident: Incident, by: string, comment: string, nowMs: number): IncidentStep {
  const { remindAtMs: _, ...rest } = incident
  return {
    incident: { ...rest, acknowledged: { by, atMs: nowMs, comment }, updatedMs: nowMs },
    lines: [{ kind: 'acknowledged', sentence: `${by} acknowledged it${comment === '' ? '.' : `: ${comment}`}` }],
    events: ['update'],
  }
}

/**
 * When an incident is sent again if it still fires then: at a multiple of the period after its begin, so that two relays
 * mean the same reminder, and not before half a period. Undefined where nobody wants that.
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

/** The incident once its notification is on its way, with the time of the next reminder. */
export function notifiedNow(incident: Incident, everyMs: number, nowMs: number): Incident {
  const { remindAtMs: _, ...rest } = incident
  const remindAtMs = nextReminderMs(incident, everyMs, nowMs)
  return { ...rest, told: true, remindAtMs }
}

type Keyed = Pick<Incident, 'id' | 'fingerprint' | 'source' | 'severity' | 'startsMs'>

/** Alerts that the other relay gets as well. */
const FROM_HOOKS: readonly AlertSource[] = ['alertmanager', 'proxmox', 'generic']

export function isFromHook({ source }: Pick<Incident, 'source'>): boolean {
  return FROM_HOOKS.includes(source)
}

/**
 * The key of a fact, the same whoever sends it: two relays that got the same hook agree on it. Of what was decided here
 * nobody else knows, and its begin may be moved when the clock is set: there the incident stands for it. What may be sent
 * more than once has what tells one time from the other: an escalation its severity, a reminder or an update its time.
 */
export function eventKey(incident: Keyed, kind: AlertEventKind, atMs: number): string {
  const begin = isFromHook(incident) ? incident.startsMs : `#${incident.id}`
  const key = `${incident.fingerprint}:${kind}:${begin}`
  if (kind === 'escalated') return `${key}:${incident.severity}`
  return kind === 'reminder' || kind === 'update' ? `${key}:${atMs}` : key
}

export function eventOf(incident: Keyed, kind: AlertEventKind, atMs: number): AlertEvent {
  return { incident: incident.id, kind, atMs, key: eventKey(incident, kind, atMs) }
}

type Described = { readonly labels: Labels; readonly annotations: Labels }

/** Labels that say best what an alert without a summary is about, in this order. */
const SUBJECTS = ['host', 'node', 'instance', 'device', 'guest', 'job']

/** One line that says what it is; its name and subject where the source gave no summary. */
export function summaryOf({ labels, annotations }: Described): string {
  const given = textOf(annotations, 'summary') || textOf(annotations, 'title')
  if (given !== '') return given
  const name = textOf(labels, 'alertname') || 'unnamed alert'
  const subject = SUBJECTS.map((label) => textOf(labels, label)).find((value) => value !== '')
  return subject === undefined ? name : `${name} (${subject})`
}

export function descriptionOf({ annotations }: Described): string {
  return textOf(annotations, 'description') || textOf(annotations, 'message')
}

/** 0 is the quietest. */
export function loudness(severity: AlertSeverity): number {
  return ALERT_SEVERITIES.indexOf(severity)
}

export function loudest(severities: readonly AlertSeverity[]): AlertSeverity {
  return severities.reduce((one, other) => (loudness(other) > loudness(one) ? other : one), 'info')
}

/** `It is over after 15 min.` */
export function overAfter(startsMs: number, endsMs: number): string {
  return endsMs > startsMs ? `It is over after ${spell(endsMs - startsMs)}.` : 'It is over.'
}

function textOf(texts: Labels, name: string): string {
  return Object.hasOwn(texts, name) ? (texts[name] ?? '').trim() : ''
}
