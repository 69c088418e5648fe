import { viewsAgree } from '../../cluster/agreement.ts'
import { adviseStart, describeDeadApiService, findStatusError } from '../../cluster/daemons.ts'
import type { ClusterModel, NodeModel } from '../../cluster/model-types.ts'
import { formatClusterSuffix } from '../../format.ts'
import { type Check, type CheckAlert, type Finding, MINUTE, SECOND } from '../frame/check.ts'
import { buildMetricSamples, nodeResolutionMessage } from '../frame/subjects.ts'
import { hasJustBooted } from '../nodes/planned-downtime.ts'
import { isExplainedByToken, isRejectedEverywhere } from './api-access.ts'

const CLUSTER_SUBJECT = ''

const clusterViewMismatchAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'cluster',
  description: 'The nodes disagree about cluster membership, quorum or the corosync.conf version.',
  firstStep: 'Run `proxmox-watchdog cluster` to see what each node reports.',
  forMs: MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `The nodes of ${subjectName} disagree about its state`,
  findProblems({ model }): Finding[] {
    const { viewComparison, nodes } = model
    if (viewComparison.differences.length === 0) return []
    const isJoining =
      viewComparison.splitBrainMessage === undefined && nodes.some(({ name }) => hasJustBooted(model, name))
    // An isolated node disagrees with the rest of the cluster about every other member. Omit these membership
    // differences, and describe only the loss of quorum.
    const hasIsolatedNode = viewComparison.differences.some(({ kind }) => kind === 'quorum')
    const sentences = viewComparison.differences
      .filter(({ kind }) => !hasIsolatedNode || kind !== 'membership')
      .slice(0, 5)
      .map(({ sentence }) => sentence)
    return [
      {
        subject: CLUSTER_SUBJECT,
        sentence: [
          ...(viewComparison.splitBrainMessage === undefined ? [] : [viewComparison.splitBrainMessage]),
          ...sentences,
        ].join(' '),
        suppressedBy: isJoining ? 'A node that has just booted is still joining the cluster.' : undefined,
      },
    ]
  },
  isKnown: ({ model }) => model.trusted,
  describeResolution: () => 'The nodes agree on the state of the cluster again.',
}

/** Reports whether at least one poll of the cluster has finished since startup, successfully or not. */
function hasBeenPolled({ viewComparison, unreachableEndpointErrors }: ClusterModel): boolean {
  return Object.keys(viewComparison.views).length + Object.keys(unreachableEndpointErrors).length > 0
}

const staleViewAlert: CheckAlert = {
  severity: 'warning',
  subjectKind: 'node',
  description:
    'An online node is not reporting the cluster status, or no node is reporting it. Actions that depend on the status are blocked.',
  firstStep: 'Run `proxmox-watchdog proxmox check` to test the connection.',
  forMs: 3 * MINUTE,
  keepFiringMs: MINUTE,
  isExpectedInPowerFailure: true,
  summary: (subjectName) => `${subjectName} is not reporting its status`,
  findProblems({ model, presence, evidence }) {
    if (!hasBeenPolled(model)) return []
    const inCluster = formatClusterSuffix(model.cluster, evidence.onlyNode)
    const hasFreshView = Object.values(model.viewComparison.views).some(
      ({ viewQuality }) => viewQuality === 'fresh' || viewQuality === 'no-quorum',
    )
    if (!hasFreshView) {
      const { hosts = [], hostsExpectedAway = [], nodesExpectedDown = [] } = evidence
      const areAllAway =
        hosts.length > 0 &&
        hosts.every(({ name }) => hostsExpectedAway.includes(name)) &&
        model.nodes.every(({ name }) => nodesExpectedDown.includes(name))
      const tokenNote = isRejectedEverywhere(model) ? 'PveApiUnreadable reports that the token is rejected.' : undefined
      return [
        {
          subject: CLUSTER_SUBJECT,
          sentence: `No node${inCluster} is reporting its status. Power cycles and other actions that depend on that status are blocked.${describeDeadEndpoint(model)}`,
          suppressedBy: areAllAway ? 'All of its nodes are expected to be away.' : tokenNote,
        },
      ]
    }
    return model.nodes
      .filter((node) => node.online === true && isNotResponding(node, model))
      .map(
        (node): Finding => ({
          subject: node.name,
          sentence: `${node.name} is online${inCluster}, but is not reporting its status through the API${formatErrorSuffix(node, model)}`,
          suppressedBy: presence(node.name).reason,
        }),
      )
  },
  isKnown(context, subject) {
    if (subject === CLUSTER_SUBJECT) return hasBeenPolled(context.model)
    return context.model.trusted || isExplainedByToken(context, 'PveViewStale', subject)
  },
  describeResolution(subject, context) {
    if (subject === CLUSTER_SUBJECT)
      return `${context.evidence.onlyNode ?? `Cluster ${context.source}`} is reporting its status again.`
    return nodeResolutionMessage(({ name, online, viewQuality }) => {
      if (viewQuality === 'fresh' || viewQuality === 'no-quorum') return `${name} is reporting its status again.`
      return online === true ? `${name} is no longer polled.` : `${name} is now offline.`
    })(subject, context)
  },
}

/** Reports whether a node has an endpoint that is not responding. Nodes without an endpoint are not polled. */
function isNotResponding(node: NodeModel, model: ClusterModel): boolean {
  if (node.viewQuality === 'fresh' || node.viewQuality === 'no-quorum') return false
  return node.hasResponded || findStatusError(node, model) !== undefined
}

/** A node that has not responded since the watchdog started has no name yet, so PveServiceDown cannot report it. */
function describeDeadEndpoint({ unreachableEndpointErrors }: ClusterModel): string {
  for (const [endpoint, { deadService }] of Object.entries(unreachableEndpointErrors)) {
    if (deadService !== undefined)
      return ` ${describeDeadApiService(endpoint, deadService)} ${adviseStart(deadService)}`
  }
  return ''
}

function formatErrorSuffix(node: NodeModel, model: ClusterModel): string {
  const error = findStatusError(node, model)
  return error === undefined ? '.' : `: ${error.sentence}`
}

export const nodeViews: Check = {
  name: 'views',
  title: 'Agreement between nodes',
  area: 'cluster',
  sections: ['status'],
  alerts: { PveViewsDisagree: clusterViewMismatchAlert, PveViewStale: staleViewAlert },
  metrics: {
    proxmox_watchdog_cluster_views_agree: {
      help: 'Whether the recently polled nodes agree on membership and quorum; absent if fewer than two responded.',
      labels: [],
      samples: ({ model }) => buildMetricSamples([viewsAgree(model.viewComparison)], (agree) => [{}, agree]),
    },
    proxmox_watchdog_cluster_view_age_seconds: {
      help: 'Time since the cluster status was last read from the node; absent if it was never read.',
      labels: ['node'],
      samples: ({ model }) =>
        buildMetricSamples(model.nodes, ({ name, viewAgeMs }) => [{ node: name }, viewAgeMs && viewAgeMs / SECOND]),
    },
  },
}
