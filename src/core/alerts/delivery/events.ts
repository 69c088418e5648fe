import type { AlertEvent, AlertEventKind, AlertSeverity, Incident } from '../../alert-catalog/types.ts'

/** What is said of an incident where one message has several events of it: the one that says the most. */
const WEIGHT: readonly AlertEventKind[] = ['update', 'reminder', 'notice', 'firing', 'escalated', 'resolved']

/** One event an incident, in the order in which the incidents first appear. */
export function weightiest(events: readonly AlertEvent[]): readonly AlertEvent[] {
  const found = new Map<number, AlertEvent>()
  for (const event of events) {
    const known = found.get(event.incident)
    if (known === undefined || WEIGHT.indexOf(event.kind) > WEIGHT.indexOf(known.kind)) {
      found.set(event.incident, event)
    }
  }
  return [...found.values()]
}

export function incidentsOf(events: readonly AlertEvent[]): readonly number[] {
  return [...new Set(events.map(({ incident }) => incident))]
}

/**
 * Whether an event still has something to say: that something fires has not once its end was sent, and a reminder or a
 * mere change has not once it is over.
 */
export function isWorthNotifying(event: AlertEvent, incident: Incident, endIsSent: boolean): boolean {
  if (incident.status !== 'resolved' || event.kind === 'resolved') return true
  if (event.kind === 'reminder') return false
  return event.kind === 'update' || !endIsSent
}

/** More alerts than this make several messages. */
export const MAX_ALERTS = 50

/** Events of at most so many incidents a chunk; all events of an incident stay together. */
export function chunksOf(events: readonly AlertEvent[], max = MAX_ALERTS): readonly (readonly AlertEvent[])[] {
  const incidents = incidentsOf(events)
  const place = new Map(incidents.map((incident, index) => [incident, Math.floor(index / max)]))
  const chunks: AlertEvent[][] = []
  for (const event of events) {
    const at = place.get(event.incident) ?? 0
    let chunk = chunks[at]
    if (chunk === undefined) {
      chunk = []
      chunks[at] = chunk
    }
    chunk.push(event)
  }
  return chunks
}

/** Lower goes first. What fires by its severity, then what is over, then digests, then mere changes. */
const FIRING: Readonly<Record<AlertSeverity, number>> = { emergency: 0, critical: 10, warning: 20, info: 30 }
const REMINDER = 5
const RESOLVED = 50
const DIGEST = 60
const UPDATE = 70

/** What is at least this urgent is tried at once, even on a channel that is waiting to be tried again. */
export const URGENT = FIRING.critical

export function priorityOf(
  shown: readonly { readonly kind: AlertEventKind; readonly severity: AlertSeverity }[],
  digest: boolean,
): number {
  if (digest) return DIGEST
  return shown.reduce((lowest, { kind, severity }) => Math.min(lowest, priority(kind, severity)), UPDATE)
}

function priority(kind: AlertEventKind, severity: AlertSeverity): number {
  if (kind === 'resolved') return RESOLVED
  if (kind === 'update') return UPDATE
  return FIRING[severity] + (kind === 'reminder' ? REMINDER : 0)
}

/** What is said by changing the message that is there already. Whatever fires or gets louder is a new message. */
export function mayEdit(events: readonly AlertEvent[]): boolean {
  return events.every(({ kind }) => kind === 'resolved' || kind === 'update')
}

export function onlyUpdates(events: readonly AlertEvent[]): boolean {
  return events.every(({ kind }) => kind === 'update')
}

/** The message to change: one that shows just the incidents of these events, no more and no less. */
export function editOf(
  events: readonly AlertEvent[],
  shownBy: (incident: number) => { readonly ref: string; readonly incidents: readonly number[] } | undefined,
): string | undefined {
  const incidents = incidentsOf(events)
  const [first] = incidents
  const shown = first === undefined ? undefined : shownBy(first)
  if (shown === undefined || shown.incidents.length !== incidents.length) return undefined
  const all = new Set(shown.incidents)
  return incidents.every((incident) => all.has(incident)) ? shown.ref : undefined
}
