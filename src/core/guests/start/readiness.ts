import { type GuestRun, type GuestRuns, getHeldBytes, recallGuest } from '../../cluster/guest-runs.ts'
import { groupGuestsByNode, isManagedByHa } from '../../cluster/guest-state.ts'
import { type Claim, listFormerStandIns, listLookalikes } from '../../cluster/lookalikes.ts'
import type { ClusterModel, GuestModel, StorageModel } from '../../cluster/model-types.ts'
import { getNodeTimes, STATUS_EXPIRY_S } from '../../cluster/node-times.ts'
import type { ReadinessFacts } from '../../cluster/readiness-facts.ts'
import { listMountSources, type MountSource } from '../../cluster/storage-folders.ts'
import { listNodeStorages } from '../../cluster/storage-problems.ts'
import type { Hold } from '../../codes.ts'
import { isAt, listNeeds, listServices } from '../../dependencies/queries.ts'
import { formatGuestName } from '../../format.ts'
import type { DependencyMap } from '../../state/features/dependencies.ts'
import type { Unreadiness } from '../../state/features/guest-repairs.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { HOUR_S, MINUTE_MS, MINUTE_S } from '../../time.ts'
import { findCurrentBoot } from './node-runs.ts'

// This file answers whether a guest is ready to start. It looks for harm that Proxmox itself does not prevent.

/** A guest takes up its memory within this time of its start. */
const GROWTH_S = 10 * MINUTE_S
/** A kill frees what the guest held, and the process that ran out of memory takes a little of that at once. */
const FREED_RATIO = 0.95

/** On battery, a guest can outlast a NAS that has no UPS by this long. */
const MAX_BATTERY_S = 2 * HOUR_S

/** A slow `startall` looks the same as one that hangs. */
const STARTALL_PATIENCE_MS = 20 * MINUTE_MS
/** Proxmox would not wait at all before it starts a container with "Start at boot". */
const SUSPECTED_MOUNT_PATIENCE_MS = 10 * MINUTE_MS
const READING_PATIENCE_MS = 2 * MINUTE_MS

const UNREAD: Unreadiness = {
  code: 'unread',
  sentence: 'The configurations of the guests have not all been read yet.',
  patienceMs: READING_PATIENCE_MS,
}

const RIVALRY: Readonly<Record<Claim['kind'], string>> = {
  identity: 'running with the same MAC address or UUID',
  address: 'running with the same fixed IP address',
  device: 'using a device that is passed through to both',
}

/**
 * Returns every reason why a guest is not ready. For a guest that is running, it returns the reasons that there would
 * be after a crash of its node.
 */
export function listUnreadiness(
  guest: GuestModel,
  model: ClusterModel,
  facts: ReadinessFacts | undefined,
): readonly Unreadiness[] {
  if (facts === undefined) return [UNREAD]
  return [
    checkStartall(guest, model, facts),
    checkOwnStart(guest, model, facts.runs),
    checkRivals(guest, model, facts.runs),
    checkStandIns(guest, model, facts.runs),
    checkMounts(guest, model, facts),
    checkMemory(guest, model, facts),
  ].filter((reason) => reason !== undefined)
}

/** Returns the first reason that holds a repair back. A repair waits out every doubt, except one about a mount. */
export function findUnreadiness(guest: GuestModel, model: ClusterModel, facts: ReadinessFacts): Hold | undefined {
  const { nowS, bootedS = 0 } = getNodeTimes(model, guest.node)
  const waitedMs = (nowS - Math.max(facts.runs[guest.id]?.stop?.atS ?? nowS, bootedS)) * 1000
  for (const { patienceMs = Infinity, ...hold } of listUnreadiness(guest, model, facts)) {
    if (hold.code !== 'mount' || waitedMs < patienceMs) return hold
  }
  return undefined
}

const isPredicted = ({ running, frozen }: GuestModel) => running === true && frozen === undefined

/** A guest that has run since the boot is not being kept off, whatever became of `startall`. */
export function checkStartall(
  { id, node, running }: GuestModel,
  model: ClusterModel,
  { runs, nodeRuns }: Pick<ReadinessFacts, 'runs' | 'nodeRuns'>,
): Unreadiness | undefined {
  if (running || (runs[id]?.seenS ?? 0) > (getNodeTimes(model, node).bootedS ?? Infinity)) return undefined
  const patienceMs = areBootGuestsRunning(node, model) ? READING_PATIENCE_MS : undefined
  switch (findCurrentBoot(nodeRuns[node], node, model)?.state) {
    case 'ended':
      return undefined
    case 'running': {
      // The task can hang, as in a hook script that waits for this very guest.
      const isHarmless = listGuestsAddedByBoot(node, model).every((other) => wasCompanion(other, runs[id]))
      const limitMs = isHarmless ? STARTALL_PATIENCE_MS : undefined
      const sentence = `${node} is still starting its guests.`
      return { code: 'node-not-ready', sentence, patienceMs: patienceMs ?? limitMs }
    }
    case 'stopped':
      return { code: 'startall-stopped', sentence: `Somebody stopped ${node} from starting its guests.`, lasting: true }
    case undefined: {
      const sentence = `${node} has not been seen to start its guests since it booted. A boot gate may still be waiting, or pve-guests.service may be masked.`
      return { code: 'no-startall', sentence, patienceMs }
    }
  }
}

/** Reports whether a node has guests with "Start at boot" and all of them run, so that `startall` can add none. */
function areBootGuestsRunning(node: string, model: ClusterModel): boolean {
  const guests = listNodeGuests(node, model).filter(isStartedByBoot)
  return guests.length > 0 && guests.every(({ running }) => running)
}

function checkOwnStart(guest: GuestModel, model: ClusterModel, runs: GuestRuns): Hold | undefined {
  return isJustStarted(guest, model, runs) ? { code: 'starting', sentence: 'It is being started.' } : undefined
}

/** Reports whether `other` may be running when `guest` starts. A prediction counts only those that a boot would add. */
function wouldRunBeside(guest: GuestModel, other: GuestModel, model: ClusterModel, runs: GuestRuns): boolean {
  if (isPredicted(guest)) return other.node === guest.node && isStartedByBoot(other) && !other.running
  return other.id !== guest.id && mayBeRunning(other, model, runs)
}

const listNodeGuests = (node: string, model: ClusterModel) => groupGuestsByNode(model.guests).get(node) ?? []
const isStartedByBoot = (guest: GuestModel) => guest.onboot === true && !guest.template && !isManagedByHa(guest)

/** Returns the stopped guests that the next boot of a node would start. */
export function listGuestsAddedByBoot(node: string, model: ClusterModel): readonly GuestModel[] {
  return listNodeGuests(node, model).filter((guest) => isStartedByBoot(guest) && !guest.running)
}

function wasCompanion({ node, vmid }: GuestModel, run: GuestRun | undefined): boolean {
  return run?.node === node && run.companions?.includes(vmid) === true
}

/** A guest that has just been started is still listed as stopped. */
function isJustStarted({ id, node }: GuestModel, model: ClusterModel, runs: GuestRuns): boolean {
  const task = runs[id]?.task
  return task?.kind === 'start' && Math.abs(getNodeTimes(model, node).nowS - (task.endS ?? 0)) < MINUTE_S
}

function mayBeRunning(guest: GuestModel, model: ClusterModel, runs: GuestRuns): boolean {
  return (guest.running ?? runs[guest.id]?.stoppedMs === undefined) || isJustStarted(guest, model, runs)
}

/** Returns those of `others` that must not run beside the guest, each with the kind of thing that both claim. */
export function listRivals(guest: GuestModel, others: readonly GuestModel[], runs: GuestRuns) {
  return listLookalikes(guest, others, runs[guest.id]?.commonClaims).filter(
    ({ other }) => !runs[guest.id]?.lookalikes?.includes(other.id),
  )
}

function checkRivals(guest: GuestModel, model: ClusterModel, runs: GuestRuns): Unreadiness | undefined {
  const rival = listRivals(guest, model.guests, runs).find(({ other }) => wouldRunBeside(guest, other, model, runs))
  if (rival !== undefined) {
    const { other, kind } = rival
    const verb = isPredicted(guest) ? 'has "Start at boot", and would be' : 'was found'
    const sentence = `${formatGuestName(other)} ${verb} ${RIVALRY[kind]}.`
    return { code: kind === 'device' ? 'device' : 'copy', sentence, lasting: true }
  }
  const isUnread = guest.onboot === undefined || listUnreadGuests(model.guests).length > 0
  return isUnread && !isPredicted(guest) ? UNREAD : undefined
}

/** An owner who stops a stand-in, in Proxmox or from inside, makes way for the original. */
function checkStandIns(guest: GuestModel, model: ClusterModel, runs: GuestRuns): Unreadiness | undefined {
  const standIn = listFormerStandIns(guest, model.guests, runs).find(({ other }) => {
    const cause = runs[other.id]?.stop?.cause
    return cause !== 'person' && cause !== 'unknown'
  })
  if (standIn === undefined) return undefined
  const name = formatGuestName(recallGuest(standIn.other, runs[standIn.other.id]))
  return {
    code: 'copy',
    sentence: `${name} was later ${RIVALRY[standIn.kind]}, and may have newer data.`,
    lasting: true,
  }
}

const listUnreadGuests = memoizeByIdentity((guests: readonly GuestModel[]) =>
  guests.filter(({ running, onboot }) => running && onboot === undefined),
)

export function checkMounts(guest: GuestModel, model: ClusterModel, facts: ReadinessFacts): Unreadiness | undefined {
  // A paused VM already has its mounts.
  const missing = guest.frozen === undefined ? findMissingMount(guest, model, facts) : undefined
  if (missing === undefined) return undefined
  const { path, storage, isGuess, isOnlySuspected } = missing
  const sentence = `It uses ${path}, which ${isGuess ? 'may be' : 'is'} on storage ${storage}, and that is not active on ${guest.node}.`
  const hint = isGuess ? ` If it serves that storage itself, tag it ${getServerTag(storage)}.` : ''
  const isLimited = isOnlySuspected && guest.type === 'lxc' && (guest.onboot ?? facts.runs[guest.id]?.onboot)
  return { code: 'mount', sentence: sentence + hint, patienceMs: isLimited ? SUSPECTED_MOUNT_PATIENCE_MS : undefined }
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
  const missing = listMountSources(paths, node, candidates, wasActive).filter(
    (source) => isMissing(source) && !isServedBy(guest, source.storage, model, dependencies),
  )
  return missing.find(({ isOnlySuspected }) => !isOnlySuspected) ?? missing[0]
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

function checkMemory(guest: GuestModel, model: ClusterModel, facts: ReadinessFacts): Hold | undefined {
  const { runs } = facts
  const { id, node } = guest
  const wasKilled = runs[id]?.stop?.cause === 'oom'
  const newcomers = listNodeGuests(node, model).filter(
    (other) => wouldRunBeside(guest, other, model, runs) && !wasCompanion(other, runs[id]),
  )
  if (guest.frozen !== undefined || (!wasKilled && newcomers.length === 0)) return undefined
  if (!wasKilled && fitsAsBeforeOutage(guest, model, facts)) return undefined
  const others = listNodeGuests(node, model).filter(
    (other) => other.id !== id && (mayBeRunning(other, model, runs) || newcomers.includes(other)),
  )
  const freeBytes = measureFreeBytes(node, model, runs, others) ?? 0
  if (freeBytes >= getGrowthBytes(guest, runs) * (wasKilled ? FREED_RATIO : 1)) return undefined
  const neededGiB = Math.ceil((10 * getNeededBytes(guest, runs)) / 2 ** 30) / 10
  const lack = isPredicted(guest)
    ? `After starting the stopped guests that have "Start at boot", ${node} would not have`
    : `${node} does not have`
  const sentence = `${lack} enough free memory for it. It needs about ${neededGiB} GiB.`
  return { code: 'memory', sentence }
}

/** Reports whether the guests that are new since a power failure fit into what was free while this guest still ran. */
function fitsAsBeforeOutage(guest: GuestModel, model: ClusterModel, { runs, outage }: ReadinessFacts): boolean {
  const { stoppedMs = Infinity } = runs[guest.id] ?? {}
  const wasStoppedInOutage = stoppedMs < (outage?.endedAt?.wallMs ?? Infinity)
  const before = outage?.headroom?.find(({ cluster, node }) => cluster === model.cluster && node === guest.node)
  if (!wasStoppedInOutage || !before?.guests.includes(guest.id)) return false
  const added = listNodeGuests(guest.node, model).filter(
    (other) => !before.guests.includes(other.id) && mayBeRunning(other, model, runs),
  )
  return added.reduce((sum, { row }) => sum + (row.memoryMaxBytes || Infinity), 0) <= before.freeBytes
}

/** Returns a node's free memory, less what those of `guests` that are booting have yet to take, or undefined if it is unknown. */
export function measureFreeBytes(
  node: string,
  model: ClusterModel,
  runs: GuestRuns,
  guests = listNodeGuests(node, model).filter(({ running }) => running),
): number | undefined {
  const { memoryBytes = 0, memoryMaxBytes } = model.nodes.find(({ name }) => name === node)?.resourceRow ?? {}
  if (!memoryMaxBytes) return undefined
  const growing = guests.filter(({ row }) => row.uptimeS < GROWTH_S)
  return memoryMaxBytes - memoryBytes - growing.reduce((sum, other) => sum + getGrowthBytes(other, runs), 0)
}

function getGrowthBytes(guest: GuestModel, runs: GuestRuns): number {
  return Math.max(0, getNeededBytes(guest, runs) - getHeldBytes(guest))
}

/** A VM with a passed-through PCI device takes all of its memory when it starts. */
function getNeededBytes({ id, hasPciDevice, row }: GuestModel, runs: GuestRuns): number {
  return hasPciDevice ? row.memoryMaxBytes : Math.min(runs[id]?.heldBytes ?? Infinity, row.memoryMaxBytes)
}
