import { formatGuestName } from '../format.ts'
import { explainFailedFailover, type Failover, predictAllFailovers } from '../placement/failover.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import type { AuditedCluster } from './types.ts'

/** Reports the HA guests that would not be restarted, or might not be, if their node failed. */
export function failoverFindings({ cluster, failover: facts }: AuditedCluster): readonly Risk[] {
  if (facts?.model.trusted !== true || facts.model.ha?.fresh !== true) return []
  return predictAllFailovers(facts).flatMap((failover) => {
    const { guest, outcome, reason } = failover
    const scope = { cluster, node: guest.node, subjects: [formatGuestName(guest)] }
    const prefix = `If ${guest.node} fails, HA`
    if (outcome === 'fails' || outcome === 'no-node') {
      const sentence = `${prefix} will not be able to restart ${formatGuestName(guest)}: ${explainFailedFailover(failover)}.`
      return createRisk('ha-unrecoverable', sentence, { ...scope, remedy: suggestFailoverRemedy(failover) })
    }
    const risk = reason ?? failover.findLatentRisk?.()
    if (risk === undefined) return []
    const sentence = `${prefix} may fail to restart ${formatGuestName(guest)}: ${risk}.`
    return createRisk('ha-recovery-uncertain', sentence, scope)
  })
}

function suggestFailoverRemedy({ outcome, viableNodes = [] }: Failover): string {
  if (outcome === 'no-node') return 'Add another node to the guest’s HA rule or group.'
  if (viableNodes.length > 0)
    return 'Use a strict HA rule or a restricted group to limit the guest to nodes that can run it.'
  return 'Provide what the guest needs on another node, such as shared storage, a replica or a mapped device, or remove the guest from HA.'
}
