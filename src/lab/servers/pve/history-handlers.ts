import { MINUTE_S } from '../../../core/time.ts'
import { simulateByteCounter, simulateLoad } from '../../world/cluster/load.ts'
import { memoryUsedBytes } from '../../world/cluster/memory.ts'
import { storageUsedBytes } from '../../world/cluster/storage.ts'
import { type ApiCall, isVersion9, type RouteHandler } from './api-call.ts'
import { ROOT_DISK_BYTES, rootUsedBytes } from './cluster-handlers.ts'
import { requireLocalGuest } from './guest-handlers.ts'
import { PveHttpError } from './http-error.ts'

/** Maps each RRD timeframe to the interval between data points, in seconds, and the number of points. */
const RRD_TIMEFRAMES_PVE9: Readonly<Record<string, readonly [number, number]>> = {
  hour: [MINUTE_S, 60],
  day: [MINUTE_S, 1_440],
  week: [30 * MINUTE_S, 336],
  month: [30 * MINUTE_S, 1_440],
  year: [360 * MINUTE_S, 1_460],
  decade: [7 * 24 * 60 * MINUTE_S, 570],
}
const RRD_TIMEFRAMES_BEFORE_PVE9: Readonly<Record<string, readonly [number, number]>> = {
  hour: [MINUTE_S, 70],
  day: [30 * MINUTE_S, 70],
  week: [180 * MINUTE_S, 70],
  month: [720 * MINUTE_S, 70],
  year: [10_080 * MINUTE_S, 70],
}

/**
 * Generates RRD data points. Points before `sinceMs` have a timestamp but no values, which is how Proxmox represents
 * downtime.
 */
function generateRrdPoints(
  call: ApiCall,
  sinceMs: number,
  values: (atS: number, labS: number) => Record<string, number>,
): object[] {
  const { parameters, world, wallClock } = call
  const timeframes = isVersion9(call) ? RRD_TIMEFRAMES_PVE9 : RRD_TIMEFRAMES_BEFORE_PVE9
  const resolution = timeframes[parameters.timeframe ?? '']
  if (resolution === undefined) {
    const timeframe = `value '${parameters.timeframe}' does not have a value in the enumeration`
    throw new PveHttpError(400, 'Parameter verification failed.', { errors: { timeframe } })
  }
  const [stepS, count] = resolution
  const lastS = Math.floor(wallClock.toUnixSeconds(world.nowMs) / stepS) * stepS - stepS
  const sinceS = wallClock.toUnixSeconds(sinceMs)
  return Array.from({ length: count }, (_, index) => {
    const time = lastS - (count - 1 - index) * stepS
    return time < sinceS ? { time } : { time, ...values(time, time - sinceS) }
  })
}

function simulateRrdLoad(call: ApiCall, name: string, atS: number): number {
  const load = simulateLoad(name, atS)
  return call.parameters.cf === 'MAX' ? Math.min(1, load * 1.2) : load
}

function pressureMetrics(call: ApiCall): Record<string, number> {
  if (!isVersion9(call)) return {}
  const kinds = ['pressurecpusome', 'pressureiosome', 'pressureiofull', 'pressurememorysome', 'pressurememoryfull']
  return Object.fromEntries(kinds.map((kind) => [kind, 0]))
}

export const getNodeRrdData: RouteHandler = (call) => {
  const { node } = call
  return generateRrdPoints(call, node.boots[0]?.startMs ?? node.bootedMs, (atS) => {
    const cpu = simulateRrdLoad(call, node.name, atS)
    const normalUsedBytes = node.memoryBytes * (0.3 + 0.3 * simulateLoad(`${node.name}/memory`, atS))
    const memused = node.health.memoryFull === true ? memoryUsedBytes(call.cluster, node) : normalUsedBytes
    return {
      cpu,
      maxcpu: node.cpus,
      iowait: 0.02 * cpu + 0.000_1,
      loadavg: cpu * node.cpus,
      memtotal: node.memoryBytes,
      memused,
      swaptotal: 0,
      swapused: 0,
      roottotal: ROOT_DISK_BYTES,
      rootused: rootUsedBytes(node),
      netin: 20_000 * simulateLoad(`${node.name}/in`, atS),
      netout: 20_000 * simulateLoad(`${node.name}/out`, atS),
      ...(isVersion9(call) ? { memavailable: node.memoryBytes - memused, arcsize: 0 } : {}),
      ...pressureMetrics(call),
    }
  })
}

export const guestRrdDataHandler = (type: 'qemu' | 'lxc'): RouteHandler => {
  return (call) => {
    const { guest } = requireLocalGuest(call, type)
    return generateRrdPoints(call, guest.sinceMs, (atS) => ({
      cpu: simulateRrdLoad(call, guest.id, atS) / 2,
      maxcpu: guest.cores,
      mem: guest.memoryBytes * (0.4 + 0.2 * simulateLoad(`${guest.id}/memory`, atS)),
      maxmem: guest.memoryBytes,
      disk: 0,
      maxdisk: 0,
      netin: 10_000 * simulateLoad(`${guest.id}/in`, atS),
      netout: 10_000 * simulateLoad(`${guest.id}/out`, atS),
      diskread: 5_000 * simulateLoad(`${guest.id}/read`, atS),
      diskwrite: 5_000 * simulateLoad(`${guest.id}/write`, atS),
      ...(isVersion9(call) ? { memhost: guest.memoryBytes / 2, pressurecpufull: 0, ...pressureMetrics(call) } : {}),
    }))
  }
}

export const getStorageRrdData: RouteHandler = (call) => {
  const { cluster, node, parameters } = call
  const storage = cluster.storages.find(({ name }) => name === parameters.storage)
  if (storage === undefined) throw new PveHttpError(500, `storage '${parameters.storage}' does not exist`)
  return generateRrdPoints(call, node.boots[0]?.startMs ?? 0, () => ({
    total: storage.totalBytes,
    used: storageUsedBytes(storage),
  }))
}

/**
 * Exports the metrics of all reachable nodes, or only of this node if `local-only` is set. This route was added in
 * Proxmox VE 8.3.
 */
export const exportMetrics: RouteHandler = (call) => {
  const { world, cluster, node: viewer, wallClock, parameters, version } = call
  if (version === '7.4') throw new PveHttpError(501, "Method 'GET /cluster/metrics/export' not implemented")
  const timestamp = Math.floor(wallClock.toUnixSeconds(world.nowMs) / 10) * 10
  const isLocalOnly = /^(1|on|yes|true)$/i.test(parameters['local-only'] ?? '')
  const gauge = (id: string, metric: string, value: number) => ({ id, metric, timestamp, type: 'gauge', value })
  const derive = (id: string, metric: string, value: number) => ({ id, metric, timestamp, type: 'derive', value })
  const nodes = cluster.nodes.filter(
    (clusterNode) => clusterNode === viewer || (!isLocalOnly && viewer.peers[clusterNode.name]?.member === true),
  )
  const data = nodes.flatMap((clusterNode) => {
    const uptime = wallClock.toDurationSeconds(world.nowMs - clusterNode.bootedMs)
    const id = `node/${clusterNode.name}`
    const guests = cluster.guests.filter((guest) => guest.node === clusterNode.name && guest.running)
    return [
      gauge(id, 'uptime', uptime),
      gauge(id, 'cpu_current', simulateLoad(clusterNode.name, timestamp)),
      gauge(id, 'mem_total', clusterNode.memoryBytes),
      derive(id, 'net_in', simulateByteCounter(`${id}/in`, uptime)),
      ...guests.map((guest) => gauge(guest.id, 'cpu_current', simulateLoad(guest.id, timestamp))),
    ]
  })
  return { data }
}
