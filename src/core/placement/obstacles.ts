import type { GuestModel, ReplicationModel } from '../cluster/model-types.ts'
import type { GuestNeeds } from '../cluster/types.ts'
import { list } from '../phrase.ts'
import { type PlacementNode, storageShortage } from './fit.ts'
import type { FailoverSite } from './site.ts'

/**
 * A reason why a guest cannot, or might not, start on a node. HA does not check for any of these before it chooses a
 * node.
 */
export type Obstacle = {
  /**
   * `fails` means that the start is certain to fail. `doubt` means that the result depends on something that the API
   * does not expose. `unread` means that the necessary data has not been read.
   */
  readonly kind: 'fails' | 'doubt' | 'unread'
  /** A clause that describes the obstacle. */
  readonly reason: string
  /** Whether Proxmox also refuses to migrate the guest away from the node, so that HA cannot try another node. */
  readonly strands?: boolean
}

const fails = (reason: string, strands = false): Obstacle => ({ kind: 'fails', reason, strands })
const doubt = (reason: string): Obstacle => ({ kind: 'doubt', reason })
export const unread = (reason: string): Obstacle => ({ kind: 'unread', reason })

/** The storage types that support replication. */
const REPLICATING_TYPES = ['zfspool', 'btrfs']

/**
 * Lists the obstacles that apply whichever node HA chooses. `lost` holds an obstacle for each storage that fails
 * together with the guest's node.
 */
export function obstaclesAnywhere(
  site: FailoverSite,
  guest: GuestModel,
  lost: ReadonlyMap<string, Obstacle>,
): readonly Obstacle[] {
  const { startNeeds: needs, node } = guest
  if (needs === undefined) return [unread('its configuration has not been fetched')]
  const found = needs.disks.flatMap((disk) => lost.get(disk.storage) ?? diskObstacle(site, guest, disk) ?? [])
  if (needs.ties.length > 0) found.push(fails(`it uses ${list(needs.ties)} on ${node}`, true))
  // QEMU starts the VM even if a passed-through USB device is missing.
  if (needs.usbDevices.length > 0)
    found.push(doubt(`it would start without its USB device (${list(needs.usbDevices)})`))
  return found
}

function diskObstacle(site: FailoverSite, guest: GuestModel, disk: GuestNeeds['disks'][number]): Obstacle | undefined {
  const { storage, kind, replicates } = disk
  const source = site.storages.get(`${guest.node}/${storage}`)
  if (source === undefined) return unread(`its storage ${storage} is not listed`)
  // Proxmox creates a missing cloud-init disk when the VM starts.
  if (source.shared || kind === 'cloud-init') return undefined
  if (kind === 'iso') return doubt(`it would start only if the other node has the same ISO image on ${storage}`)
  if (!replicates && REPLICATING_TYPES.includes(source.type)) {
    return fails(`one of its disks on ${storage} is excluded from replication`, true)
  }
  const jobs = REPLICATING_TYPES.includes(source.type) ? jobsOf(site, guest) : []
  if (jobs === undefined) return unread('its replication jobs have not been fetched')
  if (jobs.length === 0) return fails(`its disk is on ${storage} and is not replicated`, true)
  return jobs.some(hasReplica) ? undefined : fails('its replication has never finished', true)
}

/** Returns a guest's replication jobs, or undefined if its node has not reported them. */
function jobsOf({ model, jobsByGuest }: FailoverSite, guest: GuestModel): readonly ReplicationModel[] | undefined {
  const jobs = jobsByGuest.get(guest.vmid)
  if (jobs !== undefined) return jobs.filter(({ idle }) => idle !== 'being removed')
  return model.nodes.find(({ name }) => name === guest.node)?.ages.replication === undefined ? undefined : []
}

const hasReplica = ({ lastSyncS }: ReplicationModel) => lastSyncS > 0

function hasLocalDisks({ storages }: FailoverSite, { node, startNeeds }: GuestModel): boolean {
  const isLocal = (storage: string) => storages.get(`${node}/${storage}`)?.shared === false
  return startNeeds?.disks.some(({ storage, kind }) => kind === 'disk' && isLocal(storage)) === true
}

/** Returns the replication job that provides the guest's local disks on `node`, if there is one. */
export function replicaOn(site: FailoverSite, guest: GuestModel, node: string): ReplicationModel | undefined {
  if (!hasLocalDisks(site, guest)) return undefined
  return jobsOf(site, guest)?.find((job) => job.target === node && hasReplica(job))
}

/**
 * Lists the obstacles that are specific to the target node. If `isRelocated` is true, the guest is migrated there
 * together with its local disks, so it needs no replica.
 */
export function obstaclesOn(
  site: FailoverSite,
  guest: GuestModel,
  target: PlacementNode,
  isRelocated: boolean,
): readonly Obstacle[] {
  const { startNeeds: needs, type, row } = guest
  if (needs === undefined) return []
  const { node } = target
  const found = [
    ...needs.disks.map(({ storage }) => storageObstacle(site, guest, storage, target)),
    ...needs.bridges.map((bridge) => bridgeObstacle(site, guest, bridge, node)),
    ...needs.mappings.map(({ kind, id }) => {
      const nodes = site.mappings?.get(`${kind}/${id}`)
      if (nodes === undefined) return unread(`the watchdog cannot see which nodes have the mapped resource ${id}`)
      return nodes.includes(node) ? undefined : fails(`${node} lacks the mapped resource ${id}`)
    }),
  ].filter((obstacle) => obstacle !== undefined)
  const needsReplica = !isRelocated && hasLocalDisks(site, guest) && jobsOf(site, guest) !== undefined
  if (needsReplica && replicaOn(site, guest, node) === undefined) {
    found.push(fails(`${node} has no replica of its disks`, true))
  }
  // The kernel allows memory to be overcommitted, unless a single VM is larger than the machine's memory. A container's
  // memory setting is only an upper limit, so it never prevents a start.
  if (type === 'qemu' && target.memoryBytes > 0 && row.memoryMaxBytes > target.memoryBytes) {
    found.push(fails(`${node} has less memory than it needs`))
  }
  return found
}

function storageObstacle(
  { storages }: FailoverSite,
  guest: GuestModel,
  storage: string,
  target: PlacementNode,
): Obstacle | undefined {
  const shortage = storageShortage([storage], target)
  if (shortage === undefined || !storages.has(`${guest.node}/${storage}`)) return undefined
  const there = storages.get(`${target.node}/${storage}`)
  if (there === undefined) return fails(`${target.node} ${shortage}`, true)
  if (there.active === undefined) return unread(`the state of storage ${storage} on ${target.node} is unknown`)
  // A migration only warns about a shared storage that is offline (`prepare` in PVE/QemuMigrate.pm).
  return fails(`storage ${storage} is not active on ${target.node}`, !there.shared)
}

function bridgeObstacle(site: FailoverSite, guest: GuestModel, bridge: string, node: string): Obstacle | undefined {
  const listed = site.bridges.get(node)
  if (listed?.includes(bridge) === true || site.bridgesInUse.has(`${node}/${bridge}`)) return undefined
  // Proxmox hides bridges that the token may not see. An unlisted bridge therefore counts as missing only if the token
  // can see the same bridge on the guest's current node.
  const isVisible = listed !== undefined && site.bridges.get(guest.node)?.includes(bridge) === true
  return isVisible
    ? fails(`${node} lacks the bridge ${bridge}`)
    : unread(`the watchdog cannot see whether ${node} has the bridge ${bridge}`)
}
