import type { World } from '../types.ts'
import { isAddressUp } from './serving.ts'
import type { Node, Storage } from './types.ts'

/**
 * Reports whether a node can currently use the storage. A storage with a `serverHost` is active only while that
 * server is up and reachable.
 */
export function isStorageActive(world: World, storage: Storage, node: Node): boolean {
  if (!node.running || !isStorageEnabled(storage, node.name) || storage.unmountedAtMsByNode?.[node.name] !== undefined)
    return false
  const { serverHost } = storage
  if (serverHost === undefined) return true
  const server = world.hosts.find(({ name }) => name === serverHost)
  const isServerUp =
    server === undefined
      ? world.clusters.some((cluster) => isAddressUp(cluster, serverHost))
      : server.state === 'up' && !server.isNetworkDown
  return isServerUp && !node.host.isNetworkDown
}

export function inactiveStorageMessage({ name, path, isMountpoint }: Storage): string {
  if (!isMountpoint) return `storage '${name}' is not online`
  return `unable to activate storage '${name}' - directory is expected to be a mount point but is not mounted: '${path}'`
}

export function isStorageEnabled({ disabled, nodes }: Storage, node: string): boolean {
  return !disabled && nodes?.includes(node) !== false
}

/**
 * How long pmxcfs keeps listing a storage as active after pvestatd last reported it. Rebooting the node does not clear
 * the cached status.
 */
const STORAGE_STATUS_TTL_MS = 300_000

/** Reports whether `/cluster/resources` still lists the storage as available although it is no longer mounted. */
export function hasStaleAvailableStatus(world: World, storage: Storage, node: Node): boolean {
  const sinceMs = storage.unmountedAtMsByNode?.[node.name]
  return sinceMs !== undefined && world.nowMs - sinceMs < STORAGE_STATUS_TTL_MS
}

export function storageUsedBytes(storage: Storage): number {
  return storage.full ? Math.floor(storage.totalBytes * 0.97) : storage.usedBytes
}
