import { accessFindings } from './access-findings.ts'
import type { FindingSeverity } from './codes.ts'
import { disarmFindings } from './disarm-findings.ts'
import { guestFindings } from './guest-findings.ts'
import { nodeFindings, softdogFindings } from './node-findings.ts'
import { notificationFindings } from './notification-findings.ts'
import { pathFindings } from './path-findings.ts'
import { quorumFindings } from './quorum-findings.ts'
import type { AuditFinding, AuditInput } from './types.ts'

const ORDER = ['critical', 'warning', 'info'] as const

/**
 * Finds everything that could reset a node, cost quorum or block notifications. The most severe findings come first.
 */
export function audit(input: AuditInput): readonly AuditFinding[] {
  const { clusters, path } = input
  const found = [
    ...clusters.flatMap((cluster) => [
      ...quorumFindings(cluster),
      ...cluster.nodes.flatMap((facts) => nodeFindings(cluster, facts)),
      ...softdogFindings(cluster),
      ...disarmFindings(cluster),
      ...guestFindings(cluster),
    ]),
    ...pathFindings(input),
    ...notificationFindings(path),
    ...clusters.flatMap(accessFindings),
  ]
  return found.toSorted((a, b) => ORDER.indexOf(a.severity) - ORDER.indexOf(b.severity))
}

export function worst(findings: readonly Pick<AuditFinding, 'severity'>[]): FindingSeverity | undefined {
  return ORDER.find((severity) => findings.some((each) => each.severity === severity))
}
