import { adviseStart, describeDeadApiService, findDeadApiService } from '../../cluster/daemons.ts'
import type { NodeModel } from '../../cluster/model-types.ts'
import { clusterWideMargin } from '../../cluster/quorum-margin.ts'
import { type Check, type CheckAlert, type ClusterContext, type Finding, MINUTE } from '../frame/check.ts'
import { buildMetricSamples, hasTrustedView, nodeResolutionMessage } from '../frame/subjects.ts'
import { plannedAbsenceReason } from './planned-downtime.ts'

const nodeOffline: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'node',
  description:
    'The quorate nodes report that a node is offline. The alert is delayed by ten minutes after an intentional reboot, and does not fire for a host that is off on purpose.',
  firstStep: 'Check the node’s power and network connection.',
  forMs: MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (_what, { node, cluster }) => `${node ?? 'A node'} is offline in cluster ${cluster}`,
  findProblems(context) {
    return context.model.nodes
      .filter(({ online, nodeId }) => online === false && nodeId !== undefined)
      .map(
        (node): Finding => ({
          subject: node.name,
          ...explainOfflineNode(node, context),
          suppressedBy: plannedAbsenceReason(node, context),
        }),
      )
  },
  isKnown: hasTrustedView,
  describeResolution: nodeResolutionMessage(({ name }) => `${name} is back online.`),
}

/** The other nodes list a node without pve-cluster as offline, although it runs and its network works. */
function explainOfflineNode(node: NodeModel, context: ClusterContext): Pick<Finding, 'sentence' | 'facts'> {
  const service = findDeadApiService(node, context.model)
  if (service !== 'pve-cluster') return { sentence: describeOfflineNode(node, context) }
  return {
    sentence: `${describeDeadApiService(node.name, service)} The other nodes therefore list it as offline.`,
    facts: { firstStep: adviseStart(service) },
  }
}

function describeOfflineNode({ name, viewQuality }: NodeModel, { model, presence, evidence }: ClusterContext): string {
  const { viewComparison } = model
  const margin = clusterWideMargin(model, evidence.qdeviceNode)
  const marginText = margin === undefined ? '' : ` ${describeQuorumMargin(margin.survivesFailures)}`
  const shutdownText = presence(name).stop === 'shut-down' ? ' It was shut down cleanly.' : ''
  const quorumText = viewQuality === 'no-quorum' ? ' It still responds, but has no quorum.' : ''
  return `${name} is offline in cluster ${model.cluster}, according to ${viewComparison.trustedNode}.${shutdownText}${quorumText}${marginText}`
}

function describeQuorumMargin(failures: number): string {
  if (failures === 0) return 'The cluster may lose quorum if one more node fails.'
  return `The cluster can lose ${failures} more ${failures === 1 ? 'node' : 'nodes'} and keep quorum.`
}

export const onlineNodesCheck: Check = {
  name: 'node-offline',
  title: 'Nodes online',
  area: 'nodes',
  sections: ['status'],
  alerts: { PveNodeOffline: nodeOffline },
  metrics: {
    proxmox_watchdog_cluster_node_online: {
      help: 'Whether the node is online in the cluster, as reported by a node that has quorum.',
      labels: ['node'],
      samples: ({ model }) => buildMetricSamples(model.nodes, ({ name, online }) => [{ node: name }, online]),
    },
  },
}
