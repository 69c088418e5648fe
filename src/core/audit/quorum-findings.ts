import { clusterWideMargin, computeQuorumMargin } from '../cluster/quorum-margin.ts'
import { formatList, stripFinalPeriod } from '../format.ts'
import type { QuorumMargin } from '../state/features/update-observation.ts'
import { createFinding } from './finding.ts'
import { isSelfFencingActive } from './node-watchdog-state.ts'
import type { AuditedCluster, AuditFinding, NodeFacts, UpsStage } from './types.ts'

const QUORUM_LOST_REMEDY = 'Bring the missing nodes or the QDevice back online, and check the network between them.'

/** Checks whether one more failure would cause a loss of quorum, and whether the remaining nodes would then reset. */
export function quorumFindings(auditedCluster: AuditedCluster, qdeviceNode?: string): readonly AuditFinding[] {
  const { cluster, model, endpoints } = auditedCluster
  const scope = { cluster }
  if (model === undefined || !model.trusted) {
    if (endpoints.length === 0) return []
    const inquorateViews = Object.entries(model?.viewComparison.views ?? {}).filter(
      ([, { viewQuality }]) => viewQuality === 'no-quorum',
    )
    if (inquorateViews.length > 0) {
      const sentence = `Cluster ${cluster} has no quorum, according to ${formatList(inquorateViews.map(([node]) => node))}.`
      return [createFinding('quorum-lost', sentence, QUORUM_LOST_REMEDY, scope)]
    }
    const sentence = `The state of cluster ${cluster} is unknown: no node with quorum has responded recently.`
    return [
      createFinding(
        'not-seen',
        sentence,
        'Run proxmox-watchdog proxmox check to see which endpoint is failing and why.',
        scope,
      ),
    ]
  }
  const { nodes } = model
  const margin = clusterWideMargin(model, qdeviceNode)
  if (margin === undefined) return []
  if (!margin.quorate) {
    const sentence = `Cluster ${cluster} has no quorum: it has ${margin.presentVotes} of ${margin.expectedVotes} votes and needs ${margin.neededVotes}.`
    return [createFinding('quorum-lost', sentence, QUORUM_LOST_REMEDY, scope)]
  }
  const found: AuditFinding[] = []
  if (margin.missingVotes > 0) {
    const qdeviceText = margin.qdevice === 'failed' ? ' Its QDevice is not responding.' : ''
    const sentence = `Cluster ${cluster} is missing ${margin.missingVotes} of ${margin.expectedVotes} votes.${qdeviceText}`
    found.push(createFinding('votes-missing', sentence, 'Bring the missing nodes or the QDevice back online.', scope))
  }
  if (margin.survivesFailures === 0 && nodes.length > 1)
    found.push(quorumAtRiskFinding(auditedCluster, margin, qdeviceNode))
  return [...found, ...upsFindings(auditedCluster, auditedCluster.upsStages ?? [])]
}

function quorumAtRiskFinding(auditedCluster: AuditedCluster, margin: QuorumMargin, qdeviceNode?: string): AuditFinding {
  const scope = { cluster: auditedCluster.cluster }
  const criticalNodes = Object.entries(margin.isQuorumCritical)
    .filter(([, costsQuorum]) => costsQuorum)
    .map(([node]) => node)
  const fencingNodes = selfFencingNodes(auditedCluster)
  const nodeText = criticalNodes.length === 0 ? 'one more node' : criticalNodes.join(' or ')
  const prefix = `Cluster ${auditedCluster.cluster} will lose quorum if ${nodeText} fails`
  const qdeviceRemedy =
    qdeviceNode === undefined
      ? 'add a QDevice'
      : `move the QDevice from ${qdeviceNode} to a machine outside the cluster`
  const remedy = `Restore any missing votes, or ${qdeviceRemedy}. Before maintenance, disarm HA: proxmox-watchdog node-watchdog disarm NODE --for 2h.`
  if (fencingNodes.length === 0) {
    return createFinding(
      'next-loss-costs-quorum',
      `${prefix}. HA is not active on any node, so no nodes would be reset.`,
      remedy,
      scope,
    )
  }
  const message = `${prefix}. Any remaining node with active HA (${formatList(fencingNodes)}) would then reset itself.`
  return createFinding('next-loss-fences', message, remedy, scope)
}

function selfFencingNodes({ nodes, model }: AuditedCluster): readonly string[] {
  // The HA manager may report HA as disarmed while a busy local resource manager (LRM) still has its watchdog open.
  const isDisarmed = model?.ha?.value.armed === 'disarmed'
  const wouldSelfFence = (facts: NodeFacts) =>
    isDisarmed ? facts.lrm?.watchdog === 'active' : isSelfFencingActive(facts) === true
  return nodes.filter((facts) => facts.online !== false && wouldSelfFence(facts)).map(({ node }) => node)
}

function upsFindings(auditedCluster: AuditedCluster, stages: readonly UpsStage[]): AuditFinding[] {
  const { cluster, model } = auditedCluster
  const view = model?.viewComparison.trustedNode
  const members = model?.nodes ?? []
  if (view === undefined) return []
  return stages.flatMap(({ name, stoppedNodes, disarmsHa, why }): AuditFinding[] => {
    const status = {
      quorate: true,
      members: members.map((member) => ({
        name: member.name,
        nodeId: member.nodeId ?? 0,
        online: member.online === true && !stoppedNodes.includes(member.name),
        local: false,
      })),
    }
    const remainingMargin = computeQuorumMargin(status, model?.votes, model?.qdevice?.value)
    if (remainingMargin.presentVotes >= remainingMargin.neededVotes || disarmsHa) return []
    const fencingNodes = selfFencingNodes(auditedCluster).filter((node) => !stoppedNodes.includes(node))
    if (fencingNodes.length === 0) return []
    const reasonText = why === undefined ? '' : ` (${stripFinalPeriod(why)})`
    const sentence = `Stage "${name}" of the power failure plan would reset ${formatList(fencingNodes)}: shutting down ${formatList(stoppedNodes)} leaves cluster ${cluster} without quorum, and HA cannot be disarmed first${reasonText}. This stage will therefore be delayed until the last stage.`
    const remedy = 'Allow the watchdog to disarm HA. Run proxmox-watchdog proxmox check to see what is missing.'
    return [createFinding('ups-phase-fences', sentence, remedy, { cluster })]
  })
}
