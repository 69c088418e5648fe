import { findReportedCondition, isApplicationAlert, reportsGuestDown } from '../../alert-catalog/guest-conditions.ts'
import type { AlertNames } from '../../alert-catalog/names.ts'
import { highestSeverity } from '../../alert-catalog/severity.ts'
import { formatAlertText } from '../../alert-catalog/text.ts'
import { MINUTE_MS, skipStep } from '../../time.ts'
import { formatWords, isSameWords, type Words, words } from '../../words.ts'
import { toGuestRecordKey } from '../down/guests.ts'
import type { DownRecord } from '../down/types.ts'
import { mergeGuestTexts, splitTitle, stripTitlePrefix } from '../format.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import {
  findFirstOfKind,
  isAboutDelivery,
  isLeftBehind,
  isOngoing,
  isRestatement,
  isUrgentRole,
  withoutOutlastedBoots,
} from '../grouping/members.ts'
import type { RingReason } from '../grouping/record.ts'
import type { Situation } from '../grouping/situation.ts'
import { asOutage, isOutage, type ProblemMember } from '../grouping/types.ts'
import { listCoveredKeys } from '../loudness/rings.ts'
import type { ProblemAlert } from '../types.ts'
import { formatBullets, truncateLines } from './bullets.ts'
import { wordFinding } from './descriptions.ts'
import { buildProblemText, isCauseHidden } from './message-text.ts'
import { describeSettling } from './problem.ts'
import type { MessageContext, ProblemText } from './types.ts'

// This file says what is new about a problem. Each piece of news has a key, and is posted at most once on a channel.

/** After a relapse, mains power must last this long before its return is posted. */
const MAINS_BACK_DELAY_MS = 2 * MINUTE_MS
/** A guest that stops again is reported as late as for its first stop. */
const FURTHER_STOP_MS = 3 * MINUTE_MS

/** Each of these alerts asks something else of the owner. */
const TASK_ALERTS: AlertNames = [
  'ProxmoxHostWedged',
  'ProxmoxHostDown',
  'PveGuestStuck',
  'PveGuestLeftDown',
  'PveHaError',
]

export const toAlertKey = ({ alert }: Pick<ProblemMember, 'alert'>) => `#${alert.id}`

/** Returns a key for each significant change in the problem, such as a new urgent alert. */
export function listSignificantChangeKeys(context: MessageContext): readonly string[] {
  const { record, cause, members } = context
  const isHidden = isCauseHidden(context)
  const notableMembers = members.filter(
    (member) =>
      member.alert.status !== 'resolved' &&
      ((isHidden && member.role !== 'expected') || isUrgentRole(member) || isLeftBehind(member, cause)),
  )
  return [
    ...(cause.milestones ?? []),
    ...(cause.action === undefined ? [] : ['person']),
    ...(record.failures === undefined ? [] : [`failure-${record.failures}`]),
    ...notableMembers.map(
      (member) =>
        findCorrelationRule(member.alert.name)?.milestone ?? toAlertKey({ alert: findFirstOfKind(member, members) }),
    ),
  ]
}

/** Returns the changes that are worth a quiet post. The steps of a repair are not, and a shutdown is posted only once. */
export function listMilestoneKeys(context: MessageContext, isNeeded: boolean): readonly string[] {
  const { cause, members } = context
  const { kind, milestones = [] } = cause
  if (kind === 'group' || isCauseHidden(context)) return listSignificantChangeKeys(context)
  if (!isNeeded && members.some((member) => isLeftBehind(member, cause) && member.alert.isHeldUp)) return ['held-up']
  if (kind !== 'power') return isNeeded ? milestones : []
  return [
    ...(isUneventful(context) ? [] : milestones).map((key) => (key === 'urgent' ? 'shutdown' : key)),
    ...members.filter(({ role }) => role === 'person').map(toAlertKey),
  ]
}

/**
 * What a ring covers does not ring again, so a change in what the owner must do about it gets one post. For example, a
 * wedged host falls silent, or a host returns and one of its guests sticks in its boot.
 */
export function listTaskKeys(situation: Situation, calls: readonly RingReason[]): readonly string[] {
  const { down, members } = situation
  const covered = new Set(listCoveredKeys(situation, calls))
  // A guest that only waits for its storage is no news, unless HA has given up on it.
  const tasks = members.filter(
    ({ alert: { name, isHeldUp } }) => TASK_ALERTS.includes(name) && (!isHeldUp || name === 'PveHaError'),
  )
  // The ring for a host has already asked for what its first alert asks, even if that alert fires later.
  const isChange = ({ kind, host }: DownRecord) =>
    kind !== 'host' || tasks.filter(({ alert }) => alert.labels.host === host).length > 1
  const reports = new Set(down.flatMap((record) => (covered.has(record.key) && isChange(record) ? record.alerts : [])))
  return tasks
    .filter((member) => isOngoing(member) && reports.has(member.alert.fingerprint))
    .map(({ alert: { name, labels } }) => `task-${name}-${labels.host ?? ''}`)
}

/** A power failure that has stopped nothing, and has not called for the owner, needs only its first and its last post. */
function isUneventful({ cause: { downMs, milestones = [] }, record }: MessageContext): boolean {
  return downMs === undefined && record.calls === undefined && milestones.every((key) => key.startsWith('relapse-'))
}

/** The stop of the watchdog or of its router raises no alert, and cannot wait for one. */
export function isLastMessageDue(
  { cause: { milestones = [] }, members }: Situation,
  posted: readonly string[],
): boolean {
  return members.length > 0 && milestones.some((key) => key.startsWith('last-message-') && !posted.includes(key))
}

/** Returns a key for each further failure of the same hosts. */
export function listRelapseKeys({ cause, downtime }: Situation): readonly string[] {
  return isOutage(cause) ? (downtime?.failuresMs.slice(1) ?? []).map((ms) => `down-${ms}`) : []
}

/** Returns a key for each stop that its alert has no event for, because it has been firing since an earlier one. */
export function listFurtherStopKeys({ members }: Situation, beforeMs = Number.POSITIVE_INFINITY): readonly string[] {
  return members.flatMap(({ alert: { id, stoppedAgainMs } }) =>
    stoppedAgainMs !== undefined && stoppedAgainMs <= beforeMs - FURTHER_STOP_MS ? `stop-${id}-${stoppedAgainMs}` : [],
  )
}

/** A host that has crashed beside the one that is down would otherwise be named only in the summary. */
export function listCrashKeys({ cause, members }: Situation): readonly string[] {
  return asOutage(cause)?.origin === 'reboot' ? members.filter(({ role }) => role === 'why').map(toAlertKey) : []
}

/** Reports whether a failure became known only through the alert about the boot that ended it. */
export function isKnownByReboot({ cause, members }: Situation): boolean {
  return asOutage(cause)?.bootedMs !== undefined && members.some(({ role }) => role === 'why')
}

/** The return of mains raises no alert, and would otherwise be only an edit. */
export function listMainsBackKeys(context: MessageContext): readonly string[] {
  const { record, cause, members, nowMs } = context
  const isBack = cause.kind === 'power' && cause.planned
  // If mains has flapped, its alert holds the summary up.
  const isSummaryLate = nowMs - skipStep(record.goneMs ?? nowMs, context.clockStep) >= MAINS_BACK_DELAY_MS
  return isBack && members.length > 0 && (isSummaryLate || !isUneventful(context))
    ? [`mains-back-${record.failures ?? 0}`]
    : []
}

/**
 * Reports whether mains has returned or failed again since the news in `posted`. A return is due at once only the first
 * time. A relapse is always due if the last post said that mains is back.
 */
export function isMainsNewsDue(context: MessageContext, posted: readonly string[]): boolean {
  const { record, cause, members, nowMs } = context
  if (cause.kind !== 'power') return false
  if (!cause.planned) {
    const lastNews = posted.findLast((key) => key.startsWith('mains-back-') || key.startsWith('failure-'))
    return members.length > 0 && lastNews?.startsWith('mains-back-') === true
  }
  const hasLasted =
    !record.failures || nowMs - skipStep(cause.improvedMs ?? 0, context.clockStep) >= MAINS_BACK_DELAY_MS
  return hasLasted && listMainsBackKeys(context).some((key) => !posted.includes(key))
}

/** Returns the keys of the alerts and the guests that a post would name now. */
export function listNamedKeys({ cause: { effects = [] }, members, down }: Situation): readonly string[] {
  const stopped = members.flatMap(({ alert }) => (reportsGuestDown(alert.name) && alert.labels.guest) || [])
  const reported = down.filter(({ kind, alerts }) => kind === 'guest' && alerts.length > 0).map(({ key }) => key)
  return [...members.map(toAlertKey), ...stopped, ...reported, ...effects.flatMap(({ downGuests = [] }) => downGuests)]
}

/** Lists the alerts that have joined a problem since the posts that have `named` the others. */
export function listNewcomers({ members }: Situation, named: readonly string[]): readonly ProblemMember[] {
  return members.filter((member) => {
    const { name, status, labels } = member.alert
    if (named.includes(toAlertKey(member)) || member.role === 'step' || member.role === 'expected') return false
    if (isRestatement(member, members) || isAboutDelivery(member)) return false
    if (member.alert.severity === 'info' && member.role !== 'why') return false
    const { cluster, guest = '' } = labels
    const isGuestNamed = named.includes(guest) || named.includes(toGuestRecordKey(cluster, guest))
    if (name === 'PveGuestDown' && isGuestNamed) return false
    return member.role === 'why' || status === 'notice' || isOngoing(member)
  })
}

/** Lists the alerts about the applications of a guest that no post has named. */
export function listFurtherGuests(situation: Situation, named: readonly string[]): readonly ProblemMember[] {
  const namedGuests = situation.members.flatMap((each) =>
    named.includes(toAlertKey(each)) ? each.alert.labels.guest : [],
  )
  return listNewcomers(situation, named).filter(
    ({ alert }) => isApplicationAlert(alert.name) && !namedGuests.includes(alert.labels.guest),
  )
}

export const toReturnKey = (member: Pick<ProblemMember, 'alert'>) => `end of ${toAlertKey(member)}`

/** Lists the ended alerts of the guests that posts have called down, in a group that other guests keep open. */
export function listReturns({ cause, members }: Situation, named: readonly string[]): readonly ProblemMember[] {
  if (cause.kind !== 'group' || cause.hasEnded) return []
  const downGuests = new Set(members.flatMap(({ alert }) => (alert.status === 'firing' ? alert.labels.guest : [])))
  return members.filter((member) => {
    const { name, labels } = member.alert
    const isUntold = named.includes(toAlertKey(member)) && !named.includes(toReturnKey(member))
    return isUntold && findReportedCondition(name) !== undefined && !downGuests.has(labels.guest)
  })
}

/** Words a post that says only which guests of a problem are back. */
export function buildReturnText({ members }: MessageContext, returns: readonly ProblemMember[]): ProblemText {
  const texts = mergeGuestTexts(withoutOutlastedBoots(returns).map(({ alert }) => alert))
  const [first = '', ...others] = texts.map(({ text }) => formatAlertText(text))
  const { title = first, lines } = splitTitle(first)
  const open = members.filter(isOngoing).map(({ alert }) => ({ sentence: alert.summary, alert }))
  return {
    title,
    lines: [...lines, ...truncateLines(others), ...(open.length === 0 ? [] : ['Still open:', ...formatBullets(open)])],
    status: 'notice',
    severity: 'info',
    planned: false,
    isReminder: false,
    primaryIncidentId: returns[0]?.alert.id,
  }
}

/** Words a post that names only the newcomers, under the title of their problem. */
export function buildAddendum(context: MessageContext, newcomers: readonly ProblemMember[]): ProblemText {
  const describe = ({ alert, role }: ProblemMember) => ({
    sentence: role === 'why' ? `${alert.summary} ${context.formatTime(alert.startsMs)}` : alert.summary,
    alert,
  })
  const { cause, members } = context
  const progress = cause.hasEnded && !isOutage(cause) ? [`${describeSettling(cause, members)}.`] : []
  return {
    ...buildProblemText(context),
    lines: [...progress, 'New since the last message:', ...formatBullets(newcomers.map(describe))],
    severity: highestSeverity(newcomers.map(({ alert }) => alert.severity)),
    announcedIncidentId: undefined,
  }
}

/** Begins a post with the alerts that have become worse, since its title may be about an earlier fault. */
export function withWorsenings(text: ProblemText, worsened: readonly ProblemAlert[]): ProblemText {
  const findings = worsened.map(wordFinding)
  const repeated = findings.flatMap((finding) => [finding, stripTitlePrefix(finding, text.title)])
  const rest = text.lines.filter((line) => !repeated.some((each) => isSameWords(each, line)))
  const hasAdvice = (advice: Words) => text.advice?.some((each) => isSameWords(each, advice))
  const advice = new Map(
    worsened.flatMap(({ text: { advice } }) =>
      advice && !hasAdvice(advice) ? [[formatWords(advice), advice] as const] : [],
    ),
  )
  return {
    ...text,
    lines: [...findings.map((finding) => words`Worse than before: ${finding}`), ...rest, ...advice.values()],
  }
}
