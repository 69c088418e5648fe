import { listReportingAlerts } from '../../alert-catalog/guest-conditions.ts'
import type { AlertNames, BuiltInAlertName } from '../../alert-catalog/names.ts'
import { MINUTE_MS } from '../../time.ts'
import { alertToCause, isIntendedStop } from '../grouping/causes.ts'
import { isUrgentRole } from '../grouping/members.ts'
import type { ProblemRecord } from '../grouping/record.ts'
import { type Cause, getBeginMs } from '../grouping/types.ts'
import type { ProblemAlert } from '../types.ts'
import { getAlertSubject, type Repair, VERDICT_MS } from './repairs.ts'

/** A stored problem, or an alert that had none. The screen of `lead` shows it. */
export type PastProblem = {
  readonly cause: Cause
  readonly record?: ProblemRecord
  readonly lead: ProblemAlert
  readonly alerts: ProblemAlert[]
  readonly repairs: Repair[]
  readonly subjects: ReadonlySet<string>
  readonly startMs: number
  /** It is infinite while the problem lasts. */
  readonly endMs: number
}

/** These notices can be the only trace of a failure. If it has one of the listed alerts too, they join its problem. */
const REPAIR_NOTICES = new Map<BuiltInAlertName | undefined, AlertNames>([
  ['ProxmoxGuestsBroughtBack', ['PveNodeRebooted', 'ProxmoxHostDown', 'PveGuestNotStarted']],
  ['ProxmoxServiceStarted', ['PveServiceDown']],
  ['ProxmoxGuestReset', [...listReportingAlerts(['hung', 'frozen', 'stuck']), 'ProxmoxGuestReset']],
  ['ProxmoxNetworkRescued', ['ProxmoxHostDown', 'PveNodeOffline']],
  ['ProxmoxNetworkCardReset', ['ProxmoxHostDown', 'PveNodeOffline']],
])
const OWNER_NOTICES: AlertNames = ['ProxmoxHostShutDown', 'ProxmoxSwitchedOff', 'OutletSwitchedByPerson']

/** Returns the failures that have ended, newest first. `alerts` are sorted oldest first. */
export function listPastProblems(
  records: readonly ProblemRecord[],
  alerts: readonly ProblemAlert[],
  repairs: readonly Repair[],
): PastProblem[] {
  const alertsById = new Map(alerts.map((alert) => [alert.id, alert]))
  const memberIds = new Set<unknown>(
    records.flatMap(({ members }) => members.flatMap(({ id, left }) => (left ? [] : id))),
  )
  const problems = records.flatMap((record) => fromRecord(record, alertsById) ?? [])
  const leads = new Set(problems.map(({ lead }) => lead))
  const loose = alerts.filter((alert) => !memberIds.has(alert.id) && !leads.has(alert))
  const failures = loose.filter(
    (alert) => isFailureAlert(alert) && !records.some((record) => explainsSilence(record, alert)),
  )
  problems.push(...failures.map(fromAlert))
  for (const notice of loose.filter(({ name }) => REPAIR_NOTICES.has(name))) {
    const problem = problems.find((each) => explainsNotice(each, notice))
    if (problem === undefined) problems.push(fromAlert(notice))
    else problem.alerts.push(notice)
  }
  problems.sort((a, b) => b.startMs - a.startMs)
  for (const repair of repairs) problems.find((problem) => isRepairOf(problem, repair))?.repairs.push(repair)
  return problems.filter(({ endMs }) => Number.isFinite(endMs))
}

function isFailureAlert({ name, severity, muted }: ProblemAlert): boolean {
  return severity !== 'info' && !muted?.ignored && !REPAIR_NOTICES.has(name) && !OWNER_NOTICES.includes(name)
}

/** A cluster cannot be read while its only node is away. */
function explainsSilence({ cause, ending }: ProblemRecord, { name, labels, startsMs, endsMs }: ProblemAlert): boolean {
  if (name !== 'PveViewStale' || cause.kind !== 'work' || cause.cluster !== labels.cluster) return false
  return startsMs >= cause.sinceMs && ending !== undefined && endsMs !== undefined && endsMs <= ending.atMs + MINUTE_MS
}

function fromAlert(lead: ProblemAlert): PastProblem {
  const { status, startsMs, endsMs = startsMs } = lead
  return {
    cause: alertToCause(lead),
    lead,
    alerts: [lead],
    repairs: [],
    subjects: new Set([getAlertSubject(lead)]),
    startMs: startsMs,
    endMs: status === 'firing' ? Number.POSITIVE_INFINITY : endsMs,
  }
}

function fromRecord(record: ProblemRecord, alertsById: ReadonlyMap<unknown, ProblemAlert>): PastProblem | undefined {
  const { cause, members, guests, ending } = record
  const load = (some: typeof members) => some.flatMap(({ id }) => alertsById.get(id) ?? [])
  const alerts = load(members)
  const lead = load(members.filter(({ left }) => !left))[0] ?? alerts[0]
  if (lead === undefined || ending?.isFalseAlarm || isIntendedStop(cause)) return undefined
  if (cause.planned && cause.kind !== 'power') {
    // Planned work is listed only by what went wrong in it.
    const failures = load(
      members.filter(
        (member) => !member.left && (isUrgentRole(member) || (record.failures && member.role === 'cause')),
      ),
    )
    const trouble = failures[0] ?? alerts.find(({ name }) => REPAIR_NOTICES.has(name))
    return trouble && { ...fromAlert(trouble), alerts }
  }
  if (!alerts.some(isFailureAlert)) return undefined
  return {
    cause,
    record,
    lead,
    alerts,
    repairs: [],
    subjects: new Set([...(cause.hosts ?? []), ...guests, ...alerts.map(getAlertSubject)]),
    startMs: getBeginMs(cause),
    endMs: ending?.atMs ?? Number.POSITIVE_INFINITY,
  }
}

function isDuring({ startMs, endMs }: PastProblem, atMs: number, slackMs: number): boolean {
  return atMs >= startMs - slackMs && atMs <= endMs + slackMs
}

function explainsNotice(problem: PastProblem, notice: ProblemAlert): boolean {
  return (
    isDuring(problem, notice.startsMs, VERDICT_MS) &&
    problem.subjects.has(getAlertSubject(notice)) &&
    problem.alerts.some(({ name }) => REPAIR_NOTICES.get(notice.name)?.includes(name))
  )
}

/** The alerts about the failures that each kind of repair ends. A guest that is lost with its host may have none. */
const REPAIRED_ALERTS: Readonly<Record<Repair['kind'], AlertNames>> = {
  host: ['ProxmoxHostDown', 'ProxmoxHostWedged'],
  guest: listReportingAlerts(['stopped', 'frozen']),
  reset: ['ProxmoxGuestReset'],
  application: ['PveApplicationRestart'],
  service: ['ProxmoxServiceStarted'],
  network: [
    'ProxmoxNetworkRescued',
    'ProxmoxNetworkRescueFailed',
    'ProxmoxNetworkCardReset',
    'ProxmoxNetworkCardResetFailed',
  ],
  power: ['PowerFailureOver'],
  order: listReportingAlerts(['stopped', 'frozen', 'stuck', 'hung', 'application-down']),
}

function isRepairOf(problem: PastProblem, { kind, subject, atMs }: Repair): boolean {
  if (!isDuring(problem, atMs, MINUTE_MS) || !problem.subjects.has(subject)) return false
  if (kind === 'order' && (problem.record?.ending?.overMs ?? problem.endMs) - atMs > VERDICT_MS) return false
  if (kind === 'guest' && problem.cause.hosts !== undefined) return true
  return problem.alerts.some(({ name }) => REPAIRED_ALERTS[kind].includes(name))
}
