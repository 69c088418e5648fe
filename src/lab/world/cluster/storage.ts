import type { World } from '../types.ts'
import type { Cluster, Node, Storage } from './types.ts'

/** Whether this node can use it now. What a host of the lab serves goes and comes with that host. */
export function storageActive(world: World, storage: Storage, node: Node): boolean {
  if (!node.running || storage.disabled || storage.unmountedOn?.[node.name] !== undefined) return false
  if (storage.servedBy === undefined) return true
  const server = world.hosts.find(({ name }) => name === storage.servedBy)
  return server?.state === 'up' && !server.netCut && !node.host.netCut
}

/** pmxcfs keeps what pvestatd last reported of an active storage for so long, whether or not its node reboots. */
const READING_KEPT_MS = 300_000

/** Whether `/cluster/resources` still lists it as available although it is no longer mounted. */
export function isStaleAvailable(world: World, storage: Storage, node: Node): boolean {
  const sinceMs = storage.unmountedOn?.[node.name]
  return sinceMs !== undefined && world.nowMs - sinceMs < READING_KEPT_MS
}

export function usedBytes(storage: Storage): number {
  return storage.full ? Math.floor(storage.totalBytes * 0.97) : storage.usedBytes
}

/** Every storage as it is on one node, in the order of the configuration. */
export function storagesOf(world: World, cluster: Cluster, node: Node) {
  return cluster.storages.map((storage) => {
    return { storage, active: storageActive(world, storage, node), usedBytes: usedBytes(storage) }
  })
}
