import { reportsGuestDown } from '../../alert-catalog/guest-conditions.ts'
import { isAlert } from '../../alert-catalog/names.ts'
import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import { isAlive } from '../../power/presence/presence.ts'
import { measureSinceMs } from '../../queries/clock-step.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import { findEventHost } from '../../state/node-hosts.ts'
import { MINUTE_MS } from '../../time.ts'
import { findGuestsDownMs } from '../down/guest-alerts.ts'
import { toGuestRecordKey } from '../down/guests.ts'
import type { DownRecord } from '../down/types.ts'
import type { ProblemAlert } from '../types.ts'
import { alertToCause, assignAlertToCause, type CauseAssignment, findCause, isIntendedStop } from './causes.ts'
import { findCorrelationRule } from './correlation-rules.ts'
import { followDowntime, markUncounted } from './downtime.ts'
import { describeMissingGuests, type GuestFate, listGuestFates } from './guests.ts'
import { isOngoing, isRepairNotice } from './members.ts'
import { combineOutage, isSameProblem } from './outages.ts'
import type { ProblemRecord } from './record.ts'
import { toSituation } from './situation.ts'
import {
  asOutage,
  type Cause,
  type Downtime,
  isOutage,
  type ProblemContext,
  type ProblemMember,
  takesHostsDown,
} from './types.ts'

// The causes are derived anew from each state. This file follows a stored problem from one state to the next.

/** A failure still explains new alerts for this long after everything has come back. */
const AFTERMATH_MS = 2 * MINUTE_MS

function isFailureRecent(site: ProblemContext, record: ProblemRecord): boolean {
  const { now } = site
  const { cause, downtime, goneMs = now.wallMs } = record
  const endedMs = Math.max(goneMs, downtime === undefined ? 0 : (downtime.endedMs ?? now.wallMs))
  return takesHostsDown(cause) && measureSinceMs(site, endedMs) < AFTERMATH_MS
}

/** Finds the cause of a new alert. Many alerts fire late, so the causes that have just cleared count too. */
export function placeAlert(
  site: ProblemContext,
  alert: ProblemAlert,
  causes: readonly Cause[],
  openRecords: readonly ProblemRecord[],
): CauseAssignment | undefined {
  const { role, opens } = findCorrelationRule(alert.name) ?? {}
  // A reboot has its own time and reason, by which it joins an outage.
  if (role === 'why') {
    const reboot = assignAlertToCause(site, alert, [])
    const power =
      reboot && asOutage(reboot.cause)?.origin === 'blackout' ? causes.find(({ kind }) => kind === 'power') : undefined
    return power === undefined ? reboot : { cause: power, role }
  }
  const isAlwaysLate = role === 'step' || alert.name === 'WatchdogUplinkDown'
  // A guest that nothing will start outlasts the failure, so it gets a problem of its own at once.
  const mayPass = reportsGuestDown(alert.name) ? alert.guestState === 'returning' : opens !== 'host'
  const stored = openRecords.filter((record) => isAlwaysLate || (mayPass && isFailureRecent(site, record)))
  const placement = assignAlertToCause(site, alert, causes)
  if (placement !== undefined && placement.cause.labels === undefined) return placement
  const earlierCause = findCause(
    site,
    alert,
    stored.map(({ cause }) => cause),
  )
  if (earlierCause !== undefined) return assignAlertToCause(site, alert, [earlierCause])
  return placement ?? placeRepairNotice(site, alert, openRecords)
}

/** HA may have moved a guest before the watchdog started it, so the notice can name a host that has never failed. */
function placeRepairNotice(
  { state }: ProblemContext,
  alert: ProblemAlert,
  openRecords: readonly ProblemRecord[],
): CauseAssignment | undefined {
  if (!isRepairNotice({ alert }) || isCriticalOrWorse(alert.severity)) return undefined
  const [latest] = Object.values(state.guestRepairs)
    .filter(({ cluster, node, startedAt }) => startedAt && findEventHost(state, cluster, node) === alert.labels.host)
    .toSorted((a, b) => (b.startedAt?.wallMs ?? 0) - (a.startedAt?.wallMs ?? 0))
  if (latest === undefined) return undefined
  const awaitsGuest = ({ cause, downEndsMs = {}, goneMs }: ProblemRecord) =>
    takesHostsDown(cause) &&
    goneMs !== undefined &&
    Object.hasOwn(downEndsMs, toGuestRecordKey(latest.cluster, latest.guest))
  const cause = openRecords.find(awaitsGuest)?.cause
  return cause && { cause, role: 'step' }
}

/** Returns the downtime of the last problem with the same subject, so that repeated failures are counted. */
export function findEarlierDowntime(records: readonly ProblemRecord[], cause: Cause): Downtime | undefined {
  const isSameSubject = (other: Cause) =>
    other.id === cause.id ||
    (isOutage(other) && isOutage(cause) && cause.hosts?.some((host) => other.hosts?.includes(host)) === true)
  const earlier = records.filter(
    (record) => record.ending && !record.ending.isFalseAlarm && record.downtime && isSameSubject(record.cause),
  )
  return cause.kind === 'group' ? undefined : earlier.toSorted((a, b) => b.key - a.key)[0]?.downtime
}

/** Returns the causes that an open problem consists of now. There are none once its cause has cleared. */
export function listCurrentParts(
  site: ProblemContext,
  { cause: known }: ProblemRecord,
  members: readonly ProblemMember[],
  causes: readonly Cause[],
): readonly Cause[] {
  const ongoing = members.filter(isOngoing)
  // A failure has cleared if its host has since been put into maintenance, and is up or raises no alert any more.
  const hasTurnedIntoWork = ({ kind, host = '' }: Cause) =>
    kind === 'work' &&
    !known.planned &&
    (asOutage(known)?.parts !== undefined || ongoing.length === 0 || site.state.liveHosts[host]?.verdict === 'up')
  const asPartOfOutage = (cause: Cause): Cause =>
    cause.kind === 'work' && cause.isBooting && asOutage(known)?.origin === 'blackout'
      ? { ...cause, kind: 'host', planned: false, severity: 'critical', isHandled: true, downMs: cause.sinceMs }
      : cause
  // After planned work, a host responds some time before its cluster lists it again. That is not a failure.
  const asEndOfWork = (cause: Cause): Cause =>
    known.kind === 'work' &&
    cause.kind === 'host' &&
    cause.id === known.id &&
    cause.isPremature &&
    isAlive(site.state.liveHosts[cause.host ?? ''])
      ? { ...known, title: cause.title, doing: cause.doing, due: undefined, hasEnded: undefined }
      : cause
  const parts = causes
    .map(asPartOfOutage)
    .map(asEndOfWork)
    .filter((cause) => isSameProblem(known, cause) && !hasTurnedIntoWork(cause))
  if (parts.length > 0) return parts
  // The alert that opened the problem, or what outlasts planned work, may turn out to have another cause.
  const deeperCause = ongoing
    .filter(({ alert }) => known.kind === 'work' || alert.name === known.labels?.alertname)
    .flatMap(({ alert }) => findCause(site, alert, causes) ?? [])
    .find(({ id }) => id !== known.id)
  return deeperCause === undefined ? followStoppedGuests(site, known, ongoing, causes) : [deeperCause]
}

/**
 * The alert about a stopped guest outlasts that stop: it goes on while the guest boots, and if it stops in that
 * boot. Its problem then goes on too, and says what has become of the guest.
 */
function followStoppedGuests(
  site: ProblemContext,
  known: Cause,
  ongoing: readonly ProblemMember[],
  causes: readonly Cause[],
): readonly Cause[] {
  if (!isAlert(known.labels?.alertname, 'PveGuestDown', 'PveGuestStuck')) return []
  const alerts = ongoing.flatMap(({ alert }) => (alert.name === 'PveGuestDown' ? alert : []))
  const alert =
    alerts.find(({ guestState }) => guestState === 'unexplained') ??
    alerts.find(({ guestState, isBooting }) => isBooting || guestState === 'intended')
  if (alert === undefined) return []
  const cause = assignAlertToCause(site, alert, causes)?.cause ?? alertToCause(alert)
  // A crash just after the start that ends an intended stop is a failure, and belongs in the list of past problems.
  if (isIntendedStop(known) && alert.guestState === 'unexplained') return [cause]
  return [{ ...cause, id: known.id, kind: 'group' }]
}

/** Returns the record as it is with these parts. */
export function followProblem(
  site: ProblemContext,
  record: ProblemRecord,
  members: readonly ProblemMember[],
  parts: readonly Cause[],
): ProblemRecord {
  const [first] = parts
  const next = first === undefined ? clearCause(site, record, members) : renewCause(site, record, members, first, parts)
  const failures = listFailures(next, members)
  const downMs = next.cause.downMs ?? findGuestsDownMs(failures)
  const downtime = followDowntime(site, countQuickFailure(site, record, members), downMs)
  const { down } = toSituation(next, members, site.down?.records ?? [], site.now.wallMs)
  const fates = listGuestFates(site, next.cause)
  const guests = [...fates.map(({ key }) => key), ...listPlanGuests(site, next.cause)]
  const names = new Set(
    [record.applicationNames, ...members.map(({ alert }) => alert.applicationNames)].flatMap((some) => some ?? []),
  )
  return {
    ...next,
    applicationNames: names.size === 0 ? undefined : [...names],
    guests: [...new Set([...record.guests, ...guests])],
    downtime: next.cause.hosts === undefined ? markUncounted(record.downtime, downtime, failures) : downtime,
    downEndsMs: followDownEnds(site, record, down, fates),
  }
}

/** The boot of a guest that is already reported as down can prolong a failure, but is not a new one. */
function listFailures({ cause, downtime }: ProblemRecord, members: readonly ProblemMember[]): readonly ProblemAlert[] {
  const alerts = members.filter(isOngoing).map(({ alert }) => alert)
  const isDown = downtime !== undefined && downtime.endedMs === undefined
  if (isDown || !isAlert(cause.labels?.alertname, 'PveGuestDown')) return alerts
  return alerts.filter(({ name, isBooting }) => !(name === 'PveGuestDown' && isBooting))
}

/** A power failure also takes down guests whose hosts the plan leaves alone, because they stay up or because of dry-run. */
function listPlanGuests({ state }: ProblemContext, { kind }: Cause): readonly string[] {
  const { guests = {} } = (kind === 'power' && activePowerOutage(state)) || {}
  return Object.entries(guests).flatMap(([key, { isUnwanted }]) => (isUnwanted ? [] : key))
}

/** A record is followed to its end, even if its alert has joined another problem. */
function followDownEnds(
  site: ProblemContext,
  { downEndsMs }: ProblemRecord,
  down: readonly DownRecord[],
  fates: readonly GuestFate[],
) {
  const lasting = new Set(site.down?.records.map(({ key }) => key))
  // If the owner reboots a guest's node, that ends the guest's record, but the guest is back only after the boot.
  for (const { guest, context, isMissing, assessment } of fates)
    if (isMissing && !assessment.isLeftOff) lasting.add(toGuestRecordKey(context.model.cluster, guest.id))
  const next = { ...downEndsMs }
  for (const [key, endMs] of Object.entries(next)) if (endMs === null && !lasting.has(key)) next[key] = site.now.wallMs
  for (const { key } of down) next[key] = null
  return next
}

/** HA can restart a guest so quickly that it is never seen down. */
function countQuickFailure(
  site: ProblemContext,
  { downtime }: ProblemRecord,
  members: readonly ProblemMember[],
): Downtime | undefined {
  const { downMs = 0 } = members.find(({ role }) => role === 'cause')?.alert ?? {}
  return downtime?.endedMs !== undefined && downMs > downtime.endedMs
    ? followDowntime(site, downtime, downMs)
    : downtime
}

function renewCause(
  site: ProblemContext,
  record: ProblemRecord,
  members: readonly ProblemMember[],
  first: Cause,
  parts: readonly Cause[],
): ProblemRecord {
  const known = record.cause
  const current = isOutage(known) && parts.every(isOutage) ? combineOutage(known, parts) : first
  const reassign = ({ alert }: ProblemMember) => ({
    id: alert.id ?? 0,
    role: assignAlertToCause(site, alert, parts)?.role ?? 'effect',
  })
  return {
    ...record,
    goneMs: undefined,
    members: isSameProblem(known, first) ? record.members : members.map(reassign),
    failures: known.planned && !current.planned ? (record.failures ?? 0) + 1 : record.failures,
    cause: {
      ...current,
      improvedMs: current.improvedMs ?? known.improvedMs,
      sinceMs: Math.min(current.sinceMs, known.sinceMs),
    },
  }
}

function clearCause(site: ProblemContext, record: ProblemRecord, members: readonly ProblemMember[]): ProblemRecord {
  const { cause, goneMs = site.now.wallMs } = record
  const { effects = [], isWaiting } = isFailureRecent(site, record) ? describeMissingGuests(site, cause) : {}
  const downMs = isWaiting ? (cause.downMs ?? asOutage(cause)?.bootedMs ?? cause.sinceMs) : undefined
  const hasFailed = members.some(({ role, alert }) => role === 'why' || alert.name === 'ProxmoxHostDown')
  return {
    ...record,
    goneMs: Math.min(goneMs, site.now.wallMs),
    cause: {
      ...cause,
      hasEnded: true,
      isPremature: cause.isPremature && !hasFailed,
      effects,
      downMs,
      due: undefined,
      action: undefined,
    },
  }
}
