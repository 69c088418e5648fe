import { fnvHash } from '../../world/cluster/journal.ts'
import { memoryUsedBytes } from '../../world/cluster/memory.ts'
import { findStaleReport } from '../../world/cluster/pvestatd.ts'
import { canReachQdevice } from '../../world/cluster/quorum.ts'
import { buildNodeView, type ClusterNode, findNode } from '../../world/index.ts'
import { type ApiCall, isVersion9, type RouteHandler } from './api-call.ts'

const VERSIONS = {
  '7.4': { version: '7.4-17', release: '7.4', repoid: '513c62be' },
  '8.4': { version: '8.4.14', release: '8.4', repoid: 'b502d23c55afcba1' },
  '9.1': { version: '9.1.9', release: '9.1', repoid: 'e2ab4ba5d1e7d6c1' },
  '9.2': { version: '9.2.11', release: '9.2', repoid: '14a22df3deadbeef' },
} as const

export const getVersion: RouteHandler = ({ version: release }) => VERSIONS[release]

export function managerVersion({ version: release }: ApiCall): string {
  const { version: fullVersion, repoid } = VERSIONS[release]
  return `pve-manager/${fullVersion}/${repoid}`
}

/**
 * Handles `GET /cluster/status`. As in Proxmox, the response contains no vote counts. It therefore does not reveal a
 * QDevice failure while the cluster still has quorum.
 */
export const getClusterStatus: RouteHandler = ({ world, cluster, node, faults }) => {
  const { members, quorate } = buildNodeView(world, cluster, node)
  const name = faults.reportedClusterName ?? cluster.corosyncName
  const row = {
    type: 'cluster',
    id: 'cluster',
    name,
    version: 4,
    nodes: cluster.nodes.length,
    quorate: toFlag(quorate),
  }
  const nodes = cluster.nodes.map((clusterNode) => ({
    type: 'node',
    id: `node/${clusterNode.name}`,
    name: clusterNode.name,
    nodeid: clusterNode.id,
    ip: clusterNode.address,
    online: toFlag(members.includes(clusterNode.name) && !clusterNode.health.stoppedServices.has('pve-cluster')),
    local: toFlag(clusterNode === node),
    level: '',
  }))
  return cluster.standalone ? nodes.map((nodeEntry) => ({ ...nodeEntry, nodeid: 0 })) : [row, ...nodes]
}

/** This route returns numbers as strings, because Proxmox copies them verbatim from corosync.conf. */
export const listCorosyncNodes: RouteHandler = ({ cluster }) => {
  if (cluster.standalone) return []
  return cluster.nodes.map(({ name, id, votes, address }) => {
    return { node: name, name, nodeid: `${id}`, quorum_votes: `${votes}`, ring0_addr: address }
  })
}

export const getQdeviceStatus: RouteHandler = ({ world, cluster, node, wallClock }) => {
  const { qdevice } = cluster
  // Proxmox queries the node's local QDevice daemon. If the daemon is stopped, the response is empty, just as it is
  // without a QDevice.
  if (qdevice === undefined || node.qdeviceStopped) return {}
  const connected = canReachQdevice(cluster, node)
  const lastPollTime = new Date(wallClock.toUnixMs(world.nowMs - 4_000)).toISOString().slice(0, 19)
  return {
    Algorithm: qdevice.algorithm === 'lms' ? 'LMS' : 'Fifty-Fifty split',
    Model: 'Net',
    'QNetd host': `${qdevice.host}:5403`,
    'Tie-breaker': 'Node with lowest node ID',
    ...(connected ? { 'Last poll call': `${lastPollTime} (cast vote)` } : {}),
    State: connected ? 'Connected' : 'Connect failed',
  }
}

export const getClusterOptions: RouteHandler = ({ cluster, tokenPolicy }) => {
  const tags = [...new Set(cluster.guests.flatMap((guest) => guest.tags))].toSorted()
  return {
    keyboard: 'en-us',
    mac_prefix: 'BC:24:11',
    description: '',
    'allowed-tags': tags,
    ...(tokenPolicy && { 'token-policy': tokenPolicy }),
  }
}

/** Lists the nodes. Uptime and load are omitted for a node that is not currently a cluster member. */
export const listNodes: RouteHandler = (call) => {
  return call.cluster.nodes.map((node) => {
    const { hastate: _ha, 'cgroup-mode': _mode, ...row } = buildNodeRow(call, node.name)
    return { ...row, ssl_fingerprint: fakeFingerprint(node.name) }
  })
}

function fakeFingerprint(name: string): string {
  const bytes = Array.from({ length: 32 }, (_, index) => fnvHash(`${name}/${index}`) % 256)
  return bytes.map((byte) => byte.toString(16).toUpperCase().padStart(2, '0')).join(':')
}

/** Returns a node's entry in `/cluster/resources`. */
export function buildNodeRow(call: ApiCall, name: string): Record<string, unknown> {
  const { world, cluster, node: viewer, wallClock } = call
  const found = findNode(world, name)
  const view = buildNodeView(world, cluster, viewer)
  const online = view.members.includes(name) && !found?.node.health.stoppedServices.has('pve-cluster')
  const memory = found?.node.memoryBytes ?? 0
  const identity = {
    type: 'node',
    id: `node/${name}`,
    node: name,
    ...(isVersion9(call) ? { 'cgroup-mode': 2 } : {}),
    ...(cluster.ha.services.length === 0 ? {} : { hastate: view.ha.nodeStates[name] ?? 'online' }),
  }
  const stale = findStaleReport(world, found?.node)
  if (stale === 'expired') return { ...identity, status: online ? 'unknown' : 'offline' }
  const row = {
    ...identity,
    status: online ? 'online' : 'offline',
    level: '',
    maxcpu: found?.node.cpus ?? 0,
    maxmem: memory,
    maxdisk: ROOT_DISK_BYTES,
  }
  if (!online || found === undefined) return row
  const asOfMs = stale?.atMs ?? world.nowMs
  const uptime = wallClock.toDurationSeconds(asOfMs - found.node.bootedMs)
  return {
    ...row,
    cpu: cpuUsage(call, name, asOfMs),
    mem: stale?.memoryUsedBytes ?? memoryUsedBytes(cluster, found.node),
    disk: rootUsedBytes(found.node),
    uptime,
  }
}

export const ROOT_DISK_BYTES = 270_553_174_016
const ROOT_DISK_USED_BYTES = 36_682_629_120

export function rootUsedBytes({ health }: ClusterNode): number {
  return health.isRootDiskFull === true ? Math.ceil(ROOT_DISK_BYTES * 0.94) : ROOT_DISK_USED_BYTES
}

/** Returns a pseudo-random CPU usage between 0.05 and 0.45, which changes every 10 simulated seconds. */
export function cpuUsage({ world }: ApiCall, name: string, atMs = world.nowMs): number {
  return 0.05 + ((fnvHash(`${name}@${Math.floor(atMs / 10_000)}`) % 4_000) + 0.5) / 10_000
}

export function toFlag(value: boolean): 0 | 1 {
  return value ? 1 : 0
}
