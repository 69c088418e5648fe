import { isApplicationAlert } from '../../alert-catalog/guest-conditions.ts'
import { assessGuest } from '../../assessment/assess.ts'
import { findAlertGuest, findCheckContext } from '../down/site.ts'
import { listSubjectTitles } from '../format.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import type { ProblemRecord } from '../grouping/record.ts'
import type { ProblemContext, ProblemMember } from '../grouping/types.ts'
import type { ProblemAlert } from '../types.ts'

/** Returns the title for the end of these alerts, if their problem is a group. */
export function formatGroupEnd(
  { cause, applicationNames = [] }: ProblemRecord,
  members: readonly ProblemMember[],
): string | undefined {
  if (cause.kind !== 'group') return undefined
  const alerts = members.map(({ alert }) => alert)
  // One application can have several alerts, and the announcement of a restart has no label for its applications.
  const applicationCount =
    new Set(alerts.flatMap(({ labels }) => labels.application ?? [])).size || applicationNames.length
  return findCorrelationRule(alerts[0]?.name)?.together?.over(listSubjectTitles(alerts), applicationCount)
}

/** Returns the last alert about a guest's applications, if the stop of that guest has ended it. A group's title would hide that. */
export function findEndByStop(site: ProblemContext, members: readonly ProblemMember[]): ProblemAlert | undefined {
  const alerts = members.map(({ alert }) => alert).toSorted((a, b) => (a.endsMs ?? 0) - (b.endsMs ?? 0))
  const last = alerts.at(-1)
  if (last === undefined || alerts.length === 1) return undefined
  if (!alerts.every(({ name, labels }) => isApplicationAlert(name) && labels.guest === last.labels.guest))
    return undefined
  const [guest, context] = [findAlertGuest(site, last.labels), findCheckContext(site, last.labels.cluster)]
  const { stoppedMs = Number.POSITIVE_INFINITY } = guest && context ? assessGuest(guest, context) : {}
  return stoppedMs < (last.endsMs ?? 0) ? last : undefined
}
