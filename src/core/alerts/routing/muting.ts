import type { AlertEventKind, AlertSeverity, Incident, Labels, Silence } from '../../alert-catalog/types.ts'
import { type IncidentStep, type NewIncident, summaryOf } from '../incidents/incident.ts'
import { type Matcher, matchedLabels, matchesAll } from './matchers.ts'
import { type Inhibition, type Routing, readAll } from './routing.ts'

/** Why an incident is sent to nobody now. */
export type MuteCause =
  | { readonly by: 'silence'; readonly silence: Silence }
  | { readonly by: 'inhibition'; readonly source: Incident }

/** The incident as it is with this cause, or without any; the same object where nothing changes. */
export function muted<I extends Incident | NewIncident>(incident: I, cause: MuteCause | undefined, nowMs: number): I {
  if (cause === undefined) {
    if (incident.muted === undefined) return incident
    const { muted: _, ...heard } = incident
    return heard as I
  }
  const id = cause.by === 'silence' ? cause.silence.id : cause.source.id
  if (incident.muted?.by === cause.by && incident.muted.id === id) return incident
  return { ...incident, muted: { by: cause.by, id, sinceMs: nowMs } }
}

/** What comes of a look at whether an incident that fires is muted; undefined where that is as it was. */
export function reviewed(incident: Incident, cause: MuteCause | undefined, nowMs: number): IncidentStep | undefined {
  const next = muted(incident, cause, nowMs)
  if (next === incident) return undefined
  if (cause !== undefined) return { incident: next, lines: [{ kind: 'muted', sentence: whyMuted(cause) }], events: [] }
  // What was sent before it was muted still fires: that is said again.
  const events: AlertEventKind[] = !incident.told ? ['firing'] : incident.acknowledged === undefined ? ['reminder'] : []
  return {
    incident: next,
    lines: [{ kind: 'unmuted', sentence: 'It is no longer muted and is still firing.' }],
    events,
  }
}

export function whyMuted(cause: MuteCause): string {
  if (cause.by === 'inhibition') return `It is inhibited by another alert: ${summaryOf(cause.source)}.`
  const { id, by, comment } = cause.silence
  return `It is silenced by ${by} (silence ${id}${comment === '' ? '' : `: ${comment}`}).`
}

/**
 * What of these is sent of an incident as it is. Of one that is muted nothing is, but for the end of what was sent
 * before it was inhibited; under a silence that end only changes the messages that are there.
 */
export function notifiable(
  incident: Incident | NewIncident,
  events: readonly AlertEventKind[],
): readonly AlertEventKind[] {
  const { muted: by, told } = incident
  if (by === undefined) return events
  if (!told) return []
  return events.flatMap((kind): AlertEventKind[] => {
    if (kind === 'resolved') return [by.by === 'silence' ? 'update' : 'resolved']
    return kind === 'update' ? ['update'] : []
  })
}

/** A silence with its matchers read. */
export type ReadSilence = { readonly silence: Silence; readonly matchers: readonly Matcher[] }

/** One whose matchers cannot be read silences nothing. */
export function readSilence(silence: Silence): ReadSilence | undefined {
  const matchers = readAll(silence.matchers)
  return matchers === undefined || matchers.length === 0 ? undefined : { silence, matchers }
}

export function isInForce({ startsMs, endsMs }: Silence, nowMs: number): boolean {
  return startsMs <= nowMs && nowMs < endsMs
}

/** The silence that mutes an alert now: of several the one that lasts longest. */
export function silenceOf(
  silences: readonly ReadSilence[],
  alert: { readonly labels: Labels; readonly severity: AlertSeverity },
  nowMs: number,
): Silence | undefined {
  const labels = matchedLabels(alert)
  let found: Silence | undefined
  for (const { silence, matchers } of silences) {
    if (!isInForce(silence, nowMs) || !matchesAll(matchers, labels)) continue
    if (found === undefined || silence.endsMs > found.endsMs) found = silence
  }
  return found
}

type Matched = { readonly labels: Labels; readonly severity: AlertSeverity }

/** Between the parts of a key; no label holds it. */
const SEPARATOR = '\u0000'

/**
 * What an alert inhibits while it fires, as keys: it inhibits an alert that has one of them among its `targetKeys`. Empty for
 * one that is no source. By keys, so that thousands of sources cost a target no more than one does.
 */
export function sourceKeys(routing: Routing, alert: Matched): readonly string[] {
  const labels = matchedLabels(alert)
  return routing.inhibitions.flatMap((inhibition, rule) =>
    matchesAll(inhibition.source, labels) ? keysOf(inhibition, rule, 'source', labels) : [],
  )
}

/**
 * The keys by which an alert can be inhibited. An emergency never is; nor is one by a rule of which it is a source itself,
 * or two dead hosts could silence each other.
 */
export function targetKeys(routing: Routing, alert: Matched): readonly string[] {
  if (alert.severity === 'emergency') return []
  const labels = matchedLabels(alert)
  return routing.inhibitions.flatMap((inhibition, rule) => {
    if (!matchesAll(inhibition.target, labels) || matchesAll(inhibition.source, labels)) return []
    return keysOf(inhibition, rule, 'target', labels)
  })
}

/** One key for each pair that the alert has a value for. Without pairs the rule is about everything that it matches. */
function keysOf(inhibition: Inhibition, rule: number, side: 'source' | 'target', labels: Labels): string[] {
  if (inhibition.equal.length === 0) return [`${rule}`]
  return inhibition.equal.flatMap((pair, index) => {
    const label = pair[side]
    const value = comparable(label, labels)
    return value === '' ? [] : [[rule, index, value].join(SEPARATOR)]
  })
}

/** An `instance` is `name:port` of an exporter; the name identifies the machine. */
function comparable(label: string, labels: Labels): string {
  const value = (Object.hasOwn(labels, label) ? labels[label] : undefined) ?? ''
  if (label !== 'instance') return value
  const bracketed = /^\[(.+)\](?::\d+)?$/.exec(value)
  if (bracketed !== null) return bracketed[1] ?? value
  return /^[^:]+:\d+$/.test(value) ? value.slice(0, value.indexOf(':')) : value
}
