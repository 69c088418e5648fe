import { toHaServiceId } from '../cluster/guest-models.ts'
import { isManagedByHa } from '../cluster/guest-state.ts'
import type { ClusterModel, GuestModel, ReplicationModel, StorageModel } from '../cluster/model-types.ts'
import type { StorageFolder } from '../cluster/storage-folders.ts'
import type { CephLayout } from '../dependencies/ceph.ts'
import type { Service } from '../state/features/dependencies.ts'
import { type PlacementNode, toPlacementNodes } from './fit.ts'
import type { HaConstraints } from './ha-rules.ts'

export type ClusterSettings = {
  readonly constraints: ReadonlyMap<string, HaConstraints>
  /** HA's scheduler: `basic`, `static` or `dynamic`. */
  readonly scheduler: string
  /** The smallest number of corosync links on any node, or undefined if it is unknown. */
  readonly corosyncLinks?: number
  readonly folders: readonly StorageFolder[]
  /** The backend of each storage: either a server, or a pool in the cluster's own Ceph. */
  readonly storages: ReadonlyMap<string, { readonly server?: string; readonly cephPool?: string }>
}

/** The inputs of a failover prediction. Data that could not be read is omitted. */
export type FailoverFacts = {
  readonly model: ClusterModel
  readonly settings?: ClusterSettings
  /** The bridges and virtual networks of each node. Proxmox omits those that the API token has no permission to see. */
  readonly bridges: ReadonlyMap<string, readonly string[]>
  /**
   * The nodes that have each resource mapping, by `KIND/ID`. Proxmox omits mappings that the API token has no
   * permission to see.
   */
  readonly mappings?: ReadonlyMap<string, readonly string[]>
  readonly ceph?: CephLayout
  /** Returns the storages that have a server, each with the guests or nodes that provide it. */
  readonly listStorageServers?: () => readonly Service[]
}

/**
 * `FailoverFacts` plus lookup indexes. The indexes keep the cost of a cluster-wide prediction linear in the number of
 * guests.
 */
export type FailoverContext = FailoverFacts & {
  readonly nodes: ReadonlyMap<string, PlacementNode>
  readonly guestsByNode: ReadonlyMap<string, readonly GuestModel[]>
  readonly guestsBySid: ReadonlyMap<string, GuestModel>
  readonly jobsByGuest: ReadonlyMap<number, readonly ReplicationModel[]>
  /** The enabled storages, by `NODE/STORAGE`. */
  readonly storages: ReadonlyMap<string, StorageModel>
  /**
   * The bridges that running guests use, as `NODE/BRIDGE`. A bridge that is in use is known to exist, even if the API
   * token cannot list it.
   */
  readonly bridgesInUse: ReadonlySet<string>
  /** The number of guests on each node, as counted by HA's basic scheduler. */
  readonly guestCounts: ReadonlyMap<string, number>
  /** The total memory configured for running guests, by node. */
  readonly guestMemoryByNode: ReadonlyMap<string, number>
}

export function buildFailoverContext(facts: FailoverFacts): FailoverContext {
  const { model } = facts
  const guestsByNode = Map.groupBy(model.guests, ({ node }) => node)
  const sumByNode = (getAmount: (guest: GuestModel) => number) =>
    new Map([...guestsByNode].map(([node, guests]) => [node, guests.reduce((sum, guest) => sum + getAmount(guest), 0)]))
  const bridgesInUse = new Set<string>()
  for (const { node, running, startNeeds } of model.guests) {
    if (running === true) for (const bridge of startNeeds?.bridges ?? []) bridgesInUse.add(`${node}/${bridge}`)
  }
  return {
    ...facts,
    guestsByNode,
    bridgesInUse,
    nodes: new Map(toPlacementNodes(model).map((node) => [node.node, node])),
    guestsBySid: new Map(model.guests.map((guest) => [toHaServiceId(guest), guest])),
    jobsByGuest: Map.groupBy(model.replication, ({ guest }) => guest),
    storages: new Map(model.storages.map((storage) => [`${storage.node}/${storage.storage}`, storage])),
    guestCounts: sumByNode((guest) => Number(countsAsLoad(guest, model))),
    guestMemoryByNode: sumByNode(({ running, row }) => (running === false ? 0 : row.memoryMaxBytes)),
  }
}

/** Reports whether HA considers the guest to be active on its node (`get_used_service_nodes` in PVE/HA/Usage.pm). */
export function occupiesNode(guest: GuestModel): boolean {
  return isManagedByHa(guest) && !['stopped', 'request_start', 'disabled'].includes(guest.ha?.state ?? '')
}

/**
 * Reports whether HA's basic scheduler counts a guest towards the load of its node.
 *
 * Since pve-ha-manager 5.1.2, the scheduler also counts running guests that HA does not manage. The API does not expose
 * the package version. Instead, the version is inferred from the presence of HA's armed state, which was added a few
 * days later in 5.1.3.
 */
function countsAsLoad(guest: GuestModel, { ha }: ClusterModel): boolean {
  if (isManagedByHa(guest)) return occupiesNode(guest)
  return ha?.value.armed !== 'unknown' && guest.row.status === 'running'
}
