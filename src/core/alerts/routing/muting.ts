import type { AlertNames, BuiltInAlertName } from '../../alert-catalog/names.ts'
import type {
  AcceptedRisk,
  AlertEventKind,
  AlertSeverity,
  Incident,
  Labels,
  Silence,
  SilencedProblem,
} from '../../alert-catalog/types.ts'
import { formatCount, formatShortList, stripFinalPeriod } from '../../format.ts'
import { isRecord } from '../../json.ts'
import { getAlertSummary, type IncidentChange, type NewIncident } from '../incidents/incident.ts'
import type { InhibitionPolicy } from '../policy.ts'
import { getMatchLabels, type Matcher, matchesAll } from './matchers.ts'
import { type Inhibition, parseMatcherList, type Routing } from './routing.ts'

const NODE_OFFLINE: BuiltInAlertName = 'PveNodeOffline'
const DEAD_HOST_ALERTS: AlertNames = ['ProxmoxHostDown', 'ProxmoxHostWedged', NODE_OFFLINE]
const DEAD_HOST_RULE_BASE = {
  source: [`alertname=~"${DEAD_HOST_ALERTS.join('|')}"`],
  equal: ['host', 'host=node', 'host=instance', 'host=hostname'],
}

/**
 * While a host is dead, these rules inhibit the alerts about its guests and services. They look for the host's name in
 * the `host`, `node`, `instance` and `hostname` labels. Alerts about the host's power are never inhibited, because they
 * report the progress of the recovery.
 *
 * If a user silences the alert for the dead host, cluster alerts (`Pve*`) are no longer inhibited. Other alerts remain
 * inhibited.
 */
export const DEAD_HOST_INHIBITIONS: readonly InhibitionPolicy[] = [
  { ...DEAD_HOST_RULE_BASE, target: ['alertname!~"Proxmox.*|Outlet.*|PowerDevice.*|Watchdog.*|Pve.*"'] },
  { ...DEAD_HOST_RULE_BASE, target: ['alertname=~"Pve.*"', `alertname!=${NODE_OFFLINE}`], unlessSilenced: true },
]

export const isIgnoreRule = (silence: Silence) => silence.isIgnoreRule === true

/** Checks a stored risk for the lists that its readers walk. */
export function isAcceptedRisk(value: unknown): value is AcceptedRisk {
  return isRecord(value) && Array.isArray(value.subjects) && Array.isArray(value.alerts)
}

/** Checks a stored problem for the fields that its readers use. */
export function isSilencedProblem(value: unknown): value is SilencedProblem {
  if (!isRecord(value) || typeof value.title !== 'string') return false
  return [value.subjects, value.consequences, value.announcedGuests].every(Array.isArray)
}

/** The reason why notifications for an incident are suppressed. */
export type MuteCause =
  { readonly kind: 'silence'; readonly silence: Silence } | { readonly kind: 'inhibition'; readonly source: Incident }

/**
 * Mutes an incident for the given cause, or unmutes it if the cause is undefined. Returns the same object if nothing
 * changes.
 */
export function applyMuteCause<I extends Incident | NewIncident>(
  incident: I,
  cause: MuteCause | undefined,
  nowMs: number,
): I {
  if (cause === undefined) {
    if (incident.muted === undefined) return incident
    const { muted: _, ...unmutedIncident } = incident
    return unmutedIncident as I
  }
  const id = cause.kind === 'silence' ? cause.silence.id : cause.source.id
  const ignored = (cause.kind === 'silence' && isIgnoreRule(cause.silence)) || undefined
  if (incident.muted?.by === cause.kind && incident.muted.id === id && incident.muted.ignored === ignored)
    return incident
  return { ...incident, muted: { by: cause.kind, id, sinceMs: nowMs, ...(ignored && { ignored }) } }
}

/**
 * Re-evaluates whether a firing incident is muted. Returns the resulting change, or undefined if there is none.
 * `hasMissedNews` reports whether an inhibition has withheld something from the incident's receivers.
 */
export function reevaluateMuting(
  incident: Incident,
  cause: MuteCause | undefined,
  nowMs: number,
  hasMissedNews: () => boolean,
): IncidentChange | undefined {
  const next = applyMuteCause(incident, cause, nowMs)
  if (next === incident) return undefined
  if (cause !== undefined)
    return { incident: next, lines: [{ kind: 'muted', sentence: describeMuteCause(cause) }], events: [] }
  // The incident is no longer muted. Send its first notification if none was sent before it was muted. The end of a
  // silence brings a reminder, but an alert that was merely inhibited keeps its schedule.
  const needsReminder = () =>
    incident.acknowledged === undefined && (incident.muted?.by === 'silence' || hasMissedNews())
  const events: AlertEventKind[] = !incident.told ? ['firing'] : needsReminder() ? ['reminder'] : []
  return {
    incident: next,
    lines: [{ kind: 'unmuted', sentence: 'It is no longer muted and is still firing.' }],
    events,
  }
}

export function describeMuteCause(cause: MuteCause): string {
  if (cause.kind === 'inhibition') return `It is inhibited by another alert: ${getAlertSummary(cause.source)}.`
  const { id, by, comment } = cause.silence
  if (isIgnoreRule(cause.silence)) return `It is ignored by ${by}${comment === '' ? '.' : `: ${comment}`}`
  return `It is silenced by ${by} (silence ${id}${comment === '' ? '' : `: ${comment}`}).`
}

/**
 * Returns the events that may be sent for an incident:
 * - If the incident is not muted, all events are sent.
 * - If it is muted and users were never notified of it, no events are sent.
 * - If it is muted and users were notified earlier, only updates and the resolution are sent.
 *
 * The resolution of a silenced incident is sent as an update, which edits the existing messages.
 */
export function notifiableEvents(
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

/** A silence with its parsed matchers. */
export type ParsedSilence = { readonly silence: Silence; readonly matchers: readonly Matcher[] }

/** Parses a silence. Returns undefined if its matchers are invalid, so that it silences nothing. */
export function parseSilence(silence: Silence): ParsedSilence | undefined {
  const matchers = parseMatcherList(silence.matchers)
  return matchers === undefined || matchers.length === 0 ? undefined : { silence, matchers }
}

/** Parses the valid silences. An accepted risk yields one for each alert that reports it. */
export function parseSilences(silences: readonly Silence[]): ParsedSilence[] {
  const toMatchers = (labels: Labels) =>
    Object.entries(labels).map(([label, value]): Matcher => ({ label, op: '=', value }))
  return silences.flatMap((silence) => {
    const alerts = silence.risk?.alerts
    return alerts?.map((labels) => ({ silence, matchers: toMatchers(labels) })) ?? parseSilence(silence) ?? []
  })
}

export function isSilenceActive({ startsMs, endsMs }: Silence, nowMs: number): boolean {
  return startsMs <= nowMs && nowMs < endsMs
}

/** The alerts of a Backup Server name a guest by `vmid`. A silence with `guest=104` covers them too. */
function getSilenceLabels(alert: Parameters<typeof getMatchLabels>[0]): Labels {
  const labels = getMatchLabels(alert)
  const { alertname = '', vmid } = labels
  return alertname.startsWith('Pbs') && vmid !== undefined ? { guest: vmid, ...labels } : labels
}

/** Lists the silences that cover all alerts about a guest, whose ID has the form `lxc/105`. */
export function listGuestMutes(silences: readonly ParsedSilence[], cluster: string, guest: string): Silence[] {
  return silences
    .filter(({ silence, matchers }) => !isIgnoreRule(silence) && matchers.some(({ label }) => label === 'guest'))
    .filter(({ matchers }) => matchers.every(({ label }) => label === 'guest' || label === 'cluster'))
    .filter(({ matchers }) => matchesAll(matchers, { cluster, guest }))
    .map(({ silence }) => silence)
}

/**
 * Returns the active silence that matches an alert. If several match, it returns the one that ends last. Ignore rules
 * rank lowest, so that a silence can still let an update pass an ignored alert.
 */
export function findMatchingSilence(
  silences: readonly ParsedSilence[],
  alert: { readonly labels: Labels; readonly severity: AlertSeverity },
  nowMs: number,
): Silence | undefined {
  const labels = getSilenceLabels(alert)
  const rank = (silence: Silence) => (isIgnoreRule(silence) ? 0 : silence.endsMs)
  let found: Silence | undefined
  for (const { silence, matchers } of silences) {
    if (!isSilenceActive(silence, nowMs) || !matchesAll(matchers, labels)) continue
    if (found === undefined || rank(silence) > rank(found)) found = silence
  }
  return found
}

const MAX_NAMED_ALERTS = 5

/** Says which of the firing alerts a new silence matches. `isPartial` means that more alerts may be firing. */
export function describeMatchingAlerts(texts: readonly string[], firing: readonly Incident[], isPartial: boolean) {
  const matchers = parseMatcherList(texts)
  const alerts = firing.filter((alert) => matchers !== undefined && matchesAll(matchers, getSilenceLabels(alert)))
  const names = alerts.map((alert) => stripFinalPeriod(getAlertSummary(alert)))
  const count = `${isPartial ? 'at least ' : ''}${formatCount(alerts.length, 'firing alert')}`
  const sentence =
    alerts.length === 0 && !isPartial
      ? 'This matches no alert that is firing now.'
      : `This silences ${count}${names.length === 0 ? '' : `: ${formatShortList(names, MAX_NAMED_ALERTS)}`}.`
  return { ids: alerts.map(({ id }) => id), sentence }
}

type MatchableAlert = { readonly labels: Labels; readonly severity: AlertSeverity; readonly muted?: Incident['muted'] }

/** Separates the parts of a key. No label contains this character. */
const SEPARATOR = '\u0000'

/**
 * Returns the index keys for an alert that can inhibit other alerts. Alert A inhibits alert B if
 * `inhibitionSourceKeys(A)` and `inhibitionTargetKeys(B)` share a key. The index keeps lookups fast, even with
 * thousands of inhibiting alerts.
 */
export function inhibitionSourceKeys(routing: Routing, alert: MatchableAlert): readonly string[] {
  const labels = getMatchLabels(alert)
  return routing.inhibitions.flatMap((inhibition, ruleIndex) =>
    matchesAll(inhibition.source, labels) && !(inhibition.unlessSilenced && alert.muted?.by === 'silence')
      ? buildInhibitionKeys(inhibition, ruleIndex, 'source', labels)
      : [],
  )
}

/**
 * Returns the keys used to look up the alerts that inhibit this alert. Emergencies are never inhibited. A rule is
 * skipped if the alert also matches the rule's source, because two dead hosts could otherwise inhibit each other.
 */
export function inhibitionTargetKeys(routing: Routing, alert: MatchableAlert): readonly string[] {
  if (alert.severity === 'emergency') return []
  const labels = getMatchLabels(alert)
  return routing.inhibitions.flatMap((inhibition, ruleIndex) => {
    if (!matchesAll(inhibition.target, labels) || matchesAll(inhibition.source, labels)) return []
    return buildInhibitionKeys(inhibition, ruleIndex, 'target', labels)
  })
}

/**
 * Returns one lookup key for each entry in the rule's `equal` list, skipping labels that the alert lacks. If `equal` is
 * empty, it returns a single key for the rule.
 */
function buildInhibitionKeys(
  inhibition: Inhibition,
  ruleIndex: number,
  side: 'source' | 'target',
  labels: Labels,
): string[] {
  if (inhibition.equal.length === 0) return [`${ruleIndex}`]
  return inhibition.equal.flatMap((pair, index) => {
    const label = pair[side]
    const value = comparableLabelValue(label, labels)
    return value === '' ? [] : [[ruleIndex, index, value].join(SEPARATOR)]
  })
}

/**
 * Returns a label's value for comparison. The port is removed from `instance`, so that the value can be compared with a
 * host name.
 */
function comparableLabelValue(label: string, labels: Labels): string {
  const value = (Object.hasOwn(labels, label) ? labels[label] : undefined) ?? ''
  if (label !== 'instance') return value
  const bracketed = /^\[(.+)\](?::\d+)?$/.exec(value)
  if (bracketed !== null) return bracketed[1] ?? value
  return /^[^:]+:\d+$/.test(value) ? value.slice(0, value.indexOf(':')) : value
}
