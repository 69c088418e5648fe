import { findReportedCondition } from '../../alert-catalog/guest-conditions.ts'
import type { AlertNames } from '../../alert-catalog/names.ts'
import type { ProblemAlert } from '../types.ts'
import { findCorrelationRule } from './correlation-rules.ts'
import type { Cause, ProblemMember } from './types.ts'

/** Reports whether an alert in a problem requires an immediate notification. */
export function isUrgentRole({ role }: Pick<ProblemMember, 'role'>): boolean {
  return role === 'worse' || role === 'person'
}

/**
 * One-time alerts (status `notice`), such as a failed shutdown step, never resolve. They stop being treated as urgent
 * after this time, or when their problem takes a turn for the better.
 */
const NOTICE_TTL_MS = 10 * 60_000

/** Reports whether an alert in a problem requires an immediate notification and is still current. */
export function isCurrentlyUrgent(member: ProblemMember, cause: Cause, nowMs: number): boolean {
  const { status, startsMs } = member.alert
  const isFresh = nowMs - startsMs < NOTICE_TTL_MS && startsMs >= (cause.improvedMs ?? 0)
  return isUrgentRole(member) && (status === 'firing' || (status === 'notice' && isFresh))
}

/**
 * Reports whether an alert is about the problem itself rather than a consequence. If a problem has such an alert, its
 * consequences need no separate messages.
 */
export function isPrimaryAlert({ role }: Pick<ProblemMember, 'role'>): boolean {
  return role === 'cause' || role === 'step'
}

/** Returns the first of the problem's alerts with which an urgent alert shares its notification, or that alert itself. */
export function findFirstOfKind({ alert }: ProblemMember, members: readonly ProblemMember[]): ProblemAlert {
  const { milestone, burstMs = 0 } = findCorrelationRule(alert.name) ?? {}
  const isAlike = ({ alert: { name } }: ProblemMember) =>
    milestone === undefined ? name === alert.name : findCorrelationRule(name)?.milestone === milestone
  const first = members.find(isAlike)?.alert ?? alert
  return milestone !== undefined || Math.abs(alert.startsMs - first.startsMs) < burstMs ? first : alert
}

export const isRepairNotice = ({ alert }: Pick<ProblemMember, 'alert'>) => alert.name === 'ProxmoxGuestsBroughtBack'

/** Reports whether the condition of an alert still holds. The alert about a reboot only keeps firing for the record. */
export function isOngoing({ alert, role }: ProblemMember): boolean {
  return alert.status === 'firing' && !alert.isLingering && role !== 'why'
}

/** Reports whether an alert is about guests that are still down, although their hosts are back. */
export function isLeftBehind(member: ProblemMember, { hasEnded, hosts }: Cause): boolean {
  const { guestState } = member.alert
  return (
    hasEnded === true &&
    hosts !== undefined &&
    isOngoing(member) &&
    (guestState === 'returning' || guestState === 'lost')
  )
}

/** Leaves out the end of a stuck boot if the alert about the same guest's stop has ended later, and so has the last word. */
export function withoutOutlastedBoots(members: readonly ProblemMember[]): readonly ProblemMember[] {
  const isOutlasted = ({ labels, endsMs = Number.POSITIVE_INFINITY }: ProblemAlert) =>
    members.some(
      ({ alert }) =>
        findReportedCondition(alert.name) === 'stopped' &&
        alert.labels.guest === labels.guest &&
        (alert.endsMs ?? 0) >= endsMs,
    )
  return members.filter(({ alert }) => alert.name !== 'PveGuestStuck' || !isOutlasted(alert))
}

/** Only a delivery ends these alerts, so a message that arrives has disproved them. */
export function isAboutDelivery({ alert: { name } }: Pick<ProblemMember, 'alert'>): boolean {
  return name === 'WatchdogUplinkDown' || name === 'WatchdogChannelFailing'
}

/** A message may leave these out. Whether an alert can ring without its cause is up to `isSymptom` in its rule. */
const RESTATEMENTS: AlertNames = [
  'ProxmoxHostDown',
  'ProxmoxHostWedged',
  'ProxmoxStorm',
  'ProxmoxRecoveryHeld',
  'PveNodeOffline',
  'PveViewStale',
  'PveViewsDisagree',
  'PveMarginZero',
  'PveVotesMissing',
  'PveHaFence',
  'UpsLowBattery',
  'UpsForcedShutdown',
  'PowerReturnStuck',
]

/** Reports whether an alert only says again that a node is away, or shows the extent of its cause. */
export function isRestatement({ alert: { name, labels } }: ProblemMember, members: readonly ProblemMember[]): boolean {
  if (RESTATEMENTS.includes(name)) return true
  if (name === 'PveNodeRootDiskFull') return members.some(({ alert }) => alert.name === 'PveNodeRootDiskOutOfSpace')
  return labels.service === 'pveproxy' && members.some(({ alert }) => alert.name === 'ProxmoxHostWedged')
}
