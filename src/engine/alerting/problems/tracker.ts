import type { Incident } from '../../../core/alert-catalog/types.ts'
import { withdrawAcknowledgement } from '../../../core/alerts/incidents/incident.ts'
import type { ReceiverPolicy } from '../../../core/alerts/policy.ts'
import { indexFlappingAlerts } from '../../../core/problems/grouping/alerts.ts'
import { followDowntime, isRepeated } from '../../../core/problems/grouping/downtime.ts'
import { isAboutDelivery, isUrgentRole } from '../../../core/problems/grouping/members.ts'
import { isSameProblem } from '../../../core/problems/grouping/outages.ts'
import { followProblem, listCurrentParts } from '../../../core/problems/grouping/progress.ts'
import type { ProblemRecord } from '../../../core/problems/grouping/record.ts'
import { isAtRest } from '../../../core/problems/grouping/rest.ts'
import { isAwaitingGuests } from '../../../core/problems/grouping/settling.ts'
import { isOutage, listParts, type ProblemContext } from '../../../core/problems/grouping/types.ts'
import { followQuietHours } from '../../../core/problems/posting/notify.ts'
import { buildResolutionSummary } from '../../../core/problems/wording/resolution.ts'
import { measureSinceMs } from '../../../core/queries/clock-step.ts'
import { DAY_MS, HOUR_MS } from '../../../core/time.ts'
import { queueEventForReceivers } from '../grouping/groups.ts'
import { openCall, queueUpdate } from '../grouping/notifications.ts'
import { writeIncidentChange } from '../intake/incidents.ts'
import { type AlertTransaction, addTimelineEntries } from '../transaction-runner.ts'
import { listDown } from './down-list.ts'
import {
  buildNextProblemMessage,
  findMessageHold,
  isMuted,
  type LoadedProblemMember,
  listReceivers,
  loadProblemMembers,
  loadSituation,
} from './messages.ts'
import {
  absorbRecord,
  assignIncidentToProblem,
  deleteProblemRecord,
  getProblemRecord,
  getSiteSnapshot,
  hasCachedRecords,
  isProblemOpen,
  listProblemRecords,
  MAX_PROBLEM_MEMBERS,
  MAX_PROBLEM_RECORDS,
  problemGroupName,
  saveChannelRecord,
  saveRecord,
} from './records.ts'
import { ringIfNeeded } from './ring.ts'

/** How often problems are evaluated after a change and while one is not at rest, and how often otherwise. */
const ACTIVE_INTERVAL_MS = 5_000
const IDLE_INTERVAL_MS = 60_000
/** The messages that a change causes are grouped and edited within this time. */
const SETTLE_MS = 120_000
/** The minimum interval between progress updates to a message that has already been sent. */
const MIN_EDIT_INTERVAL_MS = 60_000
/**
 * How long to wait for a problem's alerts to resolve once the root cause has cleared. Alerts that are still firing
 * after this time are reported separately.
 */
export const DEPENDENT_ALERT_GRACE_MS = 120_000
/** A host that keeps failing must run for this long before its problem ends. */
const RELAPSE_WATCH_MS = HOUR_MS
/** How long an ended problem is retained. This is long enough for events deferred by quiet hours to be sent. */
const ENDED_PROBLEM_RETENTION_MS = 26 * HOUR_MS

/** Keeps the notifications about each problem up to date, and closes a problem once its root cause has cleared. */
export class ProblemTracker {
  #lastCheckMs = Number.NEGATIVE_INFINITY
  #hasActiveProblems = false
  #isAtRest = true
  #hasChanged = false
  #changedMs = Number.NEGATIVE_INFINITY

  /** The maximum time that the dispatcher may sleep before it calls `inspect` again. */
  get maxSleepMs(): number {
    if (!this.#hasActiveProblems) return Number.POSITIVE_INFINITY
    return this.#isAtRest && !this.#hasChanged ? IDLE_INTERVAL_MS : ACTIVE_INTERVAL_MS
  }

  handleChange(): void {
    this.#hasChanged = true
  }

  makeDue(): void {
    this.#lastCheckMs = Number.NEGATIVE_INFINITY
  }

  inspect(tx: AlertTransaction): false {
    const isDue = Math.abs(tx.nowMs - this.#lastCheckMs) >= Math.min(this.maxSleepMs, IDLE_INTERVAL_MS)
    if (tx.setup.site === undefined || !(isDue || (!this.#hasActiveProblems && hasCachedRecords(tx)))) return false
    // A record must end when its subject is back, even if no problem is open.
    if (listDown(tx).length > 0) getSiteSnapshot(tx)
    detachRelapsedAlerts(tx)
    const activeRecords = listProblemRecords(tx).filter(({ key }) => updateProblem(tx, key))
    if (this.#hasChanged) this.#changedMs = tx.nowMs
    this.#hasChanged = false
    const isResting = Math.abs(tx.nowMs - this.#changedMs) >= SETTLE_MS && areAtRest(tx, activeRecords)
    pruneRecords(tx)
    tx.afterCommit(() => {
      this.#lastCheckMs = tx.nowMs
      this.#hasActiveProblems = activeRecords.length > 0
      this.#isAtRest = isResting
    })
    return false
  }
}

function areAtRest(tx: AlertTransaction, records: readonly ProblemRecord[]): boolean {
  return records.every(({ key }) => {
    const record = getProblemRecord(tx, key)
    return record === undefined || isAtRest(record, loadProblemMembers(tx, record), listDown(tx), tx.nowMs)
  })
}

/**
 * Updates one problem and queues any messages for its channels. Returns true if the problem is still open or its
 * channels may need further messages.
 */
function updateProblem(tx: AlertTransaction, key: number): boolean {
  const stored = getProblemRecord(tx, key)
  if (stored === undefined || isFinished(tx, stored)) return false
  const record = advanceProblem(tx, stored)
  const members = loadProblemMembers(tx, record)
  const { nowMs } = tx
  const leadMember = members.find(({ hasLeftProblem }) => !hasLeftProblem) ?? members[0]
  const called = new Set<ReceiverPolicy>()
  for (const [channel, storedChannel] of Object.entries(record.channels)) {
    if (!getsProblems(tx, channel) || awaitsEndOfMute(tx, record, members, channel)) continue
    const message = buildNextProblemMessage(tx, record, members, channel, [])
    const hold = message && findMessageHold(tx, record, channel, message)
    const channelRecord = followQuietHours(storedChannel, message, hold)
    if (channelRecord !== storedChannel) saveChannelRecord(tx, key, channel, channelRecord)
    if (message === undefined || leadMember === undefined) {
      if (!isProblemOpen(record)) saveChannelRecord(tx, key, channel, { ...channelRecord, refs: [], ended: true })
      continue
    }
    const { text, sendOptions } = message
    const isDeferred = hold !== undefined
    const isRecent = Math.abs(nowMs - channelRecord.shownMs) < MIN_EDIT_INTERVAL_MS && text.acknowledgedBy === undefined
    if (
      channelRecord.queued === sendOptions.shown ||
      (sendOptions.how === 'post' ? isDeferred : isRecent && !sendOptions.isEnd && !sendOptions.isSuperseded)
    )
      continue
    saveChannelRecord(tx, key, channel, { ...channelRecord, queued: sendOptions.shown })
    const group = problemGroupName(record)
    // No ring will follow this post, so a failing channel must not swallow it.
    const isOnlyPost = message.isUnhurried && sendOptions.how === 'post' && !text.isSilent && !sendOptions.isAddendum
    const receiver = isOnlyPost ? findFallbackReceiver(tx, leadMember.incident, channel) : undefined
    if (receiver === undefined)
      queueUpdate(tx, channel, [leadMember.incident], group, sendOptions.how === 'post' ? 'resolved' : 'update')
    else if (!called.has(receiver)) {
      called.add(receiver)
      openCall(tx, { receiver, group, isDigest: false }, leadMember.incident, 'late')
    }
  }
  return true
}

/** A channel that cannot take its post back gets the all-clear once the mute has ended. */
function awaitsEndOfMute(
  tx: AlertTransaction,
  { ending, channels }: ProblemRecord,
  members: readonly LoadedProblemMember[],
  channel: string,
): boolean {
  const { postedMs = 0, ended, refs = [] } = channels[channel] ?? {}
  const canTakeBack = tx.setup.getEditSupport(channel) !== false && refs.length > 0
  if (ending === undefined || postedMs === 0 || ended || canTakeBack) return false
  return (
    Math.abs(tx.nowMs - ending.atMs) < DAY_MS &&
    members.every(({ incident }) => isMuted(tx, incident) && !incident.muted?.ignored)
  )
}

/** Finds a receiver of an incident whose chain begins with `channel`, and has a further step. */
function findFallbackReceiver(tx: AlertTransaction, incident: Incident, channel: string): ReceiverPolicy | undefined {
  return listReceivers(tx, incident, false)
    .flatMap((name) => tx.setup.receiver(name) ?? [])
    .find(({ chain }) => chain.length > 1 && chain[0]?.includes(channel))
}

/** A channel in a problem's record may since have been removed, or have lost its `sends: problems`. */
function getsProblems({ setup }: AlertTransaction, channel: string): boolean {
  return setup.isPresent(channel) && setup.isHumanFacing(channel)
}

function isFinished(tx: AlertTransaction, record: ProblemRecord): boolean {
  const channels = Object.entries(record.channels).filter(([channel]) => getsProblems(tx, channel))
  return !isProblemOpen(record) && channels.every(([, { ended, refs }]) => ended === true && refs.length === 0)
}

/**
 * Updates a problem's record from the current state and returns it. The problem is closed once its root cause has
 * cleared, its guests have had time to start, and its alerts have either resolved or outlasted `DEPENDENT_ALERT_GRACE_MS`.
 */
export function advanceProblem(tx: AlertTransaction, record: ProblemRecord): ProblemRecord {
  const snapshot = isProblemOpen(record) ? getSiteSnapshot(tx) : undefined
  if (snapshot === undefined) return record
  const { context, causes } = snapshot
  const members = loadProblemMembers(tx, record)
  const parts = listCurrentParts(context, record, members, causes)
  const followed = followProblem(context, record, members, parts)
  const twin = listProblemRecords(tx).find(
    (other) =>
      other.key !== record.key &&
      isProblemOpen(other) &&
      other.members.length + members.length <= MAX_PROBLEM_MEMBERS &&
      parts.some((part) => isSameProblem(other.cause, part)),
  )
  if (twin !== undefined)
    return advanceProblem(
      tx,
      twin.key < record.key ? absorbRecord(tx, twin, followed) : absorbRecord(tx, followed, twin),
    )
  const next = ringIfNeeded(tx, followed, members)
  if (summarizeForStorage(next) !== summarizeForStorage(record)) saveRecord(tx, next)
  return parts.length > 0 ? next : closeIfSettled(tx, context, next, members)
}

function closeIfSettled(
  tx: AlertTransaction,
  site: ProblemContext,
  record: ProblemRecord,
  members: readonly LoadedProblemMember[],
): ProblemRecord {
  const { cause, downtime, goneMs = tx.nowMs } = record
  // The delivery that would end the alerts about delivery may be waiting for this problem's summary.
  const isUnposted = isOutage(cause) && Object.values(record.channels).every(({ postedMs }) => postedMs === 0)
  const firing = members.filter(
    ({ alert, role }) => alert.status === 'firing' && role !== 'why' && !(isUnposted && isAboutDelivery({ alert })),
  )
  if (firing.some(({ alert }) => alert.isLingering)) return record
  // Also wait while the inbox is not empty, because it may hold alerts that were raised when the root cause cleared.
  const isUnsettled = firing.length > 0 || tx.rows.inbox(1).length > 0
  const waitedMs = measureSinceMs(site, Math.max(goneMs, downtime?.endedMs ?? 0))
  if (isUnsettled && waitedMs < DEPENDENT_ALERT_GRACE_MS) return record
  const fingerprints = firing.map(({ alert }) => alert.fingerprint)
  if (isAwaitingGuests(site, record, loadSituation(tx, record, members).down, fingerprints)) return record
  const areOnlyGuestsLost = firing.every(({ alert }) => alert.guestState === 'lost')
  if (
    isOutage(cause) &&
    !cause.isPremature &&
    isRepeated(downtime, cause.sinceMs) &&
    areOnlyGuestsLost &&
    waitedMs < RELAPSE_WATCH_MS
  )
    return record
  // The summary of a group names each of its guests, and so must leave out those that are muted.
  const audible = members.filter(({ incident }) => !isMuted(tx, incident))
  const ending = buildResolutionSummary(site, record, cause.kind === 'group' && audible.length > 0 ? audible : members)
  return detachAlerts(tx, { ...record, ending, downtime: followDowntime(site, downtime, undefined) }, firing)
}

/**
 * Reports the flapping alerts that were cooling down when their problem ended, and whose condition has returned. They
 * have never stopped firing, so nothing else would take back the all-clear.
 */
function detachRelapsedAlerts(tx: AlertTransaction): void {
  const site = tx.setup.site?.()
  const flapping = site && indexFlappingAlerts(site.state)
  if (flapping === undefined || flapping.size === 0) return
  for (const record of listProblemRecords(tx).filter((each) => !isProblemOpen(each))) {
    const relapsed = loadProblemMembers(tx, record).filter(
      ({ alert, role, hasLeftProblem }) =>
        role === 'effect' && !hasLeftProblem && alert.status === 'firing' && flapping.has(alert.fingerprint),
    )
    if (relapsed.length > 0) detachAlerts(tx, record, relapsed)
  }
}

function detachAlerts(
  tx: AlertTransaction,
  ended: ProblemRecord,
  firing: readonly LoadedProblemMember[],
): ProblemRecord {
  const isStillFiring = (id: number) => firing.some(({ incident }) => incident.id === id)
  const members = ended.members.map((member) =>
    isStillFiring(member.id) ? { ...member, left: true as const } : member,
  )
  const record = saveRecord(tx, { ...ended, members })
  for (const member of firing) detachAlertFromProblem(tx, member, record)
  return record
}

/** Leaves out details and countdowns, which change too often to justify a write. */
function summarizeForStorage({
  cause,
  goneMs,
  guests,
  applicationNames,
  downtime,
  downEndsMs,
  calls,
}: ProblemRecord): string {
  const { id, title, doing, planned, milestones } = cause
  const parts = listParts(cause).map(({ id, hosts }) => [id, hosts])
  return JSON.stringify([
    id,
    title,
    doing,
    planned,
    milestones,
    parts,
    goneMs,
    guests.length,
    applicationNames,
    downtime,
    downEndsMs,
    calls,
  ])
}

/**
 * Handles an alert that is still firing after its problem was closed. The alert is assigned to another problem if
 * possible, and a reminder is queued so that the alert is not overlooked.
 */
function detachAlertFromProblem(tx: AlertTransaction, member: LoadedProblemMember, record: ProblemRecord): void {
  const { cause, ending } = record
  const incident = endSharedAcknowledgement(tx, member, record)
  addTimelineEntries(tx, incident.id, [
    { kind: 'filed', sentence: `This alert is no longer part of the problem “${cause.title}”.` },
  ])
  const next = assignIncidentToProblem(tx, incident)
  // An urgent alert has its own notification. If the problem did not end cleanly, its closing summary sends a second
  // notification. A reminder would be redundant in that case, unless the alert has joined a new problem.
  const isAlreadyReported = isUrgentRole(member) && next === undefined && ending?.isClean === false && !ending.isQuiet
  if (!incident.told || incident.muted !== undefined || isAlreadyReported) return
  if (incident.acknowledged === undefined) queueEventForReceivers(tx, incident, 'reminder', tx.nowMs)
}

/** A consequence was acknowledged together with its cause. That it outlasts the cause is news, and needs its reminders. */
function endSharedAcknowledgement(
  tx: AlertTransaction,
  member: LoadedProblemMember,
  { cause, goneMs = tx.nowMs }: ProblemRecord,
): Incident {
  const { incident } = member
  const { acknowledged, labels } = incident
  const isSameGuest = labels.guest !== undefined && labels.guest === cause.labels?.guest
  if (acknowledged === undefined || acknowledged.atMs > goneMs || member.role !== 'effect' || isSameGuest)
    return incident
  const sentence = 'It is no longer acknowledged, because it has outlasted its cause.'
  return writeIncidentChange(tx, withdrawAcknowledgement(incident, sentence, tx.setup.policy.remindEveryMs, tx.nowMs))
}

/**
 * Deletes the records of problems that ended long ago. If there are too many ended problems, it also deletes the
 * oldest.
 */
function pruneRecords(tx: AlertTransaction): void {
  const ended = listProblemRecords(tx)
    .filter((record) => !isProblemOpen(record))
    .sort((a, b) => b.key - a.key)
  for (const [newerCount, record] of ended.entries()) {
    const isOld = Math.abs(tx.nowMs - (record.ending?.atMs ?? 0)) > ENDED_PROBLEM_RETENTION_MS && isFinished(tx, record)
    if (isOld || newerCount >= MAX_PROBLEM_RECORDS / 2) deleteProblemRecord(tx, record)
  }
}
