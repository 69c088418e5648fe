import { isCriticalOrWorse, severityRank } from '../../alert-catalog/severity.ts'
import type { AlertEventKind } from '../../alert-catalog/types.ts'
import { isRinging } from '../../alerts/delivery/compose.ts'
import type { Message } from '../../alerts/message.ts'
import type { AlertPolicy } from '../../alerts/policy.ts'
import { DAY_MS } from '../../time.ts'
import { isOverdue } from '../down/records.ts'
import { getFailureMs } from '../grouping/downtime.ts'
import { isLeftBehind, isOngoing, isPrimaryAlert } from '../grouping/members.ts'
import type { RingReason } from '../grouping/record.ts'
import type { ProblemMember } from '../grouping/types.ts'
import { gatherOpenFacts } from '../loudness/facts.ts'
import { isAvailabilityAtStake, isCovered, listRingReasons } from '../loudness/rings.ts'
import { atMostWarning, matchesRingRule, rateOpenMessage, ratePlainMessage } from '../loudness/rules.ts'
import { getStatus } from '../loudness/status.ts'
import type { ProblemAlert } from '../types.ts'
import { buildProblemText } from '../wording/message-text.ts'
import {
  isKnownByReboot,
  isLastMessageDue,
  isMainsNewsDue,
  listCrashKeys,
  listMilestoneKeys,
  listRelapseKeys,
  listSignificantChangeKeys,
  listTaskKeys,
  toAlertKey,
  withWorsenings,
} from '../wording/news.ts'
import { toProblem } from '../wording/problem.ts'
import type { ProblemText } from '../wording/types.ts'
import { followSleep, isAbsenceDue } from './absences.ts'
import { isThinnedReminderDue } from './thinning.ts'
import type { NotificationContext, PostDecision, RingMode } from './types.ts'

// This file has everything that depends on the setting `alerts.ring`.

const START_EVENT_KINDS: readonly AlertEventKind[] = ['firing', 'escalated', 'notice']

/** With `ring: critical`, a message is as loud as its alerts, and each turn for the worse is posted at once. */
const CRITICAL: RingMode = {
  decide: decideBySeverity,
  listCalls: () => [],
  listOwedRings: (context) =>
    !context.channelRecord?.postedMs && isKnownByReboot(context)
      ? [{ kind: 'failure', failureMs: getFailureMs(context) }]
      : [],
  mayBeSilent: false,
  weighsStakes: false,
}

/** With `ring: when-needed`, a problem rings once for each reason to wake the owner, and with its reminders if something is down. */
const WHEN_NEEDED: RingMode = {
  decide: decideByNeed,
  listCalls: listRingReasons,
  listOwedRings,
  mayBeSilent: true,
  weighsStakes: true,
}

export function getRingMode({ ringsWhenNeeded }: AlertPolicy): RingMode {
  return ringsWhenNeeded ? WHEN_NEEDED : CRITICAL
}

/** `isOwnNews` is false for a reminder, an edit and the alerts of other systems. */
export function markNewRing({ ringsWhenNeeded }: AlertPolicy, message: Message, isOwnNews: boolean): Message {
  return ringsWhenNeeded && isOwnNews && isRinging(message) ? { ...message, isNewRing: true } : message
}

function decideBySeverity(context: NotificationContext): PostDecision {
  const { cause, members, down, channelRecord, nowMs } = context
  const isPosted = (key: string) => channelRecord?.news.includes(key) === true
  const worsened = listWorsenedAlerts(context)
  const text = { ...withWorsenings(buildProblemText(context), worsened), isReminder: isReminderDue(context) }
  const relapses = listRelapseKeys(context)
  const news = [...listSignificantChangeKeys(context), ...relapses, ...listCrashKeys(context)]
  const isAnyGuestUnnamed = members.some((member) => isLeftBehind(member, cause) && !isPosted(toAlertKey(member)))
  const isLate = down.some((record) => isOverdue(record, nowMs))
  const isPost = shouldPostNewMessage(context, text, news) || worsened.length > 0 || (isAnyGuestUnnamed && isLate)
  const hasRung = isCriticalOrWorse(channelRecord?.severity ?? 'info') && relapses.every(isPosted)
  const rate: PostDecision['rate'] = (draft, form) => ({
    ...draft,
    ...ratePlainMessage({
      mayBeSilent: false,
      severity: draft.severity,
      hasRungAndEnded: form === 'post' && cause.hasEnded && hasRung,
      remaining: members.filter(isOngoing).map(({ alert }) => alert.severity),
    }),
  })
  return { text, news, isPost, rings: [], rate }
}

function decideByNeed(context: NotificationContext): PostDecision {
  const { cause, members, channel, channelRecord, nowMs } = context
  const { news = [], rings: rung = [] } = channelRecord ?? {}
  const isNeeded = getStatus(context) === 'needs-you'
  const rings = listRingReasons(context, { channel, rings: rung })
  const isDayOld = !isNeeded && cause.mayBeIntended === true && !cause.hasEnded && nowMs - cause.sinceMs >= DAY_MS
  const built = buildProblemText(context)
  const isReminder =
    cause.mayBeIntended && !isNeeded
      ? isDayOld && !news.includes('day') && members.length > 0 && !built.acknowledgedBy
      : isReminderDue(context)
  const worsened = listWorsenedAlerts(context)
  const { mayBeAsleep, isSoundDue, keys: sleepKeys } = followSleep(context)
  const facts = gatherOpenFacts(context, { severity: built.severity, isReminder, worsened, mayBeAsleep })
  const due = isNeeded && facts.hasGroundToRing ? withoutStuckRetries(context) : context
  const changes = [
    ...(isNeeded && !facts.hasGroundToRing ? listSignificantChangeKeys(due) : listMilestoneKeys(due, isNeeded)),
    ...listTaskKeys(due, [...context.calls, ...rings]),
  ]
  const isPost =
    matchesRingRule(facts) ||
    worsened.length > 0 ||
    isAbsenceDue(context) ||
    (isSoundDue && !built.acknowledgedBy) ||
    shouldPostNewMessage(context, { isReminder, severity: isNeeded ? atMostWarning(built.severity) : 'info' }, changes)
  const rate: PostDecision['rate'] = (draft, form) => {
    const loudness = rateOpenMessage({ ...facts, form, severity: draft.severity })
    // Channels show planned work without its severity.
    return { ...draft, ...loudness, planned: draft.planned && !isCriticalOrWorse(loudness.severity) }
  }
  return {
    text: { ...withWorsenings(built, worsened), isReminder },
    news: [...listSignificantChangeKeys(context), ...changes, ...sleepKeys, ...(isDayOld ? ['day'] : [])],
    isPost,
    rings,
    rate,
  }
}

/** A guest that sticks after the owner's start is about to ring, so a post would only make a sound just before that. */
function withoutStuckRetries(context: NotificationContext): NotificationContext {
  const { members, down, nowMs } = context
  const awaited = down.flatMap(({ retry, alerts }) => (nowMs < (retry?.deadlineMs ?? 0) ? alerts : []))
  const isAboutToRing = ({ alert }: ProblemMember) =>
    alert.name === 'PveGuestStuck' && awaited.includes(alert.fingerprint)
  return { ...context, members: members.filter((member) => !isAboutToRing(member)) }
}

/** A consequence is left to the post about its cause, such as a root disk to its storage. Damaged data is not. */
function listWorsenedAlerts({ events, members, channelRecord }: NotificationContext): readonly ProblemAlert[] {
  const { postedMs = 0, severity = 'info' } = channelRecord ?? {}
  // A post that was delayed may have told it already.
  const isTold = (alert: ProblemAlert, atMs: number) =>
    postedMs > atMs && severityRank(severity) >= severityRank(alert.severity)
  const isWorse = (alert: ProblemAlert) =>
    events.some((event) => event.isWorse && event.incident === alert.id && !isTold(alert, event.atMs))
  const isLeftToCause = ({ role, alert }: ProblemMember) =>
    role === 'effect' && alert.name !== 'PveZfsErrors' && members.some(isPrimaryAlert)
  return members
    .filter((member) => isOngoing(member) && isWorse(member.alert) && !isLeftToCause(member))
    .map(({ alert }) => alert)
}

function listOwedRings({ record: { ending }, down, calls, channelRecord }: NotificationContext): readonly RingReason[] {
  const isLeftToAlerts = ending?.isQuiet && down.every(({ alerts, repair }) => alerts.length > 0 || repair === 'none')
  if (ending?.isClean || isLeftToAlerts) return []
  return calls.filter((reason) => !isCovered(reason, channelRecord?.rings ?? []))
}

function shouldPostNewMessage(
  context: NotificationContext,
  text: Pick<ProblemText, 'isReminder' | 'severity'>,
  developmentKeys: readonly string[],
): boolean {
  const { record, events, channelRecord, messageEditSupport } = context
  // Post the first message about this problem to the channel. Skip it if the cause has already cleared and all events
  // are `resolved`. The channel then receives only the final summary.
  if (channelRecord === undefined) return events.some(({ kind }) => kind !== 'resolved' || record.goneMs === undefined)
  if (channelRecord.isDeferred && context.members.length > 0) return true
  if (text.isReminder || (messageEditSupport !== true && isMainsNewsDue(context, channelRecord.news))) return true
  if (isLastMessageDue(context, channelRecord.news)) return true
  if (!events.some(({ kind }) => START_EVENT_KINDS.includes(kind))) return false
  const isMessageLost = messageEditSupport === true && channelRecord.refs.length === 0
  const isWorse = severityRank(text.severity) > severityRank(channelRecord.severity)
  return isMessageLost || isWorse || developmentKeys.some((key) => !channelRecord.news.includes(key))
}

/**
 * Reports whether to send a reminder. Each alert has its own reminder schedule, so one problem could cause many
 * reminders. To avoid that, a reminder is dropped if another message was posted recently.
 */
function isReminderDue(context: NotificationContext): boolean {
  const { events, members, channelRecord, remindEveryMs, nowMs } = context
  if (toProblem(context).acknowledgedBy !== undefined) return false
  const { postedMs = 0 } = channelRecord ?? {}
  const hasIntervalElapsed = Math.abs(nowMs - postedMs) >= remindEveryMs / 2
  const firing = members.filter(({ alert }) => alert.status === 'firing').map(({ alert }) => alert)
  const startsMs = Math.min(...firing.map((alert) => alert.startsMs))
  const mayThinOut = !context.precedesProgram && !isAvailabilityAtStake(context)
  const isThinnedOut = mayThinOut && !isThinnedReminderDue(startsMs, postedMs, nowMs)
  return events.some(({ kind, incident, atMs, isUnmuteReminder, isRoutine, isWorse }) => {
    if (kind !== 'reminder' || isWorse || (isRoutine && isThinnedOut)) return false
    // A ring that the mute has withheld can leave before the reminder does.
    const isUnmuteUntold = isUnmuteReminder === true && postedMs < atMs
    return firing.some(({ id }) => id === incident) && (hasIntervalElapsed || isUnmuteUntold)
  })
}
