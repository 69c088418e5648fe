import type { Incident } from '../alert-catalog/types.ts'
import { highestSeverity, severityRank } from '../alerts/incidents/incident.ts'
import { currentAlerts } from './alerts.ts'
import { causeOfAlert, causesOf, place } from './causes.ts'
import type { Cause, Consequence, Member, Problem, Site } from './types.ts'

/** Returns all problems and planned work, most important first. `firing` lists the firing incidents. */
export function listProblems(site: Site, firing: readonly Incident[]): readonly Problem[] {
  const alerts = currentAlerts(site, firing)
  const causes = causesOf(site, alerts)
  const groups = new Map(causes.map((cause) => [cause.id, { cause, members: [] as Member[] }]))
  const causeOfIncident = new Map<number | undefined, Cause>()
  const isInhibited = ({ muted }: Member['alert']) => Number(muted?.by === 'inhibition')
  for (const alert of alerts.toSorted((a, b) => isInhibited(a) - isInhibited(b))) {
    const inhibitor = alert.muted?.by === 'inhibition' ? causeOfIncident.get(alert.muted.id) : undefined
    const { cause, role } =
      place(site, alert, causes) ??
      (inhibitor === undefined ? { cause: causeOfAlert(alert), role: 'cause' } : { cause: inhibitor, role: 'effect' })
    const group = groups.get(cause.id) ?? { cause, members: [] }
    group.members.push({ alert, role })
    groups.set(cause.id, group)
    causeOfIncident.set(alert.id, cause)
  }
  const problems = [...groups.values()].map(({ cause, members }) => toProblem(cause, members, site.now.wallMs))
  return problems.sort((a, b) => rankOf(b) - rankOf(a) || a.sinceMs - b.sinceMs)
}

/**
 * Ranks a problem for sorting. A power failure comes first, unless an outlet is stuck off. Planned work comes after
 * failures and before informational problems.
 */
function rankOf({ kind, planned, severity, silenced }: Problem): number {
  if (kind === 'power') return severityRank('critical') + 0.5
  return planned ? 0.5 : severityRank(severity) - (silenced ? 0.25 : 0)
}

/** Reports whether an alert in a problem requires an immediate notification. */
export function isLoud({ role }: Pick<Member, 'role'>): boolean {
  return role === 'worse' || role === 'person'
}

/** The notice about a failed step is sent once and never resolves, so it is treated as current for this long. */
const NOTICE_MS = 10 * 60_000

/** Reports whether an alert in a problem requires an immediate notification and is still current. */
export function isPressing(member: Member, nowMs: number): boolean {
  const { status, startsMs } = member.alert
  return isLoud(member) && (status === 'firing' || (status === 'notice' && nowMs - startsMs < NOTICE_MS))
}

/** Reports whether an alert announces the problem itself, in which case the consequences need no separate messages. */
export function isAnchor({ role }: Pick<Member, 'role'>): boolean {
  return role === 'cause' || role === 'step'
}

/** Combines a cause with its alerts. Alerts that have resolved are ignored. */
export function toProblem(cause: Cause, all: readonly Member[], nowMs: number): Problem {
  const { id, kind, doing, sinceMs, host, cluster, guest, storage, effects = [] } = cause
  const members = all.filter(({ alert }) => alert.status !== 'resolved')
  const firing = members.filter(({ alert }) => alert.status === 'firing')
  const loud = members.filter((member) => isPressing(member, nowMs)).map(({ alert }) => alert)
  const asking = firing.findLast(({ role }) => role === 'person')?.alert
  const planned = cause.planned && loud.length === 0
  const title = (cause.planned ? loud.at(-1)?.summary : undefined) ?? cause.title
  const severities = firing.flatMap(({ alert, role }) => (role === 'step' ? [] : [alert.severity]))
  const severity = planned
    ? 'info'
    : highestSeverity([cause.severity, ...severities, ...loud.map((alert) => alert.severity)])
  const leading = [
    ...loud.filter(({ status }) => status === 'firing').toReversed(),
    ...byRole(firing, 'cause'),
    ...byRole(firing, 'step'),
  ]
  // A single acknowledgement covers the whole problem until the problem gets worse.
  const lead =
    loud.findLast(({ acknowledgedBy, id, status }) => !acknowledgedBy && id !== undefined && status === 'firing') ??
    leading.find(({ acknowledgedBy }) => acknowledgedBy !== undefined) ??
    leading.find(({ id }) => id !== undefined) ??
    leading[0]
  const ordered = new Set([...(lead === undefined ? [] : [lead]), ...members.map(({ alert }) => alert)])
  // The state does not keep the description of every alert.
  const isBare = cause.labels !== undefined && doing === undefined
  const described = isBare ? byRole(firing, 'cause').find(({ description }) => description !== title) : undefined
  const detail = cause.detail ?? (described?.description || undefined)
  const action = asking?.description || cause.action
  // The watchdog cannot repair a problem that it knows only from an alert. A finding that has not fired yet may still
  // clear by itself.
  const hasFired = firing.some(({ alert }) => alert.isPending !== true)
  const isUnattended = isBare && severity !== 'info' && hasFired
  return {
    ...{ id, kind, severity, planned, title, detail, doing, action, sinceMs, host, cluster, guest, storage },
    due: cause.due !== undefined && cause.due.atMs > nowMs ? cause.due : undefined,
    needsPerson: action !== undefined || isUnattended,
    consequences: distinct([...effects, ...members.filter(isListed).map(toConsequence)], title).map((consequence) =>
      planned ? { ...consequence, severity: 'info' } : consequence,
    ),
    alerts: [...ordered].flatMap(({ id }) => id ?? []),
    acknowledgedBy: lead?.acknowledgedBy,
    silenced: members.length > 0 && members.every(({ alert }) => alert.muted?.by === 'silence'),
    runbook: [...ordered][0]?.name?.toLowerCase(),
  }
}

function byRole(members: readonly Member[], wanted: Member['role']) {
  return members.flatMap(({ alert, role }) => (role === wanted ? [alert] : []))
}

/** Reports whether an alert is listed as a consequence. An offline node is listed even if it is also the cause. */
export function isListed({ alert, role }: Member): boolean {
  return role === 'cause' ? alert.name === 'PveNodeOffline' : role !== 'step'
}

function toConsequence({ alert }: Member): Consequence {
  return { sentence: alert.summary, severity: alert.severity, alert: alert.id }
}

function distinct(consequences: readonly Consequence[], title: string): readonly Consequence[] {
  const bySentence = new Map(consequences.map((consequence) => [consequence.sentence, consequence]))
  bySentence.delete(title)
  return [...bySentence.values()]
}
