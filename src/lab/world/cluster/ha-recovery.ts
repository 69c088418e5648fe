import type { World } from '../types.ts'
import { findLocalBindMount } from './guest-options.ts'
import { appendJournal } from './journal.ts'
import { isStorageEnabled } from './storage.ts'
import type { Cluster, Guest, Node, Service } from './types.ts'

// This file follows PVE/HA/Manager.pm and PVE/HA/Rules of pve-ha-manager 5.2.0, with the basic scheduler. HA chooses a
// node based only on the rules and the number of guests per node. It does not check in advance whether the guest can
// start there.

/**
 * Returns the VMIDs of all guests that must run on the same node as `vmid`, including `vmid` itself. Positive affinity
 * rules are followed transitively.
 */
function findAffinityGroup({ haRules }: Cluster, vmid: number): Set<number> {
  const found = new Set([vmid])
  for (const member of found) {
    for (const { affinity, vmids, nodes } of haRules) {
      if (nodes === undefined && affinity === 'positive' && vmids.includes(member))
        for (const other of vmids) found.add(other)
    }
  }
  return found
}

/** Returns the priority of a node for the given guests, or undefined if a strict rule excludes the node. */
function getNodePriority(cluster: Cluster, vmids: ReadonlySet<number>, node: string): number | undefined {
  const rule = cluster.haRules.find(
    (candidate) => candidate.nodes !== undefined && candidate.vmids.some((vmid) => vmids.has(vmid)),
  )
  if (rule === undefined) return 0
  const priority = rule.nodes?.[node]
  const isWanted = (priority === undefined) === (rule.affinity === 'negative')
  return isWanted ? (priority ?? 0) : rule.strict === true ? undefined : -1
}

/** Reports whether the strict rules let a guest run on a node. */
export function isAllowedByRules(cluster: Cluster, { vmid }: Guest, node: string): boolean {
  return getNodePriority(cluster, findAffinityGroup(cluster, vmid), node) !== undefined
}

function findActiveServiceNode({ ha }: Cluster, guest: Guest): string | undefined {
  const service = ha.services.find((candidate) => candidate.guest === guest.id)
  return service === undefined || ['stopped', 'disabled', 'ignored'].includes(service.state) ? undefined : service.node
}

function computeNodeScore(cluster: Cluster, { name }: Node): number {
  const isManaged = ({ id }: Guest) =>
    cluster.ha.services.some((candidate) => candidate.guest === id && candidate.state !== 'ignored')
  // Since pve-ha-manager 5.1.2, a node's score also includes running guests that HA does not manage. The lab uses
  // `disarmsHa` as an approximate version check, because disarming was added in 5.1.3.
  const isCounted = (guest: Guest) =>
    isManaged(guest)
      ? findActiveServiceNode(cluster, guest) === name
      : cluster.disarmsHa && guest.running && guest.node === name
  return cluster.guests.filter(isCounted).length
}

/** Chooses the node on which to recover a guest. `tried` lists the nodes on which the guest has failed to start. */
export function selectRecoveryNode(cluster: Cluster, guest: Guest, tried: readonly string[] = []): Node | undefined {
  const affinityGroup = findAffinityGroup(cluster, guest.vmid)
  let bestPriority = Number.NEGATIVE_INFINITY
  let nodes: Node[] = []
  for (const node of cluster.nodes) {
    const isOnline = node.running && node.quorate && cluster.ha.nodeStates[node.name] === 'online'
    const priority = getNodePriority(cluster, affinityGroup, node.name)
    if (
      !isOnline ||
      node.watchdogMuxStopped ||
      node.stopping !== undefined ||
      priority === undefined ||
      priority < bestPriority
    )
      continue
    nodes = priority > bestPriority ? [node] : [...nodes, node]
    bestPriority = priority
  }
  const antiAffinityVmids = cluster.haRules
    .filter(({ nodes }) => nodes === undefined)
    .filter(({ affinity, vmids }) => affinity === 'negative' && vmids.some((vmid) => affinityGroup.has(vmid)))
    .flatMap(({ vmids }) => vmids.filter((vmid) => !affinityGroup.has(vmid)))
    .flatMap((vmid) => [...findAffinityGroup(cluster, vmid)])
  const countGuests = (node: Node, matches: (vmid: number) => boolean) =>
    cluster.guests.filter(
      (other) => other !== guest && matches(other.vmid) && findActiveServiceNode(cluster, other) === node.name,
    ).length
  const countGroupMembers = (node: Node) => countGuests(node, (vmid) => affinityGroup.has(vmid))
  return nodes
    .filter((node) => !tried.includes(node.name) && countGuests(node, (vmid) => antiAffinityVmids.includes(vmid)) === 0)
    .sort(
      (a, b) =>
        countGroupMembers(b) - countGroupMembers(a) ||
        computeNodeScore(cluster, a) - computeNodeScore(cluster, b) ||
        (a.name < b.name ? -1 : 1),
    )[0]
}

const LOCKS_REMOVED_IN_RECOVERY = [
  'backup',
  'mounted',
  'migrate',
  'clone',
  'rollback',
  'snapshot',
  'snapshot-delete',
  'suspending',
  'suspended',
]

/**
 * Moves a guest's configuration from its fenced node to `target`. A local disk stays on the old node unless it is
 * replicated to `target`.
 */
export function moveFencedGuest(cluster: Cluster, service: Service, guest: Guest, target: Node): void {
  const storage = cluster.storages.find(({ name }) => name === guest.storage)
  const job = cluster.replications.find((candidate) => candidate.guest === guest.id && candidate.target === target.name)
  if (job !== undefined && storage?.type === 'zfspool') Object.assign(job, { target: guest.node })
  else if (storage?.shared !== true) guest.diskNode ??= guest.node
  if (LOCKS_REMOVED_IN_RECOVERY.includes(guest.lock ?? '')) guest.lock = undefined
  guest.deviceNode ??= guest.node
  Object.assign(guest, { node: target.name, running: false, startsAtMs: undefined, startTask: undefined })
  Object.assign(service, { node: target.name, target: undefined, failedNodes: [] })
}

/** Returns the start error if the node lacks something that the guest needs, or undefined if nothing is missing. */
export function findMissingResourceError(cluster: Cluster, node: Node, guest: Guest): string | undefined {
  const storage = cluster.storages.find(({ name }) => name === guest.storage)
  if ((guest.diskNode ?? node.name) !== node.name)
    return `volume '${guest.storage}:vm-${guest.vmid}-disk-0' does not exist`
  if (storage?.type === 'rbd' && cluster.cephFlags !== undefined && !isCephWritable(cluster))
    return 'start failed: got timeout'
  if (guest.hasPassthrough && (guest.deviceNode ?? node.name) !== node.name) {
    return guest.type === 'qemu' ? `no PCI device found for '0000:01:00'` : `directory '/srv/media' does not exist`
  }
  if (!hasRequiredDeviceMapping(cluster, node, guest)) return `PCI device mapping not found for '${guest.mapping}'`
  if (guest.type === 'qemu' && guest.memoryBytes > node.memoryBytes) return 'QEMU exited with code 1'
  return node.bridges.includes(guest.bridge) ? undefined : `bridge '${guest.bridge}' does not exist`
}

function hasRequiredDeviceMapping({ mappings }: Cluster, node: Node, { mapping }: Guest): boolean {
  return mapping === undefined || mappings[mapping]?.includes(node.name) === true
}

/**
 * Reports whether a stopped guest can be migrated from `source` to `target`. For example, it cannot if its local disk
 * was left behind on a fenced node.
 */
function canRelocate(cluster: Cluster, guest: Guest, source: Node, target: Node): boolean {
  const storage = cluster.storages.find(({ name }) => name === guest.storage)
  if (guest.diskNode !== undefined || !hasRequiredDeviceMapping(cluster, target, guest)) return false
  if (findLocalBindMount(guest) !== undefined) return false
  const isUsable = ({ name }: Node) =>
    storage === undefined ||
    (isStorageEnabled(storage, name) && (storage.shared || storage.unmountedAtMsByNode?.[name] === undefined))
  return isUsable(source) && isUsable(target)
}

/**
 * Handles an HA service that failed to start. If the service was recovered from a fenced node, HA tries up to
 * `max_relocate` other nodes. If the guest cannot be migrated, HA retries on the current node.
 *
 * For simplicity, a start failure outside of a recovery puts the service in the error state immediately. In Proxmox,
 * such a service usually ends up in that state too.
 */
export function handleFailedStart(world: World, cluster: Cluster, service: Service, guest: Guest, node: Node): void {
  service.failedNodes?.push(node.name)
  const { failedNodes } = service
  if (failedNodes === undefined || failedNodes.length > (guest.maxRelocate ?? 1)) {
    Object.assign(service, { state: 'error', failedNodes: undefined })
    return
  }
  const target = selectRecoveryNode(cluster, guest, failedNodes)
  if (target === undefined || !canRelocate(cluster, guest, node, target)) return
  appendJournal(world, cluster, node, 'pve-ha-lrm', `relocate service '${service.sid}' to node '${target.name}'`)
  guest.node = target.name
  service.node = target.name
}

/**
 * Returns the nodes that run a Ceph monitor. In the lab, the first three nodes run a monitor, and every node runs an
 * OSD.
 */
export const getCephMonitorNodes = ({ nodes }: Cluster) => nodes.slice(0, 3)

/**
 * Reports whether Ceph accepts writes. The monitors must have quorum, and every placement group must have at least
 * `minSize` replicas online.
 */
export function isCephWritable(cluster: Cluster): boolean {
  const { nodes, cephPool } = cluster
  const countRunning = (members: readonly Node[]) => members.filter(({ running }) => running).length
  const monitors = getCephMonitorNodes(cluster)
  // Assume that every possible combination of nodes stores at least one placement group.
  const groups = listCombinations(nodes, Math.min(cephPool.size, nodes.length))
  return (
    countRunning(monitors) > monitors.length / 2 && groups.every((group) => countRunning(group) >= cephPool.minSize)
  )
}

function listCombinations(nodes: readonly Node[], size: number): Node[][] {
  if (size === 0) return [[]]
  return nodes.flatMap((node, index) =>
    listCombinations(nodes.slice(index + 1), size - 1).map((rest) => [node, ...rest]),
  )
}
