import type { Cluster, Guest, Node } from './types.ts'

/** Reports whether the programs in a guest run. The guests of a hung node still count as `running`, but do not. */
export function isGuestServing(cluster: Cluster, guest: Guest): boolean {
  const { host } = cluster.nodes.find(({ name }) => name === guest.node) ?? {}
  // The state of an earlier QEMU process is discarded only when it is next read.
  const system = guest.system?.startedMs === guest.sinceMs ? guest.system : undefined
  const isHostRunning = host?.state === 'up' || host?.state === 'shutting-down'
  return guest.running && isHostRunning && system?.frozen === undefined && system?.haltReason === undefined
}

/** Returns the guest that has an address, if any, and the node that has the address or runs that guest. */
export function findAddressOwner(cluster: Cluster, address: string): { node?: Node; guest?: Guest } {
  const claimants = cluster.guests.filter(({ addresses }) => addresses.includes(address))
  const guest = claimants.find((each) => isGuestServing(cluster, each)) ?? claimants[0]
  return { guest, node: cluster.nodes.find((node) => (guest ? node.name === guest.node : node.address === address)) }
}

/** Reports whether the node or guest that has an address answers requests. Returns undefined if there is none. */
export function isAddressUp(cluster: Cluster, address: string): boolean | undefined {
  const { node, guest } = findAddressOwner(cluster, address)
  if (node === undefined) return undefined
  return !node.host.isNetworkDown && (guest === undefined ? node.host.state === 'up' : isGuestServing(cluster, guest))
}
