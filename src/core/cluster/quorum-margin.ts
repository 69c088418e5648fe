import type { QDevice, QuorumMargin } from '../state/features/update-observation.ts'
import type { ClusterStatus, NodeVotes } from './types.ts'

/**
 * Returns the quorum margin (spare votes) to show in alerts, metrics and the user interface. If some nodes have lost
 * their QDevice connection, returns the margin of the nodes that are still connected. `qdeviceNode` is the node that
 * runs the QDevice, itself or in a guest. Its failure takes the QDevice's votes along.
 */
export function clusterWideMargin(
  model: { readonly margin?: QuorumMargin; readonly votes?: readonly NodeVotes[] },
  qdeviceNode?: string,
): QuorumMargin | undefined {
  const margin = model.margin?.withQdevice ?? model.margin
  if (margin?.qdevice !== 'connected' || qdeviceNode === undefined) return margin
  const spareVotes = margin.presentVotes - margin.neededVotes
  const onlineVotes = Object.keys(margin.isQuorumCritical).map((node) => {
    const ownVotes = model.votes?.find((entry) => entry.node === node)?.votes ?? 1
    return [node, ownVotes + (node === qdeviceNode ? margin.qdeviceVotes : 0)] as const
  })
  const survivesFailures = countSurvivableFailures(
    onlineVotes.map(([, votes]) => votes),
    spareVotes,
  )
  return {
    ...margin,
    survivesFailures: Math.min(margin.survivesFailures, survivesFailures),
    isQuorumCritical: Object.fromEntries(onlineVotes.map(([node, votes]) => [node, votes > spareVotes])),
  }
}

/**
 * Computes the quorum margin, given that `connectedCount` nodes are connected to the QDevice. Each node runs its own
 * QDevice daemon, so some nodes can lose the connection while others keep it.
 */
export function computeMarginWithPartialQdevice(
  status: ClusterStatus,
  votes: readonly NodeVotes[] | undefined,
  qdevice: QDevice | undefined,
  connectedCount: number,
): QuorumMargin {
  const margin = computeQuorumMargin(status, votes, qdevice)
  // The QDevice's votes are counted only if at least two nodes are connected to it. With a single connected node, one
  // failure would remove both that node's votes and the QDevice's votes.
  if (qdevice?.state !== 'failed' || connectedCount < 2) return margin
  const connectedMargin = computeQuorumMargin(status, votes, { ...qdevice, state: 'connected' })
  const survivesFailures = Math.max(
    margin.survivesFailures,
    Math.min(connectedMargin.survivesFailures, connectedCount - 1),
  )
  return { ...margin, withQdevice: { ...connectedMargin, survivesFailures } }
}

/**
 * Computes the quorum margin. `votes` comes from corosync.conf; if it is undefined, each member is assumed to have one
 * vote, which is the Proxmox default. Losing the QDevice reduces the margin even if the cluster still has quorum.
 */
export function computeQuorumMargin(
  status: ClusterStatus,
  votes: readonly NodeVotes[] | undefined,
  qdevice: QDevice | undefined,
): QuorumMargin {
  const names = new Set([...status.members.map(({ name }) => name), ...(votes ?? []).map(({ node }) => node)])
  const {
    votesOf,
    qdeviceVotes,
    expectedVotes: expected,
    neededVotes,
  } = computeExpectedVotes([...names], votes ?? [], qdevice)
  // A node that is in corosync.conf but not in the reported member list is treated as offline.
  const isOnline = (node: string) => status.members.some(({ name, online }) => name === node && online)
  const nodes = [...names].map((name) => ({ name, online: isOnline(name), votes: votesOf(name) }))
  const state = qdevice?.state ?? 'none'
  const online = nodes.filter((node) => node.online)
  const presentVotes = sum(online.map((node) => node.votes)) + (state === 'connected' ? qdeviceVotes : 0)
  return {
    quorate: status.quorate,
    expectedVotes: expected,
    neededVotes,
    presentVotes,
    survivesFailures: countSurvivableFailures(
      online.map((node) => node.votes),
      presentVotes - neededVotes,
    ),
    qdevice: state,
    qdeviceVotes,
    missingVotes: expected - presentVotes,
    isQuorumCritical: Object.fromEntries(online.map((node) => [node.name, presentVotes - node.votes < neededVotes])),
  }
}

/** Returns the votes that corosync expects, regardless of which nodes are online. */
export function computeExpectedVotes(
  nodes: readonly string[],
  votes: readonly NodeVotes[],
  qdevice: QDevice | undefined,
) {
  const votesByNode = new Map(votes.map((entry) => [entry.node, entry.votes]))
  const votesOf = (node: string) => votesByNode.get(node) ?? 1
  const hasQdevice = qdevice !== undefined && qdevice.state !== 'none'
  const qdeviceVotes = hasQdevice ? countQdeviceVotes(qdevice.algorithm, nodes.length) : 0
  const expected = sum(nodes.map(votesOf)) + qdeviceVotes
  return { votesOf, qdeviceVotes, expectedVotes: expected, neededVotes: Math.floor(expected / 2) + 1 }
}

/** According to corosync-qdevice(8), `ffsplit` provides one vote, and `lms` one fewer than the number of nodes. */
function countQdeviceVotes(algorithm: string | undefined, nodeCount: number): number {
  return /^lms$/i.test(algorithm ?? '') ? Math.max(1, nodeCount - 1) : 1
}

/**
 * Returns how many node failures the cluster survives in the worst case, where the nodes with the most votes fail
 * first.
 */
function countSurvivableFailures(votes: readonly number[], spareVotes: number): number {
  let remainingVotes = spareVotes
  let count = 0
  for (const nodeVotes of votes.toSorted((a, b) => b - a)) {
    if (nodeVotes > remainingVotes) break
    remainingVotes -= nodeVotes
    count += 1
  }
  return count
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, value) => total + value, 0)
}
