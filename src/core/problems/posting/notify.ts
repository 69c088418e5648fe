import { highestSeverity, isCriticalOrWorse, severityRank } from '../../alert-catalog/severity.ts'
import type { AlertSeverity } from '../../alert-catalog/types.ts'
import { MINUTE_MS } from '../../time.ts'
import { isUrgentRole } from '../grouping/members.ts'
import {
  type ChannelRecord,
  getChannelRecord,
  type ProblemRecord,
  type ResolutionSummary,
  type RingTopic,
} from '../grouping/record.ts'
import { isAvailabilityAtStake, listCoveredKeys } from '../loudness/rings.ts'
import { rateClosingMessage } from '../loudness/rules.ts'
import { getStatus } from '../loudness/status.ts'
import { buildClosingText } from '../wording/closing.ts'
import { computeMessageDigest } from '../wording/message-text.ts'
import {
  buildAddendum,
  buildReturnText,
  listMainsBackKeys,
  listNamedKeys,
  listNewcomers,
  listReturns,
  listSignificantChangeKeys,
  toReturnKey,
} from '../wording/news.ts'
import type { ProblemText } from '../wording/types.ts'
import { withoutBriefAbsences } from './absences.ts'
import { withFollowUp } from './follow-ups.ts'
import { NEWCOMER_WAIT_MS, withFurtherFailures } from './further-failures.ts'
import type { NotificationContext, ProblemMessage, ProblemSendOptions } from './types.ts'

// This file decides how to notify a channel about a problem: with a new message, with an edit, or not at all.

const SUPERSEDED_MESSAGE = 'There is a newer message about this problem.'
const HANDED_OVER_TITLE = 'Another watchdog instance has taken this problem over'
const MAX_RING_TOPICS = 3
const PENDING_POST_WINDOW_MS = 30_000
/** Guests that come back together are reported together. */
const RETURN_WAIT_MS = 2 * MINUTE_MS

type Outgoing = Omit<ProblemMessage, 'mayWait' | 'isUnhurried'>

/** Returns the next message to send to the channel, or undefined if the channel is up to date. */
export function nextProblemMessage(whole: NotificationContext): ProblemMessage | undefined {
  const { record, events, ringMode, precedesProgram } = whole
  const context = ringMode.weighsStakes && !precedesProgram ? { ...whole, members: withoutBriefAbsences(whole) } : whole
  if (context.members.length === 0 && whole.members.length > 0) return undefined
  const message = record.ending === undefined ? buildOpenMessage(context) : buildFinalMessage(context, record.ending)
  const isUnhurried = ringMode.weighsStakes && record.ending === undefined && !isAvailabilityAtStake(context)
  const mayWait = events.length === 0 || (ringMode.mayBeSilent && !(isUnhurried && precedesProgram))
  return message && { ...message, mayWait, isUnhurried }
}

/** `premature` means that it is not known yet whether anything has failed. */
export type PostHold = 'quiet-hours' | 'premature'

/**
 * Returns what a post must wait for, if anything. An owner who has been woken because something is down gets the later
 * posts at once.
 */
export function findPostHold(
  record: ProblemRecord,
  channel: string,
  { text, sendOptions, mayWait, isUnhurried }: ProblemMessage,
  isHeldByQuietHours: (severity: AlertSeverity) => boolean,
): PostHold | undefined {
  if (!mayWait || sendOptions.how !== 'post' || text.announcedIncidentId !== undefined) return undefined
  if (text.isSilent && record.cause.isPremature && record.ending === undefined) return 'premature'
  const { severity = 'info', rings = [] } = getChannelRecord(record, channel) ?? {}
  const earlier: AlertSeverity[] = isUnhurried ? [] : [severity, rings.length > 0 ? 'critical' : 'info']
  return isHeldByQuietHours(highestSeverity([text.severity, ...earlier])) ? 'quiet-hours' : undefined
}

/** Notes that quiet hours hold a post, and forgets that if no post is due any more. Returns `sent` if nothing changes. */
export function followQuietHours(
  sent: ChannelRecord,
  message: ProblemMessage | undefined,
  hold: PostHold | undefined,
): ChannelRecord {
  const wasHeld = sent.isHeldByQuietHours === true
  const isHeld = hold === 'quiet-hours' || (wasHeld && message?.sendOptions.how === 'post')
  return isHeld === wasHeld ? sent : { ...sent, isHeldByQuietHours: isHeld || undefined }
}

function buildOpenMessage(context: NotificationContext): Outgoing | undefined {
  const { record, events, channelRecord, messageEditSupport } = context
  if (context.isHandedOver && events.every(({ kind }) => kind === 'resolved')) return undefined
  const {
    text: draft,
    news,
    isPost,
    rings,
    rate,
  } = withFollowUp(context, withFurtherFailures(context, context.ringMode.decide(context)))
  const addendum = isPost ? undefined : findAddendum(context)
  const text = addendum === undefined ? rate(draft, isPost ? 'post' : 'edit') : rate(addendum, 'addendum')
  const ref = channelRecord?.refs.at(-1)
  // If this message shows an acknowledgement, record it as sent. Otherwise the next update would treat the
  // acknowledgement as new. On channels that do not support editing, that update would withdraw the message.
  const acknowledgement = text.acknowledgedBy === undefined ? [] : [`acknowledged-${text.primaryIncidentId}`]
  const sending = {
    news: [...news, ...listMainsBackKeys(context), ...acknowledgement],
    named: listNamedKeys(context),
    severity: text.severity,
    shown: computeMessageDigest(context),
    isEnd: false,
  }
  if (isPost) {
    const replacedRef = messageEditSupport === 'end' ? ref : undefined
    const covers = listCoveredKeys(context, rings)
    const ringTopic = isCriticalOrWorse(text.severity) ? text.topic : undefined
    return { text, sendOptions: { ...sending, how: 'post', ref: replacedRef, rings, covers, ringTopic } }
  }
  if (addendum !== undefined) return { text, sendOptions: { ...sending, how: 'post', isAddendum: true } }
  const returns = buildReturnMessage(context)
  if (returns !== undefined) return returns
  if (channelRecord === undefined || ref === undefined || messageEditSupport === false) return undefined
  const isDeescalated =
    acknowledgement.some((key) => !channelRecord.news.includes(key)) ||
    severityRank(text.severity) < severityRank(channelRecord.severity)
  // An urgent alert that has just started may still be held back for grouping. It will trigger a new post shortly.
  const isPostPending = context.members.some(
    (member) => isUrgentRole(member) && context.nowMs - member.alert.startsMs < PENDING_POST_WINDOW_MS,
  )
  const shouldRefresh =
    events.length === 0 ? record.goneMs === undefined && !isPostPending : events.some(({ kind }) => kind !== 'resolved')
  const isStale = messageEditSupport === 'end' ? isDeescalated : shouldRefresh && sending.shown !== channelRecord.shown
  if (isStale) return { text, sendOptions: { ...sending, how: 'edit', ref } }
  const earlierRef = channelRecord.refs.slice(0, -1).find((key) => channelRecord.superseded?.includes(key) !== true)
  if (earlierRef === undefined || messageEditSupport !== true || events.length > 0) return undefined
  return {
    text: { ...text, title: record.cause.title, lines: [SUPERSEDED_MESSAGE] },
    sendOptions: { ...sending, how: 'edit', ref: earlierRef, shown: `superseded ${earlierRef}`, isSuperseded: true },
  }
}

/** A channel that cannot edit needs a post for whatever joins a problem that needs the owner. */
function findAddendum(context: NotificationContext): ProblemText | undefined {
  const { channelRecord, messageEditSupport, nowMs } = context
  if (messageEditSupport === true || channelRecord?.named === undefined) return undefined
  const newcomers = listNewcomers(context, channelRecord.named)
  const isDue = newcomers.some(({ alert }) => nowMs - alert.startsMs >= NEWCOMER_WAIT_MS)
  if (!isDue || getStatus(context) !== 'needs-you') return undefined
  return buildAddendum(context, newcomers)
}

/** It also needs one for a guest that is back, if the problem goes on for others. */
function buildReturnMessage(context: NotificationContext): Outgoing | undefined {
  const { channelRecord, messageEditSupport, ringMode, nowMs } = context
  if (messageEditSupport === true || channelRecord?.named === undefined) return undefined
  const returns = listReturns(context, channelRecord.named)
  if (!returns.some(({ alert: { endsMs = nowMs } }) => nowMs - endsMs >= RETURN_WAIT_MS)) return undefined
  const loudness = rateClosingMessage({
    mayBeSilent: ringMode.mayBeSilent,
    isRingOwed: false,
    isAllBack: true,
    hasRestOwnPosts: false,
  })
  const named = returns.map(toReturnKey)
  return {
    text: { ...buildReturnText(context, returns), ...loudness },
    sendOptions: {
      how: 'post',
      news: [],
      named,
      severity: loudness.severity,
      shown: named.join(),
      isEnd: false,
      isAddendum: true,
    },
  }
}

function buildFinalMessage(context: NotificationContext, ending: ResolutionSummary): Outgoing | undefined {
  const { isClean, isQuiet, isFalseAlarm } = ending
  const { members, events, channelRecord, messageEditSupport } = context
  if (isFalseAlarm && channelRecord?.isDeferred && channelRecord.postedMs === 0) return undefined
  const ref = channelRecord?.refs.at(-1)
  const news = listSignificantChangeKeys(context).filter((key) => key.startsWith('#'))
  const rings = channelRecord?.ended ? [] : context.ringMode.listOwedRings(context)
  const isRing = rings.length > 0
  const hasNewInformation =
    isRing ||
    !(isClean || isQuiet) ||
    (channelRecord !== undefined && news.some((key) => !channelRecord.news.includes(key)))
  // A former leader has not followed the problem, so it only points its own messages to those of the leader.
  const isHandedOver = context.isHandedOver === true && !isRing
  const isSuperseded = isHandedOver || channelRecord?.ended === true
  const shouldNotify = !isSuperseded && members.length > 0 && (channelRecord !== undefined || events.length > 0)
  const isPost = shouldNotify && (messageEditSupport !== true || ref === undefined || hasNewInformation)
  if (!isPost && ref === undefined) return undefined
  // A channel that can edit or withdraw its messages does not keep the text of a ring.
  const topics = messageEditSupport === false ? [] : channelRecord?.ringTopics
  const closing = buildClosingText(context, ending, isRing, topics)
  const loudness = rateClosingMessage({
    mayBeSilent: context.ringMode.mayBeSilent,
    isRingOwed: isRing,
    isAllBack: isClean,
    hasRestOwnPosts: isQuiet === true,
  })
  const { severity } = loudness
  const text = {
    ...closing,
    ...loudness,
    title: isHandedOver ? HANDED_OVER_TITLE : closing.title,
    lines: isSuperseded ? [SUPERSEDED_MESSAGE] : closing.lines,
  }
  const how = isPost ? 'post' : 'edit'
  const replacedRef = isPost && messageEditSupport === true ? undefined : ref
  const covers = listCoveredKeys(context, rings)
  return { text, sendOptions: { how, ref: replacedRef, news, covers, severity, shown: `end of ${ref}`, isEnd: true } }
}

/**
 * The initial record for a channel that has not received any messages. Storing it ensures that the channel receives the
 * problem's final summary.
 */
export const EMPTY_CHANNEL_RECORD: ChannelRecord = {
  refs: [],
  news: [],
  severity: 'info',
  postedMs: 0,
  shown: '',
  shownMs: 0,
}

/**
 * Returns the updated `ChannelRecord` after a channel has accepted a message. `ref` is the channel's ID for that
 * message.
 */
export function recordSentMessage(
  sent: ChannelRecord = EMPTY_CHANNEL_RECORD,
  options: ProblemSendOptions,
  ref: string | undefined,
  nowMs: number,
): ChannelRecord {
  const { how, shown, isEnd, isSuperseded, ref: replacedRef } = options
  if (isSuperseded && replacedRef !== undefined)
    return { ...sent, superseded: [...(sent.superseded ?? []), replacedRef], queued: undefined }
  const refs = [
    ...sent.refs.filter((messageRef) => messageRef !== replacedRef),
    ...(ref === undefined || isEnd || options.isAddendum ? [] : [ref]),
  ]
  const postFields = how === 'post' ? recordPost(sent, options, nowMs) : {}
  return { ...sent, ...postFields, refs, shown, shownMs: nowMs, queued: undefined, ...(isEnd ? { ended: true } : {}) }
}

function recordPost(sent: ChannelRecord, options: ProblemSendOptions, nowMs: number): Partial<ChannelRecord> {
  const { news, severity, rings = [], ringTopic, isAddendum } = options
  const named = [...new Set([...(sent.named ?? []), ...(options.named ?? [])])]
  if (isAddendum) return { named, isHeldByQuietHours: undefined }
  return {
    named,
    news: [...new Set([...sent.news, ...news])],
    rings: [...(sent.rings ?? []), ...rings],
    ringTopics: ringTopic === undefined ? sent.ringTopics : addTopic(sent.ringTopics ?? [], ringTopic),
    severity,
    postedMs: nowMs,
    isDeferred: undefined,
    isHeldByQuietHours: undefined,
  }
}

function addTopic(topics: readonly RingTopic[], topic: RingTopic): readonly RingTopic[] {
  return [...topics.filter(({ incident }) => incident !== topic.incident), topic].slice(-MAX_RING_TOPICS)
}
