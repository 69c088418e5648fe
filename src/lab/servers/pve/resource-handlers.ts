import { findStaleReport } from '../../world/cluster/pvestatd.ts'
import {
  hasStaleAvailableStatus,
  isStorageActive,
  isStorageEnabled,
  storageUsedBytes,
} from '../../world/cluster/storage.ts'
import type { Node, Storage } from '../../world/cluster/types.ts'
import { buildHaView, buildNodeView, buildReportedGuestView } from '../../world/cluster/view.ts'
import type { ApiCall, RouteHandler } from './api-call.ts'
import { hasPrivilege } from './auth.ts'
import { buildNodeRow, toFlag } from './cluster-handlers.ts'
import { buildGuestRow } from './guest-handlers.ts'

/** Lists all resources that the caller may see. An isolated node keeps reporting the last state that it received. */
export const listResources: RouteHandler = (call) => {
  const { type } = call.parameters
  const includesType = (kind: string) => type === undefined || type === kind
  return [
    ...(includesType('pool')
      ? listVisiblePools(call).map(({ pool }) => ({ id: `/pool/${pool}`, type: 'pool', pool }))
      : []),
    ...(includesType('vm') ? guestResources(call) : []),
    ...(includesType('node') ? call.cluster.nodes.map(({ name }) => buildNodeRowForCaller(call, name)) : []),
    ...(includesType('storage') ? storageResources(call) : []),
    ...(includesType('sdn') ? networkResources(call) : []),
  ]
}

/** Proxmox omits a pool, also from the rows of its guests, unless the caller has Pool.Audit on it. */
const listVisiblePools = ({ cluster, caller }: ApiCall) =>
  cluster.backupJobs.filter(({ pool }) => pool !== undefined && hasPrivilege(caller, `/pool/${pool}`, 'Pool.Audit'))

function guestResources(call: ApiCall): object[] {
  const { world, cluster, node, caller } = call
  const { services } = buildHaView(world, cluster, node)
  const pools = new Map(listVisiblePools(call).flatMap(({ pool, vmids = [] }) => vmids.map((vmid) => [vmid, { pool }])))
  return cluster.guests.flatMap((guest) =>
    hasPrivilege(caller, `/vms/${guest.vmid}`, 'VM.Audit')
      ? [
          Object.assign(
            buildGuestRow(call, buildReportedGuestView(world, cluster, node, guest), services),
            pools.get(guest.vmid),
          ),
        ]
      : [],
  )
}

function buildNodeRowForCaller(call: ApiCall, name: string): object {
  const row = buildNodeRow(call, name)
  if (hasPrivilege(call.caller, `/nodes/${name}`, 'Sys.Audit')) return row
  const { type, id, node, status } = row
  return { type, id, node, status }
}

function storageResources(call: ApiCall): object[] {
  const { world, cluster, node: viewer, caller } = call
  const { members } = buildNodeView(world, cluster, viewer)
  return cluster.storages.flatMap((storage) => {
    if (storage.disabled) return []
    if (!hasPrivilege(caller, `/storage/${storage.name}`, 'Datastore.Audit', 'Datastore.AllocateSpace')) return []
    const nodes = cluster.nodes.filter(({ name }) => isStorageEnabled(storage, name))
    return nodes.map((node) => {
      const disk = findReportedUsage(call, storage, node, members.includes(node.name))
      const row = {
        type: 'storage',
        id: `storage/${node.name}/${storage.name}`,
        storage: storage.name,
        node: node.name,
        status: disk === undefined ? 'unknown' : 'available',
        shared: toFlag(storage.shared),
        plugintype: storage.type,
        content: storage.content,
      }
      return disk === undefined ? row : { ...row, disk, maxdisk: storage.totalBytes }
    })
  })
}

/** Returns the used bytes that the cluster shows for a node's storage, or undefined if it shows `unknown`. */
function findReportedUsage({ world }: ApiCall, storage: Storage, node: Node, isMember: boolean): number | undefined {
  const stale = findStaleReport(world, node)
  if (stale !== undefined) return stale === 'expired' ? undefined : stale.storageUsedBytes.get(storage.name)
  const active = isStorageActive(world, storage, node) || hasStaleAvailableStatus(world, storage, node)
  // Proxmox keeps showing the last reported status for an offline node. The lab assumes that it was `available`.
  return !isMember || active ? storageUsedBytes(storage) : undefined
}

function networkResources({ cluster }: ApiCall): object[] {
  return cluster.nodes.map(({ name }) => ({
    type: 'network',
    'network-type': 'zone',
    id: `network/${name}/zone/localnetwork`,
    network: 'localnetwork',
    node: name,
    status: 'ok',
  }))
}
