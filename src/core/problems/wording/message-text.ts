import { isAlert } from '../../alert-catalog/names.ts'
import { highestSeverity, severityRank } from '../../alert-catalog/severity.ts'
import { omitAdvice } from '../../alert-catalog/text.ts'
import { computeFingerprint } from '../../alerts/fingerprint.ts'
import { formatWords, type Words } from '../../words.ts'
import { formatNameList, formatNamesWithState, listGuestTitles, listNodeLabels } from '../format.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import { isCurrentlyUrgent, isLeftBehind, isPrimaryAlert, isUrgentRole } from '../grouping/members.ts'
import type { RingTopic } from '../grouping/record.ts'
import { asOutage, type Cause, isOutage, type ProblemMember } from '../grouping/types.ts'
import { listNeeds } from '../loudness/status.ts'
import { preferRinging } from './descriptions.ts'
import { formatLines } from './message-lines.ts'
import { describeSettling, listFrozenGuests, toProblem, withOneQuorumLoss } from './problem.ts'
import type { MessageContext, Outline, ProblemText } from './types.ts'

// This file chooses what a message about an open problem leads with.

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
  const { record, members } = context
  const cause = record.goneMs === undefined ? record.cause : describeClearedCause(context)
  const problem = toProblem({ ...context, cause })
  const announcement = members.find(({ alert }) => alert.isAnnouncement)
  const urgent = listUrgentMembers(context, cause, announcement ? [announcement] : withOneQuorumLoss(members))
  const candidates = urgent.filter((member) => isUrgentRole(member) || isLeftBehind(member, cause))
  const lead = preferRinging(candidates.map(({ alert }) => alert)).at(-1)
  const title = formatTitle(cause, urgent, lead) ?? problem.title
  const outline = { context, cause, problem, title, lead, urgent: urgent.map(({ alert }) => alert) }
  // Limit the message's severity to the highest severity among this channel's alerts. Otherwise a critical root cause
  // could page a channel that receives only warnings.
  const maxSeverity = highestSeverity(members.map(({ alert }) => alert.severity))
  const isCapped = members.length > 0 && severityRank(maxSeverity) < severityRank(problem.severity)
  return {
    title,
    ...formatLines(outline),
    topic: findTopic(outline),
    status: 'firing',
    severity: isCapped ? maxSeverity : problem.severity,
    planned: problem.planned,
    acknowledgedBy: problem.acknowledgedBy,
    isReminder: false,
    primaryIncidentId: problem.alerts[0],
    ...(announcement && { announcedIncidentId: announcement.alert.id }),
  }
}

/** Replaces the call for action in a message that is posted silently, ahead of its ring. */
export function deferAction({ lines, actionLine }: ProblemText): readonly Words[] {
  return lines.map((line) => (line === actionLine ? 'You are needed only if the next probes fail too.' : line))
}

/** Lists the alerts that a message describes, and does not merely name. */
function listUrgentMembers(context: MessageContext, cause: Cause, members: readonly ProblemMember[]) {
  const isHidden = isCauseHidden(context)
  const isInTitle = ({ alert }: ProblemMember) =>
    cause.kind === 'storm' &&
    (alert.name === 'ProxmoxHostDown' || (alert.name === 'ProxmoxStorm' && cause.action !== undefined))
  const urgent = members.filter(
    (member) =>
      (isCurrentlyUrgent(member, cause, context.nowMs) && !isInTitle(member)) ||
      isLeftBehind(member, cause) ||
      (isHidden && member.role !== 'expected' && member.alert.status === 'firing'),
  )
  return cause.kind === 'group' ? selectStopsOrBoots(urgent) : urgent
}

/** A problem of stopped guests can have stuck ones too. Its message describes the kind that has the latest failure. */
function selectStopsOrBoots(members: readonly ProblemMember[]): readonly ProblemMember[] {
  const stuck = members.filter(({ alert }) => alert.name === 'PveGuestStuck')
  if (stuck.length === 0) return members
  const stuckMs = Math.max(...stuck.map(({ alert }) => alert.startsMs))
  const others = members.filter((member) => !stuck.includes(member))
  return others.some(({ alert }) => (alert.stoppedAgainMs ?? alert.startsMs) > stuckMs) ? others : stuck
}

function formatTitle(cause: Cause, urgent: readonly ProblemMember[], lead: Outline['lead']): string | undefined {
  const alerts = urgent.map(({ alert }) => alert)
  if (cause.kind === 'group' && alerts.length > 1)
    return findCorrelationRule(lead?.name)?.together?.title(
      alerts.length,
      listNodeLabels(alerts),
      listGuestTitles(alerts),
    )
  const frozen = lead?.name === 'PveGuestFrozen' ? listFrozenGuests(urgent) : []
  return frozen.length > 1 ? formatNamesWithState(frozen, 'frozen') : lead?.summary
}

/** The end of a cause shows by itself what that cause was. */
function findTopic({ context, cause, problem, title, lead }: Outline): RingTopic | undefined {
  if (cause.kind === 'group') return undefined
  if (lead !== undefined) return { sentence: title, incident: lead.id }
  const needs = listNeeds({ ...context, cause })
  const repeats = needs.find((need) => need.kind === 'repeats')
  if (repeats !== undefined) return { sentence: `This was failure number ${repeats.count} within a day` }
  if (needs.length === 0 || !(cause.hasEnded || cause.planned)) return undefined
  const [first] = cause.planned ? [] : problem.consequences
  return { sentence: first?.sentence ?? title, incident: first?.alert }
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
    isOutage(cause) && !isAlert(cause.labels?.alertname, 'PveNodeRebooted') && !(origin === 'blackout' && cause.parts)
  return {
    ...cause,
    doing: cause.planned ? undefined : settling,
    improvedMs: goneMs,
    detail: cause.detail && omitAdvice(cause.detail),
    ...(isReworded && { title, detail: '' }),
  }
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
  return computeFingerprint({
    text: JSON.stringify([title, lines.map((line) => formatWords(line)), due, severity, acknowledgedBy, refresh]),
  })
}
