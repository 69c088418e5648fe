import type { World } from '../types.ts'
import { listVisibleMembers } from './membership.ts'
import { findStaleReport, STATUS_TTL_MS } from './pvestatd.ts'
import { countPresentVotes, quorumThreshold } from './quorum.ts'
import { getLrmStatuses, masterTimestampMs } from './snapshot.ts'
import type { Cluster, Guest, LrmView, Node, NodeState, ServiceView, StatusReport } from './types.ts'

export type GuestView = {
  readonly guest: Guest
  /** The node that hosts the guest, as seen by the viewing node. The value may be out of date. */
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
  readonly masterTimestampMs: number
  readonly nodeStates: Readonly<Record<string, NodeState>>
  readonly lrms: Readonly<Record<string, LrmView>>
}

/**
 * The cluster state as one running node sees it. If the node has no quorum, much of this data is out of date. No field
 * indicates which values are stale.
 */
export type NodeView = {
  readonly members: readonly string[]
  readonly quorate: boolean
  readonly presentVotes: number
  readonly neededVotes: number
  readonly guests: readonly GuestView[]
  readonly ha: HaView
}

export function buildNodeView(world: World, cluster: Cluster, node: Node): NodeView {
  return {
    members: listVisibleMembers(cluster, node).map(({ name }) => name),
    quorate: node.quorate,
    presentVotes: countPresentVotes(cluster, node),
    neededVotes: quorumThreshold(cluster),
    guests: cluster.guests.map((guest) => buildGuestView(world, node, guest)),
    ha: buildHaView(world, cluster, node),
  }
}

export function buildGuestView(world: World, viewer: Node, guest: Guest): GuestView {
  const node = viewer.frozenSnapshot?.guestNodes[guest.id] ?? guest.node
  const peer = node === viewer.name ? undefined : viewer.peers[node]
  if (node === viewer.name || peer?.member === true) {
    // The guest may have moved to another node while `viewer` was isolated from the cluster.
    const isRunning = guest.running && guest.node === node
    return { guest, node, status: isRunning ? 'running' : 'stopped', asOfMs: world.nowMs }
  }
  const lostMs = peer?.leftClusterAtMs ?? Number.NEGATIVE_INFINITY
  if (world.nowMs - lostMs > STATUS_TTL_MS) return { guest, node, status: 'unknown', asOfMs: lostMs }
  return {
    guest,
    node,
    status: peer?.lastRunningGuestIds.includes(guest.id) === true ? 'running' : 'stopped',
    asOfMs: lostMs,
  }
}

/**
 * Returns a guest as `/cluster/resources` shows it. After a crash of the node or its pvestatd, that is the last report,
 * until the report expires or a new one arrives.
 */
export function buildReportedGuestView(world: World, cluster: Cluster, viewer: Node, guest: Guest): GuestView {
  const view = buildGuestView(world, viewer, guest)
  if (guest.hasNoStatus) return { ...view, status: 'unknown' }
  const node = cluster.nodes.find(({ name }) => name === view.node)
  const stale = findStaleReport(world, node)
  if (stale !== undefined) return stale === 'expired' ? { ...view, status: 'unknown' } : repeatReport(view, stale)
  if (view.status !== 'stopped') return view
  const { lastReport, running, firstReportAtMs = 0 } = node ?? {}
  const sinceMs = lastReport?.guests.get(guest.id)
  if (lastReport === undefined || sinceMs === undefined || (running && world.nowMs >= firstReportAtMs)) return view
  if (world.nowMs - lastReport.atMs > STATUS_TTL_MS) return { ...view, status: 'unknown' }
  return { ...view, guest: { ...guest, sinceMs, system: undefined }, status: 'running', asOfMs: lastReport.atMs }
}

/** Tags and locks stay current, because they come from the guest's configuration. */
function repeatReport(view: GuestView, { guests, atMs }: StatusReport): GuestView {
  const { id, tags, lock } = view.guest
  const reported = guests.get(id)
  if (reported === undefined) return { ...view, status: 'unknown' }
  return { ...view, guest: { ...reported, tags, lock }, status: reported.running ? 'running' : 'stopped', asOfMs: atMs }
}

export function buildHaView(world: World, cluster: Cluster, viewer: Node): HaView {
  if (viewer.frozenSnapshot !== undefined) return viewer.frozenSnapshot
  const { services, master, nodeStates } = cluster.ha
  return {
    services,
    master,
    nodeStates,
    masterTimestampMs: masterTimestampMs(world, cluster),
    lrms: getLrmStatuses(world, cluster),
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
    const found = cluster.guests.find(
      (candidate) => candidate.id === guest || `${candidate.vmid}` === guest || candidate.name === guest,
    )
    if (found !== undefined) return { cluster, guest: found }
  }
  return undefined
}
