import { type At, elapsedMs, later } from '../time.ts'
import type { NodeBoot } from './boot-start.ts'
import { type BootVerdict, judgeBootStart, whyNotWhole } from './boot-start.ts'
import type { BootMemory } from './boots.ts'
import { guestName, isManagedByHa, isSilenced } from './guest-duty.ts'
import type { ClusterModel, GuestModel, StorageModel } from './model-types.ts'
import { isRunning, OF_MANY_GUESTS } from './tasks.ts'
import type { GuestConfig, Task } from './types.ts'

/** What was tried, by node: once a boot and guest, whatever came of it. */
export type MissedStarts = Readonly<Record<string, TriedStarts>>
type TriedStarts = {
  /** `NodeBoot.number`. */
  readonly boot: number
  readonly tried: readonly string[]
  /** The start delay of the last one is over then. */
  readonly nextAt?: At
}

/** A guest that is to be looked at closely, and then started. */
export type MissedStart = {
  readonly guest: GuestModel
  readonly node: string
  readonly boot: NodeBoot
  /** The tasks of the node since then are asked for, in seconds of its own clock. */
  readonly sinceS: number
}

export type StartStep = {
  readonly state: MissedStarts
  /** When this one has ended, ask again. `state` holds already that it was tried. */
  readonly start?: MissedStart
  /** Nothing to start before then, unless the cluster changes. */
  readonly waitUntil?: At
}

/**
 * Which onboot guest that its node's boot did not start is next, if any: one at a time, in start order. Nothing without a
 * believed view, and nothing on a node whose own start of all guests still runs.
 */
export function missedStart(
  before: MissedStarts,
  model: ClusterModel,
  boots: BootMemory,
  isHeld: (node: string) => boolean = () => false,
): StartStep {
  const state = ofThisBoot(before, boots)
  if (!mayStart(model)) return { state }
  let waitUntil: At | undefined
  for (const { name, online, inMaintenance } of model.nodes) {
    const boot = boots[name]
    if (online !== true || inMaintenance || boot === undefined || !boot.caught || !boot.settled) continue
    if (model.tasks.some((task) => task.node === name && isRunning(task) && OF_MANY_GUESTS.has(task.type))) continue
    const tried = state[name] ?? { boot: boot.number, tried: [] }
    const next = missedOn(name, boot, model).find(
      (guest) => !tried.tried.includes(guest.id) && isReady(guest, model.storages),
    )
    if (next === undefined || isHeld(name)) continue
    if (tried.nextAt !== undefined && elapsedMs(model.at, tried.nextAt) > 0) {
      waitUntil = sooner(waitUntil, tried.nextAt)
      continue
    }
    return {
      state: { ...state, [name]: withTried(tried, next, model.at) },
      start: { guest: next, node: name, boot, sinceS: Math.floor(boot.bootedS) },
    }
  }
  return { state, waitUntil }
}

/**
 * Onboot guests of the node that have not run since its boot, in start order, but for those of which it is known that the
 * boot had nothing to do with them. Whether each may be started is another matter.
 */
export function missedOn(node: string, boot: NodeBoot, model: ClusterModel): readonly GuestModel[] {
  return model.guests
    .filter((guest) => guest.node === node && isMissed(guest, boot))
    .filter((guest) => {
      const { is } = judgeBootStart(guest, boot, model.tasks)
      return is === 'missed' || is === 'unsure'
    })
    .sort(byOrder)
}

/** What was read of a guest right before its start. */
export type GuestLook = {
  readonly config: GuestConfig
  /** All that ran on its node since the boot; missing where that could not be read. */
  readonly tasks?: readonly Task[]
}

/**
 * The last word before a start, by what was read just now. `locked`: somebody works on it at this moment, and it is asked
 * again later.
 */
export function judgeStart(
  { guest, node, boot }: MissedStart,
  { config, tasks }: GuestLook,
  model: ClusterModel,
): BootVerdict | { readonly is: 'locked' } {
  if (!config.onboot) return { is: 'unwanted', why: 'it is no longer set to start at boot' }
  if (config.lock !== undefined) return { is: 'locked' }
  const now = { ...guest, createdS: config.createdS }
  if (tasks === undefined) {
    const verdict = judgeBootStart(now, boot, model.tasks)
    const why = whyNotWhole(now, boot, model.tasks)
    return verdict.is === 'missed' && why !== undefined ? { is: 'unsure', why } : verdict
  }
  const logs = new Map(model.tasks.map(({ upid, log }) => [upid, log]))
  const here = tasks.map((task): Task => {
    const log = logs.get(task.upid)
    return log === undefined ? task : { ...task, log }
  })
  return judgeBootStart(now, boot, [...model.tasks.filter((task) => task.node !== node), ...here], true)
}

export function sayStarted({ guest, node }: MissedStart): string {
  return `${guestName(guest)} did not start when ${node} booted, although it is set to. The watchdog has started it.`
}

export function sayLeft({ guest, node }: MissedStart, why: string): string {
  return `${guestName(guest)} has not run since ${node} booted. The watchdog is not starting it: ${why}.`
}

function isMissed(guest: GuestModel, { done }: NodeBoot): boolean {
  const { onboot, running, template, id } = guest
  return (
    onboot === true &&
    running === false &&
    !template &&
    !done.includes(id) &&
    !isManagedByHa(guest) &&
    !isSilenced(guest)
  )
}

/** Quorate, in agreement, and with every word about now that the choice depends on. */
function mayStart({ trusted, agreement, sections }: ClusterModel): boolean {
  return (
    trusted &&
    agreement.splitBrain === undefined &&
    [sections.resources, sections.ha, sections.tasks].every((each) => each?.fresh === true)
  )
}

function isReady(guest: GuestModel, storages: readonly StorageModel[]): boolean {
  return guest.lock === undefined && guest.task === undefined && isStorageActive(guest, storages)
}

/** All of those that it needs; where these are not known, all of the node that can hold guests. */
function isStorageActive({ node, needs }: GuestModel, storages: readonly StorageModel[]): boolean {
  const here = storages.filter((storage) => storage.node === node)
  if (needs !== undefined)
    return needs.every((name) => here.some(({ storage, active }) => storage === name && active === true))
  const holding = here.filter(({ content }) => /images|rootdir/.test(content))
  return holding.length > 0 && holding.every(({ active }) => active === true)
}

/** As pve-manager does: by order, those without one last, then by number. */
function byOrder(a: GuestModel, b: GuestModel): number {
  return (a.order ?? Number.MAX_SAFE_INTEGER) - (b.order ?? Number.MAX_SAFE_INTEGER) || a.vmid - b.vmid
}

function ofThisBoot(before: MissedStarts, boots: BootMemory): MissedStarts {
  return Object.fromEntries(Object.entries(before).filter(([node, { boot }]) => boots[node]?.number === boot))
}

function withTried(tried: TriedStarts, { id, upS }: GuestModel, now: At): TriedStarts {
  return { boot: tried.boot, tried: [...tried.tried, id], nextAt: later(now, (upS ?? 0) * 1000) }
}

function sooner(a: At | undefined, b: At): At {
  return a === undefined || elapsedMs(b, a) > 0 ? b : a
}
