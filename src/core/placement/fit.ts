import type { ClusterModel } from '../cluster/model-types.ts'
import { list } from '../phrase.ts'
import type { UpdateNode } from '../state/features/update-observation.ts'

// These checks say whether a node can take a guest. Rolling updates and the prediction of a failover share them.

export type PlacementNode = Pick<
  UpdateNode,
  'node' | 'online' | 'inMaintenance' | 'stopping' | 'memoryBytes' | 'ownMemoryBytes' | 'storages'
>

/** Returns what each node has to offer, in the order of `model.nodes`. */
export function placementNodesOf({ nodes, guests, storages }: ClusterModel): PlacementNode[] {
  const guestsByNode = Map.groupBy(guests, ({ node }) => node)
  const storagesByNode = Map.groupBy(storages, ({ node }) => node)
  return nodes.map(({ name, online, inMaintenance, stopping, row }) => {
    const running = (guestsByNode.get(name) ?? []).filter((guest) => guest.running === true)
    const guestBytes = running.reduce((sum, guest) => sum + guest.row.memoryBytes, 0)
    return {
      node: name,
      online: online === true,
      inMaintenance,
      stopping: stopping !== undefined,
      memoryBytes: row?.memoryMaxBytes ?? 0,
      ownMemoryBytes: Math.max(0, (row?.memoryBytes ?? 0) - guestBytes),
      storages: (storagesByNode.get(name) ?? []).filter(({ active }) => active === true),
    }
  })
}

export function acceptsGuests({ online, inMaintenance, stopping }: PlacementNode): boolean {
  return online && !inMaintenance && !stopping
}

/**
 * Returns the memory that a node can give to more guests. `guestBytes` is the configured memory of its running guests,
 * rather than their current use.
 */
export function availableMemoryBytes(node: PlacementNode, guestBytes: number, maxPercent = 100): number {
  return (node.memoryBytes * maxPercent) / 100 - node.ownMemoryBytes - guestBytes
}

/** Says which of the storages are not active on a node, as text that follows the node's name. */
export function storageShortage(storages: readonly string[], target: PlacementNode): string | undefined {
  const missing = storages.filter((name) => !target.storages.some(({ storage }) => storage === name))
  return missing.length === 0 ? undefined : `lacks storage ${list(missing)}`
}

/** Says how much memory a node lacks, as text that follows the node's name. */
export function memoryShortage(neededBytes: number, freeBytes: number): string | undefined {
  return freeBytes >= neededBytes
    ? undefined
    : `lacks ${Math.ceil((neededBytes - freeBytes) / 1024 ** 2)} MiB of memory`
}
