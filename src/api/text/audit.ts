import { compareSeverity, SEVERITIES_BY_URGENCY } from '../../core/alert-catalog/severity.ts'
import type { AuditFinding } from '../audit.ts'

export function formatFindingCounts(findings: readonly AuditFinding[]): string {
  const counts = SEVERITIES_BY_URGENCY.flatMap((severity) => {
    const count = findings.filter((finding) => finding.severity === severity).length
    return count === 0 ? [] : [`${count} ${severity === 'warning' && count > 1 ? 'warnings' : severity}`]
  })
  if (counts.length === 0) return 'no findings'
  const acceptedCount = findings.filter(({ accepted }) => accepted).length
  return counts.join(', ') + (acceptedCount === 0 ? '' : `; ${acceptedCount} of them accepted`)
}

/**
 * Groups audit findings by severity, code and explanation, so that a problem on several nodes is shown only once. The
 * most severe group comes first.
 */
export function groupFindings(findings: readonly AuditFinding[]): AuditFinding[][] {
  const ordered = findings.toSorted(compareSeverity)
  return [
    ...Map.groupBy(ordered, ({ severity, code, why, accepted }) => [severity, code, why, accepted].join('\n')).values(),
  ]
}

export function formatFindingLocation({ cluster, node }: AuditFinding): string {
  return node === undefined ? (cluster ?? '') : `${cluster}/${node}`
}
