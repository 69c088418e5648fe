import { findAlertDefinition } from '../../alerts/own/catalog.ts'
import { DAY_MS, MINUTE_MS } from '../../time.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import { isOngoing } from '../grouping/members.ts'
import { SAME_OUTAGE_MS } from '../grouping/outages.ts'
import type { ProblemMember } from '../grouping/types.ts'
import { toAlertKey } from '../wording/news.ts'
import type { NotificationContext } from './types.ts'

// A plug or a storage that is only there for protection often comes back by itself. This file holds its post back.

const BRIEF_ABSENCE_MS = 10 * MINUTE_MS
/** A NAS that holds only backups may sleep between them. */
const SLEEP_MS = DAY_MS
/** The keys of the silent post about a NAS that may be asleep, and of the post that follows if that is no longer likely. */
const ASLEEP_KEY = 'may-be-asleep'
const NOT_ASLEEP_KEY = 'not-asleep'

/** Returns the alerts that a channel may hear of. An absence that is still brief causes no post, but may appear in one. */
export function withoutBriefAbsences(context: NotificationContext): readonly ProblemMember[] {
  const { members } = context
  const untold = listUntoldAbsences(context)
  const lasting = untold.filter((member) => hasLasted(member, context))
  // Things that left together are reported together.
  const brief = untold.filter(({ alert }) =>
    lasting.every((other) => Math.abs(other.alert.startsMs - alert.startsMs) >= SAME_OUTAGE_MS),
  )
  return brief.length === members.length ? [] : members.filter((each) => each.role !== 'worse' || !brief.includes(each))
}

/** No alert changes when an absence has lasted long enough, so it needs no event for its post. */
export function isAbsenceDue(context: NotificationContext): boolean {
  return listUntoldAbsences(context).some(
    (member) => (member.role === 'cause' || member.role === 'worse') && isOngoing(member) && hasLasted(member, context),
  )
}

type SleepNews = {
  /** True if all that is wrong is a NAS that may only be asleep. */
  readonly mayBeAsleep: boolean
  /** True if the channel has had a silent post for that reason, and the problem has lasted or grown since. */
  readonly isSoundDue: boolean
  /** The keys that a post records. */
  readonly keys: readonly string[]
}

export function followSleep(context: NotificationContext): SleepNews {
  const { members, channelRecord, precedesProgram } = context
  const isExcused = (member: ProblemMember) =>
    isUnneededAbsence(member) && findSleeper(member, members) !== undefined && findDuePost(member, context) !== 'sound'
  const ongoing = members.filter(isOngoing)
  const mayBeAsleep = !precedesProgram && ongoing.length > 0 && ongoing.every(isExcused)
  if (mayBeAsleep) return { mayBeAsleep, isSoundDue: false, keys: [ASLEEP_KEY] }
  const { news = [] } = channelRecord ?? {}
  const isSoundDue = ongoing.length > 0 && news.includes(ASLEEP_KEY) && !news.includes(NOT_ASLEEP_KEY)
  return { mayBeAsleep, isSoundDue, keys: isSoundDue ? [NOT_ASLEEP_KEY] : [] }
}

function isUnneededAbsence({ alert: { name, stake } }: ProblemMember): boolean {
  return findCorrelationRule(name)?.isAbsence === true && stake === 'protection'
}

/** An alert that has ended no longer shows that a guest needed its storage, but a ring for its problem does. */
function listUntoldAbsences({ record, members, channelRecord }: NotificationContext): readonly ProblemMember[] {
  const { named, postedMs = 0 } = channelRecord ?? {}
  return members.filter((member) => {
    const isTold = named?.includes(toAlertKey(member)) ?? postedMs > 0
    const mayHaveRung = !isOngoing(member) && record.calls !== undefined
    return isUnneededAbsence(member) && !isTold && !mayHaveRung
  })
}

const hasLasted = (member: ProblemMember, context: NotificationContext) => findDuePost(member, context) !== 'none'

/** The nodes notice one by one that a NAS has fallen asleep, so the first of them have alerts of their own. */
function findSleeper({ alert: { labels } }: ProblemMember, members: readonly ProblemMember[]) {
  return members.findLast(({ alert }) => alert.serverAbsence !== undefined && alert.labels.storage === labels.storage)
}

/** Returns the post that an absence has earned so far. */
function findDuePost(member: ProblemMember, { members, nowMs }: NotificationContext): 'none' | 'silent' | 'sound' {
  const sleeper = findSleeper(member, members)
  if (sleeper === undefined) return measureAbsenceMs(member, nowMs) >= BRIEF_ABSENCE_MS ? 'sound' : 'none'
  const { serverAbsence, startsMs, endsMs = nowMs, isLingering } = sleeper.alert
  const sinceWakingMs = (member.alert.endsMs ?? nowMs) - endsMs
  // The day counts as that of the first reminder does, so that they are one post.
  if ((!isLingering && endsMs - startsMs >= SLEEP_MS) || sinceWakingMs >= BRIEF_ABSENCE_MS) return 'sound'
  if (serverAbsence === 'usual' || measureAbsenceMs(sleeper, nowMs) < BRIEF_ABSENCE_MS) return 'none'
  return serverAbsence === 'in-backup' ? 'sound' : 'silent'
}

/** An alert that keeps firing only in case the absence returns counts as brief, until its end shows the true length. */
function measureAbsenceMs({ alert }: ProblemMember, nowMs: number): number {
  const { name = '', startsMs, endsMs = nowMs, isLingering } = alert
  return isLingering ? 0 : endsMs - startsMs + (findAlertDefinition(name)?.forMs ?? 0)
}
