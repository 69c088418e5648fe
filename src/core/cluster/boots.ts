import { type At, elapsedMs } from '../time.ts'
import type { NodeBoot } from './boot-start.ts'
import { isNewSinceBoot, wasOperatedSince } from './boot-start.ts'
import type { ClusterModel, GuestModel, NodeModel } from './model-types.ts'
import { isRunning } from './tasks.ts'
export type BootsByNode = Readonly<Record<string, NodeBoot>>

/**
 * If a node has been up longer than this when it is first polled, its guests may have been started and stopped without
 * the watchdog noticing.
 */
const MAX_UPTIME_AT_FIRST_POLL_S = 1_800
/** If no `startall` task appears within this time, the node has no guests to start or the task was missed. */
const STARTALL_TIMEOUT_S = 300
/** The tolerated drift between uptime and elapsed time. Uptime is in whole seconds, and requests take time. */
const UPTIME_TOLERANCE_S = 60

/** Updates the boot records from the cluster model. Call it on every evaluation with its previous result. */
export function updateBootRecords(before: BootsByNode, model: ClusterModel): BootsByNode {
  const after: Record<string, NodeBoot> = {}
  for (const node of model.nodes) {
    const boot = updateBootRecord(before, node, model)
    if (boot !== undefined) after[node.name] = boot
  }
  return after
}

function updateBootRecord(before: BootsByNode, node: NodeModel, model: ClusterModel): NodeBoot | undefined {
  const { own, online } = node
  const known = before[node.name]
  // Wait until the guest list has been read. Otherwise all guests would appear to have been added after the node
  // booted.
  if (known === undefined && model.sections.resources?.fresh !== true) return undefined
  // Use only the status that the node reports itself, because other nodes may report outdated data about it.
  if (own?.fresh !== true || online !== true) return known
  const { uptimeS, bootId } = own.value
  const isSame = known !== undefined && isSameBoot(known, uptimeS, bootId, own.at)
  const caught = isSame ? known.caught : known !== undefined || uptimeS <= MAX_UPTIME_AT_FIRST_POLL_S
  // Convert the boot time to the node's clock, which its task timestamps use.
  const bootedS = model.at.wallMs / 1000 - uptimeS - elapsedMs(own.at, model.at) / 1000 + (node.clockOffsetS ?? 0)
  const boot: NodeBoot = {
    number: isSame ? known.number : (known?.number ?? 0) + 1,
    bootId: bootId ?? (isSame ? known.bootId : undefined),
    uptimeS,
    at: own.at,
    caught,
    settled: hasFinishedStartingGuests(node.name, uptimeS, bootedS, model),
    done: caught ? guestsNeedingNoStart(isSame ? known.done : [], node.name, bootedS, model) : [],
    bootedS,
    steady: onbootGuestsPresentSinceBoot(isSame ? known.steady : undefined, node.name, model),
    inUse: guestsUsedSinceBoot(isSame ? known : undefined, node.name, bootedS, before, model),
  }
  return model.sections.tasks?.fresh === true ? withoutNewGuests(boot, node.name, model) : boot
}

/**
 * Reports whether a stopped guest is still waiting for its first start, because it was added or set to `onboot` after
 * its node booted.
 */
export function waitsForFirstStart({ id }: GuestModel, { steady, inUse }: NodeBoot): boolean {
  return !steady.includes(id) && !inUse.includes(id)
}

/**
 * Removes the guests that were created after the boot from the boot record. The result is stored, because Proxmox soon
 * drops old tasks from its list.
 */
function withoutNewGuests(boot: NodeBoot, name: string, { guests, tasks }: ClusterModel): NodeBoot {
  const isNew = (guest: GuestModel) =>
    guest.node === name &&
    guest.running === false &&
    !boot.inUse.includes(guest.id) &&
    isNewSinceBoot(guest, boot, tasks)
  const made = new Set(guests.filter(isNew).map(({ id }) => id))
  return made.size === 0 ? boot : { ...boot, steady: boot.steady.filter((id) => !made.has(id)) }
}

function isSameBoot(known: NodeBoot, uptimeS: number, bootId: string | undefined, at: At): boolean {
  if (known.bootId !== undefined && bootId !== undefined) return known.bootId === bootId
  return uptimeS + UPTIME_TOLERANCE_S >= known.uptimeS + elapsedMs(known.at, at) / 1000
}

function hasFinishedStartingGuests(node: string, uptimeS: number, bootedS: number, { tasks }: ClusterModel): boolean {
  const starts = tasks.filter((task) => task.node === node && task.type === 'startall')
  if (starts.some(isRunning)) return false
  return uptimeS >= STARTALL_TIMEOUT_S || starts.some(({ startS }) => startS >= bootedS - UPTIME_TOLERANCE_S)
}

const STOP_OR_MOVE_TASKS = new Set([
  'qmstop',
  'qmshutdown',
  'qmsuspend',
  'qmigrate',
  'vzstop',
  'vzshutdown',
  'vzmigrate',
  'vzsuspend',
])

function guestsNeedingNoStart(
  before: readonly string[],
  node: string,
  bootedS: number,
  { guests, tasks }: ClusterModel,
): readonly string[] {
  const since = tasks.filter((task) => task.node === node && task.startS >= bootedS - UPTIME_TOLERANCE_S)
  const handled = new Set(since.filter(({ type }) => STOP_OR_MOVE_TASKS.has(type)).map(({ id }) => id))
  const here = guests.filter((guest) => guest.node === node)
  const now = here.filter(({ running, vmid }) => running === true || handled.has(String(vmid))).map(({ id }) => id)
  const all = new Set([...before.filter((id) => here.some((guest) => guest.id === id)), ...now])
  return [...all].sort()
}

function onbootGuestsPresentSinceBoot(
  before: readonly string[] | undefined,
  node: string,
  { guests }: ClusterModel,
): readonly string[] {
  const fitting = guests.filter((guest) => guest.node === node && guest.onboot !== false).map(({ id }) => id)
  return before === undefined ? fitting : before.filter((id) => fitting.includes(id))
}

/**
 * Returns the guests that have been used since the boot. They are remembered until the next boot, so that a guest that
 * is briefly unlisted is not mistaken for a new one.
 */
function guestsUsedSinceBoot(
  known: NodeBoot | undefined,
  node: string,
  bootedS: number,
  before: BootsByNode,
  { guests, tasks }: ClusterModel,
): readonly string[] {
  const there = new Set(guests.map(({ id }) => id))
  const kept = [...(known?.inUse ?? []), ...(known?.steady ?? []).filter((id) => !there.has(id))]
  const elsewhere = Object.entries(before).flatMap(([name, boot]) => (name === node ? [] : [boot]))
  const isInUse = (guest: GuestModel) =>
    guest.running === true ||
    elsewhere.some(({ steady, inUse }) => steady.includes(guest.id) || inUse.includes(guest.id)) ||
    wasOperatedSince(guest, bootedS, tasks)
  const more = guests.filter((guest) => guest.node === node && !kept.includes(guest.id) && isInUse(guest))
  return [...kept, ...more.map(({ id }) => id)]
}
