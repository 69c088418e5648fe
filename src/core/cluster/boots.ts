import { type At, elapsedMs } from '../time.ts'
import type { NodeBoot } from './boot-start.ts'
import { isMadeSince, wasInHand } from './boot-start.ts'
import type { ClusterModel, GuestModel, NodeModel } from './model-types.ts'
import { isRunning } from './tasks.ts'
export type BootMemory = Readonly<Record<string, NodeBoot>>

/** A node that has been up for longer when it is first seen has had its guests started, and stopped, unseen. */
const CAUGHT_WITHIN_S = 1_800
/** A node without a task that starts its guests has none to start, or started them before its tasks could be read. */
const SETTLED_AFTER_S = 300
/** By so much uptime and time may drift apart: uptime is in whole seconds, and calls take a while. */
const DRIFT_S = 60

/** Takes in what the cluster shows now: to be called at each judgement, with what it answered before. */
export function watchBoots(before: BootMemory, model: ClusterModel): BootMemory {
  const after: Record<string, NodeBoot> = {}
  for (const node of model.nodes) {
    const boot = watchBoot(before, node, model)
    if (boot !== undefined) after[node.name] = boot
  }
  return after
}

function watchBoot(before: BootMemory, node: NodeModel, model: ClusterModel): NodeBoot | undefined {
  const { own, online } = node
  const known = before[node.name]
  // Before its guests are known each of them would seem to have come later.
  if (known === undefined && model.sections.resources?.fresh !== true) return undefined
  // Only its own word counts: the rows of others say nothing of when they were read.
  if (own?.fresh !== true || online !== true) return known
  const { uptimeS, bootId } = own.value
  const isSame = known !== undefined && isSameBoot(known, uptimeS, bootId, own.at)
  const caught = isSame ? known.caught : known !== undefined || uptimeS <= CAUGHT_WITHIN_S
  // Tasks bear the time of their node.
  const bootedS = model.at.wallMs / 1000 - uptimeS - elapsedMs(own.at, model.at) / 1000 + (node.clockOffsetS ?? 0)
  const boot: NodeBoot = {
    number: isSame ? known.number : (known?.number ?? 0) + 1,
    bootId: bootId ?? (isSame ? known.bootId : undefined),
    uptimeS,
    at: own.at,
    caught,
    settled: isSettled(node.name, uptimeS, bootedS, model),
    done: caught ? doneOf(isSame ? known.done : [], node.name, bootedS, model) : [],
    bootedS,
    steady: steadyOf(isSame ? known.steady : undefined, node.name, model),
    inUse: inUseOf(isSame ? known : undefined, node.name, bootedS, before, model),
  }
  return model.sections.tasks?.fresh === true ? withoutNew(boot, node.name, model) : boot
}

/** Whether a stopped guest has come to its node, or was set to start with it, since that booted, and has not run since. */
export function waitsForFirstStart({ id }: GuestModel, { steady, inUse }: NodeBoot): boolean {
  return !steady.includes(id) && !inUse.includes(id)
}

/** What tasks report about guests that were there when the node was first seen is kept: they leave the list. */
function withoutNew(boot: NodeBoot, name: string, { guests, tasks }: ClusterModel): NodeBoot {
  const isNew = (guest: GuestModel) =>
    guest.node === name && guest.running === false && !boot.inUse.includes(guest.id) && isMadeSince(guest, boot, tasks)
  const made = new Set(guests.filter(isNew).map(({ id }) => id))
  return made.size === 0 ? boot : { ...boot, steady: boot.steady.filter((id) => !made.has(id)) }
}

function isSameBoot(known: NodeBoot, uptimeS: number, bootId: string | undefined, at: At): boolean {
  if (known.bootId !== undefined && bootId !== undefined) return known.bootId === bootId
  return uptimeS + DRIFT_S >= known.uptimeS + elapsedMs(known.at, at) / 1000
}

function isSettled(node: string, uptimeS: number, bootedS: number, { tasks }: ClusterModel): boolean {
  const starts = tasks.filter((task) => task.node === node && task.type === 'startall')
  if (starts.some(isRunning)) return false
  return uptimeS >= SETTLED_AFTER_S || starts.some(({ startS }) => startS >= bootedS - DRIFT_S)
}

const BY_HAND = new Set([
  'qmstop',
  'qmshutdown',
  'qmsuspend',
  'qmigrate',
  'vzstop',
  'vzshutdown',
  'vzmigrate',
  'vzsuspend',
])

function doneOf(
  before: readonly string[],
  node: string,
  bootedS: number,
  { guests, tasks }: ClusterModel,
): readonly string[] {
  const since = tasks.filter((task) => task.node === node && task.startS >= bootedS - DRIFT_S)
  const handled = new Set(since.filter(({ type }) => BY_HAND.has(type)).map(({ id }) => id))
  const here = guests.filter((guest) => guest.node === node)
  const now = here.filter(({ running, vmid }) => running === true || handled.has(String(vmid))).map(({ id }) => id)
  const all = new Set([...before.filter((id) => here.some((guest) => guest.id === id)), ...now])
  return [...all].sort()
}

function steadyOf(before: readonly string[] | undefined, node: string, { guests }: ClusterModel): readonly string[] {
  const fitting = guests.filter((guest) => guest.node === node && guest.onboot !== false).map(({ id }) => id)
  return before === undefined ? fitting : before.filter((id) => fitting.includes(id))
}

/** Kept for the boot, so that one whose row was gone for a moment is not a new guest. */
function inUseOf(
  known: NodeBoot | undefined,
  node: string,
  bootedS: number,
  before: BootMemory,
  { guests, tasks }: ClusterModel,
): readonly string[] {
  const there = new Set(guests.map(({ id }) => id))
  const kept = [...(known?.inUse ?? []), ...(known?.steady ?? []).filter((id) => !there.has(id))]
  const elsewhere = Object.entries(before).flatMap(([name, boot]) => (name === node ? [] : [boot]))
  const isInUse = (guest: GuestModel) =>
    guest.running === true ||
    elsewhere.some(({ steady, inUse }) => steady.includes(guest.id) || inUse.includes(guest.id)) ||
    wasInHand(guest, bootedS, tasks)
  const more = guests.filter((guest) => guest.node === node && !kept.includes(guest.id) && isInUse(guest))
  return [...kept, ...more.map(({ id }) => id)]
}
