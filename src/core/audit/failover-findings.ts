import { guestTitle } from '../cluster/guest-duty.ts'
import { type Failover, predictAllFailovers, whyNotRestarted } from '../placement/failover.ts'
import { finding } from './finding.ts'
import type { AuditedCluster, AuditFinding } from './types.ts'

/** Reports the HA guests that would not be restarted, or might not be, if their node failed. */
export function failoverFindings({ cluster, failover: facts }: AuditedCluster): readonly AuditFinding[] {
  if (facts?.model.trusted !== true || facts.model.ha?.fresh !== true) return []
  return predictAllFailovers(facts).flatMap((failover) => {
    const { guest, outcome, reason } = failover
    const about = { cluster, node: guest.node }
    const start = `If ${guest.node} fails, HA`
    if (outcome === 'fails' || outcome === 'no-node') {
      const sentence = `${start} cannot restart ${guestTitle(guest)}: ${whyNotRestarted(failover)}.`
      return finding('ha-unrecoverable', sentence, remedyFor(failover), about)
    }
    const doubt = reason ?? failover.latentRisk?.()
    if (doubt === undefined) return []
    const remedy =
      'Run proxmox-watchdog what-if for details. A strict HA rule keeps a guest on the nodes that can run it.'
    return finding(
      'ha-recovery-uncertain',
      `${start} may fail to restart ${guestTitle(guest)}: ${doubt}.`,
      remedy,
      about,
    )
  })
}

function remedyFor({ outcome, betterNodes = [] }: Failover): string {
  if (outcome === 'no-node') return 'Allow another node in its HA rule or group.'
  if (betterNodes.length > 0)
    return 'Use a strict HA rule or a restricted group to limit the guest to nodes that can run it.'
  return 'Provide what the guest needs on another node, such as shared storage, a replica or a mapped device, or remove the guest from HA.'
}
