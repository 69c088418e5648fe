import { isAlert } from '../../alert-catalog/names.ts'
import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import { type AlertText, formatAlertText, joinAlertText, omitAdvice, toAlertText } from '../../alert-catalog/text.ts'
import { formatCount } from '../../format.ts'
import { skipStep } from '../../time.ts'
import { formatWords, isSameWords, joinWords, type Words, words } from '../../words.ts'
import { isClockRunning, PATIENCE_MS } from '../down/records.ts'
import { formatProgressText, formatRoundedDuration, stripTitlePrefix } from '../format.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import { isRepairNotice, isRestatement } from '../grouping/members.ts'
import { isOutage, type ProblemMember } from '../grouping/types.ts'
import type { Consequence, Problem, ProblemAlert } from '../types.ts'
import { adviseOnDelay } from './advice.ts'
import { type Bullet, formatBullets, MAX_CONSEQUENCES } from './bullets.ts'
import { describeAlerts, findUsualAdvice, listAdvice, preferRinging, wordFinding } from './descriptions.ts'
import type { MessageContext, Outline, ProblemText } from './types.ts'

// This file words the lines of a message about an open problem.

/** This leaves room for the emoji and the severity before the title. */
const MAX_WORDS = 78
/** A channel may cut off the end of a longer text. Pushover takes 1,024 characters, with the times and the links. */
const MAX_UNCUT_CHARACTERS = 700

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

type Lines = Pick<ProblemText, 'lines' | 'actionLine' | 'advice'>

/** Returns the fullest form that is short enough to be read at night. */
export function formatLines(outline: Outline): Lines {
  const { cause, problem, title } = outline
  // A group of warnings is read at leisure, and each of its alerts may quote an error of its own.
  const mayBeLong = cause.kind === 'group' && !isCriticalOrWorse(problem.severity)
  for (const form of FORMS) {
    const composed = composeLines(outline, form)
    if (mayBeLong || formatWords(joinWords([title, ...composed.lines])).split(' ').length <= MAX_WORDS) return composed
  }
  return composeLines(outline, BRIEFEST)
}

/** A message says what was seen, then what is being done, and then what the owner can do. */
function composeLines(outline: Outline, form: Form): Lines {
  const { context, cause, problem, title, urgent } = outline
  const handling = problem.status === 'handled' ? describeHandling(context) : ''
  const described = form.omitsDetails
    ? selectLeading(outline)
    : urgent.slice(cause.kind === 'group' ? 0 : -MAX_CONSEQUENCES)
  const action = chooseAction(outline)
  const isAction = (text: Words | AlertText | undefined) =>
    action !== undefined && text !== undefined && isSameWords(joinAlertText(text), action)
  const shorten = (alert: ProblemAlert): ProblemAlert => {
    const text = form.omitsProbes && !isAction(alert.text) ? { ...alert.text, details: undefined } : alert.text
    // A message gives its advice once, and none while the owner is not needed.
    const hasOtherAdvice = handling === '' ? action !== undefined && !isAction(text) : !alert.isHeldUp
    return { ...alert, text: hasOtherAdvice ? { ...omitAdvice(text), sharedFinding: undefined } : text }
  }
  const descriptions = describeAlerts(outline, described.map(shorten))
  const acting = descriptions.find(({ text }) => isAction(text) || isAction(text.advice))
  // The text of an alert about a host has no separate advice, so all of it is the action.
  const isWhollyAction = acting !== undefined && acting.text.advice === undefined
  const call = isWhollyAction ? wordFinding(acting) : (acting?.text.advice ?? action)
  const actionLine = call === undefined ? '' : words`Action required: ${call}`
  const others = descriptions.filter((each) => each !== acting)
  const [first = '', ...further] = (isWhollyAction ? others : descriptions).map((each) =>
    stripTitlePrefix(wordFinding(each), title),
  )
  const { seen = '', progress = '', advice = '' } = describeCause(outline, form)
  const list = [...formatBullets(listBullets(outline, described, form)), describeInhibited(context)]
  const ending = [
    ...(form.omitsAsides && handling === '' ? [] : describeRepairs(context)),
    ...[progress, handling],
    ...[...listAdvice(outline, others), advice].filter((line) => !isSameWords(line, call)),
    actionLine,
  ]
  // The progress and the advice call a failed host "it", which after a list would seem to mean the last guest.
  const isAboutHost = isOutage(cause) && cause.host !== undefined
  const ordered = [first, ...further, seen, ...(isAboutHost ? [...ending, ...list] : [...list, ...ending])]
  const isLong = formatWords(joinWords(ordered)).length > MAX_UNCUT_CHARACTERS
  const lines = isLong ? [first, seen, ...ending, ...further, ...list] : ordered
  const distinct = new Map(lines.map((line) => [formatWords(line), line]))
  distinct.delete('')
  const given = [call, advice, ...descriptions.map(({ text }) => text.advice)].filter((each) => each !== undefined)
  return { advice: given, lines: [...distinct.values()], actionLine: distinct.get(formatWords(actionLine)) }
}

function describeInhibited({ inhibitedCount }: MessageContext): string {
  if (inhibitedCount <= 0) return ''
  return `• ${formatCount(inhibitedCount, 'more alert is', 'more alerts are')} inhibited by this problem`
}

function selectLeading({
  cause,
  urgent,
  lead = preferRinging(urgent).at(-1),
  problem,
}: Outline): readonly ProblemAlert[] {
  if (cause.kind !== 'group')
    return urgent.filter((alert) => alert === lead || isSameWords(joinAlertText(alert.text), problem.action))
  // An owner who counts on a restart has to learn that there will be none.
  const chosen = [...preferRinging(urgent), lead].findLast((alert) => alert?.isRestartWithheld) ?? lead
  // The applications of a guest share one description.
  return urgent.filter(({ text }) => isSameWords(joinAlertText(text), chosen && joinAlertText(chosen.text)))
}

/** The advice of the leading alert says more than that for any repair that is late. */
function chooseAction({ cause, problem: { action }, lead }: Outline): Words | undefined {
  const usualAdvice = findUsualAdvice(lead?.name)
  const hasAdvice = usualAdvice !== undefined && isSameWords(lead?.text.advice, usualAdvice)
  return hasAdvice && action === adviseOnDelay(cause) ? usualAdvice : action
}

type CauseLines = { readonly seen?: Words; readonly progress?: string; readonly advice?: Words }

function splitDetail(detail: Problem['detail'] = ''): CauseLines {
  const text = toAlertText(detail)
  return { seen: wordFinding({ text }), advice: text.advice }
}

/** A message that leads with a consequence gives its cause one line. */
function describeCause({ context, cause, problem, title, urgent, lead }: Outline, form: Form): CauseLines {
  const { doing, due, action, status } = problem
  const progress = doing === undefined ? '' : formatProgressText(doing, due?.what, due && due.atMs - context.nowMs)
  // Which peer misses a node matters only to an owner who has to act.
  const isPeerReport = isAlert(cause.labels?.alertname, 'PveNodeOffline') && beginsWithTitle(problem.detail, problem)
  const detail = status === 'handled' && isPeerReport ? '' : problem.detail
  if (cause.kind === 'group') {
    // The alerts of a group give the advice, unless they still belong to the problem that caused them.
    const isAdviceMissing = urgent.length === 0 && context.record.goneMs === undefined
    const text = detail ?? { finding: '', advice: findUsualAdvice(cause.labels?.alertname) }
    return { ...(isAdviceMissing && splitDetail(text)), progress }
  }
  const isProgressAside = form.omitsAsides && status === 'needs-you'
  if (title === problem.title) {
    // Without an action, the detail has the advice.
    const isDetailShown = !form.omitsDetails || action === undefined || cause.kind === 'power'
    return {
      ...(isDetailShown && splitDetail(detail)),
      progress: isProgressAside && action !== undefined ? '' : progress,
    }
  }
  if (lead?.labels.host !== undefined && lead.labels.host === cause.host && action !== undefined) return {}
  if (isOutage(cause) && cause.hasEnded) return { seen: `${problem.title}.` }
  const silence = cause.kind === 'power' ? cause.silence : undefined
  const shownDetail = form.omitsDetails ? silence : detail && omitAdvice(detail)
  // Only the progress says that a cause has cleared.
  const shownProgress = isProgressAside && !cause.hasEnded ? '' : progress
  const heading = beginsWithTitle(shownDetail, problem) ? '' : `${problem.title}.`
  const { seen, advice } = splitDetail(shownDetail)
  // The progress calls the cause "it", so it stays beside that.
  return { seen: joinWords([heading, seen, shownProgress]), advice }
}

const beginsWithTitle = (detail: Problem['detail'], { title }: Problem) =>
  formatAlertText(detail ?? '').startsWith(title)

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
