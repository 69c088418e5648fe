import { formatGuestName } from '../format.ts'
import { addMs, elapsedMs, type Instant } from '../time.ts'
import type { NodeBoot } from './boot-start.ts'
import { type BootStartVerdict, evaluateBootStart, incompleteTaskListReason, isStartTask } from './boot-start.ts'
import type { BootsByNode } from './boots.ts'
import { isManagedByHa, isSilenced } from './guest-state.ts'
import type { ClusterModel, GuestModel, StorageModel } from './model-types.ts'
import { BULK_TASKS, isRunning, isTaskForGuest } from './tasks.ts'
import type { GuestConfig, Task } from './types.ts'

/** The pause after each failed start. A storage can be active for minutes before its server can provide a disk. */
const RETRY_PAUSES_MS = [1, 2, 4, 8, 16].map((minutes) => minutes * 60_000)

/** The attempts to start guests, by node. Each guest is tried once per node boot, unless that attempt fails. */
export type StartAttemptsByNode = Readonly<Record<string, StartAttempts>>
type StartAttempts = {
  /** Identifies the boot during which the attempts were made (see `NodeBoot.number`). */
  readonly bootNumber: number
  readonly attemptedGuestIds: readonly string[]
  /** For each guest that the watchdog has failed to start, the number of failures and the time of the next attempt. */
  readonly retries?: Readonly<Record<string, { readonly failures: number; readonly at: Instant }>>
  /** The earliest time to start the next guest. It is determined by the startup delay of the previous guest. */
  readonly nextAt?: Instant
}

/**
 * A guest that did not start when its node booted. `confirmGuestStart` checks it against fresh data before the watchdog
 * starts it.
 */
export type MissedStart = {
  readonly guest: GuestModel
  readonly node: string
  readonly boot: NodeBoot
  /** The node's boot time, in seconds on the node's clock. The node's tasks are fetched from this time onward. */
  readonly sinceS: number
  /** How often the watchdog has failed to start the guest since the boot. */
  readonly failures: number
}

export type GuestStartDecision = {
  readonly state: StartAttemptsByNode
  /**
   * The guest to start. The returned `state` already records the attempt. The caller must finish starting this guest
   * before it calls `planNextGuestStart` again.
   */
  readonly start?: MissedStart
  /** The earliest time at which another guest can be started, unless the cluster changes. */
  readonly waitUntil?: Instant
}

/**
 * Selects the next guest to start among the `onboot` guests that did not start at boot. Each call returns at most one
 * guest, in start order. No guest is selected unless the cluster has quorum and its data is fresh. Nodes that are still
 * starting their guests are skipped.
 */
export function planNextGuestStart(
  before: StartAttemptsByNode,
  model: ClusterModel,
  boots: BootsByNode,
  isHeld: (node: string) => boolean = () => false,
): GuestStartDecision {
  const state = dropStaleAttempts(before, boots)
  if (!clusterAllowsGuestStarts(model)) return { state }
  let waitUntil: Instant | undefined
  for (const { name, online, inMaintenance } of model.nodes) {
    const boot = boots[name]
    if (online !== true || inMaintenance || boot === undefined || !boot.isWatchedSinceBoot || !boot.isStartupComplete)
      continue
    if (model.tasks.some((task) => task.node === name && isRunning(task) && BULK_TASKS.has(task.type))) continue
    const attempts = state[name] ?? { bootNumber: boot.number, attemptedGuestIds: [] }
    for (const guest of guestsNotStartedAtBoot(name, boot, model)) {
      if (attempts.attemptedGuestIds.includes(guest.id) || !isReadyToStart(guest, model.storages)) continue
      if (isHeld(name)) break
      const { failures = 0, at: retryAt } = attempts.retries?.[guest.id] ?? {}
      const notBefore = [attempts.nextAt, retryAt].find((at) => at !== undefined && elapsedMs(model.at, at) > 0)
      if (notBefore !== undefined) {
        waitUntil = earlierTime(waitUntil, notBefore)
        continue
      }
      return {
        state: { ...state, [name]: withStartAttempt(attempts, guest, model.at) },
        start: { guest, node: name, boot, sinceS: Math.floor(boot.bootedAtS), failures },
      }
    }
  }
  return { state, waitUntil }
}

/** Schedules another attempt after a failed start. Returns undefined if the retries are used up. */
export function scheduleRetry(
  state: StartAttemptsByNode,
  { guest, node, failures }: MissedStart,
  now: Instant,
): { readonly state: StartAttemptsByNode; readonly pauseMs: number } | undefined {
  const [attempts, pauseMs] = [state[node], RETRY_PAUSES_MS[failures]]
  if (attempts === undefined || pauseMs === undefined) return undefined
  const retries = { ...attempts.retries, [guest.id]: { failures: failures + 1, at: addMs(now, pauseMs) } }
  const attemptedGuestIds = attempts.attemptedGuestIds.filter((id) => id !== guest.id)
  return { state: { ...state, [node]: { ...attempts, attemptedGuestIds, retries } }, pauseMs }
}

/**
 * Returns the node's `onboot` guests that may have missed their start at boot, in start order. Guests that are known to
 * be stopped for another reason are omitted. The caller must still check whether it is safe to start each guest.
 */
export function guestsNotStartedAtBoot(node: string, boot: NodeBoot, model: ClusterModel): readonly GuestModel[] {
  return model.guests
    .filter((guest) => guest.node === node && hasMissedBootStart(guest, boot))
    .filter((guest) => {
      const { kind } = evaluateBootStart(guest, boot, model.tasks)
      return kind === 'missed' || kind === 'unsure'
    })
    .sort(byStartOrder)
}

/** The data that the watchdog fetches right before it starts a guest. */
export type PreStartReading = {
  readonly config: GuestConfig
  /** All tasks on the guest's node since the boot. Undefined if they could not be read. */
  readonly tasks?: readonly Task[]
}

/**
 * Decides whether to start a guest, based on its freshly read configuration and its node's tasks. The result `locked`
 * means that the guest is locked or is being started, and should be checked again later.
 */
export function confirmGuestStart(
  { guest, node, boot }: MissedStart,
  { config, tasks }: PreStartReading,
  model: ClusterModel,
): BootStartVerdict | { readonly kind: 'locked' } {
  if (!config.onboot) return { kind: 'unwanted', reason: 'it is no longer set to start at boot' }
  const isBeingStarted = tasks?.some((task) => isStartTask(task) && isRunning(task) && isTaskForGuest(task, guest.vmid))
  if (config.lock !== undefined || isBeingStarted) return { kind: 'locked' }
  const currentGuest = { ...guest, createdS: config.createdS }
  if (tasks === undefined) {
    const verdict = evaluateBootStart(currentGuest, boot, model.tasks)
    const reason = incompleteTaskListReason(currentGuest, boot, model.tasks)
    return verdict.kind === 'missed' && reason !== undefined ? { kind: 'unsure', reason } : verdict
  }
  const logs = new Map(model.tasks.map(({ upid, log }) => [upid, log]))
  const nodeTasks = tasks.map((task): Task => {
    const log = logs.get(task.upid)
    return log === undefined ? task : { ...task, log }
  })
  return evaluateBootStart(
    currentGuest,
    boot,
    [...model.tasks.filter((task) => task.node !== node), ...nodeTasks],
    true,
  )
}

export function describeLateStart({ guest, node }: MissedStart): string {
  return `${formatGuestName(guest)} did not start when ${node} booted, although it is set to start at boot. The watchdog has started it.`
}

export function describeSkippedStart({ guest, node }: MissedStart, reason: string): string {
  return `${formatGuestName(guest)} has not run since ${node} booted. The watchdog will not start it: ${reason}.`
}

function hasMissedBootStart(guest: GuestModel, { bootStartExemptGuestIds }: NodeBoot): boolean {
  const { onboot, running, template, id } = guest
  return (
    onboot === true &&
    running === false &&
    !template &&
    !bootStartExemptGuestIds.includes(id) &&
    !isManagedByHa(guest) &&
    !isSilenced(guest)
  )
}

/**
 * Reports whether the cluster has quorum, there is no split brain, and the resource, HA and task data are all fresh.
 */
function clusterAllowsGuestStarts({ trusted, viewComparison, sections }: ClusterModel): boolean {
  return (
    trusted &&
    viewComparison.splitBrainMessage === undefined &&
    [sections.resources, sections.ha, sections.tasks].every((section) => section?.fresh === true)
  )
}

function isReadyToStart(guest: GuestModel, storages: readonly StorageModel[]): boolean {
  return guest.lock === undefined && guest.task === undefined && isStorageActive(guest, storages)
}

/**
 * Reports whether all storages that a guest needs are active. If it is unknown which storages the guest needs, every
 * storage on its node that can hold guest disks must be active.
 */
function isStorageActive({ node, needs }: GuestModel, storages: readonly StorageModel[]): boolean {
  const nodeStorages = storages.filter((storage) => storage.node === node)
  if (needs !== undefined)
    return needs.every((name) => nodeStorages.some(({ storage, active }) => storage === name && active === true))
  const guestStorages = nodeStorages.filter(({ content }) => /images|rootdir/.test(content))
  return guestStorages.length > 0 && guestStorages.every(({ active }) => active === true)
}

/** Sorts guests as pve-manager does: by start order, with unordered guests last, and then by VMID. */
function byStartOrder(a: GuestModel, b: GuestModel): number {
  return (a.order ?? Number.MAX_SAFE_INTEGER) - (b.order ?? Number.MAX_SAFE_INTEGER) || a.vmid - b.vmid
}

function dropStaleAttempts(before: StartAttemptsByNode, boots: BootsByNode): StartAttemptsByNode {
  return Object.fromEntries(
    Object.entries(before).filter(([node, { bootNumber }]) => boots[node]?.number === bootNumber),
  )
}

function withStartAttempt(attempts: StartAttempts, { id, upS }: GuestModel, now: Instant): StartAttempts {
  return {
    ...attempts,
    attemptedGuestIds: [...attempts.attemptedGuestIds, id],
    nextAt: addMs(now, (upS ?? 0) * 1000),
  }
}

function earlierTime(a: Instant | undefined, b: Instant): Instant {
  return a === undefined || elapsedMs(b, a) > 0 ? b : a
}
