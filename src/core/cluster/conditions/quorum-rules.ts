import { list } from '../../phrase.ts'
import type { QuorumMargin } from '../../state/features/update-observation.ts'
import { clusterWideMargin } from '../margin.ts'
import type { ClusterModel, NodeModel } from '../model-types.ts'
import { QDEVICE_DAEMON_STOPPED } from '../qdevice.ts'
import { plannedAbsenceReason } from './node-rules.ts'
import { type ActiveCondition, hasTrustedView, nodeResolutionMessage, type Rule, type RuleContext } from './rule.ts'

const CLUSTER_SUBJECT = ''

/** Fires for the whole cluster if no node has quorum, and otherwise for each node without quorum. */
const quorumLostRule: Rule = {
  name: 'PveQuorumLost',
  holding({ model }) {
    const without = Object.values(model.agreement.views).filter(({ standing }) => standing === 'no-quorum')
    if (without.length === 0) return []
    if (!model.trusted) {
      const who = list(without.map(({ node }) => node))
      return [
        {
          subject: CLUSTER_SUBJECT,
          sentence: `Cluster ${model.cluster} has no quorum, according to ${who}. Nothing can be changed or started, and nodes with active HA reset themselves.`,
          suppressedBy: without.every(({ node }) => hasJustBooted(model, node))
            ? 'The nodes have just booted.'
            : undefined,
        },
      ]
    }
    return without.map(({ node, sees }) => ({
      subject: node,
      sentence: `${node} has lost quorum: ${describePeersSeen(node, sees)}. ${describeFenceRisk(model, node)}`,
      suppressedBy: hasJustBooted(model, node) ? `${node} has just booted.` : undefined,
    }))
  },
  isKnown: ({ model }, subject) =>
    subject === CLUSTER_SUBJECT
      ? model.trusted
      : model.agreement.views[subject]?.standing === 'fresh' ||
        (model.trusted && isOfflineAndUnreachable(model, subject)),
  over: (subject, context) =>
    subject === CLUSTER_SUBJECT
      ? 'The cluster has quorum again.'
      : nodeResolutionMessage(({ name, standing }) =>
          standing === 'fresh' ? `${name} has quorum again.` : `${name} is now offline.`,
        )(subject, context),
}

/** After a boot, the API of a node responds before corosync has found the other nodes. */
const JOIN_GRACE_S = 180

function hasJustBooted({ nodes }: ClusterModel, node: string): boolean {
  return (nodes.find(({ name }) => name === node)?.uptimeS ?? JOIN_GRACE_S) < JOIN_GRACE_S
}

function describePeersSeen(node: string, sees: readonly string[]): string {
  const others = sees.filter((each) => each !== node)
  return others.length === 0 ? 'it sees no other node' : `it sees only ${list(others)}`
}

function describeFenceRisk({ nodes }: ClusterModel, node: string): string {
  const active = nodes.find(({ name }) => name === node)?.lrm?.watchdog === 'active'
  return active
    ? 'HA is active on it: unless it regains quorum within a minute, its watchdog resets it.'
    : 'If HA is active on it, its watchdog resets it.'
}

/** Reports whether a node is offline and not responding. A separate alert covers that case. */
function isOfflineAndUnreachable({ nodes, agreement }: ClusterModel, node: string): boolean {
  const standing = agreement.views[node]?.standing
  return nodes.find(({ name }) => name === node)?.online !== true && standing !== 'no-quorum'
}

const zeroMarginRule: Rule = {
  name: 'PveMarginZero',
  holding(context) {
    const { nodes } = context.model
    const margin = clusterWideMargin(context.model)
    // A single node, or a two-node cluster without a QDevice, can never survive a node failure. The audit reports that
    // instead.
    if (
      margin === undefined ||
      nodes.length < 2 ||
      margin.survivesFailures > 0 ||
      isCompleteTwoNodeCluster(margin, nodes)
    )
      return []
    const away = nodes.filter(({ online }) => online === false)
    const votes = `it has ${margin.presentVotes} of ${margin.expectedVotes} votes and needs ${margin.neededVotes}`
    return [
      {
        subject: CLUSTER_SUBJECT,
        sentence: `Cluster ${context.model.cluster} loses quorum if one more node fails: ${votes}.`,
        // Do not alert during planned reboots, because the operator already knows that votes are missing.
        suppressedBy:
          away.length === 0 ? plannedQdeviceOutageReason(context) : reasonIfAllAbsencesPlanned(away, context),
      },
    ]
  },
  isKnown: hasTrustedView,
  over: (_subject, { model }) =>
    (clusterWideMargin(model)?.survivesFailures ?? 0) > 0
      ? 'The cluster can survive a node failure again.'
      : 'All votes are present, but the cluster is too small to survive a node failure.',
}

function isCompleteTwoNodeCluster({ qdevice, missingVotes }: QuorumMargin, nodes: readonly NodeModel[]): boolean {
  return qdevice === 'none' && missingVotes === 0 && nodes.length === 2
}

function reasonIfAllAbsencesPlanned(away: readonly NodeModel[], context: RuleContext): string | undefined {
  const reasons = away.map((node) => plannedAbsenceReason(node, context))
  return reasons.every((reason) => reason !== undefined) ? reasons.join(' ') : undefined
}

const qdeviceDownRule: Rule = {
  name: 'PveQDeviceDown',
  holding(context) {
    const { qdevice, trusted, margin } = context.model
    if (!trusted || qdevice?.fresh !== true || qdevice.value.state !== 'failed') return []
    const { host, words } = qdevice.value
    const effect =
      margin?.withQdevice === undefined
        ? 'Its vote is missing, but the cluster still has quorum.'
        : `Other nodes still count its votes, but ${qdevice.node} does not and would lose quorum before them.`
    return [
      {
        subject: CLUSTER_SUBJECT,
        sentence: `${qdevice.node} has no connection to the QDevice${host === undefined ? '' : ` at ${host}`}: ${withoutPollTime(words)}. ${effect}`,
        suppressedBy: plannedQdeviceOutageReason(context),
      },
    ]
  },
  isKnown: ({ model: { qdevice, trusted } }) => trusted && qdevice?.fresh === true && qdevice.value.state !== 'unknown',
  over: (_subject, { model }) =>
    model.qdevice?.value.state === 'none' ? 'The QDevice is no longer configured.' : 'The QDevice is connected again.',
}

/** A node stops corosync-qdevice early in its shutdown, and reconnects only some time after it boots. */
function plannedQdeviceOutageReason({ model, stops, clues }: RuleContext): string | undefined {
  if (model.qdevice?.value.state !== 'failed') return undefined
  const { node, value } = model.qdevice
  if (hasJustBooted(model, node)) return `${node} has just booted.`
  const isInHands = value.words === QDEVICE_DAEMON_STOPPED && clues.inHands?.includes(node) === true
  return stops[node] !== undefined || isInHands ? `${node} is shutting down or in maintenance.` : undefined
}

/** Strips the time of the last poll from the QDevice status, because it changes constantly. */
function withoutPollTime(words: string): string {
  return words.split(',')[0] ?? words
}

const votesMissingRule: Rule = {
  name: 'PveVotesMissing',
  holding({ model }) {
    const { cluster, nodes } = model
    const margin = clusterWideMargin(model)
    if (margin === undefined || margin.missingVotes <= 0) return []
    const away = nodes.filter(({ online }) => online === false).map(({ name }) => name)
    const whose = [...away, ...(margin.qdevice === 'failed' ? ['the QDevice'] : [])]
    const of = whose.length === 0 ? '' : ` (${list(whose)})`
    return [
      {
        subject: CLUSTER_SUBJECT,
        sentence: `Cluster ${cluster} is missing ${margin.missingVotes} of ${margin.expectedVotes} votes${of}.`,
      },
    ]
  },
  isKnown: hasTrustedView,
  over: () => 'All votes are present.',
}

const viewsDisagreeRule: Rule = {
  name: 'PveViewsDisagree',
  holding({ model }): ActiveCondition[] {
    const { agreement, nodes } = model
    if (agreement.differences.length === 0) return []
    const isJoining = agreement.splitBrain === undefined && nodes.some(({ name }) => hasJustBooted(model, name))
    const sentences = agreement.differences.slice(0, 5).map(({ sentence }) => sentence)
    return [
      {
        subject: CLUSTER_SUBJECT,
        sentence: [...(agreement.splitBrain === undefined ? [] : [agreement.splitBrain]), ...sentences].join(' '),
        suppressedBy: isJoining ? 'A node that has just booted is still joining the cluster.' : undefined,
      },
    ]
  },
  isKnown: ({ model }) => model.trusted,
  over: () => 'The nodes agree on the state of the cluster again.',
}

/** Reports whether any poll has succeeded or failed since startup. Nothing is known before that. */
function hasBeenPolled({ agreement, unreached }: ClusterModel): boolean {
  return Object.keys(agreement.views).length + Object.keys(unreached).length > 0
}

const staleViewRule: Rule = {
  name: 'PveViewStale',
  holding({ model, stops, clues }) {
    if (!hasBeenPolled(model)) return []
    const fresh = Object.values(model.agreement.views).some(
      ({ standing }) => standing === 'fresh' || standing === 'no-quorum',
    )
    if (!fresh) {
      return [
        {
          subject: CLUSTER_SUBJECT,
          sentence: `No node of cluster ${model.cluster} reports its status. Power cycles and other actions that depend on it are blocked.`,
        },
      ]
    }
    return model.nodes
      .filter((node) => node.online === true && isNotResponding(node, model))
      .map((node): ActiveCondition => {
        const onPurpose = stops[node.name] !== undefined || clues.inHands?.includes(node.name) === true
        return {
          subject: node.name,
          sentence: `${node.name} is online in cluster ${model.cluster}, but its API does not report its status${whyNotResponding(node, model)}`,
          suppressedBy: onPurpose ? `${node.name} is being shut down on purpose.` : undefined,
        }
      })
  },
  isKnown: ({ model }, subject) => (subject === CLUSTER_SUBJECT ? hasBeenPolled(model) : model.trusted),
  over(subject, context) {
    if (subject === CLUSTER_SUBJECT) return 'The cluster reports its status again.'
    return nodeResolutionMessage(({ name, online, standing }) => {
      if (standing === 'fresh' || standing === 'no-quorum') return `${name} reports its status again.`
      return online === true ? `${name} is no longer polled.` : `${name} is now offline.`
    })(subject, context)
  },
}

/** Reports whether a node has an endpoint that is not responding. Nodes without an endpoint are not polled. */
function isNotResponding(node: NodeModel, model: ClusterModel): boolean {
  if (node.standing === 'fresh' || node.standing === 'no-quorum') return false
  return node.asked || unreachableEndpointOf(node, model) !== undefined
}

function whyNotResponding(node: NodeModel, model: ClusterModel): string {
  const why = node.errors.status ?? model.unreached[unreachableEndpointOf(node, model) ?? '']
  return why === undefined ? '.' : `: ${why.sentence}`
}

/** Finds a node's endpoint by address, because an endpoint that never responded has no known node name. */
function unreachableEndpointOf({ name, ip }: NodeModel, { unreached }: ClusterModel): string | undefined {
  return Object.keys(unreached).find((endpoint) => {
    const host = /^(?:\w+:\/\/)?\[?([^\]/]+?)\]?(?::\d+)?(?:\/|$)/.exec(endpoint)?.[1]
    return host !== undefined && (host === ip || host === name)
  })
}

export const quorumRules: readonly Rule[] = [
  quorumLostRule,
  zeroMarginRule,
  qdeviceDownRule,
  votesMissingRule,
  viewsDisagreeRule,
  staleViewRule,
]
