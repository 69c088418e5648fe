import { isDeferredByQuietHours } from '../../../core/alerts/routing/routing.ts'
import { lingeringAlerts } from '../../../core/problems/alerts.ts'
import { endingOf } from '../../../core/problems/ending.ts'
import { isLoud } from '../../../core/problems/list.ts'
import type { ProblemRecord } from '../../../core/problems/record.ts'
import type { Cause } from '../../../core/problems/types.ts'
import { queueEventForReceivers } from '../grouping/groups.ts'
import { queueUpdate } from '../grouping/notifications.ts'
import { type AlertTransaction, addTimelineEntries } from '../ledger.ts'
import { membersOf, messageFor, type StoredMember } from './messages.ts'
import {
  forgetRecord,
  groupOfRecord,
  hasReadRecords,
  isOpen,
  joinProblem,
  MAX_PROBLEM_RECORDS,
  recordsOf,
  recordWithKey,
  saveChannel,
  saveRecord,
  situationOf,
} from './records.ts'

/** The interval at which open problems are re-evaluated, because the state can change without raising an alert. */
const FOLLOW_EVERY_MS = 5_000
const IDLE_EVERY_MS = 60_000
/** The minimum interval between edits of a message that only report progress. */
const MIN_EDIT_INTERVAL_MS = 60_000
/** How long a consequence may outlast its cause before it becomes a separate problem. */
export const SETTLE_MS = 120_000
/** How long an ended problem is retained. This is long enough for events deferred by quiet hours to be sent. */
const ENDED_RETENTION_MS = 26 * 3_600_000

/** Keeps the messages about problems up to date, and ends the problems whose cause is gone. */
export class ProblemFollower {
  #lookedMs = Number.NEGATIVE_INFINITY
  #isBusy = false

  /** The longest time that the dispatcher may sleep. */
  get sleepMs(): number {
    return this.#isBusy ? FOLLOW_EVERY_MS : Number.POSITIVE_INFINITY
  }

  look(work: AlertTransaction): false {
    const isDue = Math.abs(work.nowMs - this.#lookedMs) >= Math.min(this.sleepMs, IDLE_EVERY_MS)
    if (work.setup.site === undefined || !(isDue || (!this.#isBusy && hasReadRecords(work)))) return false
    const busy = recordsOf(work).filter(({ key }) => follow(work, key))
    pruneRecords(work)
    work.after(() => {
      this.#lookedMs = work.nowMs
      this.#isBusy = busy.length > 0
    })
    return false
  }
}

/** Updates one problem and queues any messages for its channels. Returns true if the problem is not finished yet. */
function follow(work: AlertTransaction, key: number): boolean {
  const stored = recordWithKey(work, key)
  if (stored === undefined || isFinished(work, stored)) return false
  const record = advanceProblem(work, stored)
  const members = membersOf(work, record)
  const { setup, nowMs } = work
  const carrier = members.find(({ left }) => !left) ?? members[0]
  for (const [channel, sent] of Object.entries(record.channels)) {
    if (!setup.isThere(channel)) continue
    const { sending, text } = messageFor(work, record, members, channel, []) ?? {}
    if (sending === undefined || carrier === undefined) {
      if (!isOpen(record)) saveChannel(work, key, channel, { ...sent, refs: [], ended: true })
      continue
    }
    const isQuiet = isDeferredByQuietHours(setup.policy.quietHours, sent.severity, setup.quietMinute(nowMs))
    const isRecent = Math.abs(nowMs - sent.shownMs) < MIN_EDIT_INTERVAL_MS && text?.acknowledgedBy === undefined
    if (
      sent.queued === sending.shown ||
      (sending.how === 'post' ? isQuiet : isRecent && !sending.isEnd && !sending.isSuperseded)
    )
      continue
    saveChannel(work, key, channel, { ...sent, queued: sending.shown })
    queueUpdate(
      work,
      channel,
      [carrier.incident],
      groupOfRecord(record),
      sending.how === 'post' ? 'resolved' : 'update',
    )
  }
  return true
}

function isFinished({ setup }: AlertTransaction, record: ProblemRecord): boolean {
  const channels = Object.entries(record.channels).filter(([channel]) => setup.isThere(channel))
  return !isOpen(record) && channels.every(([, { ended, refs }]) => ended === true && refs.length === 0)
}

/**
 * Updates a record from the current state. The problem ends once its cause is gone and its consequences have settled.
 */
export function advanceProblem(work: AlertTransaction, record: ProblemRecord): ProblemRecord {
  const situation = isOpen(record) ? situationOf(work) : undefined
  if (situation === undefined) return record
  const { site, causes } = situation
  const members = membersOf(work, record)
  const firing = members.filter(({ alert, role }) => alert.status === 'firing' && role !== 'why')
  const live = causes.find(({ id }) => id === record.cause.id)
  // A failed host no longer counts as a failure once an operator has put it into maintenance.
  const isHandedOver = live?.kind === 'host' && live.planned && !record.cause.planned && firing.length === 0
  if (live !== undefined && !isHandedOver) {
    const failures = record.cause.planned && !live.planned ? (record.failures ?? 0) + 1 : record.failures
    const cause = { ...live, sinceMs: Math.min(live.sinceMs, record.cause.sinceMs) }
    const next = { ...record, goneMs: undefined, failures, cause }
    return record.goneMs === undefined && isSameForStorage(live, record.cause) ? next : saveRecord(work, next)
  }
  const goneMs = Math.min(record.goneMs ?? work.nowMs, work.nowMs)
  const gone = goneMs === record.goneMs ? record : saveRecord(work, { ...record, goneMs })
  const lingering = lingeringAlerts(site.state)
  // The alerts of the decision that ended the cause may still be in the inbox.
  const isUnsettled = firing.length > 0 || work.rows.inbox(1).length > 0
  if (firing.some(({ alert }) => lingering.has(alert.fingerprint))) return gone
  if (isUnsettled && work.nowMs - goneMs < SETTLE_MS) return gone
  const isOutlasting = (id: number) => firing.some(({ incident }) => incident.id === id)
  const ended = saveRecord(work, {
    ...gone,
    ending: endingOf(site, gone, members),
    members: record.members.map((member) => (isOutlasting(member.id) ? { ...member, left: true } : member)),
  })
  for (const member of firing) detachConsequence(work, member, ended)
  return ended
}

/**
 * Reports whether two causes are equal for the purpose of storing them. The details and the countdown are ignored,
 * because they change too often to justify a write.
 */
function isSameForStorage(one: Cause, other: Cause): boolean {
  const account = ({ title, doing, planned, milestones }: Cause) => JSON.stringify([title, doing, planned, milestones])
  return account(one) === account(other)
}

/** Turns a consequence that has outlasted its cause into a separate problem, and sends a notification about it. */
function detachConsequence(work: AlertTransaction, member: StoredMember, { cause, ending }: ProblemRecord): void {
  const { incident } = member
  addTimelineEntries(work, incident.id, [
    { kind: 'note', sentence: `This alert is no longer part of the problem “${cause.title}”.` },
  ])
  const next = joinProblem(work, incident)
  // The summary of a problem that did not end cleanly triggers a notification. That is sufficient for an alert that has
  // already been posted separately.
  const isHeard = isLoud(member) && next === undefined && ending?.isClean === false
  if (!incident.told || incident.muted !== undefined || isHeard) return
  if (incident.acknowledged === undefined) queueEventForReceivers(work, incident, 'reminder', work.nowMs)
}

/**
 * Deletes the records of problems that ended long ago. If there are too many ended problems, it also deletes the
 * oldest.
 */
function pruneRecords(work: AlertTransaction): void {
  const ended = recordsOf(work)
    .filter((record) => !isOpen(record))
    .sort((a, b) => b.key - a.key)
  for (const [newer, record] of ended.entries()) {
    const isOld = Math.abs(work.nowMs - (record.ending?.atMs ?? 0)) > ENDED_RETENTION_MS && isFinished(work, record)
    if (isOld || newer >= MAX_PROBLEM_RECORDS / 2) forgetRecord(work, record)
  }
}
