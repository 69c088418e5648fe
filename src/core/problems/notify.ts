import type { AlertEventKind, AlertSeverity } from '../alert-catalog/types.ts'
import { fingerprintOf } from '../alerts/fingerprint.ts'
import { highestSeverity, severityRank } from '../alerts/incidents/incident.ts'
import { count } from '../phrase.ts'
import { isAnchor, isListed, isLoud, isPressing, toProblem } from './list.ts'
import type { ChannelRecord, Ending, ProblemRecord } from './record.ts'
import { rowOf } from './table.ts'
import type { Member, Problem } from './types.ts'
import { inPastTense, mergedByGuest, progressText, withoutTitle } from './words.ts'

// This file decides how to notify a channel about a problem: with a new message, with an edit, or not at all.

/** An event that has been routed to the channel. `isUnmuted` marks the reminder at the end of a silence. */
export type MemberEvent = { readonly incident: number; readonly kind: AlertEventKind; readonly isUnmuted?: boolean }

export type Occasion = {
  readonly record: ProblemRecord
  /** The problem's alerts that are routed to this channel and are not silenced. */
  readonly members: readonly Member[]
  /** The events in the delivery. The list is empty if the delivery only refreshes an existing message. */
  readonly events: readonly MemberEvent[]
  readonly sent: ChannelRecord | undefined
  readonly edits: boolean | 'end'
  /** The number of alerts inhibited by this problem's alerts. */
  readonly inhibited: number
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
  readonly lead?: number
  readonly acknowledgedBy?: string
}

/**
 * Describes how sending a message changes the channel's `ChannelRecord`. It is plain data, because a partly sent
 * message is stored.
 */
export type Sending = {
  /**
   * A `post` notifies the recipients and an `edit` does not. On a channel that cannot edit messages, an `edit`
   * withdraws the message instead.
   */
  readonly how: 'post' | 'edit'
  /** The reference of the existing message to edit or, for a post, to replace. */
  readonly ref?: string
  readonly news: readonly string[]
  readonly severity: AlertSeverity
  readonly shown: string
  readonly isEnd: boolean
  /** Set if this edit replaces the text of an earlier message with a pointer to the newest message. */
  readonly isSuperseded?: true
}

export type ProblemMessage = { readonly sending: Sending; readonly text: ProblemText }

const STARTS: readonly AlertEventKind[] = ['firing', 'escalated', 'notice']
const MAX_CONSEQUENCES = 10
const SEE_NEWER = 'There is a newer message about this problem.'
const POST_COMING_MS = 30_000
/** Battery readings change constantly, so a message that shows them is refreshed only at this interval. */
const BATTERY_REFRESH_MS = 5 * 60_000

/** Returns the next message to send to the channel, or undefined if the channel is up to date. */
export function nextProblemMessage(occasion: Occasion): ProblemMessage | undefined {
  const { record, events, sent, edits } = occasion
  if (record.ending !== undefined) return finalMessage(occasion, record.ending)
  const text = currentText(occasion)
  const news = newsOf(occasion)
  const ref = sent?.refs.at(-1)
  // Record the acknowledgement, so that a post is not withdrawn for an acknowledgement that it already shows.
  const acknowledgement = text.acknowledgedBy === undefined ? [] : [`acknowledged-${text.lead}`]
  const sending = {
    news: [...news, ...acknowledgement],
    severity: text.severity,
    shown: digestOf(occasion, text),
    isEnd: false,
  }
  if (mustPost(occasion, text, news))
    return { text, sending: { ...sending, how: 'post', ref: edits === 'end' ? ref : undefined } }
  if (sent === undefined || ref === undefined || edits === false) return undefined
  const isCalmer =
    acknowledgement.some((each) => !sent.news.includes(each)) ||
    severityRank(text.severity) < severityRank(sent.severity)
  // A recent urgent alert will trigger a new post as soon as its group wait has elapsed.
  const isPostComing = occasion.members.some(
    (member) => isLoud(member) && occasion.nowMs - member.alert.startsMs < POST_COMING_MS,
  )
  const isWorthIt =
    events.length === 0 ? record.goneMs === undefined && !isPostComing : events.some(({ kind }) => kind !== 'resolved')
  const isStale = edits === 'end' ? isCalmer : isWorthIt && sending.shown !== sent.shown
  if (isStale) return { text, sending: { ...sending, how: 'edit', ref } }
  const earlier = sent.refs.slice(0, -1).find((each) => sent.superseded?.includes(each) !== true)
  if (earlier === undefined || edits !== true || events.length > 0) return undefined
  return {
    text: { ...text, title: record.cause.title, lines: [SEE_NEWER] },
    sending: { ...sending, how: 'edit', ref: earlier, shown: `superseded ${earlier}`, isSuperseded: true },
  }
}

function mustPost(occasion: Occasion, text: ProblemText, news: readonly string[]): boolean {
  const { record, events, sent, edits } = occasion
  // If the cause is gone and all events for this channel are resolutions, wait for the final summary.
  if (sent === undefined) return events.some(({ kind }) => kind !== 'resolved' || record.goneMs === undefined)
  if (text.isReminder) return true
  if (!events.some(({ kind }) => STARTS.includes(kind))) return false
  const isMessageLost = edits === true && sent.refs.length === 0
  const isWorse = severityRank(text.severity) > severityRank(sent.severity)
  return isMessageLost || isWorse || news.some((each) => !sent.news.includes(each))
}

/**
 * Reports whether the channel receives only the consequences, because the cause is silenced or routed elsewhere. Each
 * consequence then triggers a notification, as it would if it were not part of a problem.
 */
function isCauseHidden({ record, members }: Occasion): boolean {
  return !members.some(isAnchor) && (record.cause.planned || record.members.some(isAnchor))
}

/** Returns a key for each development of the problem that requires a new post. */
function newsOf(occasion: Occasion): readonly string[] {
  const { record, members } = occasion
  const isHidden = isCauseHidden(occasion)
  const worth = members.filter((member) => member.alert.status !== 'resolved' && (isHidden || isLoud(member)))
  return [
    ...(record.cause.milestones ?? []),
    ...(record.cause.action === undefined ? [] : ['person']),
    ...(record.failures === undefined ? [] : [`failure-${record.failures}`]),
    ...worth.map(({ alert }) => rowOf(alert.name)?.milestone ?? `#${alert.id}`),
  ]
}

/**
 * Reports whether to send a reminder. The alerts in a problem become due for reminders at different times, so only the
 * first reminder in each period is sent.
 */
function isReminderDue(occasion: Occasion, { acknowledgedBy }: Problem): boolean {
  const { events, members, sent, remindEveryMs, nowMs } = occasion
  if (acknowledgedBy !== undefined) return false
  const isTime = Math.abs(nowMs - (sent?.postedMs ?? 0)) >= remindEveryMs / 2
  return events.some(({ kind, incident, isUnmuted }) => {
    const isFiring = members.some(({ alert }) => alert.id === incident && alert.status === 'firing')
    return kind === 'reminder' && isFiring && (isTime || isUnmuted === true)
  })
}

function currentText(occasion: Occasion): ProblemText {
  const { record, members, inhibited, nowMs } = occasion
  const settling = {
    doing: record.cause.planned ? undefined : 'The problem appears to be resolved; waiting to confirm',
    due: undefined,
    action: undefined,
    effects: [],
  }
  const problem = toProblem({ ...record.cause, ...(record.goneMs === undefined ? {} : settling) }, members, nowMs)
  const { detail, doing, due, action, planned, acknowledgedBy } = problem
  const isHidden = isCauseHidden(occasion)
  const urgent = members.filter((member) => isPressing(member, nowMs) || (isHidden && member.alert.status === 'firing'))
  const latest = urgent.findLast(isLoud)?.alert
  const isOneOfMany = record.cause.isGroup === true && urgent.length > 1
  const title = isOneOfMany
    ? (rowOf(latest?.name)?.together?.title(urgent.length) ?? problem.title)
    : (latest?.summary ?? problem.title)
  const background = [...(title === problem.title ? [] : [`${problem.title}.`]), detail ?? ''].join(' ').trim()
  const told = urgent.slice(isOneOfMany ? 0 : -MAX_CONSEQUENCES).map(({ alert }) => alert)
  const rest = problem.consequences.filter(({ alert }) => !told.some(({ id }) => id === alert))
  const descriptions = told.map(({ summary, description }) => description || `${summary}.`)
  const asking = descriptions.findLast((each) => action !== undefined && each.includes(action))
  const lines = [
    ...(isOneOfMany ? truncateLines(mergedByGuest(descriptions)) : descriptions.toReversed()).map((each) =>
      each === asking ? `Needs you: ${each}` : withoutTitle(each, title),
    ),
    record.cause.isGroup === true ? '' : background,
    doing === undefined ? '' : progressText(doing, due?.what, due && due.atMs - nowMs),
    action === undefined || asking !== undefined ? '' : `Needs you: ${action}`,
    ...bullets(rest.map(({ sentence }) => sentence)),
    inhibited > 0 ? `• ${count(inhibited, 'more alert is', 'more alerts are')} inhibited by this problem` : '',
  ]
  // Cap the severity, so that a channel that receives only warnings is not paged for their more severe cause.
  const loudest = highestSeverity(members.map(({ alert }) => alert.severity))
  const isCapped = members.length > 0 && severityRank(loudest) < severityRank(problem.severity)
  return {
    ...{ title, status: 'firing', planned, acknowledgedBy },
    lines: [...new Set(lines)].filter((line) => line !== ''),
    severity: isCapped ? loudest : problem.severity,
    isReminder: isReminderDue(occasion, problem),
    lead: problem.alerts[0],
  }
}

function truncateLines(lines: readonly string[]): readonly string[] {
  const more = lines.length - MAX_CONSEQUENCES
  return more > 0 ? [...lines.slice(0, MAX_CONSEQUENCES), `and ${more} more`] : lines
}

function bullets(sentences: readonly string[]): readonly string[] {
  return truncateLines([...new Set(sentences)]).map((sentence) => `• ${sentence}`)
}

/** Returns a digest that ignores the passing of time, so that a countdown alone causes no edit. */
function digestOf(
  { record: { cause }, nowMs }: Occasion,
  { title, lines, severity, acknowledgedBy }: ProblemText,
): string {
  const isBattery = cause.kind === 'power' && cause.detail !== undefined
  const text = lines
    .join('\n')
    .replace(cause.kind === 'storage' ? '' : (cause.detail ?? ''), '')
    .replace(/ in about [^.]+\./g, '')
  const refresh = isBattery ? Math.floor((nowMs - cause.sinceMs) / BATTERY_REFRESH_MS) : 0
  return fingerprintOf({ text: JSON.stringify([title, text, severity, acknowledgedBy, refresh]) })
}

function finalMessage(occasion: Occasion, { title, lines, isClean }: Ending): ProblemMessage | undefined {
  const { members, events, sent, edits } = occasion
  const { cause } = occasion.record
  const ref = sent?.refs.at(-1)
  const news = newsOf(occasion).filter((each) => each.startsWith('#'))
  const isNews = !isClean || (sent !== undefined && news.some((each) => !sent.news.includes(each)))
  const isAudible = sent?.ended !== true && members.length > 0 && (sent !== undefined || events.length > 0)
  const isPost = isAudible && (edits !== true || ref === undefined || isNews)
  if (!isPost && ref === undefined) return undefined
  const severity = isClean ? 'info' : 'warning'
  const summary = cause.isGroup ? outcomesOf(members) : [...lines, ...summarizeConsequences(members)]
  const text: ProblemText = {
    ...{
      title,
      severity,
      planned: isClean && cause.planned && cause.kind !== 'power',
      isReminder: false,
      lead: members[0]?.alert.id,
    },
    status: isClean ? 'resolved' : 'notice',
    lines: sent?.ended === true ? [SEE_NEWER] : summary,
  }
  const how = isPost ? 'post' : 'edit'
  const replaced = isPost && edits === true ? undefined : ref
  return { text, sending: { how, ref: replaced, news, severity, shown: `end of ${ref}`, isEnd: true } }
}

/** Describes how each alert in a group ended. If the group has only one alert, the title already describes that. */
function outcomesOf(members: readonly Member[]): readonly string[] {
  return members.length > 1 ? truncateLines(mergedByGuest(members.map(({ alert }) => alert.description))) : []
}

/**
 * Lists all consequences for the final summary, because a channel that cannot edit messages has not shown the
 * consequences that appeared after the first post.
 */
function summarizeConsequences(members: readonly Member[]): readonly string[] {
  const listed = members.filter(isListed)
  const isOpen = ({ alert, role }: Member) => alert.status === 'firing' && role !== 'why'
  const over = bullets(listed.filter((member) => !isOpen(member)).map(({ alert }) => inPastTense(alert.summary)))
  const open = bullets(listed.filter(isOpen).map(({ alert }) => alert.summary))
  return [...(open.length === 0 ? [] : ['Still open:', ...open]), ...(over.length === 0 ? [] : ['Meanwhile:', ...over])]
}

/** The record for a channel that has not received a message yet, but must still receive the final summary. */
export const NOTHING_SENT: ChannelRecord = { refs: [], news: [], severity: 'info', postedMs: 0, shown: '', shownMs: 0 }

/**
 * Returns the updated record after a channel has accepted a message. `ref` is the message reference that the channel
 * returned.
 */
export function afterSending(
  sent: ChannelRecord = NOTHING_SENT,
  { how, news, severity, shown, isEnd, isSuperseded, ref: replaced }: Sending,
  ref: string | undefined,
  nowMs: number,
): ChannelRecord {
  if (isSuperseded && replaced !== undefined)
    return { ...sent, superseded: [...(sent.superseded ?? []), replaced], queued: undefined }
  const refs = [...sent.refs.filter((each) => each !== replaced), ...(ref === undefined || isEnd ? [] : [ref])]
  const posted = how === 'post' ? { news: [...new Set([...sent.news, ...news])], severity, postedMs: nowMs } : {}
  return { ...sent, ...posted, refs, shown, shownMs: nowMs, queued: undefined, ...(isEnd ? { ended: true } : {}) }
}
