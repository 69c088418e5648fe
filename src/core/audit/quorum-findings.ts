import type { ClusterModel } from '../cluster/model-types.ts'
import { clusterWideMargin } from '../cluster/quorum-margin.ts'
import { formatList } from '../format.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import { isSelfFencingActive } from './node-watchdog-state.ts'
import type { AuditedCluster, NodeFacts } from './types.ts'

/** Checks whether one more failure would cause a loss of quorum, and whether the remaining nodes would then reset. */
export function quorumFindings(auditedCluster: AuditedCluster, qdeviceNode?: string): readonly Risk[] {
  const { cluster, model, endpoints } = auditedCluster
  const scope = { cluster }
  if (model === undefined || !model.trusted) {
    if (endpoints.length === 0) return []
    const inquorateViews = Object.entries(model?.viewComparison.views ?? {}).filter(
      ([, { viewQuality }]) => viewQuality === 'no-quorum',
    )
    if (inquorateViews.length > 0) {
      const sentence = `Cluster ${cluster} has no quorum, according to ${formatList(inquorateViews.map(([node]) => node))}.`
      return [createRisk('quorum-lost', sentence, scope)]
    }
    const sentence = `The state of cluster ${cluster} is unknown: no node with quorum has responded recently.`
    return [createRisk('not-seen', sentence, scope)]
  }
  const margin = clusterWideMargin(model, qdeviceNode)
  if (margin === undefined) return []
  if (!margin.quorate) {
    const sentence = `Cluster ${cluster} has no quorum: it has ${margin.presentVotes} of ${margin.expectedVotes} votes and needs ${margin.neededVotes}.`
    return [createRisk('quorum-lost', sentence, scope)]
  }
  const found: Risk[] = []
  if (margin.missingVotes > 0) {
    const qdeviceText = margin.qdevice === 'failed' ? ' Its QDevice is not responding.' : ''
    const sentence = `Cluster ${cluster} is missing ${margin.missingVotes} of ${margin.expectedVotes} votes.${qdeviceText}`
    found.push(createRisk('votes-missing', sentence, scope))
  }
  found.push(...listQuorumLossRisks(model, auditedCluster.nodes, qdeviceNode))
  const { armedHaRisks = [] } = auditedCluster
  const fencingNodes = selfFencingNodes(auditedCluster)
  return [...found, ...armedHaRisks.filter(({ subjects }) => subjects.some((node) => fencingNodes.includes(node)))]
}

/** Returns a risk if the failure of one node would cost the cluster its quorum. */
export function listQuorumLossRisks(model: ClusterModel, nodes: readonly NodeFacts[], qdeviceNode?: string): Risk[] {
  const { cluster } = model
  const margin = model.trusted ? clusterWideMargin(model, qdeviceNode) : undefined
  if (!margin?.quorate || margin.survivesFailures !== 0 || model.nodes.length < 2) return []
  const criticalNodes = Object.entries(margin.isQuorumCritical)
    .filter(([, costsQuorum]) => costsQuorum)
    .map(([node]) => node)
  const fencingNodes = selfFencingNodes({ nodes, model })
  const nodeText = criticalNodes.length === 0 ? 'one more node' : criticalNodes.join(' or ')
  const prefix = `Cluster ${cluster} will lose quorum if ${nodeText} fails`
  const qdeviceRemedy =
    qdeviceNode === undefined
      ? 'add a QDevice'
      : `move the QDevice from ${qdeviceNode} to a machine outside the cluster`
  const remedy = `Restore any missing votes, or ${qdeviceRemedy}. Before maintenance, disarm HA: \`proxmox-watchdog node-watchdog disarm NODE --for 2h\`.`
  const details = { cluster, subjects: criticalNodes, remedy }
  if (fencingNodes.length === 0) {
    const sentence = `${prefix}. HA is not active on any node, so no nodes would be reset.`
    return [createRisk('next-loss-costs-quorum', sentence, details)]
  }
  const sentence = `${prefix}. Any remaining node with active HA (${formatList(fencingNodes)}) would then reset itself.`
  return [createRisk('next-loss-fences', sentence, details)]
}

function selfFencingNodes({ nodes, model }: Pick<AuditedCluster, 'nodes' | 'model'>): readonly string[] {
  // The HA manager may report HA as disarmed while a busy local resource manager (LRM) still has its watchdog open.
  const isDisarmed = model?.ha?.value.armed === 'disarmed'
  const wouldSelfFence = (facts: NodeFacts) =>
    isDisarmed ? facts.lrm?.watchdog === 'active' : isSelfFencingActive(facts) === true
  return nodes.filter((facts) => facts.online !== false && wouldSelfFence(facts)).map(({ node }) => node)
}
