import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import { REPEATED_FAILURE_COUNT } from '../../assessment/outages.ts'
import type { Excuse } from '../../assessment/types.ts'
import { isOverdue } from '../down/records.ts'
import type { DownRecord } from '../down/types.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import { countOwnFailures, isRepeated } from '../grouping/downtime.ts'
import { isCurrentlyUrgent, isOngoing, isUrgentRole } from '../grouping/members.ts'
import { SAME_OUTAGE_MS } from '../grouping/outages.ts'
import type { Situation } from '../grouping/situation.ts'
import type { Cause, ProblemMember } from '../grouping/types.ts'
import type { ProblemAlert, ProblemStatus } from '../types.ts'

// This file decides whether a problem is being handled, needs the owner, or is over.

export type Need =
  | { readonly kind: 'overdue' | 'beyond-repair'; readonly record: DownRecord }
  | { readonly kind: 'cause' }
  /** `member` is set if the failures are those of its guest, which may have had different causes. */
  | { readonly kind: 'repeats'; readonly count: number; readonly member?: ProblemMember }
  | { readonly kind: 'alert'; readonly member: ProblemMember }

/** Lists everything for which a problem needs the owner. */
export function listNeeds({ cause, members, down, downtime, nowMs }: Situation): readonly Need[] {
  const needs: Need[] = []
  for (const record of down) {
    if (isOverdue(record, nowMs)) needs.push({ kind: 'overdue', record })
    else if (isBeyondRepair(record)) needs.push({ kind: 'beyond-repair', record })
  }
  if (cause.action !== undefined || isUnattended(cause)) needs.push({ kind: 'cause' })
  const member = cause.hosts === undefined ? members.find(isRepeatedWarning) : undefined
  if (!cause.isPremature && isRepeated(downtime, cause.sinceMs))
    needs.push({ kind: 'repeats', count: countOwnFailures(downtime) })
  else if (member !== undefined) needs.push({ kind: 'repeats', count: member.alert.failureCount ?? 0, member })
  for (const each of members) if (needsOwner(each, cause, nowMs)) needs.push({ kind: 'alert', member: each })
  return needs
}

export function getStatus(situation: Situation): ProblemStatus {
  if (listNeeds(situation).length > 0) return 'needs-you'
  return isOver(situation.cause, situation.members) ? 'over' : 'handled'
}

/** Reports whether a warning, such as the announcement of a restart, is about its guest's third failure of a day. */
export function isRepeatedWarning(member: ProblemMember): boolean {
  const { severity, failureCount = 0 } = member.alert
  return failureCount >= REPEATED_FAILURE_COUNT && !isCriticalOrWorse(severity) && isOngoing(member)
}

/** The alert about a guest waits until Proxmox has had its chance to start it. */
function isBeyondRepair({ repair, kind, alerts }: DownRecord): boolean {
  return repair === 'none' && (kind === 'host' || alerts.length > 0)
}

/** Reports whether a failure has no remedy. A cause that an alert reports is judged by that alert instead. */
function isUnattended(cause: Cause): boolean {
  return cause.labels === undefined && isCriticalOrWorse(cause.severity) && !isPassing(cause)
}

const isPassing = ({ isHandled, planned, hasEnded }: Cause) => isHandled === true || planned || hasEnded === true

/** With these excuses, the owner is needed all the same. Any other says that time may cure the failure. */
const HOLDS_ONLY_RING: readonly Excuse['code'][] = ['console', 'choice', 'boot']

function needsOwner(member: ProblemMember, cause: Cause, nowMs: number): boolean {
  const { alert, role } = member
  const isCurrent = alert.status === 'notice' ? isCurrentlyUrgent(member, cause, nowMs) : isOngoing(member)
  if (!isCurrent || (isPassing(cause) && (alert.isPending || alert.severity === 'info'))) return false
  if (alert.severity === 'emergency') return true
  if (role === 'step' || role === 'expected') return false
  if (alert.quiet !== undefined && !HOLDS_ONLY_RING.includes(alert.quiet.code)) return false
  if (alert.guestState !== undefined) return alert.guestState === 'lost' || alert.guestState === 'unexplained'
  return !isPassing(cause) || (isUrgentRole(member) && !endsWithCause(member, cause))
}

/** Reports whether an urgent alert should end by itself once its cause has been repaired. */
function endsWithCause({ alert, role }: ProblemMember, cause: Cause): boolean {
  const { kind, planned } = cause
  const rule = findCorrelationRule(alert.name)
  if (role === 'person' || kind === 'update') return false
  // The plan retries what fails after the return of mains power. On battery, there is no time for that.
  if (kind === 'power' && planned) return true
  return isSymptom(alert, cause) || (rule?.role === 'effect' && !planned)
}

/** Quorum that is lost long after a node has left is a second failure. It ends by itself only if that node returns. */
export function isSymptom({ name, labels, startsMs }: ProblemAlert, cause: Cause): boolean {
  const { isHandled, hasEnded, due, sinceMs } = cause
  const leftMs = (cause.kind === 'work' ? cause.leftMs : undefined) ?? sinceMs
  if (name !== 'PveQuorumLost') return findCorrelationRule(name)?.isSymptom === true
  // A node that is offline has no quorum itself.
  if (cause.kind === 'host' && labels.node !== undefined && labels.node === cause.labels?.node) return true
  return isHandled || hasEnded || due?.what === 'back' || startsMs - leftMs < SAME_OUTAGE_MS
}

function isOver({ hasEnded, downMs }: Cause, members: readonly ProblemMember[]): boolean {
  const ongoing = members.filter(isOngoing)
  const areGuestsBack = ongoing.every(({ alert }) => alert.guestState === 'back')
  return areGuestsBack && downMs === undefined && (hasEnded === true || ongoing.length > 0)
}
