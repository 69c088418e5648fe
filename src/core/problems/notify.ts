import { highestSeverity, severityRank } from '../alert-catalog/severity.ts'
import type { AlertEventKind, AlertSeverity } from '../alert-catalog/types.ts'
import { computeFingerprint } from '../alerts/fingerprint.ts'
import { findAlertDefinition } from '../alerts/own/catalog.ts'
import { isCheckAlert } from '../checks/catalog.ts'
import { formatCount, limitLines } from '../format.ts'
import { isFailedHost } from './causes.ts'
import { findCorrelationRule } from './correlation-rules.ts'
import {
  formatNameList,
  formatNamesWithState,
  formatPastSummary,
  formatProgressText,
  listNodeLabels,
  mergeGuestDescriptions,
  stripTitlePrefix,
} from './format.ts'
import {
  describeSettling,
  isCurrentlyUrgent,
  isListedConsequence,
  isPrimaryAlert,
  isRepairNotice,
  isStandingNotice,
  isUrgentRole,
  listFrozenGuests,
  toProblem,
} from './list.ts'
import type { ChannelRecord, ProblemRecord, ResolutionSummary } from './record.ts'
import type { Problem, ProblemMember } from './types.ts'

// This file decides how to notify a channel about a problem: with a new message, with an edit, or not at all.

/**
 * An alert event that has been routed to the notification channel. `isUnmuteReminder` marks the reminder that is sent
 * when a silence expires.
 */
export type RoutedAlertEvent = {
  readonly incident: number
  readonly kind: AlertEventKind
  readonly isUnmuteReminder?: boolean
}

export type NotificationContext = {
  readonly record: ProblemRecord
  /** The problem's alerts that are routed to this channel and are not silenced. */
  readonly members: readonly ProblemMember[]
  /** The alert events to notify the channel about. Empty if an existing message is only being refreshed. */
  readonly events: readonly RoutedAlertEvent[]
  readonly channelRecord: ChannelRecord | undefined
  readonly messageEditSupport: boolean | 'end'
  /** The number of alerts inhibited by this problem's alerts. */
  readonly inhibitedCount: number
  readonly remindEveryMs: number
  readonly nowMs: number
}

/** The text of a message about a problem. */
export type ProblemText = {
  readonly title: string
  readonly lines: readonly string[]
  readonly status: 'firing' | 'resolved' | 'notice'
  readonly severity: AlertSeverity
  readonly planned: boolean
  readonly isReminder: boolean
  /** The ID of the incident that the message links to. */
  readonly primaryIncidentId?: number
  readonly acknowledgedBy?: string
}

/**
 * Describes how to send a message and how to update the `ChannelRecord` afterwards. The options must be serializable,
 * because they are stored if the message is only partly sent.
 */
export type ProblemSendOptions = {
  /**
   * A `post` notifies the recipients and an `edit` does not. On a channel that cannot edit messages, an `edit`
   * withdraws the message instead.
   */
  readonly how: 'post' | 'edit'
  /** The channel's ID for an existing message. An `edit` changes that message, and a `post` replaces it. */
  readonly ref?: string
  readonly news: readonly string[]
  readonly severity: AlertSeverity
  readonly shown: string
  readonly isEnd: boolean
  /** Set if this edit replaces the text of an earlier message with a pointer to the newest message. */
  readonly isSuperseded?: true
}

export type ProblemMessage = { readonly sendOptions: ProblemSendOptions; readonly text: ProblemText }

const START_EVENT_KINDS: readonly AlertEventKind[] = ['firing', 'escalated', 'notice']
const MAX_CONSEQUENCES = 10
const SUPERSEDED_MESSAGE = 'There is a newer message about this problem.'
const PENDING_POST_WINDOW_MS = 30_000
/** After a relapse, mains power must last this long before its return is posted. */
const MAINS_BACK_DELAY_MS = 2 * 60_000
/** Battery readings change constantly, so a message that shows them is refreshed only at this interval. */
const BATTERY_REFRESH_MS = 5 * 60_000

/** Returns the next message to send to the channel, or undefined if the channel is up to date. */
export function nextProblemMessage(context: NotificationContext): ProblemMessage | undefined {
  const { record, events, channelRecord, messageEditSupport } = context
  if (record.ending !== undefined) return buildFinalMessage(context, record.ending)
  const text = buildProblemText(context)
  const news = listSignificantChangeKeys(context)
  const ref = channelRecord?.refs.at(-1)
  // If this message shows an acknowledgement, record it as sent. Otherwise the next update would treat the
  // acknowledgement as new. On channels that do not support editing, that update would withdraw the message.
  const acknowledgement = text.acknowledgedBy === undefined ? [] : [`acknowledged-${text.primaryIncidentId}`]
  const sending = {
    news: [...news, ...acknowledgement],
    severity: text.severity,
    shown: computeMessageDigest(context),
    isEnd: false,
  }
  if (shouldPostNewMessage(context, text, news))
    return { text, sendOptions: { ...sending, how: 'post', ref: messageEditSupport === 'end' ? ref : undefined } }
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

function shouldPostNewMessage(
  context: NotificationContext,
  text: ProblemText,
  developmentKeys: readonly string[],
): boolean {
  const { record, events, channelRecord, messageEditSupport } = context
  // Post the first message about this problem to the channel. Skip it if the cause has already cleared and all events
  // are `resolved`. The channel then receives only the final summary.
  if (channelRecord === undefined) return events.some(({ kind }) => kind !== 'resolved' || record.goneMs === undefined)
  if (text.isReminder || isMainsNewsDue(context, channelRecord)) return true
  if (!events.some(({ kind }) => START_EVENT_KINDS.includes(kind))) return false
  const isMessageLost = messageEditSupport === true && channelRecord.refs.length === 0
  const isWorse = severityRank(text.severity) > severityRank(channelRecord.severity)
  return isMessageLost || isWorse || developmentKeys.some((key) => !channelRecord.news.includes(key))
}

/**
 * Reports whether a channel that cannot edit must be told that mains has returned or failed again. A return is posted
 * at once only the first time. A relapse is always posted if the channel was last told that mains is back.
 */
function isMainsNewsDue(context: NotificationContext, { news }: ChannelRecord): boolean {
  const { record, nowMs } = context
  const { cause, failures = 0 } = record
  if (cause.kind !== 'power') return false
  if (!cause.planned) {
    const lastNews = news.findLast((key) => key.startsWith('mains-back-') || key.startsWith('failure-'))
    return context.members.length > 0 && lastNews?.startsWith('mains-back-') === true
  }
  const hasLasted = failures === 0 || nowMs - (cause.improvedMs ?? 0) >= MAINS_BACK_DELAY_MS
  return hasLasted && listMainsBackKeys(context).some((key) => !news.includes(key))
}

/** The return of mains raises no alert, and would otherwise be only an edit. */
function listMainsBackKeys({ record, members, messageEditSupport }: NotificationContext): string[] {
  const isBack = record.cause.kind === 'power' && record.cause.planned
  return isBack && members.length > 0 && messageEditSupport !== true ? [`mains-back-${record.failures ?? 0}`] : []
}

/**
 * Reports whether the root cause's alert is silenced or is not routed to this channel. If so, each consequence triggers
 * its own notification.
 */
function isCauseHidden({ record, members }: NotificationContext): boolean {
  return !members.some(isPrimaryAlert) && (record.cause.planned || record.members.some(isPrimaryAlert))
}

/**
 * Returns a key for each significant change in the problem, such as a new urgent alert. A new message is posted if the
 * channel has not yet been notified of one of these changes.
 */
function listSignificantChangeKeys(context: NotificationContext): readonly string[] {
  const { record, members } = context
  const isHidden = isCauseHidden(context)
  const notableMembers = members.filter(
    (member) =>
      member.alert.status !== 'resolved' && ((isHidden && member.role !== 'expected') || isUrgentRole(member)),
  )
  return [
    ...(record.cause.milestones ?? []),
    ...(record.cause.action === undefined ? [] : ['person']),
    ...(record.failures === undefined ? [] : [`failure-${record.failures}`]),
    ...listMainsBackKeys(context),
    ...notableMembers.map(({ alert }) => findCorrelationRule(alert.name)?.milestone ?? `#${alert.id}`),
  ]
}

/**
 * Reports whether to send a reminder. Each alert has its own reminder schedule, so one problem could cause many
 * reminders. To avoid that, a reminder is dropped if another message was posted recently.
 */
function isReminderDue(context: NotificationContext, { acknowledgedBy }: Problem): boolean {
  const { events, members, channelRecord, remindEveryMs, nowMs } = context
  if (acknowledgedBy !== undefined) return false
  const hasIntervalElapsed = Math.abs(nowMs - (channelRecord?.postedMs ?? 0)) >= remindEveryMs / 2
  return events.some(({ kind, incident, isUnmuteReminder }) => {
    const isFiring = members.some(({ alert }) => alert.id === incident && alert.status === 'firing')
    return kind === 'reminder' && isFiring && (hasIntervalElapsed || isUnmuteReminder === true)
  })
}

function buildProblemText(context: NotificationContext): ProblemText {
  const { record, members, inhibitedCount, nowMs } = context
  const settlingFields = {
    doing: record.cause.planned ? undefined : describeSettling(record.cause, members),
    due: undefined,
    action: undefined,
    effects: [],
    improvedMs: record.goneMs,
    ...(isFailedHost(record.cause) && {
      title: `${formatNameList(record.cause.hosts ?? ['Several hosts'])} had stopped responding`,
      detail: '',
    }),
  }
  const cause = { ...record.cause, ...(record.goneMs === undefined ? {} : settlingFields) }
  const problem = toProblem(cause, members, nowMs)
  const { detail, doing, due, action, planned, acknowledgedBy } = problem
  const isHidden = isCauseHidden(context)
  const urgent = members.filter(
    (member) =>
      isCurrentlyUrgent(member, cause, nowMs) ||
      (isHidden && member.role !== 'expected' && member.alert.status === 'firing'),
  )
  const latest = urgent.findLast(isUrgentRole)?.alert
  const isOneOfMany = record.cause.isGroup === true && urgent.length > 1
  const frozen = latest?.name === 'PveGuestFrozen' ? listFrozenGuests(urgent) : []
  const title = isOneOfMany
    ? (findCorrelationRule(latest?.name)?.together?.title(
        urgent.length,
        listNodeLabels(urgent.map(({ alert }) => alert)),
      ) ?? problem.title)
    : frozen.length > 1
      ? formatNamesWithState(frozen, 'frozen')
      : (latest?.summary ?? problem.title)
  const background = [...(title === problem.title ? [] : [`${problem.title}.`]), detail ?? ''].join(' ').trim()
  const describedAlerts = urgent.slice(isOneOfMany ? 0 : -MAX_CONSEQUENCES).map(({ alert }) => alert)
  const rest = problem.consequences.filter(({ alert }) => !describedAlerts.some(({ id }) => id === alert))
  // Only the description of a check names its subject. The others rely on their summary.
  const descriptions = describedAlerts.map(({ name = '', summary, description }) =>
    description !== '' && (summary === title || isCheckAlert(name)) ? description : `${summary}. ${description}`.trim(),
  )
  const actionDescription = descriptions.findLast((description) => action !== undefined && description.includes(action))
  const mergeDescriptions = () =>
    isStandingNotice(record.cause)
      ? [findAlertDefinition(latest?.name ?? '')?.firstStep ?? '']
      : truncateLines(mergeGuestDescriptions(describedAlerts))
  // The alerts of a group give the advice, unless they still belong to the problem that caused them.
  const isAdviceMissing = urgent.length === 0 && record.goneMs === undefined
  const groupAdvice = isAdviceMissing ? (detail ?? findAlertDefinition(cause.labels?.alertname ?? '')?.firstStep) : ''
  const lines = [
    ...(isOneOfMany ? mergeDescriptions() : descriptions.toReversed()).map((description) =>
      description === actionDescription ? `Action required: ${description}` : stripTitlePrefix(description, title),
    ),
    record.cause.isGroup === true ? (groupAdvice ?? '') : background,
    doing === undefined ? '' : formatProgressText(doing, due?.what, due && due.atMs - nowMs),
    action === undefined || actionDescription !== undefined ? '' : `Action required: ${action}`,
    ...describeRepairs(context),
    ...formatBullets(rest.map(({ sentence }) => sentence)),
    inhibitedCount > 0
      ? `• ${formatCount(inhibitedCount, 'more alert is', 'more alerts are')} inhibited by this problem`
      : '',
  ]
  // Limit the message's severity to the highest severity among this channel's alerts. Otherwise a critical root cause
  // could page a channel that receives only warnings.
  const maxSeverity = highestSeverity(members.map(({ alert }) => alert.severity))
  const isCapped = members.length > 0 && severityRank(maxSeverity) < severityRank(problem.severity)
  return {
    ...{ title, status: 'firing', planned, acknowledgedBy },
    lines: [...new Set(lines)].filter((line) => line !== ''),
    severity: isCapped ? maxSeverity : problem.severity,
    isReminder: isReminderDue(context, problem),
    primaryIncidentId: problem.alerts[0],
  }
}

/** Names the guests that have been brought back since the cause cleared. Earlier ones may have been lost again. */
function describeRepairs({ record: { goneMs }, members }: NotificationContext): readonly string[] {
  if (goneMs === undefined) return []
  const notices = members.filter((member) => isRepairNotice(member) && member.alert.startsMs >= goneMs)
  return notices.map(({ alert }) => `${alert.summary}.`)
}

const truncateLines = (lines: readonly string[]) => limitLines(lines, MAX_CONSEQUENCES)

function formatBullets(sentences: readonly string[]): readonly string[] {
  return truncateLines([...new Set(sentences)]).map((sentence) => `• ${sentence}`)
}

/**
 * Returns a digest of a message's content. Countdowns are left out, so that a message is not edited just because time
 * has passed.
 */
function computeMessageDigest(context: NotificationContext): string {
  const { record, nowMs } = context
  const { cause } = record
  const isBattery = cause.kind === 'power' && cause.detail !== undefined
  const stableCause = {
    ...cause,
    due: undefined,
    detail: cause.kind === 'storage' ? cause.detail : cause.detail && '…',
  }
  const { title, lines, severity, acknowledgedBy } = buildProblemText({
    ...context,
    record: { ...record, cause: stableCause },
  })
  const due = cause.due !== undefined && cause.due.atMs > nowMs ? cause.due.what : undefined
  const refresh = isBattery ? Math.floor((nowMs - cause.sinceMs) / BATTERY_REFRESH_MS) : 0
  return computeFingerprint({ text: JSON.stringify([title, lines, due, severity, acknowledgedBy, refresh]) })
}

function buildFinalMessage(
  context: NotificationContext,
  { title, lines, isClean, isQuiet, stillOpen = [] }: ResolutionSummary,
): ProblemMessage | undefined {
  const { members, events, channelRecord, messageEditSupport } = context
  const { cause } = context.record
  const ref = channelRecord?.refs.at(-1)
  const news = listSignificantChangeKeys(context).filter((key) => key.startsWith('#'))
  const hasNewInformation =
    !(isClean || isQuiet) || (channelRecord !== undefined && news.some((key) => !channelRecord.news.includes(key)))
  const shouldNotify =
    channelRecord?.ended !== true && members.length > 0 && (channelRecord !== undefined || events.length > 0)
  const isPost = shouldNotify && (messageEditSupport !== true || ref === undefined || hasNewInformation)
  if (!isPost && ref === undefined) return undefined
  const severity = isClean ? 'info' : 'warning'
  const summary = cause.isGroup
    ? [
        ...describeOutcomes(members.filter(({ alert }) => alert.status !== 'firing')),
        ...summarizeConsequences(
          members.filter(({ alert }) => alert.status === 'firing'),
          stillOpen,
        ),
      ]
    : [...lines, ...summarizeConsequences(members, stillOpen)]
  const text: ProblemText = {
    ...{
      title,
      severity,
      planned: isClean && cause.planned && cause.kind !== 'power',
      isReminder: false,
      primaryIncidentId: members[0]?.alert.id,
    },
    status: isClean ? 'resolved' : 'notice',
    lines: channelRecord?.ended === true ? [SUPERSEDED_MESSAGE] : summary,
  }
  const how = isPost ? 'post' : 'edit'
  const replacedRef = isPost && messageEditSupport === true ? undefined : ref
  return { text, sendOptions: { how, ref: replacedRef, news, severity, shown: `end of ${ref}`, isEnd: true } }
}

/**
 * Describes how each alert in a group was resolved. Returns no lines for a single alert, because the title already
 * covers it.
 */
function describeOutcomes(members: readonly ProblemMember[]): readonly string[] {
  return members.length > 1 ? truncateLines(mergeGuestDescriptions(members.map(({ alert }) => alert))) : []
}

/**
 * Lists all consequences for the final summary. Some channels cannot edit messages, so they may not have shown the
 * consequences that appeared after the first message.
 */
function summarizeConsequences(members: readonly ProblemMember[], stillOpen: readonly string[]): readonly string[] {
  const consequences = members.filter(isListedConsequence)
  const isOpen = ({ alert, role }: ProblemMember) => alert.status === 'firing' && role !== 'why'
  // A summary that was held up may be sent when it is no longer known that a host was only out of reach.
  const describeOpen = ({ alert }: ProblemMember) =>
    alert.name === 'ProxmoxHostDown' ? `${alert.labels.host} is not responding` : alert.summary
  const resolvedLines = formatBullets(
    consequences.filter((member) => !isOpen(member)).map(({ alert }) => formatPastSummary(alert)),
  )
  const openLines = formatBullets([...stillOpen, ...consequences.filter(isOpen).map(describeOpen)])
  return [
    ...(openLines.length === 0 ? [] : ['Still open:', ...openLines]),
    ...(resolvedLines.length === 0 ? [] : ['Meanwhile:', ...resolvedLines]),
  ]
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
  { how, news, severity, shown, isEnd, isSuperseded, ref: replacedRef }: ProblemSendOptions,
  ref: string | undefined,
  nowMs: number,
): ChannelRecord {
  if (isSuperseded && replacedRef !== undefined)
    return { ...sent, superseded: [...(sent.superseded ?? []), replacedRef], queued: undefined }
  const refs = [
    ...sent.refs.filter((messageRef) => messageRef !== replacedRef),
    ...(ref === undefined || isEnd ? [] : [ref]),
  ]
  const postFields = how === 'post' ? { news: [...new Set([...sent.news, ...news])], severity, postedMs: nowMs } : {}
  return { ...sent, ...postFields, refs, shown, shownMs: nowMs, queued: undefined, ...(isEnd ? { ended: true } : {}) }
}
