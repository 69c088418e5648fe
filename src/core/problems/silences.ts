import { isApplicationAlert } from '../alert-catalog/guest-conditions.ts'
import type { AlertNames } from '../alert-catalog/names.ts'
import { highestSeverity, severityRank } from '../alert-catalog/severity.ts'
import type { Incident, Silence, SilencedProblem } from '../alert-catalog/types.ts'
import { createIgnoreFilter } from '../alerts/routing/ignoring.ts'
import { stripFinalPeriod } from '../format.ts'
import { assignAlertToCause } from './grouping/causes.ts'
import { isPrimaryAlert, isUrgentRole } from './grouping/members.ts'
import { toSituation } from './grouping/situation.ts'
import { listAlertHosts } from './grouping/subjects.ts'
import type { Cause, ProblemContext, ProblemMember } from './grouping/types.ts'
import { groupAlerts } from './list.ts'
import type { ProblemAlert } from './types.ts'

// This file decides what a silence on a problem covers: its subject for the whole time, and its consequences while the
// cause lasts.

/** While a cause is `settling`, it has just ended, and its consequences have their time to end too. */
export type CausePhase = 'lasting' | 'settling' | 'over'

/** A silence that has not been stored yet, with the firing alerts that it covers. */
export type ProblemSilencePlan = {
  readonly problem: SilencedProblem
  readonly subjects: readonly Incident[]
  readonly consequences: readonly Incident[]
  /** True if the problem has a cause that lasts, whose later consequences are covered too. */
  readonly hasConsequences: boolean
  /** The keys of what the cause has taken down. It rings if it stays down afterwards, even if the cause has rung before. */
  readonly takenDown: readonly string[]
}

/** These alerts report that a host has failed, or how its recovery goes. */
const HOST_FAILURE_ALERTS: AlertNames = [
  'ProxmoxHostDown',
  'ProxmoxHostWedged',
  'PveNodeOffline',
  'PveNodeRebooted',
  'ProxmoxPowerCycle',
  'ProxmoxWouldPowerCycle',
  'ProxmoxPowerCycleFailed',
  'ProxmoxMaxPowerCycles',
  'ProxmoxRecoveryHeld',
]

export function isCauseLasting(causes: readonly Cause[], causeId: string): boolean {
  return causes.some(({ id, hasEnded }) => id === causeId && !hasEnded)
}

/** Plans the silence for the listed problem of an alert. Returns undefined if the alert is in none. */
export function planProblemSilence(
  stored: ProblemContext,
  firing: readonly Incident[],
  silences: readonly Silence[],
  alertId: number,
): ProblemSilencePlan | undefined {
  const { site, causes, groups } = groupAlerts(stored, firing, createIgnoreFilter(silences))
  const group = groups.find(({ members }) => members.some(({ alert }) => alert.id === alertId))
  if (group === undefined) return undefined
  const { cause, members } = group
  const host = cause.kind === 'host' ? cause.host : undefined
  // The alerts of a group have no common cause, and what a cause has left behind is a problem in its own right.
  const hasConsequences = cause.kind !== 'group' && isCauseLasting(causes, cause.id)
  const isSubject = (member: ProblemMember) =>
    !hasConsequences || isPrimaryAlert(member) || reportsHostFailure(site, member.alert, host)
  const subjects = members.filter(isSubject).map(({ alert }) => alert)
  const consequences = members.filter((member) => !isSubject(member)).map(({ alert }) => alert)
  const findFiring = (alerts: readonly ProblemAlert[]) =>
    alerts.flatMap((alert) => firing.find(({ id }) => id === alert.id) ?? [])
  const covered = { subjects: findFiring(subjects), consequences: findFiring(consequences) }
  const problem = {
    title: stripFinalPeriod(cause.title),
    causeId: cause.id,
    severity: highestSeverity([cause.severity, ...subjects.map(({ severity }) => severity)]),
    subjects: covered.subjects.map(({ fingerprint }) => fingerprint),
    consequences: covered.consequences.map(({ fingerprint }) => fingerprint),
    host,
    announcedGuests: subjects.filter(({ name }) => name === 'PveApplicationRestart').map(toGuestKey),
  }
  const { down } = toSituation({ cause }, members, site.down.records, site.now.wallMs)
  return { problem, ...covered, hasConsequences, takenDown: hasConsequences ? down.map(({ key }) => key) : [] }
}

/** `wasCovered` is true if this silence has muted the alert so far. */
type Standing = { readonly phase: CausePhase; readonly wasCovered: boolean }

/** Reports whether a silence on a problem covers an alert. A turn for the worse that its dialog did not name is not covered. */
export function isCoveredByProblemSilence(
  { context, causes }: { readonly context: ProblemContext; readonly causes: readonly Cause[] },
  problem: SilencedProblem,
  alert: ProblemAlert,
  { phase, wasCovered }: Standing,
): boolean {
  if (problem.subjects.includes(alert.fingerprint) || reportsHostFailure(context, alert, problem.host)) return true
  if (isApplicationAlert(alert.name) && problem.announcedGuests.includes(toGuestKey(alert))) return true
  const isKnown = wasCovered || problem.consequences.includes(alert.fingerprint)
  if (alert.status === 'resolved') return isKnown
  if (phase === 'over') return false
  if (isKnown) return true
  const placed = phase === 'lasting' ? assignAlertToCause(context, alert, causes) : undefined
  if (placed?.cause.id !== problem.causeId || isUrgentRole(placed) || alert.severity === 'emergency') return false
  // A further fault of a failing disk counts as a cause too, however severe it is.
  return placed.role !== 'cause' || severityRank(alert.severity) <= severityRank(problem.severity)
}

function reportsHostFailure(site: ProblemContext, { name, labels }: ProblemAlert, host: string | undefined): boolean {
  return host !== undefined && HOST_FAILURE_ALERTS.includes(name) && listAlertHosts(site, labels).includes(host)
}

const toGuestKey = ({ labels }: ProblemAlert) => `${labels.cluster}/${labels.guest}`
