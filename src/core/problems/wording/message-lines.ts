import { isAlert } from '../../alert-catalog/names.ts'
import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import { findAlertDefinition } from '../../alerts/own/catalog.ts'
import { isCheckAlert } from '../../checks/catalog.ts'
import { formatCount } from '../../format.ts'
import { skipStep } from '../../time.ts'
import { isClockRunning, PATIENCE_MS } from '../down/records.ts'
import {
  formatProgressText,
  formatRoundedDuration,
  listGuestTitles,
  MAX_NAMES,
  mergeGuestDescriptions,
  stripTitlePrefix,
} from '../format.ts'
import { withoutAdvice } from '../grouping/alerts.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import { isRepairNotice, isRestatement } from '../grouping/members.ts'
import { type Cause, isOutage, type ProblemMember } from '../grouping/types.ts'
import type { Consequence, Problem, ProblemAlert } from '../types.ts'
import { adviseOnDelay } from './advice.ts'
import { type Bullet, formatBullets, MAX_CONSEQUENCES, truncateLines } from './bullets.ts'
import { isStandingNotice } from './problem.ts'
import type { MessageContext, ProblemText } from './types.ts'

// This file words the lines of a message about an open problem.

/** This leaves room for the emoji and the severity before the title. */
const MAX_WORDS = 78

/**
 * What a message leaves to the problem's screen.
 * - `omitsAsides`: good news, and the progress of a repair that needs the owner anyway.
 * - `omitsDetails`: the details of the cause, and the descriptions of all alerts but the leading one.
 * - `omitsRestatements`: the alerts that only say again that a node is away.
 * - `omitsProbes`: which probes of an application fail, and how.
 */
type Form = {
  readonly omitsAsides?: true
  readonly omitsDetails?: true
  readonly omitsRestatements?: true
  readonly omitsProbes?: true
}

const BRIEF: Form = { omitsAsides: true, omitsDetails: true }
/** This is the shortest form that still names every alert. */
const BRIEFEST: Form = { ...BRIEF, omitsProbes: true }
const FORMS: readonly Form[] = [{}, { omitsAsides: true }, BRIEF, { ...BRIEF, omitsRestatements: true }]

export type Outline = {
  readonly context: MessageContext
  /** The problem's cause, reworded if it has cleared. */
  readonly cause: Cause
  readonly problem: Problem
  readonly title: string
  /** The alerts that deserve a description. `lead` is the one that gives the title. */
  readonly urgent: readonly ProblemAlert[]
  readonly lead?: ProblemAlert
}

type Lines = Pick<ProblemText, 'lines' | 'actionLine'>

/** Returns the fullest form that is short enough to be read at night. */
export function formatLines(outline: Outline): Lines {
  const { cause, problem, title } = outline
  // A group of warnings is read at leisure, and each of its alerts may quote an error of its own.
  const mayBeLong = cause.kind === 'group' && !isCriticalOrWorse(problem.severity)
  for (const form of FORMS) {
    const composed = composeLines(outline, form)
    if (mayBeLong || [title, ...composed.lines].join(' ').split(' ').length <= MAX_WORDS) return composed
  }
  return composeLines(outline, BRIEFEST)
}

function composeLines(outline: Outline, form: Form): Lines {
  const { context, cause, problem, title, urgent } = outline
  const handling = problem.status === 'handled' ? describeHandling(context) : ''
  const described = form.omitsDetails
    ? selectLeading(outline)
    : urgent.slice(cause.kind === 'group' ? 0 : -MAX_CONSEQUENCES)
  const action = chooseAction(outline)
  // A message gives its advice once, and none while the owner is not needed.
  const hasOtherAdvice = ({ description, isHeldUp }: ProblemAlert) =>
    handling === '' ? action !== undefined && description !== action : !isHeldUp
  const shorten = (alert: ProblemAlert) =>
    form.omitsProbes && alert.description !== action ? withoutProbes(alert) : alert
  const descriptions = describeAlerts(
    outline,
    described
      .map(shorten)
      .map((alert) =>
        hasOtherAdvice(alert)
          ? { ...alert, description: withoutAdvice(alert.description, alert.name), sharedDescription: undefined }
          : alert,
      ),
  )
  const actionDescription = descriptions.find((description) => action !== undefined && description.includes(action))
  const actionLine = action === undefined ? '' : `Action required: ${actionDescription ?? action}`
  const lines = [
    ...descriptions.map((description) =>
      description === actionDescription ? actionLine : stripTitlePrefix(description, title),
    ),
    ...describeCause(outline, form),
    actionDescription === undefined ? actionLine : '',
    handling,
    ...(form.omitsAsides && handling === '' ? [] : describeRepairs(context)),
    ...formatBullets(listBullets(outline, described, form)),
    context.inhibitedCount > 0
      ? `• ${formatCount(context.inhibitedCount, 'more alert is', 'more alerts are')} inhibited by this problem`
      : '',
  ]
  return { lines: [...new Set(lines)].filter((line) => line !== ''), actionLine: actionLine || undefined }
}

function withoutProbes(alert: ProblemAlert): ProblemAlert {
  const { description, details } = alert
  return details === undefined ? alert : { ...alert, description: description.replace(` ${details}`, '') }
}

function selectLeading({ cause, urgent, lead = urgent.at(-1), problem }: Outline): readonly ProblemAlert[] {
  if (cause.kind !== 'group') return urgent.filter((alert) => alert === lead || alert.description === problem.action)
  // An owner who counts on a restart has to learn that there will be none.
  const chosen = [...urgent, lead].findLast((alert) => alert?.isRestartWithheld) ?? lead
  // The applications of a guest share one description.
  return urgent.filter(({ description }) => description === chosen?.description)
}

/** The advice of the leading alert says more than that for any repair that is late. */
function chooseAction({ cause, problem: { action }, lead }: Outline): string | undefined {
  const { firstStep } = findAlertDefinition(lead?.name ?? '') ?? {}
  const hasAdvice = firstStep !== undefined && lead?.description.includes(firstStep)
  return hasAdvice && action === adviseOnDelay(cause) ? firstStep : action
}

/** Describes the alerts, newest first unless they are merged. Only the first gives the advice that they share. */
function describeAlerts({ cause, title, lead }: Outline, alerts: readonly ProblemAlert[]): readonly string[] {
  const isMerged = (cause.kind === 'group' && alerts.length > 1) || listGuestTitles(alerts).length > MAX_NAMES
  if (isMerged && isStandingNotice(cause)) return [findAlertDefinition(lead?.name ?? '')?.firstStep ?? '']
  // Only the description of a check names its subject. The others rely on their summary.
  const describe = ({ name, summary, description }: ProblemAlert) =>
    description !== '' && (summary === title || isCheckAlert(name ?? ''))
      ? description
      : `${summary}. ${description}`.trim()
  const descriptions = isMerged ? truncateLines(mergeGuestDescriptions(alerts)) : alerts.map(describe).toReversed()
  return descriptions.map((description, index) => (index === 0 ? description : withoutAdvice(description, lead?.name)))
}

/** A message that leads with a consequence gives its cause one line. */
function describeCause({ context, cause, problem, title, urgent, lead }: Outline, form: Form): readonly string[] {
  const { doing, due, action, status } = problem
  const progress = doing === undefined ? '' : formatProgressText(doing, due?.what, due && due.atMs - context.nowMs)
  // Which peer misses a node matters only to an owner who has to act.
  const isPeerReport = isAlert(cause.labels?.alertname, 'PveNodeOffline') && problem.detail?.startsWith(problem.title)
  const detail = status === 'handled' && isPeerReport ? '' : problem.detail
  if (cause.kind === 'group') {
    // The alerts of a group give the advice, unless they still belong to the problem that caused them.
    const isAdviceMissing = urgent.length === 0 && context.record.goneMs === undefined
    const advice = detail ?? findAlertDefinition(cause.labels?.alertname ?? '')?.firstStep ?? ''
    return [isAdviceMissing ? advice : '', progress]
  }
  const isProgressAside = form.omitsAsides && status === 'needs-you'
  if (title === problem.title) {
    // Without an action, the detail has the advice.
    const isDetailShown = !form.omitsDetails || action === undefined || cause.kind === 'power'
    return [isDetailShown ? (detail ?? '') : '', isProgressAside && action !== undefined ? '' : progress]
  }
  if (lead?.labels.host !== undefined && lead.labels.host === cause.host && action !== undefined) return []
  if (isOutage(cause) && cause.hasEnded) return [`${problem.title}.`]
  const silence = cause.kind === 'power' ? cause.silence : undefined
  const shownDetail = form.omitsDetails ? silence : detail && withoutAdvice(detail, cause.labels?.alertname)
  // Only the progress says that a cause has cleared.
  const shownProgress = isProgressAside && !cause.hasEnded ? '' : progress
  const heading = shownDetail?.startsWith(problem.title) ? '' : `${problem.title}.`
  return [[heading, shownDetail, shownProgress].filter(Boolean).join(' ')]
}

/** Lists the consequences that have no description. */
function listBullets(outline: Outline, described: readonly ProblemAlert[], form: Form): readonly Bullet[] {
  const { context, cause, problem, urgent, lead } = outline
  // The descriptions of power devices do not name them, so their summaries are listed too.
  const isUnnamed = cause.kind === 'group' && urgent.length > 1 && findCorrelationRule(lead?.name)?.opens === 'stake'
  const named = isUnnamed ? [] : described
  const guests = new Set(urgent.map(({ labels }) => labels.guest))
  const repeated = (cause.effects ?? []).filter((effect) => effect.guests?.every((guest) => guests.has(guest)))
  const isEffectShown = ({ sentence, severity }: Consequence) =>
    !repeated.some((effect) => effect.sentence === sentence) &&
    !(form.omitsAsides && severity === 'info' && !problem.planned)
  const isMemberShown = (member: ProblemMember) =>
    !named.includes(member.alert) &&
    member.alert.summary !== outline.title &&
    !(form.omitsRestatements && isRestatement(member, context.members))
  const toBullet = ({ alert }: ProblemMember) => ({ sentence: alert.summary, alert })
  const members = context.members.filter(isMemberShown)
  const listed = new Set(problem.consequences.map(({ alert }) => alert))
  return [
    ...members.filter(({ alert }) => urgent.includes(alert)).map(toBullet),
    ...problem.consequences
      .filter((each) => each.alert === undefined && isEffectShown(each))
      .map(({ sentence }) => ({ sentence })),
    ...members.filter(({ alert }) => listed.has(alert.id) && !urgent.includes(alert)).map(toBullet),
  ]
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

/** Names the guests that have been started since the cause cleared. Earlier ones may have been lost again. */
function describeRepairs({ record: { goneMs }, members }: MessageContext): readonly string[] {
  if (goneMs === undefined) return []
  const notices = members.filter((member) => isRepairNotice(member) && member.alert.startsMs >= goneMs)
  return notices.map(({ alert }) => `${alert.summary}.`)
}
