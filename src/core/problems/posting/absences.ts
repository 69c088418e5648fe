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

/** An alert that has ended no longer shows that a guest needed its storage, but a ring for its problem does. */
function listUntoldAbsences({ record, members, channelRecord }: NotificationContext): readonly ProblemMember[] {
  const { named, postedMs = 0 } = channelRecord ?? {}
  return members.filter((member) => {
    const { name, stake } = member.alert
    const isTold = named?.includes(toAlertKey(member)) ?? postedMs > 0
    const mayHaveRung = !isOngoing(member) && record.calls !== undefined
    return findCorrelationRule(name)?.isAbsence && stake === 'protection' && !isTold && !mayHaveRung
  })
}

/** The nodes notice one by one that a NAS has fallen asleep, so the first of them have alerts of their own. */
function hasLasted(member: ProblemMember, { members, nowMs }: NotificationContext): boolean {
  const { labels, endsMs = nowMs } = member.alert
  const sleeper = members.findLast(({ alert }) => alert.maySleep && alert.labels.storage === labels.storage)
  if (sleeper === undefined) return measureAbsenceMs(member, nowMs) >= BRIEF_ABSENCE_MS
  const sinceWakingMs = endsMs - (sleeper.alert.endsMs ?? nowMs)
  return measureAbsenceMs(sleeper, nowMs) >= SLEEP_MS || sinceWakingMs >= BRIEF_ABSENCE_MS
}

/** An alert that keeps firing only in case the absence returns counts as brief, until its end shows the true length. */
function measureAbsenceMs({ alert }: ProblemMember, nowMs: number): number {
  const { name = '', startsMs, endsMs = nowMs, isLingering } = alert
  return isLingering ? 0 : endsMs - startsMs + (findAlertDefinition(name)?.forMs ?? 0)
}
