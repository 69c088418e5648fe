import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import { type AlertText, joinAlertText, omitAdvice } from '../../alert-catalog/text.ts'
import { findAlertDefinition } from '../../alerts/own/catalog.ts'
import { isCheckAlert } from '../../checks/catalog.ts'
import { formatWords, joinWords, type Words, words } from '../../words.ts'
import {
  formatNameList,
  hasText,
  listGuestTitles,
  listSubjectTitles,
  MAX_NAMES,
  mergeGuestTexts,
  type SharedText,
} from '../format.ts'
import { isOngoing } from '../grouping/members.ts'
import type { ProblemAlert } from '../types.ts'
import { truncateLines } from './bullets.ts'
import { isStandingNotice } from './problem.ts'
import type { Outline } from './types.ts'

// This file words the alerts that a message describes, and keeps their advice apart for its end.

/** `heading` names the subject of a text that does not. */
export type Description = SharedText & { readonly heading?: string }

export const findUsualAdvice = (name: string | undefined) => findAlertDefinition(name ?? '')?.firstStep

const isRinging = ({ severity, quiet }: ProblemAlert) => isCriticalOrWorse(severity) && quiet === undefined

/** Returns the alerts that ring, or all if none does. */
export function preferRinging(alerts: readonly ProblemAlert[]): readonly ProblemAlert[] {
  return alerts.some(isRinging) ? alerts.filter(isRinging) : alerts
}

const putRingingFirst = (alerts: readonly ProblemAlert[]) =>
  alerts.toSorted((a, b) => Number(isRinging(b)) - Number(isRinging(a)))

/** Describes the alerts that ring and then the others, each newest first unless they are merged. */
export function describeAlerts({ cause, title, lead }: Outline, alerts: Outline['urgent']): readonly Description[] {
  const isMerged = (cause.kind === 'group' && alerts.length > 1) || listGuestTitles(alerts).length > MAX_NAMES
  if (isMerged && isStandingNotice(cause))
    return [{ alerts, text: { finding: '', advice: findUsualAdvice(lead?.name) } }]
  if (isMerged)
    return truncateLines(mergeGuestTexts(putRingingFirst(alerts))).map((merged) =>
      typeof merged === 'string' ? { alerts: [], text: { finding: merged } } : merged,
    )
  return putRingingFirst(alerts.toReversed()).map((alert) => {
    const { name, summary, text } = alert
    // Only the description of a check names its subject. The others rely on their summary.
    const namesSubject = hasText(alert) && (summary === title || isCheckAlert(name ?? ''))
    return { alerts: [alert], text, heading: namesSubject ? undefined : `${summary}.` }
  })
}

/** Returns what was seen and what is being done about it. */
export function wordFinding({ heading, text }: Pick<Description, 'heading' | 'text'>): Words {
  return joinWords([heading, joinAlertText({ ...text, advice: undefined })])
}

/** Gives each piece of advice once. One that is not for all subjects of the message names its own. */
export function listAdvice({ cause, context }: Outline, descriptions: readonly Description[]): readonly Words[] {
  const described = descriptions.flatMap(({ alerts }) => alerts)
  // The list between a guest's description and its advice may name other guests.
  const listed = context.members
    .filter((member) => isOngoing(member) && member.alert.guestTitle)
    .map(({ alert }) => alert)
  // The alerts of a group are alike, so the usual advice of the first is for all of them.
  const isGroup = cause.kind === 'group'
  const texts = descriptions.map(({ text }, index): AlertText => (isGroup && index > 0 ? omitAdvice(text) : text))
  const advised = descriptions.filter((_, index) => texts[index]?.advice)
  return [...Map.groupBy(advised, ({ text }) => formatWords(text.advice ?? '')).values()].map((same) => {
    const { advice = '', keepsAdvice } = same[0]?.text ?? {}
    const alerts = same.flatMap((each) => each.alerts)
    const subjects = listSubjectTitles(alerts)
    const named = listSubjectTitles(listGuestTitles(alerts).length > 0 ? [...described, ...listed] : described)
    const isForAll = (isGroup && !keepsAdvice) || subjects.length === 0 || subjects.length === named.length
    return isForAll ? advice : words`For ${formatNameList(subjects)}: ${advice}`
  })
}
