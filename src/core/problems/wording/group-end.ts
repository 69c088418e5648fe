import { listSubjectTitles } from '../format.ts'
import { findCorrelationRule } from '../grouping/correlation-rules.ts'
import type { ProblemRecord } from '../grouping/record.ts'
import type { ProblemMember } from '../grouping/types.ts'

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
