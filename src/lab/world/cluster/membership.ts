import type { World } from '../types.ts'
import { appendJournal } from './journal.ts'
import { scheduleStepAt } from './touch.ts'
import type { Cluster, Node, Peer } from './types.ts'

/**
 * With corosync 3 and Proxmox's timings, an unresponsive node is dropped from the cluster after about 7 s, and rejoins
 * 3 s after it responds again.
 */
export const LEAVE_DELAY_MS = 7_000
export const JOIN_DELAY_MS = 3_000

/**
 * Reports whether corosync messages from `peer` reach `node`. This depends on the network of both hosts, and on whether
 * the link between them has been cut.
 */
export function receivesFrom(cluster: Cluster, node: Node, peer: Node): boolean {
  if (!node.running || !peer.running || node.host.netCut || peer.host.netCut) return false
  return !cluster.cutLinks.has(`${peer.name}>${node.name}`)
}

export function peerOf(node: Node, name: string): Peer {
  node.peers[name] ??= { heard: false, heardSinceMs: 0, member: false, lostMs: 0, ranWhenLost: [] }
  return node.peers[name]
}

/** Returns the cluster members from this node's point of view, ordered by node ID. A running node includes itself. */
export function membersOf(cluster: Cluster, node: Node): readonly Node[] {
  return cluster.nodes.filter((other) => (other === node ? node.running : node.peers[other.name]?.member === true))
}

/**
 * Updates each node's list of cluster members. If a link is cut in one direction, only the node that no longer receives
 * messages drops the other node. Real corosync behaves like this for a few seconds, and such disagreement is the harder
 * case for the watchdog's safety checks.
 */
export function updateMembership(world: World, cluster: Cluster): void {
  for (const node of cluster.nodes) {
    if (!node.running) continue
    const joined: Node[] = []
    const left: Node[] = []
    for (const peer of cluster.nodes) {
      if (peer === node) continue
      const flipped = updatePeer(world, cluster, node, peer)
      if (flipped) (peerOf(node, peer.name).member ? joined : left).push(peer)
    }
    if (joined.length + left.length > 0) logMembership(world, cluster, node, joined, left)
  }
}

function updatePeer(world: World, cluster: Cluster, node: Node, peer: Node): boolean {
  const known = peerOf(node, peer.name)
  const heard = receivesFrom(cluster, node, peer)
  if (heard !== known.heard) {
    known.heard = heard
    known.heardSinceMs = world.nowMs
  }
  if (heard === known.member) return false
  const goodbye = !heard && peer.leftCleanly && !peer.running
  const flipsMs = known.heardSinceMs + (heard ? JOIN_DELAY_MS : goodbye ? 0 : LEAVE_DELAY_MS)
  if (world.nowMs < flipsMs) {
    scheduleStepAt(world, cluster, flipsMs)
    return false
  }
  known.member = heard
  cluster.changed = true
  if (!heard) {
    known.lostMs = world.nowMs
    const onIt = cluster.guests.filter((guest) => guest.node === peer.name && guest.running)
    known.ranWhenLost = onIt.map(({ id }) => id)
  }
  return true
}

function logMembership(
  world: World,
  cluster: Cluster,
  node: Node,
  joined: readonly Node[],
  left: readonly Node[],
): void {
  const report = (text: string, atMs?: number) => appendJournal(world, cluster, node, 'corosync', text, atMs)
  const ids = (nodes: readonly Node[]) => nodes.map(({ id }) => id).join(' ')
  cluster.ring += 4
  for (const { id } of left) report(`  [KNET  ] link: host: ${id} link: 0 is down`, world.nowMs - 5_000)
  for (const { id } of left) report(`  [KNET  ] host: host: ${id} has no active links`, world.nowMs - 5_000)
  for (const { id } of joined) report(`  [KNET  ] rx: host: ${id} link: 0 is up`, world.nowMs - 1_000)
  if (left.length > 0) {
    const timedOut = 'token timed out (3650ms), waiting 4380ms for consensus.'
    report('  [TOTEM ] Token has not been received in 2737 ms', world.nowMs - 4_400)
    report(`  [TOTEM ] A processor failed, forming new configuration: ${timedOut}`, world.nowMs - 4_380)
  }
  const members = membersOf(cluster, node)
  report(`  [QUORUM] Sync members[${members.length}]: ${ids(members)}`)
  if (joined.length > 0) report(`  [QUORUM] Sync joined[${joined.length}]: ${ids(joined)}`)
  if (left.length > 0) report(`  [QUORUM] Sync left[${left.length}]: ${ids(left)}`)
  const moves = [
    ...(joined.length === 0 ? [] : [`joined: ${ids(joined)}`]),
    ...(left.length === 0 ? [] : [`left: ${ids(left)}`]),
  ]
  report(`  [TOTEM ] A new membership (${node.id}.${cluster.ring.toString(16)}) was formed. Members ${moves.join(' ')}`)
  const failed = left.filter(({ leftCleanly }) => !leftCleanly)
  if (failed.length > 0) report(`  [TOTEM ] Failed to receive the leave message. failed: ${ids(failed)}`)
}
