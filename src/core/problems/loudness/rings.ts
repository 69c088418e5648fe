import { isApplicationAlert } from '../../alert-catalog/guest-conditions.ts'
import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import type { DownRecord } from '../down/types.ts'
import { getFailureMs } from '../grouping/downtime.ts'
import { findFirstOfKind, isRestatement, isUrgentRole } from '../grouping/members.ts'
import { SAME_OUTAGE_MS } from '../grouping/outages.ts'
import type { RingReason } from '../grouping/record.ts'
import type { Situation } from '../grouping/situation.ts'
import { type Cause, isOutage, listParts, type ProblemMember } from '../grouping/types.ts'
import { isRepeatedWarning, isSymptom, listNeeds, type Need } from './status.ts'

// This file decides which needs are reasons to wake the owner, and which of those an earlier ring has covered.

/** The rings that a channel has accepted for a problem. */
export type Listener = { readonly channel: string; readonly rings: readonly RingReason[] }

/**
 * Why the owner has to be woken.
 * - `overdue`: something has been down for too long.
 * - `beyond-repair`: something is down, and nothing will repair it.
 * - `no-return`: the site is on battery, and the owner may have to bring it back.
 * - `person`: the cause or a critical alert needs the owner.
 * - `repeats`: this is at least the third failure of a day.
 * - `harm`: an alert reports more than the failure itself would explain.
 */
export type RingGround = 'overdue' | 'beyond-repair' | 'no-return' | 'person' | 'repeats' | 'harm'

/** `reason` is what is stored, so that it does not ring again. */
type Ring = { readonly reason: RingReason; readonly ground: RingGround }

/** Lists the rings that a problem calls for. With a listener, it leaves out those that have already rung there. */
export function listRings(situation: Situation, listener?: Listener): readonly Ring[] {
  if (!situation.members.some(isWorthRinging)) return []
  const covered = [...(listener?.rings ?? [])]
  const rings: Ring[] = []
  for (const need of listUnsilencedNeeds(situation)) {
    for (const reason of toRingReasons(need, situation, listener?.channel)) {
      if (isCovered(reason, covered)) continue
      covered.push(reason)
      rings.push({ reason, ground: toGround(need, reason) })
    }
  }
  return rings
}

export function listRingReasons(situation: Situation, listener?: Listener): readonly RingReason[] {
  return listRings(situation, listener).map(({ reason }) => reason)
}

function toGround(need: Need, { kind }: RingReason): RingGround {
  if (need.kind !== 'cause' && need.kind !== 'alert') return need.kind
  return kind === 'no-return' || kind === 'harm' ? kind : 'person'
}

/** Leaves out what only a silenced host needs, because the alerts of the other hosts would otherwise ring for it. */
function listUnsilencedNeeds(situation: Situation): readonly Need[] {
  const hosts = listSilencedHosts(situation)
  if (hosts.length === 0) return listNeeds(situation)
  const isRestPassing = listParts(situation.cause).every(
    (part) => part.isPassing || (part.hosts?.length === 1 && hosts.includes(part.hosts[0])),
  )
  return listNeeds(situation).filter((need) => {
    switch (need.kind) {
      case 'overdue':
      case 'beyond-repair':
        return !hosts.includes(need.record.host) || (need.record.kind !== 'host' && need.record.alerts.length > 0)
      case 'cause':
        return !isRestPassing
      case 'alert':
        return !isRestPassing || need.member.role === 'person' || !isRestatement(need.member, situation.members)
      default:
        return true
    }
  })
}

/** A host counts as silenced if a silence mutes an alert that reports it as down, and no such alert is left. */
function listSilencedHosts({ down, members, silenced = [] }: Situation): readonly (string | undefined)[] {
  const isHeard = (fingerprint: string) => members.some(({ alert }) => alert.fingerprint === fingerprint)
  return down
    .filter(({ kind, alerts }) => kind === 'host' && alerts.some((fingerprint) => silenced.includes(fingerprint)))
    .filter(({ alerts }) => !alerts.some(isHeard))
    .map(({ host }) => host)
}

function toRingReasons(need: Need, situation: Situation, channel: string | undefined): readonly RingReason[] {
  const { cause, members, down } = situation
  const ofProblem = getProblemReason(situation)
  const ofRecord = (record: DownRecord) =>
    channel !== undefined && record.woken.includes(channel) ? [] : [getRecordReason(record, situation)]
  switch (need.kind) {
    case 'overdue':
    case 'beyond-repair':
      if (isQuiet(need.record, members)) return []
      return [
        ...ofRecord(need.record),
        ...(need.kind === 'overdue' ? listOutlastingReasons(need.record, situation, channel) : []),
        ...listStuckRetryReasons(need.record, situation),
      ]
    case 'cause':
      return [ofProblem]
    case 'repeats':
      if (need.member !== undefined) return [ofProblem]
      // A connection that is back, and took no host with it, leaves nothing to get up for.
      return cause.kind === 'network' && cause.hasEnded ? [] : [{ ...ofProblem, kind: 'repeats' }]
    case 'alert': {
      const { member } = need
      if (!isWorthRinging(member)) return []
      const records = down.filter(({ kind, alerts }) => kind !== 'host' && alerts.includes(member.alert.fingerprint))
      // The record of a lost guest ends a moment before its alert does.
      if (records.length > 0 || member.alert.guestState === 'lost') return records.flatMap(ofRecord)
      if (!isFurtherHarm(member, cause)) return [ofProblem]
      return [ofProblem, { kind: 'harm', incident: findFirstOfKind(member, members).id }]
    }
  }
}

/** A ring covers the applications of other guests that fail soon after it, but only until those that it has named are back. */
function listOutlastingReasons(
  record: DownRecord,
  { members, down }: Situation,
  channel: string | undefined,
): RingReason[] {
  if (record.kind !== 'application' || channel === undefined || down.some(({ woken }) => woken.includes(channel)))
    return []
  const guest = members.find(({ alert }) => record.alerts.includes(alert.fingerprint))?.alert.labels.guest
  const first = members.find(({ alert }) => alert.name === 'PveApplicationDown')?.alert
  return first?.status === 'resolved' && first.labels.guest !== guest ? [{ kind: 'harm', incident: first.id }] : []
}

/** The ring for a stopped guest does not cover a later boot in which it sticks. Guests that stick together ring once. */
function listStuckRetryReasons({ retry, alerts, isUnprobed }: DownRecord, { members, nowMs }: Situation): RingReason[] {
  if (retry?.deadlineMs === undefined || nowMs < retry.deadlineMs || isUnprobed) return []
  const stuck = members.find(({ alert }) => alert.name === 'PveGuestStuck' && alerts.includes(alert.fingerprint))
  return stuck === undefined ? [] : [{ kind: 'harm', incident: findFirstOfKind(stuck, members).id }]
}

function isQuiet({ alerts }: DownRecord, members: readonly ProblemMember[]): boolean {
  const reports = members.filter(({ alert }) => alerts.includes(alert.fingerprint))
  return reports.length > 0 && reports.every(({ alert }) => alert.quiet !== undefined)
}

/** A failure that has stopped a guest counts even if its alert is a warning. */
function isWorthRinging(member: ProblemMember): boolean {
  const { severity, stake, guestState, downMs, quiet } = member.alert
  if (stake === 'protection' || guestState === 'intended' || quiet !== undefined) return false
  return isCriticalOrWorse(severity) || guestState === 'lost' || downMs !== undefined || isRepeatedWarning(member)
}

/** Reports whether something is down or about to be. Other problems can wait for the morning once they have been told. */
export function isAvailabilityAtStake({ cause, members, down }: Situation): boolean {
  const isDisruptive = (member: ProblemMember) =>
    member.alert.status !== 'resolved' && member.alert.stake !== 'data' && isWorthRinging(member)
  const hasFailed = cause.labels === undefined && isCriticalOrWorse(cause.severity)
  return down.length > 0 || hasFailed || members.some(isDisruptive)
}

/** A ring for a failure also covers its symptoms and its guests. In a group, only applications share a failure. */
function isFurtherHarm(member: ProblemMember, cause: Cause): boolean {
  const { alert } = member
  const isOneFailure = cause.kind !== 'group' || isApplicationAlert(alert.name)
  const isExplained = isOneFailure && (alert.labels.guest !== undefined || isSymptom(alert, cause))
  return alert.severity === 'emergency' || (isUrgentRole(member) && !isExplained)
}

function getProblemReason(situation: Situation): RingReason {
  const { cause } = situation
  const failureMs = getFailureMs(situation)
  if (cause.kind === 'power' && cause.action !== undefined)
    return { kind: 'no-return', spell: cause.spell, failureMs: cause.isPrecaution ? undefined : failureMs }
  if (cause.kind === 'power' && !cause.planned) return { kind: 'interruption' }
  const isNetworkGone = !cause.hasEnded && listParts(cause).some(({ id }) => id === 'network')
  return isNetworkGone ? { kind: 'interruption' } : { kind: 'failure', failureMs }
}

/** A power failure or a dead storage takes things down one after another. Other failures are distinguished by their time. */
function getRecordReason({ kind, sinceMs }: DownRecord, situation: Situation): RingReason {
  const { cause } = situation
  const isSeparate = isOutage(cause) || (cause.kind === 'group' && kind === 'guest')
  const isOlder = cause.kind === 'power' && sinceMs < cause.sinceMs
  return { kind: 'failure', failureMs: isSeparate || isOlder ? sinceMs : getFailureMs(situation) }
}

export function isCovered(reason: RingReason, rung: readonly RingReason[]): boolean {
  return rung.some((other) => {
    if (reason.kind === 'harm') return other.kind === 'harm' && other.incident === reason.incident
    if (reason.kind === 'no-return') return other.kind === 'no-return' && other.spell === reason.spell
    if (reason.kind !== 'failure') return other.kind === reason.kind
    const failureMs = 'failureMs' in other ? other.failureMs : undefined
    return failureMs !== undefined && Math.abs(failureMs - reason.failureMs) < SAME_OUTAGE_MS
  })
}

/** Returns the keys of the things that these rings cover. They will not ring again in another problem. */
export function listCoveredKeys(situation: Situation, rung: readonly RingReason[]): readonly string[] {
  return situation.down.filter((record) => isCovered(getRecordReason(record, situation), rung)).map(({ key }) => key)
}
