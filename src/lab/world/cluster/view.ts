import type { World } from '../types.ts'
import { membersOf } from './membership.ts'
import { lrmStatuses, masterTimestampMs } from './picture.ts'
import { neededVotes, presentVotes } from './quorum.ts'
import type { Cluster, Guest, LrmView, Node, NodeState, ServiceView } from './types.ts'

/** pmxcfs discards the guest statuses that a node reported once they are older than this. */
export const GUEST_STATUS_TTL_MS = 300_000

export type GuestView = {
  readonly guest: Guest
  /** The guest's node according to the observing node, which may be out of date. */
  readonly node: string
  readonly status: 'running' | 'stopped' | 'unknown'
  /**
   * The time at which the guest's status was last received. This is the current time if the guest's node is still
   * reachable.
   */
  readonly asOfMs: number
}
export type HaView = {
  readonly services: readonly ServiceView[]
  readonly master: string | undefined
  readonly masterStampMs: number
  readonly nodeStates: Readonly<Record<string, NodeState>>
  readonly lrms: Readonly<Record<string, LrmView>>
}

/**
 * The cluster state as one running node sees it. If the node has no quorum, much of this data is out of date, and
 * nothing marks it as stale.
 */
export type NodeView = {
  readonly members: readonly string[]
  readonly quorate: boolean
  readonly presentVotes: number
  readonly neededVotes: number
  readonly guests: readonly GuestView[]
  readonly ha: HaView
}

export function clusterSeenBy(world: World, cluster: Cluster, node: Node): NodeView {
  return {
    members: membersOf(cluster, node).map(({ name }) => name),
    quorate: node.quorate,
    presentVotes: presentVotes(cluster, node),
    neededVotes: neededVotes(cluster),
    guests: cluster.guests.map((guest) => guestSeenBy(world, node, guest)),
    ha: haSeenBy(world, cluster, node),
  }
}

export function guestSeenBy(world: World, viewer: Node, guest: Guest): GuestView {
  const node = viewer.picture?.guestNodes[guest.id] ?? guest.node
  const peer = node === viewer.name ? undefined : viewer.peers[node]
  if (node === viewer.name || peer?.member === true) {
    // The guest may have moved to another node while the observing node was isolated.
    const runs = guest.running && guest.node === node
    return { guest, node, status: runs ? 'running' : 'stopped', asOfMs: world.nowMs }
  }
  const lostMs = peer?.lostMs ?? Number.NEGATIVE_INFINITY
  if (world.nowMs - lostMs > GUEST_STATUS_TTL_MS) return { guest, node, status: 'unknown', asOfMs: lostMs }
  return { guest, node, status: peer?.ranWhenLost.includes(guest.id) === true ? 'running' : 'stopped', asOfMs: lostMs }
}

export function haSeenBy(world: World, cluster: Cluster, viewer: Node): HaView {
  if (viewer.picture !== undefined) return viewer.picture
  const { services, master, nodeStates } = cluster.ha
  return {
    services,
    master,
    nodeStates,
    masterStampMs: masterTimestampMs(world, cluster),
    lrms: lrmStatuses(world, cluster),
  }
}

export function findCluster(world: World, name?: string): Cluster | undefined {
  return name === undefined ? world.clusters[0] : world.clusters.find((cluster) => cluster.name === name)
}

/** Returns the node that runs on a lab host, together with its cluster. */
export function findNode(world: World, host: string): { readonly cluster: Cluster; readonly node: Node } | undefined {
  for (const cluster of world.clusters) {
    const node = cluster.nodes.find(({ name }) => name === host)
    if (node !== undefined) return { cluster, node }
  }
  return undefined
}

/** Finds a guest by its VMID, by its name, or by an ID such as `qemu/100`. */
export function findGuest(
  world: World,
  guest: string,
): { readonly cluster: Cluster; readonly guest: Guest } | undefined {
  for (const cluster of world.clusters) {
    const found = cluster.guests.find((one) => one.id === guest || `${one.vmid}` === guest || one.name === guest)
    if (found !== undefined) return { cluster, guest: found }
  }
  return undefined
}
