import type { HostProgress } from '../../state/features/ups.ts'
import type { PowerPlanCluster, PowerPlanHaState } from '../../state/features/ups-observation.ts'
import type { OutageEditor } from '../outage-editor.ts'

/**
 * Reports whether the cluster would lose quorum without `leavingHosts`. If the cluster status has no vote counts,
 * quorum is assumed to be lost.
 */
export function wouldLoseQuorumWithout(
  editor: OutageEditor,
  cluster: string,
  leavingHosts: readonly HostProgress[],
): boolean {
  const clusterStatus = editor.getClusterState(cluster)
  if (clusterStatus === undefined) return false
  const votes = countRemainingVotes(
    clusterStatus,
    leavingHosts.map(({ node }) => node),
  )
  return votes === undefined || votes.remaining < votes.required
}

/**
 * Returns the services in `error` that keep their node's watchdog active unless HA is disarmed. They cannot be set to
 * `ignored`, and an LRM goes idle only without any service (`has_configured_service_on_local_node` in PVE/HA/LRM.pm).
 */
export function listReleaseBlockers({ failed = [], holding = [] }: PowerPlanHaState): typeof failed {
  return failed.filter(({ node }) => holding.includes(node))
}

/**
 * Returns the number of votes that would remain without `leavingNodes`, and the number required for quorum. Offline
 * nodes are not subtracted, because their votes are already missing. A QDevice's votes leave with the node that runs it.
 */
export function countRemainingVotes(
  { quorum, nodes, qdeviceNode }: PowerPlanCluster,
  leavingNodes: readonly string[],
): { readonly remaining: number; readonly required: number } | undefined {
  if (quorum === undefined) return undefined
  let lostVotes = qdeviceNode !== undefined && leavingNodes.includes(qdeviceNode) ? quorum.qdeviceVotes : 0
  for (const { node, online, votes } of nodes) if (online && leavingNodes.includes(node)) lostVotes += votes
  return { remaining: quorum.present - lostVotes, required: quorum.needed }
}
