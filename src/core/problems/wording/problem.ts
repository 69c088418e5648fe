import { findReportedCondition, reportsGuestDown } from '../../alert-catalog/guest-conditions.ts'
import { isAlert } from '../../alert-catalog/names.ts'
import { highestSeverity } from '../../alert-catalog/severity.ts'
import { formatAlertText, omitAdvice } from '../../alert-catalog/text.ts'
import { findAdvisedOrder } from '../../guards/advice.ts'
import { isOverdue } from '../down/records.ts'
import { hasText } from '../format.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import { isCurrentlyUrgent, isOngoing, isUrgentRole } from '../grouping/members.ts'
import type { Situation } from '../grouping/situation.ts'
import { asOutage, type Cause, type ProblemMember, toProblemKind } from '../grouping/types.ts'
import { getStatus, listNeeds, type Need } from '../loudness/status.ts'
import type { Consequence, Problem } from '../types.ts'
import { advise } from './advice.ts'

// This file describes a problem for the page, for `status` and for its messages.

/** Reports whether the problem is a notice about several nodes, whose title says everything. */
export const isStandingNotice = ({ kind, severity }: Cause) => kind === 'group' && severity === 'info'

/** Describes a problem whose cause has cleared. It is not called resolved while a guest or an urgent alert remains. */
export function describeSettling({ kind }: Cause, members: readonly ProblemMember[]): string {
  const remaining = members.filter(isOngoing)
  const isGuestAffected = remaining.some(({ alert }) => alert.labels.guest !== undefined)
  if (kind === 'storage' && isGuestAffected)
    return 'The storage appears to be back; waiting to confirm that its guests recover'
  return isGuestAffected || remaining.some(isUrgentRole)
    ? 'The original fault seems to be over, but some of its consequences remain'
    : 'The problem appears to be resolved; waiting to confirm'
}

/** A repeated failure or a precaution needs the owner even if everything returns on time. */
const isAboutDelay = ({ kind }: Need) => kind !== 'repeats' && kind !== 'cause'

/** Builds a problem from a root cause and its alerts. Resolved alerts are ignored. */
export function toProblem(situation: Situation): Problem {
  const { cause, members: allMembers, down, nowMs } = situation
  const { id, doing, sinceMs, host, cluster, guest, storage } = cause
  const members = allMembers.filter(({ alert }) => alert.status !== 'resolved')
  const firing = members.filter(({ alert }) => alert.status === 'firing')
  const urgentAlerts = members.filter((member) => isCurrentlyUrgent(member, cause, nowMs)).map(({ alert }) => alert)
  const status = getStatus(situation)
  const action = advise(situation)
  const planned = cause.planned && urgentAlerts.length === 0 && status !== 'needs-you'
  const lateTitle = cause.kind === 'power' && listNeeds(situation).some(isAboutDelay) ? cause.lateTitle : undefined
  const title = (cause.planned && !planned ? (urgentAlerts.at(-1)?.summary ?? lateTitle) : undefined) ?? cause.title
  const severities = firing.flatMap(({ alert, role }) => (role === 'step' ? [] : [alert.severity]))
  const severity = planned
    ? 'info'
    : highestSeverity([
        down.some((record) => record.repair === 'expected' && isOverdue(record, nowMs)) ? 'critical' : cause.severity,
        ...severities,
        ...urgentAlerts.map((alert) => alert.severity),
      ])
  const leadCandidates = [
    ...urgentAlerts.filter(({ status }) => status === 'firing').toReversed(),
    ...filterAlertsByRole(firing, 'cause'),
    ...filterAlertsByRole(firing, 'step'),
    ...filterAlertsByRole(firing, 'why'),
  ]
  // The problem is acknowledged if `leadAlert` is acknowledged. Prefer an unacknowledged urgent alert, so that the
  // operator has to acknowledge the problem again if it gets worse.
  const leadAlert =
    urgentAlerts.findLast(
      ({ acknowledgedBy, id, status }) => !acknowledgedBy && id !== undefined && status === 'firing',
    ) ??
    leadCandidates.find(({ acknowledgedBy }) => acknowledgedBy !== undefined) ??
    leadCandidates.find(({ id }) => id !== undefined) ??
    leadCandidates[0]
  const orderedAlerts = new Set([...(leadAlert === undefined ? [] : [leadAlert]), ...members.map(({ alert }) => alert)])
  // A cause derived from an alert may have no `detail`, because the state does not store every alert's description. In
  // that case, use the description of a firing alert with the role `cause`.
  const isAlertOnly = cause.labels !== undefined && doing === undefined
  const describedAlert = isAlertOnly
    ? filterAlertsByRole(firing, 'cause').find(({ text }) => formatAlertText(text) !== title)
    : undefined
  const text = cause.detail ?? (describedAlert && hasText(describedAlert) ? describedAlert.text : undefined)
  const detail = text && status === 'handled' && !cause.mayBeIntended ? omitAdvice(text) : text
  return {
    kind: toProblemKind(cause),
    ...{ id, severity, planned, title, detail, doing, action, sinceMs, host, cluster, guest, storage },
    // Only the problem of a single host has a button for its advice.
    advice: cause.kind === 'host' && action !== undefined ? findAdvisedOrder(action) : undefined,
    due: cause.due !== undefined && cause.due.atMs > nowMs ? cause.due : undefined,
    status,
    // A pending alert may still clear by itself.
    needsPerson:
      status === 'needs-you' &&
      (action !== undefined || (severity !== 'info' && firing.some(({ alert }) => !alert.isPending))),
    consequences: dedupeConsequences(isStandingNotice(cause) ? [] : listConsequences(cause, members), title).map(
      (consequence) => (planned ? { ...consequence, severity: 'info' } : consequence),
    ),
    downGuests: cause.hasEnded ? undefined : listDownGuests(cause, firing),
    alerts: [...orderedAlerts].flatMap(({ id }) => id ?? []),
    acknowledgedBy: leadAlert?.acknowledgedBy,
    silenced: isSilenced(members),
    runbook: [...orderedAlerts][0]?.name?.toLowerCase(),
  }
}

/** An alert that has not fired yet, or that a silenced one inhibits, sends nothing either. */
function isSilenced(members: readonly ProblemMember[]): boolean {
  const alerts = members.map(({ alert }) => alert).filter(({ isPending }) => !isPending)
  return alerts.some(({ muted }) => muted?.by === 'silence') && alerts.every(({ muted }) => muted !== undefined)
}

function listDownGuests({ cluster, effects = [] }: Cause, members: readonly ProblemMember[]): string[] | undefined {
  const keys = new Set([
    ...(cluster === undefined ? [] : effects).flatMap(({ downGuests = [] }) =>
      downGuests.map((id) => `${cluster}/${id}`),
    ),
    ...members.flatMap(({ alert: { name, labels, guestState } }) =>
      reportsGuestDown(name) && labels.guest !== undefined && guestState !== 'back'
        ? `${labels.cluster}/${labels.guest}`
        : [],
    ),
  ])
  return keys.size === 0 ? undefined : [...keys]
}

function filterAlertsByRole(members: readonly ProblemMember[], targetRole: ProblemMember['role']) {
  return members.flatMap(({ alert, role }) => (role === targetRole ? [alert] : []))
}

/**
 * Reports whether an alert appears in the problem's list of consequences. `PveNodeOffline` and the alerts about a disk appear
 * there even if they are the cause.
 */
export function isListedConsequence({ alert, role }: ProblemMember): boolean {
  if (role !== 'cause') return role !== 'step'
  return alert.name === 'PveNodeOffline' || findCorrelationRule(alert.name)?.opens === 'disk'
}

export function listFrozenGuests(members: readonly ProblemMember[]): readonly string[] {
  return [...new Set(members.flatMap(({ alert }) => (alert.name === 'PveGuestFrozen' && alert.guestTitle) || []))]
}

/** A loss of quorum can have an alert for the cluster and one for each node. The cluster's says it all while it holds. */
export function withOneQuorumLoss(members: readonly ProblemMember[]): readonly ProblemMember[] {
  const losses = members.filter(({ alert }) => alert.name === 'PveQuorumLost')
  const rank = (member: ProblemMember) => (isOngoing(member) ? 2 : 0) + (member.alert.labels.node === undefined ? 1 : 0)
  const repeated = losses.filter((loss) =>
    losses.some((other) => other.alert.labels.cluster === loss.alert.labels.cluster && rank(other) > rank(loss)),
  )
  return members.filter((member) => !repeated.includes(member))
}

/** A guest that an effect reports as down is not listed again for its own alert. */
function listConsequences(cause: Cause, members: readonly ProblemMember[]): Consequence[] {
  const { effects = [], kind, labels } = cause
  const { bootedMs, origin } = asOutage(cause) ?? {}
  const isBlackoutInTitle = origin === 'blackout' && kind === 'storm'
  const isRebootInTitle = bootedMs !== undefined && (isAlert(labels?.alertname, 'PveNodeRebooted') || isBlackoutInTitle)
  const downGuests = new Set(effects.flatMap((effect) => effect.downGuests ?? []))
  const stuckGuests = members.flatMap(({ alert }) => (alert.name === 'PveGuestStuck' ? alert.labels.guest : []))
  const described = new Set([cause.guest, ...stuckGuests])
  const isRepeated = ({ alert, role }: ProblemMember) =>
    (alert.name === 'PveGuestDown' && downGuests.has(alert.labels.guest ?? '')) ||
    (findReportedCondition(alert.name) === 'stopped' && alert.isBooting && described.has(alert.labels.guest)) ||
    (role === 'why' && isRebootInTitle) ||
    (kind === 'storm' && alert.name === 'ProxmoxHostDown')
  // A loss of quorum can open a problem before the host that caused it is known to be down.
  const isListed = (member: ProblemMember) =>
    isListedConsequence(member) || (toProblemKind(cause) === 'host' && member.alert.name === 'PveQuorumLost')
  return [
    ...effects.map(({ sentence, severity }) => ({ severity, sentence })),
    ...withOneQuorumLoss(members)
      .filter((member) => isListed(member) && !isRepeated(member))
      .map(toConsequence),
  ]
}

function toConsequence({ alert }: ProblemMember): Consequence {
  return { sentence: alert.summary, severity: alert.severity, alert: alert.id }
}

function dedupeConsequences(consequences: readonly Consequence[], title: string): readonly Consequence[] {
  const bySentence = new Map(consequences.map((consequence) => [consequence.sentence, consequence]))
  bySentence.delete(title)
  return [...bySentence.values()]
}
