import { highestSeverity, severityRank } from '../../alert-catalog/severity.ts'
import { computeFingerprint } from '../../alerts/fingerprint.ts'
import { findAlertDefinition } from '../../alerts/own/catalog.ts'
import { isCheckAlert } from '../../checks/catalog.ts'
import { formatCount, limitLines } from '../../format.ts'
import { skipStep } from '../../time.ts'
import { isClockRunning, PATIENCE_MS } from '../down/records.ts'
import {
  foldGuestSentences,
  formatNameList,
  formatNamesWithState,
  formatProgressText,
  formatRoundedDuration,
  listGuestTitles,
  listNodeLabels,
  MAX_NAMES,
  mergeGuestDescriptions,
  stripTitlePrefix,
} from '../format.ts'
import { withoutAdvice } from '../grouping/alerts.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import { isCurrentlyUrgent, isLeftBehind, isPrimaryAlert, isRepairNotice, isUrgentRole } from '../grouping/members.ts'
import { asOutage, type Cause, isOutage, type ProblemMember } from '../grouping/types.ts'
import { describeSettling, isStandingNotice, listFrozenGuests, toProblem, withOneQuorumLoss } from './problem.ts'
import type { MessageContext, ProblemText } from './types.ts'

// This file words the messages about a problem.

const MAX_CONSEQUENCES = 10
/** Battery readings change constantly, so a message that shows them is refreshed only at this interval. */
const BATTERY_REFRESH_MS = 5 * 60_000

/**
 * Reports whether the root cause's alert is silenced or is not routed to this channel. If so, each consequence triggers
 * its own notification.
 */
export function isCauseHidden({ record, members }: MessageContext): boolean {
  return !members.some(isPrimaryAlert) && (record.cause.planned || record.members.some(isPrimaryAlert))
}

export function buildProblemText(context: MessageContext): ProblemText {
  const { record, members, inhibitedCount, nowMs } = context
  const cause = record.goneMs === undefined ? record.cause : describeClearedCause(context)
  const problem = toProblem({ ...context, cause })
  const { doing, due, action, planned, acknowledgedBy } = problem
  // Which peer misses a node matters only to an owner who has to act.
  const isPeerReport = cause.labels?.alertname === 'PveNodeOffline' && problem.detail?.startsWith(problem.title)
  const detail = problem.status === 'handled' && isPeerReport ? '' : problem.detail
  const isHidden = isCauseHidden(context)
  const isInTitle = ({ alert }: ProblemMember) =>
    cause.kind === 'storm' &&
    (alert.name === 'ProxmoxHostDown' || (alert.name === 'ProxmoxStorm' && cause.action !== undefined))
  const announcement = members.find(({ alert }) => alert.isAnnouncement)
  const urgent = (announcement === undefined ? withOneQuorumLoss(members) : [announcement]).filter(
    (member) =>
      (isCurrentlyUrgent(member, cause, nowMs) && !isInTitle(member)) ||
      isLeftBehind(member, cause) ||
      (isHidden && member.role !== 'expected' && member.alert.status === 'firing'),
  )
  const latest = urgent.findLast((member) => isUrgentRole(member) || isLeftBehind(member, cause))?.alert
  const isOneOfMany = record.cause.kind === 'group' && urgent.length > 1
  const frozen = latest?.name === 'PveGuestFrozen' ? listFrozenGuests(urgent) : []
  const title = isOneOfMany
    ? (findCorrelationRule(latest?.name)?.together?.title(
        urgent.length,
        listNodeLabels(urgent.map(({ alert }) => alert)),
        listGuestTitles(urgent.map(({ alert }) => alert)),
      ) ?? problem.title)
    : frozen.length > 1
      ? formatNamesWithState(frozen, 'frozen')
      : (latest?.summary ?? problem.title)
  const background = [...(title === problem.title ? [] : [`${problem.title}.`]), detail ?? ''].join(' ').trim()
  const handling = problem.status === 'handled' ? describeHandling(context) : ''
  const describedAlerts = urgent
    .slice(isOneOfMany ? 0 : -MAX_CONSEQUENCES)
    .map(({ alert }) =>
      handling === '' || alert.isHeldUp
        ? alert
        : { ...alert, description: withoutAdvice(alert.description, alert.name), sharedDescription: undefined },
    )
  // The descriptions of power devices do not name them, so their summaries are listed too.
  const namedAlerts = isOneOfMany && findCorrelationRule(latest?.name)?.opens === 'stake' ? [] : describedAlerts
  const rest = problem.consequences.filter(({ alert }) => !namedAlerts.some(({ id }) => id === alert))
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
    ...(isOneOfMany || listGuestTitles(describedAlerts).length > MAX_NAMES
      ? mergeDescriptions()
      : descriptions.toReversed()
    ).map((description) =>
      description === actionDescription ? `Action required: ${description}` : stripTitlePrefix(description, title),
    ),
    record.cause.kind === 'group' ? (groupAdvice ?? '') : background,
    doing === undefined ? '' : formatProgressText(doing, due?.what, due && due.atMs - nowMs),
    action === undefined || actionDescription !== undefined ? '' : `Action required: ${action}`,
    handling,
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
    isReminder: false,
    primaryIncidentId: problem.alerts[0],
    ...(announcement && { announcedIncidentId: announcement.alert.id }),
  }
}

/** Says by when a failure that is being handled will need the owner after all. */
function describeHandling({ cause, down, formatTime, nowMs, clockStep }: MessageContext): string {
  if (cause.kind === 'power' && cause.mayFallSilent)
    return 'Being handled: the site should come back after mains returns. If it does not, you may get no message.'
  const deadlinesMs = down.filter((record) => isClockRunning(record, nowMs)).map(({ deadlineMs }) => deadlineMs)
  // A host gets its record only once its failure is confirmed.
  if (down.length === 0 && isOutage(cause) && !cause.hasEnded && cause.downMs !== undefined)
    deadlinesMs.push(skipStep(cause.downMs, clockStep) + PATIENCE_MS)
  if (deadlinesMs.length > 0)
    return `Being handled: you are needed only if this is not over ${formatTime(Math.min(...deadlinesMs))}.`
  if (down.every(({ isUnprobed }) => isUnprobed) && !(cause.kind === 'power' && cause.isHandled)) return ''
  return `Being handled: you are needed only if something is still down ${formatRoundedDuration(PATIENCE_MS)} after mains returns.`
}

/** Rewords a cause that has cleared, while the problem waits for its guests and its other alerts. */
function describeClearedCause({ record: { cause, goneMs }, members }: MessageContext): Cause {
  const { hosts, downMs } = cause
  const origin = asOutage(cause)?.origin
  const settling = downMs !== undefined ? 'Waiting for the guests' : describeSettling(cause, members)
  const title =
    origin === 'network'
      ? 'The watchdog had lost its network'
      : `${formatNameList(hosts ?? ['Several hosts'])} had stopped responding`
  const isReworded =
    isOutage(cause) && cause.labels?.alertname !== 'PveNodeRebooted' && !(origin === 'blackout' && cause.parts)
  return {
    ...cause,
    doing: cause.planned ? undefined : settling,
    improvedMs: goneMs,
    detail: cause.detail && withoutAdvice(cause.detail, cause.labels?.alertname),
    ...(isReworded && { title, detail: '' }),
  }
}

/** Names the guests that have been brought back since the cause cleared. Earlier ones may have been lost again. */
function describeRepairs({ record: { goneMs }, members }: MessageContext): readonly string[] {
  if (goneMs === undefined) return []
  const notices = members.filter((member) => isRepairNotice(member) && member.alert.startsMs >= goneMs)
  return notices.map(({ alert }) => `${alert.summary}.`)
}

export const truncateLines = (lines: readonly string[]) => limitLines(lines, MAX_CONSEQUENCES)

export function formatBullets(sentences: readonly string[]): readonly string[] {
  return truncateLines(foldGuestSentences(sentences)).map((sentence) => `• ${sentence}`)
}

/**
 * Returns a digest of a message's content. Countdowns are left out, so that a message is not edited just because time
 * has passed.
 */
export function computeMessageDigest(context: MessageContext): string {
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
