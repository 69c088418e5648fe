import { isStillListedAsAvailable, isStorageActive, isStorageEnabled, usedBytes } from '../../world/cluster/storage.ts'
import { clusterSeenBy, guestSeenBy, haSeenBy } from '../../world/cluster/view.ts'
import { hasPrivilege } from './access.ts'
import type { ApiCall, RouteHandler } from './call.ts'
import { nodeRow, toFlag } from './cluster-answers.ts'
import { guestRow } from './guest-answers.ts'

/** Lists all resources that the caller may see. An isolated node keeps reporting the last state that it received. */
export const listResources: RouteHandler = (call) => {
  const { type } = call.parameters
  const wants = (kind: string) => type === undefined || type === kind
  return [
    ...(wants('vm') ? guestResources(call) : []),
    ...(wants('node') ? call.cluster.nodes.map(({ name }) => visibleNodeRow(call, name)) : []),
    ...(wants('storage') ? storageResources(call) : []),
    ...(wants('sdn') ? networkResources(call) : []),
  ]
}

function guestResources(call: ApiCall): object[] {
  const { world, cluster, node, caller } = call
  const { services } = haSeenBy(world, cluster, node)
  return cluster.guests.flatMap((guest) =>
    hasPrivilege(caller, `/vms/${guest.vmid}`, 'VM.Audit')
      ? [guestRow(call, guestSeenBy(world, node, guest), services)]
      : [],
  )
}

function visibleNodeRow(call: ApiCall, name: string): object {
  const row = nodeRow(call, name)
  if (hasPrivilege(call.caller, `/nodes/${name}`, 'Sys.Audit')) return row
  const { type, id, node, status } = row
  return { type, id, node, status }
}

function storageResources(call: ApiCall): object[] {
  const { world, cluster, node: viewer, caller } = call
  const { members } = clusterSeenBy(world, cluster, viewer)
  return cluster.storages.flatMap((storage) => {
    if (storage.disabled) return []
    if (!hasPrivilege(caller, `/storage/${storage.name}`, 'Datastore.Audit', 'Datastore.AllocateSpace')) return []
    const nodes = cluster.nodes.filter(({ name }) => isStorageEnabled(storage, name))
    return nodes.map((node) => {
      const known = members.includes(node.name)
      const active = isStorageActive(world, storage, node) || isStillListedAsAvailable(world, storage, node)
      const row = {
        type: 'storage',
        id: `storage/${node.name}/${storage.name}`,
        storage: storage.name,
        node: node.name,
        // The storage of an offline node keeps the last status that the node reported.
        status: !known || active ? 'available' : 'unknown',
        shared: toFlag(storage.shared),
        plugintype: storage.type,
        content: storage.content,
      }
      return known && !active ? row : { ...row, disk: usedBytes(storage), maxdisk: storage.totalBytes }
    })
  })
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
