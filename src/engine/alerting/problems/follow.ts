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

/** How often open problems are compared with the state, which changes without any alert. */
const FOLLOW_EVERY_MS = 5_000
const IDLE_EVERY_MS = 60_000
/** A message is edited at most this often for progress alone. */
const MIN_EDIT_INTERVAL_MS = 60_000
/** How long a consequence may outlast its cause before it becomes a problem of its own. */
export const SETTLE_MS = 120_000
/** An ended problem is remembered until the events that quiet hours have held back are sent. */
const REMEMBER_MS = 26 * 3_600_000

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

/** Advances one problem and queues the updates that its channels need. Returns true if it is not finished. */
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

/** Brings a record up to date with the state. It ends once its cause is gone and its consequences have settled. */
export function advanceProblem(work: AlertTransaction, record: ProblemRecord): ProblemRecord {
  const situation = isOpen(record) ? situationOf(work) : undefined
  if (situation === undefined) return record
  const { site, causes } = situation
  const members = membersOf(work, record)
  const firing = members.filter(({ alert, role }) => alert.status === 'firing' && role !== 'why')
  const live = causes.find(({ id }) => id === record.cause.id)
  // A failed host that a person takes into maintenance is no longer a failure.
  const isHandedOver = live?.kind === 'host' && live.planned && !record.cause.planned && firing.length === 0
  if (live !== undefined && !isHandedOver) {
    const failures = record.cause.planned && !live.planned ? (record.failures ?? 0) + 1 : record.failures
    const cause = { ...live, sinceMs: Math.min(live.sinceMs, record.cause.sinceMs) }
    const next = { ...record, goneMs: undefined, failures, cause }
    return record.goneMs === undefined && isSameAccount(live, record.cause) ? next : saveRecord(work, next)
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
  for (const member of firing) release(work, member, ended)
  return ended
}

/** The details and the countdown change all the time, and are not worth a write. */
function isSameAccount(one: Cause, other: Cause): boolean {
  const account = ({ title, doing, planned, milestones }: Cause) => JSON.stringify([title, doing, planned, milestones])
  return account(one) === account(other)
}

/** Makes a consequence that has outlasted its cause a problem of its own, and notifies people of it. */
function release(work: AlertTransaction, member: StoredMember, { cause, ending }: ProblemRecord): void {
  const { incident } = member
  addTimelineEntries(work, incident.id, [
    { kind: 'note', sentence: `Until now, this was part of the problem “${cause.title}”.` },
  ])
  const next = joinProblem(work, incident)
  // A summary that is not good news notifies, and is enough for an alert that has already had a post of its own.
  const isHeard = isLoud(member) && next === undefined && ending?.isClean === false
  if (!incident.told || incident.muted !== undefined || isHeard) return
  if (incident.acknowledged === undefined) queueEventForReceivers(work, incident, 'reminder', work.nowMs)
}

/** Forgets the problems that ended long ago, and the oldest ended ones if there are many. */
function pruneRecords(work: AlertTransaction): void {
  const ended = recordsOf(work)
    .filter((record) => !isOpen(record))
    .sort((a, b) => b.key - a.key)
  for (const [newer, record] of ended.entries()) {
    const isOld = Math.abs(work.nowMs - (record.ending?.atMs ?? 0)) > REMEMBER_MS && isFinished(work, record)
    if (isOld || newer >= MAX_PROBLEM_RECORDS / 2) forgetRecord(work, record)
  }
}
