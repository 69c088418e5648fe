import type { ClusterModel } from '../cluster/model-types.ts'
import { formatList } from '../format.ts'
import type { NodeForUpdate } from '../state/features/update-observation.ts'

// These functions check whether a node can host a guest. They are shared by rolling updates and failover prediction.

export type PlacementNode = Pick<
  NodeForUpdate,
  'node' | 'online' | 'inMaintenance' | 'stopping' | 'memoryBytes' | 'overheadMemoryBytes' | 'storages'
>

/** Returns the status, memory and active storages of each node, in the order of `model.nodes`. */
export function toPlacementNodes({ nodes, guests, storages }: ClusterModel): PlacementNode[] {
  const guestsByNode = Map.groupBy(guests, ({ node }) => node)
  const storagesByNode = Map.groupBy(storages, ({ node }) => node)
  return nodes.map(({ name, online, inMaintenance, stopping, resourceRow }) => {
    const running = (guestsByNode.get(name) ?? []).filter((guest) => guest.running === true)
    const guestBytes = running.reduce((sum, guest) => sum + guest.row.memoryBytes, 0)
    return {
      node: name,
      online: online === true,
      inMaintenance,
      stopping: stopping !== undefined,
      memoryBytes: resourceRow?.memoryMaxBytes ?? 0,
      overheadMemoryBytes: Math.max(0, (resourceRow?.memoryBytes ?? 0) - guestBytes),
      storages: (storagesByNode.get(name) ?? []).filter(({ active }) => active === true),
    }
  })
}

export function acceptsGuests({ online, inMaintenance, stopping }: PlacementNode): boolean {
  return online && !inMaintenance && !stopping
}

/**
 * Returns the memory that a node has available for additional guests. `guestBytes` is the configured memory of the
 * node's running guests, not their current usage.
 */
export function availableMemoryBytes(node: PlacementNode, guestBytes: number, maxPercent = 100): number {
  return (node.memoryBytes * maxPercent) / 100 - node.overheadMemoryBytes - guestBytes
}

/** Returns a phrase such as `lacks storage nas`, or undefined if all of `storages` are active on the node. */
export function describeStorageShortage(storages: readonly string[], target: PlacementNode): string | undefined {
  const missing = storages.filter((name) => !target.storages.some(({ storage }) => storage === name))
  return missing.length === 0 ? undefined : `lacks storage ${formatList(missing)}`
}

/** Returns a phrase such as `lacks 512 MiB of memory`, or undefined if enough memory is free. */
export function describeMemoryShortage(neededBytes: number, freeBytes: number): string | undefined {
  return freeBytes >= neededBytes
    ? undefined
    : `lacks ${Math.ceil((neededBytes - freeBytes) / 1024 ** 2)} MiB of memory`
}
