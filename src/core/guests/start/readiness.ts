import { type GuestRun, type GuestRuns, getHeldBytes } from '../../cluster/guest-runs.ts'
import { groupGuestsByNode, isManagedByHa } from '../../cluster/guest-state.ts'
import { type Claim, listClaims } from '../../cluster/lookalikes.ts'
import type { ClusterModel, GuestModel, StorageModel } from '../../cluster/model-types.ts'
import { getNodeTimes, STATUS_EXPIRY_S } from '../../cluster/node-times.ts'
import type { ReadinessFacts } from '../../cluster/readiness-facts.ts'
import { listMountSources, type MountSource } from '../../cluster/storage-folders.ts'
import { listNodeStorages } from '../../cluster/storage-problems.ts'
import type { Hold } from '../../codes.ts'
import { isAt, listNeeds, listServices } from '../../dependencies/queries.ts'
import { formatGuestName } from '../../format.ts'
import type { DependencyMap } from '../../state/features/dependencies.ts'
import { HOUR_S, MINUTE_S } from '../../time.ts'
import { findCurrentBoot } from './node-runs.ts'

// This file answers whether a guest is ready to start. It looks for harm that Proxmox itself does not prevent.

/** A guest takes up its memory within this time of its start. */
const GROWTH_S = 10 * MINUTE_S
/** A kill frees what the guest held, and the process that ran out of memory takes a little of that at once. */
const FREED_RATIO = 0.95

/** On battery, a guest can outlast a NAS that has no UPS by this long. */
const MAX_BATTERY_S = 2 * HOUR_S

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
  const others = listOtherGuests(guest, model, facts.runs)
  return (
    checkStartall(guest, model, facts) ??
    checkRivals(guest, others, facts.runs) ??
    checkMounts(guest, model, facts) ??
    checkMemory(guest, others, model, facts.runs)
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

/** Returns the guests that may be running when `guest` starts. A prediction needs only those that a boot would add. */
function listOtherGuests(guest: GuestModel, model: ClusterModel, runs: GuestRuns): readonly GuestModel[] {
  if (isPredicted(guest)) return listGuestsAddedByBoot(guest.node, model)
  return model.guests.filter((other) => other.id !== guest.id && mayBeRunning(other, model, runs))
}

/** Returns the stopped guests that the next boot of a node would start. */
export function listGuestsAddedByBoot(node: string, model: ClusterModel): readonly GuestModel[] {
  const guests = groupGuestsByNode(model.guests).get(node) ?? []
  return guests.filter((guest) => guest.onboot && !guest.running && !guest.template && !isManagedByHa(guest))
}

function wasCompanion({ node, vmid }: GuestModel, run: GuestRun | undefined): boolean {
  return run?.node === node && run.companions?.includes(vmid) === true
}

/** A guest that has just been started is still listed as stopped. */
function mayBeRunning({ id, node, running }: GuestModel, model: ClusterModel, runs: GuestRuns): boolean {
  const { task, stoppedMs } = runs[id] ?? {}
  const isJustStarted = task?.kind === 'start' && getNodeTimes(model, node).nowS - (task.endS ?? 0) < MINUTE_S
  return (running ?? stoppedMs === undefined) || isJustStarted
}

/** Returns those of `others` that must not run beside the guest, each with the kind of thing that both claim. */
export function listRivals(guest: GuestModel, others: readonly GuestModel[], runs: GuestRuns) {
  const ownKeys = new Set(listClaims(guest).map(({ key }) => key))
  const rivals: { readonly other: GuestModel; readonly kind: Claim['kind'] }[] = []
  for (const other of others) {
    const { kind } = listClaims(other).find(({ key }) => ownKeys.has(key)) ?? {}
    if (kind === undefined || other.id === guest.id || runs[guest.id]?.lookalikes?.includes(other.id)) continue
    // The configurations on a node without an endpoint are not polled, so no lookalikes are recorded there.
    if (runs[guest.id]?.onboot === undefined && wasCompanion(other, runs[guest.id])) continue
    rivals.push({ other, kind })
  }
  return rivals
}

function checkRivals(guest: GuestModel, others: readonly GuestModel[], runs: GuestRuns): Hold | undefined {
  const [rival] = listRivals(guest, others, runs)
  if (rival !== undefined) {
    const { other, kind } = rival
    const verb = isPredicted(guest) ? 'has "Start at boot", and would be' : 'was found'
    const sentence = `${formatGuestName(other)} ${verb} ${RIVALRY[kind]}.`
    return { code: kind === 'device' ? 'device' : 'copy', sentence, lasting: true }
  }
  if (!others.some(({ running, onboot }) => running && onboot === undefined)) return undefined
  return { code: 'unread', sentence: 'The configurations of the other guests have not all been read yet.' }
}

function checkMounts(guest: GuestModel, model: ClusterModel, facts: ReadinessFacts): Hold | undefined {
  // A paused VM already has its mounts.
  const missing = guest.frozen === undefined ? findMissingMount(guest, model, facts) : undefined
  if (missing === undefined) return undefined
  const { path, storage, isGuess } = missing
  const sentence = `It uses ${path}, which ${isGuess ? 'may be' : 'is'} on storage ${storage}, and that is not active on ${guest.node}.`
  const hint = isGuess ? ` If it serves that storage itself, tag it ${getServerTag(storage)}.` : ''
  return { code: 'mount', sentence: sentence + hint }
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
  const { seenS = 0, stop } = runs[id] ?? {}
  const lastRunS = stop?.cause === 'power-failure' ? seenS - MAX_BATTERY_S : seenS
  const enabled = new Map(listNodeStorages(node, model).map((status) => [status.storage, status]))
  const wasActive = (storage: string) =>
    lastRunS < (nodeRuns[node]?.absentStorages[storage] ?? (enabled.has(storage) ? Infinity : 0))
  const isMissing = ({ storage, isMount, isGuess }: MountSource) => {
    const status = enabled.get(storage)
    if (status === undefined) return !isGuess && wasActive(storage)
    return isMount ? !isActiveInThisBoot(status, model) : status.active !== true
  }
  // Without its definition, any storage may be a mount.
  const candidates =
    folders ?? [...enabled.keys()].map((storage) => ({ storage, path: `/mnt/pve/${storage}`, isMount: true }))
  return listMountSources(paths, node, candidates, wasActive).find(
    (source) => isMissing(source) && !isServedBy(guest, source.storage, model, dependencies),
  )
}

/** The cluster's list keeps showing a storage as active for some minutes, even across a boot of its node. */
function isActiveInThisBoot(storage: StorageModel, model: ClusterModel): boolean {
  if (storage.active !== true) return false
  const { nowS, bootedS = nowS } = getNodeTimes(model, storage.node)
  return storage.ageMs / 1000 + (storage.isFromNode ? 0 : STATUS_EXPIRY_S) < nowS - bootedS
}

const getServerTag = (storage: string) => `provides-storage.${storage.toLowerCase()}`

/** Reports whether a storage can return only once the guest runs, because that is its server, router or name server. */
function isServedBy({ id, tags }: GuestModel, storage: string, { cluster }: ClusterModel, map: DependencyMap): boolean {
  // The map has no entry for a mounted directory, because Proxmox does not know its server.
  if (tags.some((tag) => tag.toLowerCase() === getServerTag(storage))) return true
  return listServices(map, 'storage')
    .filter((service) => service.cluster === cluster && service.name === storage)
    .flatMap((service) => [service, ...listNeeds(map, service)])
    .some(({ providers }) => providers.some((provider) => isAt(provider, { cluster, guest: id })))
}

function checkMemory(
  guest: GuestModel,
  others: readonly GuestModel[],
  model: ClusterModel,
  runs: GuestRuns,
): Hold | undefined {
  const { id, node } = guest
  const wasKilled = runs[id]?.stop?.cause === 'oom'
  const newcomers = others.filter((other) => other.node === node && !wasCompanion(other, runs[id]))
  if (guest.frozen !== undefined || (!wasKilled && newcomers.length === 0)) return undefined
  const growing = (groupGuestsByNode(model.guests).get(node) ?? []).filter(
    (other) =>
      other.id !== id &&
      other.row.uptimeS < GROWTH_S &&
      (mayBeRunning(other, model, runs) || newcomers.includes(other)),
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
