import { severityRank } from '../alert-catalog/severity.ts'
import type { Incident, Labels, Silence } from '../alert-catalog/types.ts'
import { createIgnoreFilter } from '../alerts/routing/ignoring.ts'
import { findGuestsDownMs } from './down/guest-alerts.ts'
import { followDown } from './down/records.ts'
import { listCurrentAlerts, toProblemAlert } from './grouping/alerts.ts'
import { alertToCause, assignAlertToCause, listCauses } from './grouping/causes.ts'
import { followDowntime } from './grouping/downtime.ts'
import { combineOutage, isSameProblem } from './grouping/outages.ts'
import { toSituation } from './grouping/situation.ts'
import { type Cause, getBeginMs, listParts, type ProblemContext, type ProblemMember } from './grouping/types.ts'
import { listRingReasons } from './loudness/rings.ts'
import type { Problem, ProblemAlert } from './types.ts'
import { describeBackupGroup } from './wording/backups.ts'
import { toProblem } from './wording/problem.ts'

/** `hasRingReason` says whether it would wake its owner under `ring: when-needed`, if nothing were silenced. */
type ListedProblem = Problem & { readonly hasRingReason: boolean }

/**
 * Returns all problems and planned work, most important first. Ignored alerts are left out. `notices` are not listed, but
 * they can be the reason for which a problem rings.
 */
export function listProblems(
  stored: ProblemContext,
  firing: readonly Incident[],
  silences: readonly Silence[] = [],
  notices: readonly Incident[] = [],
): readonly ListedProblem[] {
  const isIgnored = createIgnoreFilter(silences)
  const { site, causes, groups } = groupAlerts(stored, firing, isIgnored)
  const relevantNotices = notices.filter(({ labels }) => !isIgnored(labels))
  const noticesByCause = groupNotices(site, relevantNotices, causes)
  const problems = groups.map(({ cause, members }) => {
    const downMs = cause.downMs ?? findGuestsDownMs(members.map(({ alert }) => alert))
    const before = site.downtimesByCause?.[listParts(cause)[0]?.id ?? cause.id]
    const downtime = downMs === undefined ? undefined : followDowntime(site, before, downMs)
    const situation = toSituation({ cause, downtime }, members, site.down.records, site.now.wallMs)
    const allMembers = [...members, ...listParts(cause).flatMap(({ id }) => noticesByCause.get(id) ?? [])]
    const problem = toProblem(situation)
    return {
      ...problem,
      detail: describeBackupGroup(cause, members) ?? problem.detail,
      ...describeRestartProgress({ cause, members }, site.now.wallMs),
      sinceMs: findSinceMs(site, { cause, members }),
      hasRingReason: listRingReasons({ ...situation, members: allMembers }).length > 0,
    }
  })
  return problems.sort((a, b) => rankProblem(b) - rankProblem(a) || a.sinceMs - b.sinceMs)
}

/** Returns the listed problem of an alert, with the site and the causes that the list was built from. */
export function findListedGroup(
  stored: ProblemContext,
  firing: readonly Incident[],
  silences: readonly Silence[],
  alertId: number,
) {
  const { site, causes, groups } = groupAlerts(stored, firing, createIgnoreFilter(silences))
  const group = groups.find(({ members }) => members.some(({ alert }) => alert.id === alertId))
  return group && { ...group, site, causes }
}

/** Groups the current alerts by cause, with one group for each problem of the list. */
function groupAlerts(stored: ProblemContext, firing: readonly Incident[], isIgnored: (labels: Labels) => boolean) {
  const allAlerts = listCurrentAlerts(stored, firing)
  const site = { ...stored, down: followDown(stored, allAlerts, stored.down) }
  const alerts = allAlerts.filter(({ labels }) => !isIgnored(labels)).map(withListedWords)
  const causes = listCauses(site, alerts)
  const groups = new Map(causes.map((cause) => [cause.id, { cause, members: [] as ProblemMember[] }]))
  const causesByIncident = new Map<number | undefined, Cause>()
  const isInhibited = ({ muted }: ProblemMember['alert']) => Number(muted?.by === 'inhibition')
  for (const alert of alerts.toSorted((a, b) => isInhibited(a) - isInhibited(b))) {
    const inhibitor = alert.muted?.by === 'inhibition' ? causesByIncident.get(alert.muted.id) : undefined
    const { cause, role } =
      assignAlertToCause(site, alert, causes) ??
      (inhibitor === undefined ? { cause: alertToCause(alert), role: 'cause' } : { cause: inhibitor, role: 'effect' })
    const group = groups.get(cause.id) ?? { cause, members: [] }
    group.members.push({ alert, role })
    groups.set(cause.id, group)
    causesByIncident.set(alert.id, cause)
  }
  return { site, causes, groups: joinOutages([...groups.values()]) }
}

/** Gives an alert the words of the list, which are true at any time, in place of those of its message. */
export function withListedWords(alert: ProblemAlert): ProblemAlert {
  return { ...alert, ...alert.restartProgress?.listed }
}

/** An announcement that leads its problem says by itself that the restart has begun. */
function describeRestartProgress({ cause, members }: Group, nowMs: number): Pick<Problem, 'doing' | 'due'> {
  const { alert } = members.find((member) => member.alert.isAnnouncement) ?? members[0] ?? {}
  if (cause.doing !== undefined || alert?.restartProgress === undefined) return {}
  const { doing, due } = alert.restartProgress
  return { doing, due: due !== undefined && due.atMs > nowMs ? due : undefined }
}

/** Returns the beginning that the messages about a problem give. */
function findSinceMs({ sinceMsByCause, sinceMsByIncident }: ProblemContext, { cause, members }: Group): number {
  const storedMs = [sinceMsByCause?.[cause.id], ...members.map(({ alert }) => sinceMsByIncident?.[alert.id ?? -1])]
  return Math.min(getBeginMs(cause), ...storedMs.filter((ms) => ms !== undefined))
}

/** Returns the notices that each cause has had since it began, by its ID. */
function groupNotices(site: ProblemContext, notices: readonly Incident[], causes: readonly Cause[]) {
  const members = notices.flatMap((notice) => {
    const alert = toProblemAlert(notice, site)
    const assignment = assignAlertToCause(site, alert, causes)
    return assignment !== undefined && alert.startsMs >= assignment.cause.sinceMs ? { ...assignment, alert } : []
  })
  return Map.groupBy(members, ({ cause }) => cause.id)
}

type Group = { readonly cause: Cause; readonly members: readonly ProblemMember[] }

/** Lists the reboots of one outage once. A host that is still down keeps its own entry, which has its buttons. */
function joinOutages(groups: readonly Group[]): readonly Group[] {
  const reboots = groups.flatMap(({ cause, members }) => (cause.kind === 'reboot' ? { cause, members } : []))
  const outages = Map.groupBy(
    reboots,
    (group) => reboots.find(({ cause }) => isSameProblem(cause, group.cause)) ?? group,
  )
  const joined = [...outages].map(([first, parts]) => ({
    cause: combineOutage(
      first.cause,
      parts.map(({ cause }) => cause),
    ),
    members: parts.flatMap(({ members }) => members),
  }))
  return [...groups.filter(({ cause }) => cause.kind !== 'reboot'), ...joined]
}

/**
 * Ranks a problem for sorting, with higher values first. A power failure outranks everything except an emergency (an
 * outlet that is stuck off). Those with a reason to ring follow. Planned work comes after failures and before
 * informational problems.
 */
function rankProblem({ kind, planned, severity, silenced, status, hasRingReason }: ListedProblem): number {
  if (status === 'over') return 0.25
  if (kind === 'power') return severityRank('critical') + 0.5
  if (hasRingReason && !silenced) return Math.max(severityRank(severity), severityRank('critical')) + 0.25
  return planned ? 0.5 : severityRank(severity) - (silenced ? 0.25 : 0)
}
