import type { World } from '../types.ts'
import { getGuestSystem } from './guest-system.ts'
import { memoryUsedBytes } from './memory.ts'
import { isStorageActive, storageUsedBytes } from './storage.ts'
import type { Cluster, Node, StatusReport } from './types.ts'

// `/cluster/tasks` does not depend on pvestatd: a process that begins or ends a task broadcasts the node's task list
// itself (`fork_worker` in PVE/RESTEnvironment.pm).

/** Returns what a node's pvestatd would report now. */
export function takeStatusReport(world: World, cluster: Cluster, node: Node): StatusReport {
  const guests = cluster.guests.filter((guest) => guest.node === node.name)
  const storages = cluster.storages.filter((storage) => isStorageActive(world, storage, node))
  return {
    atMs: world.nowMs,
    memoryUsedBytes: memoryUsedBytes(cluster, node),
    guests: new Map(guests.map((guest) => [guest.id, { ...guest, system: { ...getGuestSystem(guest) } }])),
    storageUsedBytes: new Map(storages.map((storage) => [storage.name, storageUsedBytes(storage)])),
  }
}

/** How long pmxcfs keeps the status of a node, guest or storage after pvestatd last reported it. */
export const STATUS_TTL_MS = 300_000

/** Returns the report that the cluster repeats while a node's pvestatd is dead, or undefined if pvestatd runs. */
export function findStaleReport(world: World, node: Node | undefined): StatusReport | 'expired' | undefined {
  const report = node?.health.lastStatusReport
  if (report === undefined || !node?.health.stoppedServices.has('pvestatd')) return undefined
  return world.nowMs - report.atMs > STATUS_TTL_MS ? 'expired' : report
}
