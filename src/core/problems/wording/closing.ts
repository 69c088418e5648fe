import { reportsGuestDown } from '../../alert-catalog/guest-conditions.ts'
import type { AlertNames } from '../../alert-catalog/names.ts'
import { formatAlertText } from '../../alert-catalog/text.ts'
import { ALL_CLEAR } from '../../ups/report.ts'
import { formatPastSummary, formatRoundedDuration, mergeGuestTexts } from '../format.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import { countFailuresSince } from '../grouping/downtime.ts'
import { isAboutDelivery, withoutOutlastedBoots } from '../grouping/members.ts'
import type { ProblemRecord, ResolutionSummary, RingTopic } from '../grouping/record.ts'
import { type Cause, getBeginMs, type ProblemMember } from '../grouping/types.ts'
import { describeAwaitedApplications } from './awaited-applications.ts'
import { type Bullet, formatBullets, truncateLines } from './bullets.ts'
import { findGuestRepairMs } from './outage-end.ts'
import { isListedConsequence, withOneQuorumLoss } from './problem.ts'
import type { MessageContext, ProblemText } from './types.ts'

// This file words the last message about a problem.

const FINAL_ADVICE = 'Action required: Something is still down. Check the hosts and the guests in Proxmox.'
const LATE_SUMMARY_MS = 10 * 60_000
/** The end of these alerts does not undo what they report. */
const LASTING_HARMS: AlertNames = [
  'PveBackupFailed',
  'PveRaidDegraded',
  'PveGuestOomKilled',
  'ProxmoxGuestHung',
  'PowerNodeNotOff',
  'ProxmoxOutletNotOn',
  'OutletMappingSuspect',
]

/** `topics` are those of the rings that the message replaces. */
export function buildClosingText(
  context: MessageContext,
  ending: ResolutionSummary,
  isRing: boolean,
  topics: readonly RingTopic[] = [],
): Omit<ProblemText, 'severity'> {
  const { record, members } = context
  const { cause } = record
  const { title, lines, isClean, namedGuests = [], stillOpen = [], calledDown } = withoutOutdatedGuests(ending, context)
  const isGroup = cause.kind === 'group'
  const story =
    isGroup && !ending.isRelapsed ? describeOutcomes(members.filter(({ alert }) => alert.status !== 'firing')) : lines
  const consequences = members.filter((member) => isListedConsequence(member) && member.role !== 'why')
  const open = listOpenConsequences(consequences, calledDown?.guests ?? [])
  // A ring is about what is still down, and not about the setbacks on the way.
  const recalled = isRing ? consequences.filter(({ alert }) => alert.name !== 'PowerFailureTrouble') : consequences
  const past = recalled.filter((member) => !isGroup && isWorthRecalling(member, cause, namedGuests))
  const listed = [...members.filter(({ alert }) => alert.status === 'firing'), ...past].map(({ alert }) => alert.id)
  const earlier = topics.filter(({ incident }) => incident === undefined || !listed.includes(incident))
  const awaited = ending.isRelapsed ? [] : describeAwaitedApplications(ending)
  const summary = [
    ...story.filter((line) => line !== ALL_CLEAR || awaited.length === 0),
    ...awaited,
    ...(isClean ? describeLength(record, ending) : []),
    ...new Set(earlier.map(({ sentence }) => `Earlier: ${sentence}.`)),
    ...formatSection('Still open:', [...stillOpen.map((sentence) => ({ sentence })), ...open]),
    ...formatSection(
      'Meanwhile:',
      past.map(({ alert }) => ({ sentence: formatPastSummary(alert), alert })),
    ),
  ]
  return {
    title,
    lines: [...(isRing && !isClean ? [FINAL_ADVICE] : []), ...summary],
    status: isRing ? 'firing' : isClean ? 'resolved' : 'notice',
    planned: isClean && cause.planned && cause.kind !== 'power',
    isReminder: false,
    primaryIncidentId: members[0]?.alert.id,
  }
}

/** The titles of the other endings have a length already. One that spans several failures would overstate them. */
function describeLength(record: ProblemRecord, { overMs }: ResolutionSummary): readonly string[] {
  const { cause, downtime } = record
  const isOneGuestFailure = findGuestRepairMs(record) !== undefined && countFailuresSince(downtime, cause.sinceMs) <= 1
  if (!isOneGuestFailure && (cause.kind !== 'group' || cause.outageMs === undefined)) return []
  return [`The outage had lasted about ${formatRoundedDuration(overMs - getBeginMs(cause))}.`]
}

/** A summary that has waited, as for quiet hours, leaves out the guests that have had messages of their own since. */
function withoutOutdatedGuests(ending: ResolutionSummary, { nowMs }: MessageContext): ResolutionSummary {
  const { isQuiet, writtenMs = nowMs, title, plainTitle = title } = ending
  return isQuiet && nowMs - writtenMs > LATE_SUMMARY_MS ? { ...ending, title: plainTitle, stillOpen: [] } : ending
}

/**
 * Describes how each alert in a group was resolved. Returns no lines for a single alert, because the title already
 * covers it.
 */
function describeOutcomes(members: readonly ProblemMember[]): readonly string[] {
  const alerts = withoutOutlastedBoots(members).map(({ alert }) => alert)
  return alerts.length > 1 ? truncateLines(mergeGuestTexts(alerts).map(({ text }) => formatAlertText(text))) : []
}

function formatSection(heading: string, bullets: readonly Bullet[]): readonly string[] {
  return bullets.length === 0 ? [] : [heading, ...formatBullets(bullets)]
}

/** Lists the alerts that remain. It leaves out the guests that the title has already called down. */
function listOpenConsequences(
  consequences: readonly ProblemMember[],
  calledDown: readonly string[],
): readonly Bullet[] {
  const firing = consequences.filter((member) => member.alert.status === 'firing' && !isAboutDelivery(member))
  return withOneQuorumLoss(firing).flatMap(({ alert }) => {
    const { name, labels, summary } = alert
    // A summary that was held up may be sent when it is no longer known that a host was only out of reach.
    if (name === 'ProxmoxHostDown') return { sentence: `${labels.host} is not responding` }
    return reportsGuestDown(name) && calledDown.includes(labels.guest ?? '') ? [] : { sentence: summary, alert }
  })
}

/**
 * Reports whether a consequence that has ended belongs in the summary, since no post may have named it. A symptom that
 * ended with its cause is left to the problem's screen.
 */
function isWorthRecalling({ alert, role }: ProblemMember, cause: Cause, namedGuests: readonly string[]): boolean {
  const { name, status, labels } = alert
  const rule = findCorrelationRule(name)
  if (status === 'firing' || rule?.isSymptom) return false
  if (LASTING_HARMS.includes(name) || rule?.opens === 'disk') return true
  if (role === 'expected') return false
  // The summary of a host accounts for its guests.
  if (reportsGuestDown(name)) return cause.hosts === undefined && !namedGuests.includes(labels.guest ?? '')
  return status === 'notice'
}
