import type { World } from '../types.ts'
import { appendJournal } from './journal.ts'
import { scheduleStepAt } from './schedule.ts'
import type { Cluster, Node, Peer } from './types.ts'

/**
 * Corosync drops an unresponsive node from the cluster after about 7 s. The node rejoins 3 s after it responds again.
 * These delays apply to corosync 3 with Proxmox's settings.
 */
export const LEAVE_DELAY_MS = 7_000
export const JOIN_DELAY_MS = 3_000

/**
 * Reports whether corosync messages from `peer` reach `node`. This depends on the network of both hosts, and on whether
 * the link between them has been cut.
 */
export function canReceiveMessages(cluster: Cluster, node: Node, peer: Node): boolean {
  if (!node.running || !peer.running || node.host.isNetworkDown || peer.host.isNetworkDown) return false
  return !cluster.blockedLinks.has(`${peer.name}>${node.name}`)
}

export function getOrCreatePeer(node: Node, name: string): Peer {
  node.peers[name] ??= {
    heard: false,
    reachabilityChangedAtMs: 0,
    member: false,
    leftClusterAtMs: 0,
    lastRunningGuestIds: [],
  }
  return node.peers[name]
}

/** Returns the cluster members from this node's point of view, ordered by node ID. A running node includes itself. */
export function listVisibleMembers(cluster: Cluster, node: Node): readonly Node[] {
  return cluster.nodes.filter((other) => (other === node ? node.running : node.peers[other.name]?.member === true))
}

/**
 * Updates each node's list of cluster members.
 *
 * A one-way link failure makes the lists inconsistent. If A stops receiving messages from B, A drops B, but B keeps A.
 * Real corosync resolves this within a few seconds. The lab does not, because that is a harder test of the watchdog's
 * safety guards.
 */
export function updateMembership(world: World, cluster: Cluster): void {
  for (const node of cluster.nodes) {
    if (!node.running) continue
    const joinedNodes: Node[] = []
    const leftNodes: Node[] = []
    for (const peer of cluster.nodes) {
      if (peer === node) continue
      const hasChanged = updatePeer(world, cluster, node, peer)
      if (hasChanged) (getOrCreatePeer(node, peer.name).member ? joinedNodes : leftNodes).push(peer)
    }
    if (joinedNodes.length + leftNodes.length > 0) logMembership(world, cluster, node, joinedNodes, leftNodes)
  }
}

function updatePeer(world: World, cluster: Cluster, node: Node, peer: Node): boolean {
  const peerState = getOrCreatePeer(node, peer.name)
  const heard = canReceiveMessages(cluster, node, peer)
  if (heard !== peerState.heard) {
    peerState.heard = heard
    peerState.reachabilityChangedAtMs = world.nowMs
  }
  if (heard === peerState.member) return false
  const hasLeftCleanly = !heard && peer.leftCleanly && !peer.running
  const changeAtMs = peerState.reachabilityChangedAtMs + (heard ? JOIN_DELAY_MS : hasLeftCleanly ? 0 : LEAVE_DELAY_MS)
  if (world.nowMs < changeAtMs) {
    scheduleStepAt(world, cluster, changeAtMs)
    return false
  }
  peerState.member = heard
  cluster.changed = true
  if (!heard) {
    peerState.leftClusterAtMs = world.nowMs
    const runningGuests = cluster.guests.filter((guest) => guest.node === peer.name && guest.running)
    peerState.lastRunningGuestIds = runningGuests.map(({ id }) => id)
  }
  return true
}

function logMembership(
  world: World,
  cluster: Cluster,
  node: Node,
  joinedNodes: readonly Node[],
  leftNodes: readonly Node[],
): void {
  const log = (text: string, atMs?: number) => appendJournal(world, cluster, node, 'corosync', text, atMs)
  const formatIds = (nodes: readonly Node[]) => nodes.map(({ id }) => id).join(' ')
  cluster.ringSequence += 4
  for (const { id } of leftNodes) log(`  [KNET  ] link: host: ${id} link: 0 is down`, world.nowMs - 5_000)
  for (const { id } of leftNodes) log(`  [KNET  ] host: host: ${id} has no active links`, world.nowMs - 5_000)
  for (const { id } of joinedNodes) log(`  [KNET  ] rx: host: ${id} link: 0 is up`, world.nowMs - 1_000)
  if (leftNodes.length > 0) {
    const timeoutMessage = 'token timed out (3650ms), waiting 4380ms for consensus.'
    log('  [TOTEM ] Token has not been received in 2737 ms', world.nowMs - 4_400)
    log(`  [TOTEM ] A processor failed, forming new configuration: ${timeoutMessage}`, world.nowMs - 4_380)
  }
  const members = listVisibleMembers(cluster, node)
  log(`  [QUORUM] Sync members[${members.length}]: ${formatIds(members)}`)
  if (joinedNodes.length > 0) log(`  [QUORUM] Sync joined[${joinedNodes.length}]: ${formatIds(joinedNodes)}`)
  if (leftNodes.length > 0) log(`  [QUORUM] Sync left[${leftNodes.length}]: ${formatIds(leftNodes)}`)
  const changes = [
    ...(joinedNodes.length === 0 ? [] : [`joined: ${formatIds(joinedNodes)}`]),
    ...(leftNodes.length === 0 ? [] : [`left: ${formatIds(leftNodes)}`]),
  ]
  log(
    `  [TOTEM ] A new membership (${node.id}.${cluster.ringSequence.toString(16)}) was formed. Members ${changes.join(' ')}`,
  )
  const failedNodes = leftNodes.filter(({ leftCleanly }) => !leftCleanly)
  if (failedNodes.length > 0) log(`  [TOTEM ] Failed to receive the leave message. failed: ${formatIds(failedNodes)}`)
}
