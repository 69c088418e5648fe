import type { AlertEvent, AlertEventKind, AlertSeverity, Incident } from '../../alert-catalog/types.ts'

/** The event kinds in ascending order of importance. A message reports only the most important event per incident. */
const KINDS_BY_IMPORTANCE: readonly AlertEventKind[] = [
  'update',
  'reminder',
  'notice',
  'firing',
  'escalated',
  'resolved',
]

/** Returns the most important event of each incident, in the order in which the incidents first appear. */
export function mostImportantEvents(events: readonly AlertEvent[]): readonly AlertEvent[] {
  const found = new Map<number, AlertEvent>()
  for (const event of events) {
    const previous = found.get(event.incident)
    if (
      previous === undefined ||
      KINDS_BY_IMPORTANCE.indexOf(event.kind) > KINDS_BY_IMPORTANCE.indexOf(previous.kind)
    ) {
      found.set(event.incident, event)
    }
  }
  return [...found.values()]
}

export function listIncidentIds(events: readonly AlertEvent[]): readonly number[] {
  return [...new Set(events.map(({ incident }) => incident))]
}

/**
 * Reports whether an event is still relevant. A reminder is obsolete once the incident has resolved, and a firing event
 * is obsolete once the resolution has been sent.
 */
export function isEventRelevant(event: AlertEvent, incident: Incident, isResolutionSent: boolean): boolean {
  if (incident.status !== 'resolved' || event.kind === 'resolved') return true
  if (event.kind === 'reminder') return false
  return event.kind === 'update' || !isResolutionSent
}

/** The maximum number of alerts per message. Larger groups are split. */
export const MAX_ALERTS_PER_MESSAGE = 50

/** Splits events into chunks of at most `max` incidents. All events of an incident stay in the same chunk. */
export function chunkEventsByIncident(
  events: readonly AlertEvent[],
  max = MAX_ALERTS_PER_MESSAGE,
): readonly (readonly AlertEvent[])[] {
  const incidents = listIncidentIds(events)
  const chunkIndexes = new Map(incidents.map((incident, index) => [incident, Math.floor(index / max)]))
  const chunks: AlertEvent[][] = []
  for (const event of events) {
    const index = chunkIndexes.get(event.incident) ?? 0
    let chunk = chunks[index]
    if (chunk === undefined) {
      chunk = []
      chunks[index] = chunk
    }
    chunk.push(event)
  }
  return chunks
}

/**
 * The delivery priority of firing alerts, by severity. Lower values are sent first. Resolutions, digests and updates
 * are sent after all firing alerts, in that order.
 */
const FIRING_PRIORITY: Readonly<Record<AlertSeverity, number>> = { emergency: 0, critical: 10, warning: 20, info: 30 }
const REMINDER_PENALTY = 5
const RESOLVED_PRIORITY = 50
const DIGEST_PRIORITY = 60
const UPDATE_PRIORITY = 70

/** Deliveries with this priority or a more urgent one are attempted immediately, even if the channel is backing off. */
export const URGENT_PRIORITY = FIRING_PRIORITY.critical

export function computeDeliveryPriority(
  events: readonly { readonly kind: AlertEventKind; readonly severity: AlertSeverity }[],
  digest: boolean,
): number {
  if (digest) return DIGEST_PRIORITY
  return events.reduce((lowest, { kind, severity }) => Math.min(lowest, eventPriority(kind, severity)), UPDATE_PRIORITY)
}

function eventPriority(kind: AlertEventKind, severity: AlertSeverity): number {
  if (kind === 'resolved') return RESOLVED_PRIORITY
  if (kind === 'update') return UPDATE_PRIORITY
  return FIRING_PRIORITY[severity] + (kind === 'reminder' ? REMINDER_PENALTY : 0)
}

/**
 * Reports whether the events can be delivered by editing an existing message. This is true only for resolutions and
 * updates.
 */
export function canDeliverAsEdit(events: readonly AlertEvent[]): boolean {
  return events.every(({ kind }) => kind === 'resolved' || kind === 'update')
}

export function hasOnlyUpdateEvents(events: readonly AlertEvent[]): boolean {
  return events.every(({ kind }) => kind === 'update')
}

/**
 * Finds a previously sent message that can be edited. It must contain exactly the incidents that these events are
 * about.
 */
export function findMessageToEdit(
  events: readonly AlertEvent[],
  findSentMessage: (incident: number) => { readonly ref: string; readonly incidents: readonly number[] } | undefined,
): string | undefined {
  const incidents = listIncidentIds(events)
  const [first] = incidents
  const message = first === undefined ? undefined : findSentMessage(first)
  if (message === undefined || message.incidents.length !== incidents.length) return undefined
  const messageIncidents = new Set(message.incidents)
  return incidents.every((incident) => messageIncidents.has(incident)) ? message.ref : undefined
}

/**
 * What distinguishes an event from others of its kind. It is a part of the key, so that every release can read it.
 * - `ring`: a problem needs the owner, although no alert has changed.
 * - `late`: a post that was held back is due.
 * - `worse`: an alert has become worse, although its severity is the same.
 * - `routine`: a reminder that people get only if they have not heard of its alert for a while.
 */
export type EventTag = 'ring' | 'late' | 'worse' | 'routine' | FollowUp

export const tagEvent = (event: AlertEvent, tag: EventTag): AlertEvent => ({ ...event, key: `${tag}:${event.key}` })
export const hasTag = ({ key }: AlertEvent, tag: EventTag) => key.startsWith(`${tag}:`)

/** Programs follow the alerts themselves, and get no event for which no alert has changed. */
export const isOnlyForPeople = (event: AlertEvent) =>
  (['ring', 'late', 'worse', 'unhelped', 'lasting'] as const).some((tag) => hasTag(event, tag))

/** `unhelped` is the ring after a remedy that has not helped, and `lasting` the post about what is still down much later. */
export type FollowUp = 'unhelped' | 'lasting'

export const findFollowUp = (events: readonly AlertEvent[]): FollowUp | undefined =>
  (['unhelped', 'lasting'] as const).find((tag) => events.some((event) => hasTag(event, tag)))
