import type { ClusterModel, NodeModel } from '../../cluster/model-types.ts'
import { clusterWideMargin } from '../../cluster/quorum-margin.ts'
import { formatList } from '../../format.ts'
import type { QuorumMargin } from '../../state/features/update-observation.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE, SECOND } from '../frame/check.ts'
import { buildMetricSamples, hasTrustedView, nodeResolutionMessage } from '../frame/subjects.ts'
import { hasJustBooted, plannedAbsenceReason, plannedQdeviceOutageReason } from '../nodes/planned-downtime.ts'

const CLUSTER_SUBJECT = ''
/** Two readings that are this close count as simultaneous. */
const SAME_POLL_MS = 3 * SECOND

/** Fires for the whole cluster if no node has quorum, and otherwise for each node without quorum. */
const quorumLostAlert: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: 'node',
  description: 'A node, or the whole cluster, has lost quorum. Nodes with active HA will reset themselves.',
  firstStep: 'Check the network between the nodes, and run `pvecm status` on each.',
  forMs: 15 * SECOND,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} has lost quorum`,
  findProblems({ model }) {
    const inquorateViews = Object.values(model.viewComparison.views).filter(
      ({ viewQuality }) => viewQuality === 'no-quorum',
    )
    if (inquorateViews.length === 0) return []
    if (!model.trusted) {
      const nodeList = formatList(inquorateViews.map(({ node }) => node))
      return [
        {
          subject: CLUSTER_SUBJECT,
          sentence: `Cluster ${model.cluster} has no quorum, according to ${nodeList}. You cannot start guests or change the cluster configuration, and nodes with active HA will reset themselves.`,
          suppressedBy: inquorateViews.every(({ node }) => hasJustBooted(model, node))
            ? 'The nodes have just booted.'
            : undefined,
        },
      ]
    }
    return inquorateViews.map(({ node, visibleNodes }) => ({
      subject: node,
      sentence: `${node} has lost quorum. ${describeVisiblePeers(node, visibleNodes)}. ${describeFenceRisk(model, node)}`,
      suppressedBy: explainMissingQuorum(model, node),
    }))
  },
  isKnown: ({ model }, subject) =>
    subject === CLUSTER_SUBJECT
      ? model.trusted
      : model.viewComparison.views[subject]?.viewQuality === 'fresh' ||
        (model.trusted && isOfflineAndUnreachable(model, subject)),
  describeResolution: (subject, context) =>
    subject === CLUSTER_SUBJECT
      ? 'The cluster has quorum again.'
      : nodeResolutionMessage(({ name, viewQuality }) =>
          viewQuality === 'fresh' ? `${name} has quorum again.` : `${name} is now offline.`,
        )(subject, context),
}

/** Returns why a node's report that it has no quorum is expected or out of date, if it is. */
function explainMissingQuorum(model: ClusterModel, node: string): string | undefined {
  if (hasJustBooted(model, node)) return `${node} has just booted.`
  const { views, trustedNode = '' } = model.viewComparison
  const peerView = views[trustedNode]
  const leadMs = (views[node]?.ageMs ?? 0) - (peerView?.ageMs ?? 0)
  const hasRejoined = peerView?.visibleNodes.includes(node) === true && leadMs > SAME_POLL_MS
  return hasRejoined ? `${node} has rejoined the cluster, according to ${trustedNode}.` : undefined
}

function describeVisiblePeers(node: string, visibleNodes: readonly string[]): string {
  const others = visibleNodes.filter((peer) => peer !== node)
  return others.length === 0 ? 'It cannot see any other nodes' : `It sees only ${formatList(others)}`
}

function describeFenceRisk({ nodes }: ClusterModel, node: string): string {
  const isWatchdogActive = nodes.find(({ name }) => name === node)?.lrm?.watchdog === 'active'
  return isWatchdogActive
    ? 'HA is active on this node, so it will reset itself unless it regains quorum within a minute.'
    : 'If HA is active on this node, the node will reset itself.'
}

/** Reports whether a node is offline and not responding. A separate alert covers that case. */
function isOfflineAndUnreachable({ nodes, viewComparison }: ClusterModel, node: string): boolean {
  const standing = viewComparison.views[node]?.viewQuality
  return nodes.find(({ name }) => name === node)?.online !== true && standing !== 'no-quorum'
}

const quorumAtRiskAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'cluster',
  description: 'The cluster is missing votes and cannot lose another without losing quorum.',
  firstStep: 'Do not reboot another node until the missing votes are back.',
  forMs: 2 * MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} will lose quorum if one more vote is lost`,
  findProblems(context) {
    const { nodes } = context.model
    const margin = clusterWideMargin(context.model, context.evidence.qdeviceNode)
    // A single node, or a two-node cluster without a QDevice outside it, can never survive a node failure. The audit
    // reports such setups, so they do not trigger this alert.
    if (
      margin === undefined ||
      nodes.length < 2 ||
      margin.survivesFailures > 0 ||
      isCompleteTwoNodeCluster(margin, nodes) ||
      (context.evidence.qdeviceNode !== undefined && margin.missingVotes === 0)
    )
      return []
    const offlineNodes = nodes.filter(({ online }) => online === false)
    const votes = `it has ${margin.presentVotes} of ${margin.expectedVotes} votes and needs ${margin.neededVotes}`
    return [
      {
        subject: CLUSTER_SUBJECT,
        sentence: `Cluster ${context.model.cluster} will lose quorum if one more node fails: ${votes}.`,
        // Do not alert during planned reboots, because the operator already knows that votes are missing.
        suppressedBy:
          offlineNodes.length === 0
            ? plannedQdeviceOutageReason(context)
            : describePlannedDowntime(offlineNodes, context),
      },
    ]
  },
  isKnown: hasTrustedView,
  describeResolution: (_subject, { model, evidence }) =>
    (clusterWideMargin(model, evidence.qdeviceNode)?.survivesFailures ?? 0) > 0
      ? 'The cluster can survive a node failure again.'
      : 'All votes are present, but the cluster is too small to survive a node failure.',
}

function isCompleteTwoNodeCluster({ qdevice, missingVotes }: QuorumMargin, nodes: readonly NodeModel[]): boolean {
  return qdevice === 'none' && missingVotes === 0 && nodes.length === 2
}

function describePlannedDowntime(offlineNodes: readonly NodeModel[], context: ClusterContext): string | undefined {
  const reasons = offlineNodes.map((node) => plannedAbsenceReason(node, context))
  return reasons.every((reason) => reason !== undefined) ? reasons.join(' ') : undefined
}

const missingVotesAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'cluster',
  description:
    'Votes from offline nodes or the QDevice have been missing for 15 minutes. Nodes that are off on purpose are not reported.',
  firstStep: 'Bring the missing members back online, or remove them from the cluster.',
  forMs: 15 * MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} is missing quorum votes`,
  findProblems(context) {
    const { cluster, nodes } = context.model
    const margin = clusterWideMargin(context.model)
    if (margin === undefined || margin.missingVotes <= 0) return []
    const offlineNodes = nodes.filter(({ online }) => online === false)
    const missingVoters = [
      ...offlineNodes.map(({ name }) => name),
      ...(margin.qdevice === 'failed' ? ['the QDevice'] : []),
    ]
    const votersText = missingVoters.length === 0 ? '' : ` (${formatList(missingVoters)})`
    return [
      {
        subject: CLUSTER_SUBJECT,
        sentence: `Cluster ${cluster} is missing ${margin.missingVotes} of ${margin.expectedVotes} votes${votersText}.`,
        suppressedBy:
          offlineNodes.length === 0 || margin.qdevice === 'failed'
            ? undefined
            : describePlannedDowntime(offlineNodes, context),
      },
    ]
  },
  isKnown: hasTrustedView,
  describeResolution: () => 'All votes are present.',
}

export const quorum: Check = {
  name: 'quorum',
  title: 'Quorum',
  area: 'cluster',
  sections: ['status', 'votes'],
  alerts: { PveQuorumLost: quorumLostAlert, PveMarginZero: quorumAtRiskAlert, PveVotesMissing: missingVotesAlert },
  metrics: {
    proxmox_watchdog_cluster_quorate: {
      help: 'Whether the cluster has quorum; 0 if no responding node has quorum.',
      labels: [],
      samples: ({ model }) => {
        const isLost = Object.values(model.viewComparison.views).some(({ viewQuality }) => viewQuality === 'no-quorum')
        return buildMetricSamples([clusterWideMargin(model)], (margin) => [
          {},
          margin?.quorate ?? (isLost ? false : undefined),
        ])
      },
    },
    proxmox_watchdog_cluster_quorum_margin: {
      help: 'Number of additional nodes that can fail in the worst case without the cluster losing quorum.',
      labels: [],
      samples: ({ model, evidence }) =>
        buildMetricSamples([clusterWideMargin(model, evidence.qdeviceNode)], (margin) => [
          {},
          margin?.survivesFailures,
        ]),
    },
    proxmox_watchdog_cluster_votes_present: {
      help: 'Number of votes present in the cluster.',
      labels: [],
      samples: ({ model }) => buildMetricSamples([clusterWideMargin(model)], (margin) => [{}, margin?.presentVotes]),
    },
    proxmox_watchdog_cluster_votes_needed: {
      help: 'Number of votes needed for quorum.',
      labels: [],
      samples: ({ model }) => buildMetricSamples([clusterWideMargin(model)], (margin) => [{}, margin?.neededVotes]),
    },
    proxmox_watchdog_cluster_votes_expected: {
      help: 'Number of votes configured in the cluster.',
      labels: [],
      samples: ({ model }) => buildMetricSamples([clusterWideMargin(model)], (margin) => [{}, margin?.expectedVotes]),
    },
    proxmox_watchdog_cluster_losing_costs_quorum: {
      help: 'Whether the cluster would lose quorum if this node failed; absent if the node is offline.',
      labels: ['node'],
      samples: ({ model, evidence }) => {
        const margin =
          evidence.qdeviceNode === undefined ? model.margin : clusterWideMargin(model, evidence.qdeviceNode)
        return buildMetricSamples(model.nodes, ({ name }) => [{ node: name }, margin?.isQuorumCritical[name]])
      },
    },
  },
}
