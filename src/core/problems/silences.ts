import { isApplicationAlert } from '../alert-catalog/guest-conditions.ts'
import type { AlertNames } from '../alert-catalog/names.ts'
import { highestSeverity, severityRank } from '../alert-catalog/severity.ts'
import type { Incident, Silence, SilencedProblem } from '../alert-catalog/types.ts'
import { stripFinalPeriod } from '../format.ts'
import { assignAlertToCause } from './grouping/causes.ts'
import { isPrimaryAlert, isUrgentRole } from './grouping/members.ts'
import { toSituation } from './grouping/situation.ts'
import { listAlertHosts } from './grouping/subjects.ts'
import type { Cause, ProblemContext, ProblemMember } from './grouping/types.ts'
import { findListedGroup } from './list.ts'
import type { ProblemAlert } from './types.ts'

// This file decides what a silence on a problem covers: its subject for the whole time, and its consequences while the
// cause lasts.

/**
 * A cause is `calling` if it lasts, and newly needs its owner to bring the site back. While it is `settling`, it has just
 * ended, and its consequences have their time to end too.
 */
export type CausePhase = 'lasting' | 'calling' | 'settling' | 'over'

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

const findLastingCause = (causes: readonly Cause[], causeId: string) =>
  causes.find(({ id, hasEnded }) => id === causeId && !hasEnded)

/** Names the call of a power failure that the site may not come back from. No watchdog may be left to report it later. */
function nameCall(cause: Cause): string | undefined {
  return cause.kind === 'power' && cause.action !== undefined ? `${cause.sinceMs}/${cause.spell}` : undefined
}

/** Returns the phase of a silenced problem's cause, or undefined if that cause is not seen now. */
export function readCausePhase(causes: readonly Cause[], problem: SilencedProblem): 'lasting' | 'calling' | undefined {
  const cause = findLastingCause(causes, problem.causeId)
  if (cause === undefined) return undefined
  return [undefined, problem.knownCall].includes(nameCall(cause)) ? 'lasting' : 'calling'
}

/** Plans the silence for the listed problem of an alert. Returns undefined if the alert is in none. */
export function planProblemSilence(
  stored: ProblemContext,
  firing: readonly Incident[],
  silences: readonly Silence[],
  alertId: number,
): ProblemSilencePlan | undefined {
  const group = findListedGroup(stored, firing, silences, alertId)
  if (group === undefined) return undefined
  const { site, causes, cause, members } = group
  const host = cause.kind === 'host' ? cause.host : undefined
  // The alerts of a group have no common cause, and what a cause has left behind is a problem in its own right.
  const hasConsequences = cause.kind !== 'group' && findLastingCause(causes, cause.id) !== undefined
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
    knownCall: nameCall(cause),
    announcedGuests: subjects.filter(({ name }) => name === 'PveApplicationRestart').map(toGuestKey),
  }
  const { down } = toSituation({ cause }, members, site.down.records, site.now.wallMs)
  return { problem, ...covered, hasConsequences, takenDown: hasConsequences ? down.map(({ key }) => key) : [] }
}

/** `wasCovered` is true if this silence has muted the alert so far, and `hasWorsened` if the alert has since become worse. */
type Standing = { readonly phase: CausePhase; readonly wasCovered: boolean; readonly hasWorsened: boolean }

/** Reports whether a silence on a problem covers an alert. A turn for the worse that its dialog did not name is not covered. */
export function isCoveredByProblemSilence(
  { context, causes }: { readonly context: ProblemContext; readonly causes: readonly Cause[] },
  problem: SilencedProblem,
  alert: ProblemAlert,
  { phase, wasCovered, hasWorsened }: Standing,
): boolean {
  if (reportsHostFailure(context, alert, problem.host)) return true
  if (phase === 'calling' || hasWorsened) return false
  if (isSilencedSubject(problem, alert)) return true
  const isKnown = wasCovered || problem.consequences.includes(alert.fingerprint)
  if (alert.status === 'resolved') return isKnown
  if (phase === 'over') return false
  if (isKnown) return true
  const placed = phase === 'lasting' ? assignAlertToCause(context, alert, causes) : undefined
  if (placed?.cause.id !== problem.causeId || isUrgentRole(placed) || alert.severity === 'emergency') return false
  // A further fault of a failing disk counts as a cause too, however severe it is.
  return placed.role !== 'cause' || severityRank(alert.severity) <= severityRank(problem.severity)
}

/** Reports whether a silence covers an alert for its whole time. The row of an application asks this before the alert fires. */
export function isSilencedSubject(
  { subjects, announcedGuests }: SilencedProblem,
  alert: Pick<ProblemAlert, 'name' | 'labels' | 'fingerprint'>,
): boolean {
  if (subjects.includes(alert.fingerprint)) return true
  return isApplicationAlert(alert.name) && announcedGuests.includes(toGuestKey(alert))
}

function reportsHostFailure(site: ProblemContext, { name, labels }: ProblemAlert, host: string | undefined): boolean {
  return host !== undefined && HOST_FAILURE_ALERTS.includes(name) && listAlertHosts(site, labels).includes(host)
}

const toGuestKey = ({ labels }: Pick<ProblemAlert, 'labels'>) => `${labels.cluster}/${labels.guest}`
