import { type GuestRuns, getHeldBytes } from '../../cluster/guest-runs.ts'
import { groupGuestsByNode, isManagedByHa } from '../../cluster/guest-state.ts'
import { type Claim, listClaims } from '../../cluster/lookalikes.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { findCurrentBoot, type NodeRuns } from '../../cluster/node-runs.ts'
import { getNodeTimes, STATUS_EXPIRY_S } from '../../cluster/node-times.ts'
import { listMountSources, type MountSource, type StorageFolder } from '../../cluster/storage-folders.ts'
import { listNodeStorages } from '../../cluster/storage-problems.ts'
import type { Hold } from '../../codes.ts'
import { isAt, listNeeds, listServices } from '../../dependencies/queries.ts'
import { formatGuestName } from '../../format.ts'
import type { DependencyMap } from '../../state/features/dependencies.ts'
import { MINUTE_S } from '../../time.ts'

// This file answers whether a guest is ready to start. It looks for harm that Proxmox itself does not prevent.

/** The facts about a cluster that its model lacks. */
export type ReadinessFacts = {
  readonly runs: GuestRuns
  readonly nodeRuns: NodeRuns
  /** Undefined until the storage definitions have been read. */
  readonly folders: readonly StorageFolder[] | undefined
  readonly dependencies: DependencyMap
}

/** A guest takes up its memory within this time of its start. */
const GROWTH_S = 10 * MINUTE_S
/** A kill frees what the guest held, and the process that ran out of memory takes a little of that at once. */
const FREED_RATIO = 0.95

const RIVALRY: Readonly<Record<Claim['kind'], string>> = {
  identity: 'running with the same MAC address or UUID',
  address: 'running with the same fixed IP address',
  device: 'using a device that is passed through to both',
}

/**
 * Returns the first reason why a guest is not ready. For a guest that is running, it returns the reason that there would
 * be after a crash of its node.
 */
export function findUnreadiness(guest: GuestModel, model: ClusterModel, facts: ReadinessFacts): Hold | undefined {
  const strangers = listStrangers(guest, model, facts.runs)
  return (
    checkStartall(guest, model, facts) ??
    checkRivals(guest, strangers, facts.runs) ??
    checkMounts(guest, model, facts) ??
    checkMemory(guest, strangers, model, facts.runs)
  )
}

const isPredicted = ({ running, frozen }: GuestModel) => running === true && frozen === undefined

/** A guest that has run since the boot is not being kept off, whatever became of `startall`. */
export function checkStartall(
  { id, node, running }: GuestModel,
  model: ClusterModel,
  { runs, nodeRuns }: Pick<ReadinessFacts, 'runs' | 'nodeRuns'>,
): Hold | undefined {
  if (running || (runs[id]?.seenS ?? 0) > (getNodeTimes(model, node).bootedS ?? Infinity)) return undefined
  switch (findCurrentBoot(nodeRuns[node], node, model)?.state) {
    case 'ended':
      return undefined
    case 'running':
      return { code: 'node-not-ready', sentence: `${node} is still starting its guests.` }
    case 'stopped':
      return { code: 'startall-stopped', sentence: `Somebody stopped ${node} from starting its guests.`, lasting: true }
    case undefined: {
      const sentence = `${node} has not been seen to start its guests since it booted. A boot gate may still be waiting, or pve-guests.service may be masked.`
      return { code: 'no-startall', sentence }
    }
  }
}

/** Returns the guests that may be running when `guest` starts, except those that ran beside it on its node. */
function listStrangers(guest: GuestModel, model: ClusterModel, runs: GuestRuns): readonly GuestModel[] {
  if (isPredicted(guest)) {
    const neighbours = groupGuestsByNode(model.guests).get(guest.node) ?? []
    return neighbours.filter((other) => other.onboot && !other.running && !other.template && !isManagedByHa(other))
  }
  const run = runs[guest.id]
  const companions = new Set(run?.node === guest.node ? run.companions : [])
  return model.guests.filter(
    (other) => other.id !== guest.id && mayBeRunning(other, runs) && !companions.has(other.vmid),
  )
}

/** A guest that has just been started is still listed as stopped. */
function mayBeRunning({ id, running }: GuestModel, runs: GuestRuns): boolean {
  const { stop, task, stoppedMs } = runs[id] ?? {}
  const isJustStarted = task?.kind === 'start' && (task.endS ?? 0) > (stop?.atS ?? Infinity)
  return (running ?? stoppedMs === undefined) || isJustStarted
}

function checkRivals(guest: GuestModel, strangers: readonly GuestModel[], runs: GuestRuns): Hold | undefined {
  const ownKeys = new Set(listClaims(guest).map(({ key }) => key))
  for (const other of strangers) {
    const { kind } = listClaims(other).find(({ key }) => ownKeys.has(key)) ?? {}
    if (kind === undefined || runs[guest.id]?.lookalikes?.includes(other.id)) continue
    const verb = isPredicted(guest) ? 'has "Start at boot", and would be' : 'was found'
    const sentence = `${formatGuestName(other)} ${verb} ${RIVALRY[kind]}.`
    return { code: kind === 'device' ? 'device' : 'copy', sentence, lasting: true }
  }
  if (!strangers.some(({ running, onboot }) => running && onboot === undefined)) return undefined
  return { code: 'unread', sentence: 'The configurations of the other guests have not all been read yet.' }
}

function checkMounts(guest: GuestModel, model: ClusterModel, facts: ReadinessFacts): Hold | undefined {
  // A paused VM already has its mounts.
  const missing = guest.frozen === undefined ? findMissingMount(guest, model, facts) : undefined
  if (missing === undefined) return undefined
  const { path, storage, isGuess } = missing
  const sentence = `It uses ${path}, which ${isGuess ? 'may be' : 'is'} on storage ${storage}, and that is not active on ${guest.node}.`
  return { code: 'mount', sentence }
}

/** Returns a storage without which the guest would find an empty folder. Proxmox checks only that the folder exists. */
export function findMissingMount(
  guest: GuestModel,
  model: ClusterModel,
  { runs, nodeRuns, folders, dependencies }: ReadinessFacts,
): MountSource | undefined {
  const { id, node } = guest
  const paths = guest.onboot === undefined ? runs[id]?.hostPaths : guest.hostPaths
  if (paths === undefined) return undefined
  const enabled = listNodeStorages(node, model).map(({ storage }) => storage)
  const wasActive = (storage: string) =>
    enabled.includes(storage) && (runs[id]?.seenS ?? 0) < (nodeRuns[node]?.absentStorages[storage] ?? Infinity)
  // Without its definition, any storage may be a mount.
  const candidates = folders ?? enabled.map((storage) => ({ storage, path: `/mnt/pve/${storage}`, isMount: true }))
  return listMountSources(paths, node, candidates, wasActive).find(
    ({ storage }) => !isActiveInThisBoot(storage, node, model) && !isServedBy(guest, storage, model, dependencies),
  )
}

/** The cluster's list keeps showing a storage as active for some minutes, even across a boot of its node. */
function isActiveInThisBoot(name: string, node: string, model: ClusterModel): boolean {
  const storage = listNodeStorages(node, model).find((each) => each.storage === name)
  if (storage?.active !== true) return false
  const { nowS, bootedS = nowS } = getNodeTimes(model, node)
  return storage.ageMs / 1000 + (storage.isFromNode ? 0 : STATUS_EXPIRY_S) < nowS - bootedS
}

/** Reports whether a storage can return only once the guest runs, because that is its server, router or name server. */
function isServedBy({ id }: GuestModel, storage: string, { cluster }: ClusterModel, map: DependencyMap): boolean {
  return listServices(map, 'storage')
    .filter((service) => service.cluster === cluster && service.name === storage)
    .flatMap((service) => [service, ...listNeeds(map, service)])
    .some(({ providers }) => providers.some((provider) => isAt(provider, { cluster, guest: id })))
}

function checkMemory(
  guest: GuestModel,
  strangers: readonly GuestModel[],
  model: ClusterModel,
  runs: GuestRuns,
): Hold | undefined {
  const { id, node } = guest
  const wasKilled = runs[id]?.stop?.cause === 'oom'
  const newcomers = strangers.filter((other) => other.node === node)
  if (guest.frozen !== undefined || (!wasKilled && newcomers.length === 0)) return undefined
  const growing = (groupGuestsByNode(model.guests).get(node) ?? []).filter(
    (other) =>
      other.id !== id && other.row.uptimeS < GROWTH_S && (mayBeRunning(other, runs) || newcomers.includes(other)),
  )
  const getGrowthBytes = (each: GuestModel) => Math.max(0, getNeededBytes(each, runs) - getHeldBytes(each))
  const { memoryBytes = 0, memoryMaxBytes = 0 } = model.nodes.find(({ name }) => name === node)?.resourceRow ?? {}
  const freeBytes = memoryMaxBytes - memoryBytes - growing.reduce((sum, other) => sum + getGrowthBytes(other), 0)
  if (freeBytes >= getGrowthBytes(guest) * (wasKilled ? FREED_RATIO : 1)) return undefined
  const neededGiB = Math.ceil((10 * getNeededBytes(guest, runs)) / 2 ** 30) / 10
  const lack = isPredicted(guest)
    ? `After starting the stopped guests that have "Start at boot", ${node} would not have`
    : `${node} does not have`
  const sentence = `${lack} enough free memory for it. It needs about ${neededGiB} GiB.`
  return { code: 'memory', sentence }
}

/** A VM with a passed-through PCI device takes all of its memory when it starts. */
function getNeededBytes({ id, hasPciDevice, row }: GuestModel, runs: GuestRuns): number {
  return hasPciDevice ? row.memoryMaxBytes : Math.min(runs[id]?.heldBytes ?? Infinity, row.memoryMaxBytes)
}
