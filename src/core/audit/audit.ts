import { compareSeverity } from '../alert-catalog/severity.ts'
import { findQdeviceProvider } from '../dependencies/order.ts'
import type { Risk } from '../risk-catalog/risk.ts'
import { accessFindings } from './access-findings.ts'
import { disarmedHaFindings } from './disarm-findings.ts'
import { failoverFindings } from './failover-findings.ts'
import { guestFindings } from './guest-findings.ts'
import { nodeFindings, softdogFindings } from './node-findings.ts'
import { notificationFindings } from './notification-findings.ts'
import { alertingPathFindings } from './path-findings.ts'
import { quorumFindings } from './quorum-findings.ts'
import type { AuditInput } from './types.ts'

/** Returns the problems that could reset a node, cause a loss of quorum or block notifications, most severe first. */
export function audit(input: AuditInput): readonly Risk[] {
  const { clusters, path } = input
  const found = [
    ...clusters.flatMap((cluster) => [
      ...quorumFindings(cluster, findQdeviceProvider(input.dependencies, cluster.cluster)?.node),
      ...cluster.nodes.flatMap((facts) => nodeFindings(cluster, facts)),
      ...softdogFindings(cluster),
      ...disarmedHaFindings(cluster),
      ...guestFindings(cluster),
      ...failoverFindings(cluster),
    ]),
    ...alertingPathFindings(input),
    ...notificationFindings(path, input.dependencies),
    ...clusters.flatMap(accessFindings),
  ]
  return found.toSorted(compareSeverity)
}

export function worstSeverity(findings: readonly Pick<Risk, 'severity'>[]): Risk['severity'] | undefined {
  return findings.toSorted(compareSeverity)[0]?.severity
}
