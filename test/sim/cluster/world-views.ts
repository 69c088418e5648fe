import type {
  HaStatus,
  NodeStatusReading,
  NodeView,
  StorageStatus,
  Task,
  TimedReading,
} from '../../../src/core/cluster/types.ts'
import type { Instant } from '../../../src/core/time.ts'
import { canReachQdevice } from '../../../src/lab/world/cluster/quorum.ts'
import { isStorageActive, storageUsedBytes } from '../../../src/lab/world/cluster/storage.ts'
import { buildHaView, buildNodeView } from '../../../src/lab/world/cluster/view.ts'
import type { Cluster, ClusterNode, World } from '../../../src/lab/world/index.ts'
import { WALL_START } from '../setup.ts'

const DEAD_AFTER_MS = 120_000

/** Returns the view that a client reads from a responsive node, limited to the parts that the guards use. */
export function readNode(world: World, cluster: Cluster, node: ClusterNode, at: Instant): NodeView {
  const read = <T>(value: T): TimedReading<T> => ({ at, value })
  const { members, quorate } = buildNodeView(world, cluster, node)
  const { qdevice } = cluster
  return {
    node: node.name,
    endpoint: node.name,
    status: read({
      ...(cluster.standalone ? {} : { name: cluster.corosyncName }),
      quorate,
      members: cluster.nodes.map(({ name, id, address }) => {
        return { name, nodeId: id, ip: address, online: members.includes(name), local: name === node.name }
      }),
    }),
    votes: read(
      (cluster.standalone ? [] : cluster.nodes).map(({ name, id, votes }) => ({ node: name, nodeId: id, votes })),
    ),
    qdevice: read(
      qdevice === undefined || node.qdeviceStopped
        ? { state: 'none', words: '' }
        : {
            state: canReachQdevice(cluster, node) ? 'connected' : 'failed',
            algorithm: qdevice.algorithm,
            host: `${qdevice.host}:5403`,
            words: '',
          },
    ),
    ha: read(haOf(world, cluster, node)),
    tasks: read(tasksOf(cluster, node)),
    storage: read(storagesOf(world, cluster, node)),
    own: read(ownOf(world, node)),
    errors: {},
  }
}

function ownOf(world: World, node: ClusterNode): NodeStatusReading {
  return {
    uptimeS: Math.floor((world.nowMs - node.bootedMs) / 1000),
    kernel: node.runningKernel,
    pveVersion: 'pve-manager',
    loads: [],
    cpuRatio: 0,
    cpus: node.cpus,
    memoryBytes: 0,
    memoryMaxBytes: node.memoryBytes,
    rootUsedBytes: 0,
    rootTotalBytes: 0,
  }
}

function seconds(trueMs: number): number {
  return Math.floor((WALL_START + trueMs) / 1000)
}

function haOf(world: World, cluster: Cluster, node: ClusterNode): HaStatus {
  const seen = buildHaView(world, cluster, node)
  return {
    quorate: node.quorate,
    ...(seen.master === undefined
      ? {}
      : { master: { node: seen.master, timestampS: seconds(seen.masterTimestampMs) } }),
    armed: cluster.disarmsHa ? cluster.ha.armed : 'unknown',
    resourceMode: cluster.ha.mode,
    lrms: Object.entries(seen.lrms).map(([name, { state, mode, timestampMs }]) => {
      const words = mode === 'active' ? name : `${name} (${mode} mode)`
      const dead = world.nowMs - timestampMs > DEAD_AFTER_MS && mode !== 'maintenance'
      const watchdog = state === 'wait_for_agent_lock' ? 'standby' : dead ? 'unknown' : 'active'
      return { node: name, timestampS: seconds(timestampMs), state, dead, watchdog, words, mode }
    }),
    services: seen.services.map(({ sid, node: at, state, requestedState }) => {
      return { sid, node: at, state, requestState: requestedState }
    }),
    nodeStates: seen.nodeStates,
    maintenanceWanted: cluster.nodes.filter(({ maintenance }) => maintenance).map(({ name }) => name),
  }
}

function tasksOf(cluster: Cluster, viewer: ClusterNode): Task[] {
  return cluster.tasks.flatMap((task) => {
    const peer = viewer.peers[task.node]
    const untilMs =
      task.node === viewer.name || peer?.member === true ? Number.POSITIVE_INFINITY : (peer?.leftClusterAtMs ?? 0)
    if (task.startMs > untilMs) return []
    const { node, type, id, user, serial } = task
    const upid = `UPID:${node}:${serial}:0:0:${type}:${id}:${user}:`
    const row = { upid, node, type, id, user, startS: seconds(task.startMs) }
    if (task.endMs === undefined || task.endMs > untilMs) return [row]
    return [{ ...row, endS: seconds(task.endMs), status: task.status ?? '' }]
  })
}

function storagesOf(world: World, cluster: Cluster, node: ClusterNode): StorageStatus[] {
  return cluster.storages.map((storage) => {
    const active = isStorageActive(world, storage, node)
    const { name, type, content, shared, totalBytes } = storage
    const sizes = active ? { usedBytes: storageUsedBytes(storage), totalBytes } : { usedBytes: 0, totalBytes: 0 }
    return { storage: name, type, content, enabled: true, active, shared, ...sizes }
  })
}
