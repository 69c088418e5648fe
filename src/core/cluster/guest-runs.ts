import { HOUR_S, MINUTE_MS, MINUTE_S } from '../time.ts'
import { isLockInUse } from './guest-locks.ts'
import { groupGuestsByNode, indexGuestsById, isManagedByHa } from './guest-state.ts'
import {
  explainStop,
  findFailureS,
  findReportedStopEndS,
  type GuestHistory,
  isLoss,
  SAME_EVENT_S,
  type StopEvidence,
  wasStoppedForPower,
} from './guest-stops.ts'
import { findLastRestore, findPowerTask, isStopForBackup, listBulkStops, type PowerTask } from './guest-tasks.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import { findProcessStartS, getNodeTimes, isStatusFromLastBoot, STATUS_EXPIRY_S, STATUS_LAG_S } from './node-times.ts'
import type { Task } from './types.ts'

/**
 * The record of a guest: how it was last seen running, and why it has stopped. Proxmox forgets that, and even its name,
 * soon after its node fails.
 *
 * `upMs` is when it was first seen running there, and is set only while it is.
 */
export type GuestRun = Pick<GuestModel, 'name' | 'onboot' | 'hostPaths'> &
  GuestHistory & {
    readonly upMs?: number
    /** When it was first missed after its last run. It is set only while `upMs` is not. */
    readonly missedMs?: number
    /** When it was first seen running after its last stop. */
    readonly startedMs?: number
    /** The time of the last failure after which it has been started again, on its node's clock. */
    readonly failedS?: number
    /** The time of its last start after a stop that was reported, but was no failure, on its node's clock. */
    readonly broughtBackS?: number
    /** When it was last found running again after a boot of its node, a move or a power failure, on its node's clock. */
    readonly returnedS?: number
    /** While it is stopped, the node to which it was last moved, and when it was first seen there, on that node's clock. */
    readonly moved?: { readonly node: string; readonly atS: number }
    /** The most memory that it has recently held or, if it stopped by itself, what it held last. */
    readonly heldBytes?: number
    /** While it is stopped, the VMIDs of the guests that ran on its node at the end of its last run. */
    readonly companions?: readonly number[]
    /** The IDs of the guests that have run at the same time although they share an address or a device with it. */
    readonly lookalikes?: readonly string[]
    /** The addresses and devices that it has shared with too many running guests to list them. */
    readonly commonClaims?: readonly string[]
    /** All addresses and devices that it had in its last run. Its configuration cannot be read while its node is away. */
    readonly claims?: readonly string[]
  }
export type GuestRuns = Readonly<Record<string, GuestRun | undefined>>

/** `seenS` advances in these steps, for all guests at once. */
const SEEN_STEP_S = 2 * HOUR_S
/** To save writes, `heldBytes` rises only by more than this ratio and size. It falls by this ratio with each step of `seenS`. */
const HELD_STEP_RATIO = 1.1
const MIN_HELD_STEP_BYTES = 128 * 2 ** 20
/** The memory of a guest that is still booting says nothing about its needs. */
const FIRST_MEASUREMENT_S = 2 * MINUTE_S
const SAME_POLL_MS = 2_000
/** The task of a start is listed within this time. */
const TASK_DELAY_MS = 2 * MINUTE_MS

/** Returns `before` itself if nothing has changed. `previous` is the model of the last update. */
export function updateGuestRuns(before: GuestRuns, evidence: StopEvidence, previous?: ClusterModel): GuestRuns {
  const { guests } = evidence.model
  const changed = new Map<string, GuestRun>()
  for (const guest of guests) {
    const run = before[guest.id]
    let next = updateRun(guest, run, evidence)
    if (next.seenS !== undefined && next.stoppedMs !== undefined && run?.stoppedMs === undefined) {
      const companions = listCompanions(next, before, evidence.model)
      next = { ...next, companions, heldBytes: findLastHeldBytes(guest, next, previous) }
    }
    if (run === undefined || !hasSameFields(run, next)) changed.set(guest.id, next)
  }
  return changed.size === 0 ? before : Object.fromEntries(guests.map(({ id }) => [id, changed.get(id) ?? before[id]]))
}

function hasSameFields<T extends object>(before: T, after: T): boolean {
  for (const key in after) if (before[key] !== after[key]) return false
  return true
}

function updateRun(guest: GuestModel, before: GuestRun | undefined, evidence: StopEvidence): GuestRun {
  const { model, tasks } = evidence
  const { node, name } = guest
  const nowMs = model.at.wallMs
  // If the node was already away when the record began, any guest that is not listed as stopped may have run.
  const run = skipBackupStop(
    guest,
    before ?? { node, name, stoppedMs: guest.row.status === 'stopped' ? 0 : undefined },
    tasks,
  )
  const isSameRun = run.stoppedMs === undefined && (run.seenS ?? 0) > (getNodeTimes(model, node).bootedS ?? 0)
  if (!isReallyRunning(guest, run, model)) {
    const missedMs = run.upMs === undefined ? run.missedMs : nowMs
    const history = { ...run, upMs: undefined, missedMs, task: findLatestTask(guest, run, tasks) }
    // A backup in stop mode starts the guest again, unless its node fails.
    const isInBackup = isSameRun && mayBeInBackup(guest, model)
    if (guest.running !== false) return history
    if (isInBackup && history.task?.endS === undefined)
      return guest.type === 'lxc'
        ? { ...history, backupStopS: run.backupStopS ?? getNodeTimes(model, node).nowS }
        : history
    const stop = explainStop(guest, history, evidence)
    // A guest that its owner starts can fail before it is ever seen running.
    const hasFailedSinceStart = run.stop?.cause === 'person' && (stop.cause === 'unknown' || stop.cause === 'oom')
    const moved = node === (run.moved ?? run).node ? run.moved : { node, atS: getNodeTimes(model, node).nowS }
    return { ...history, moved, stoppedMs: hasFailedSinceStart ? nowMs : (run.stoppedMs ?? nowMs), stop }
  }
  const hasIoError = guest.frozen === 'io-error'
  // A paused VM passes through other states during a snapshot.
  const isPaused = guest.frozen === 'paused' || (guest.frozen !== undefined && run.task?.kind === 'pause')
  const seenS = hasIoError || isPaused ? run.seenS : findSeenTimeS(guest, run, evidence)
  const task = findLatestTask(guest, { node, seenS, task: run.task }, tasks)
  const isPausedByPerson =
    guest.frozen === 'paused' && !isManagedByHa(guest) && (task?.kind === 'pause' || run.stop?.isKeptOff)
  const upMs = (run.node === node ? run.upMs : undefined) ?? nowMs
  const failedS = followFailure(guest, run, evidence)
  const isStartUnexplained = failedS === run.failedS && nowMs - upMs < TASK_DELAY_MS
  return {
    node,
    name,
    onboot: guest.onboot ?? run.onboot,
    hostPaths: guest.onboot === undefined ? run.hostPaths : guest.hostPaths,
    heldBytes: followHeldBytes(guest, run, seenS),
    lookalikes: run.lookalikes,
    commonClaims: run.commonClaims,
    claims: run.claims,
    upMs,
    startedMs: (isSameRun ? run.startedMs : undefined) ?? nowMs,
    failedS,
    broughtBackS:
      (failedS === run.failedS ? findReportedStopEndS(guest, run, evidence) : undefined) ?? run.broughtBackS,
    returnedS: hasReturned(guest, run, evidence) ? getNodeTimes(model, node).nowS : run.returnedS,
    backupStopS: isStartUnexplained ? run.backupStopS : undefined,
    stoppedMs: undefined,
    seenS,
    task: task?.kind === 'start' ? undefined : task,
    stop: hasIoError || isPausedByPerson ? explainStop(guest, { ...run, task }, evidence) : undefined,
  }
}

/** Reports whether a running guest has just come back from something that happened to its node, and not to itself. */
function hasReturned(guest: GuestModel, run: GuestRun, evidence: StopEvidence): boolean {
  const { bootedS = 0 } = getNodeTimes(evidence.model, guest.node)
  const isFirstRunOfBoot = run.seenS !== undefined && Math.max(run.seenS, run.returnedS ?? 0) < bootedS
  return isFirstRunOfBoot || run.node !== guest.node || wasStoppedForPower(guest, run, evidence)
}

/** A failure can be found in several updates, each of which dates it a little differently. */
function followFailure(guest: GuestModel, run: GuestRun, evidence: StopEvidence): number | undefined {
  const foundS = findFailureS(guest, run, evidence)
  return foundS !== undefined && Math.abs(foundS - (run.failedS ?? 0)) > SAME_EVENT_S ? foundS : run.failedS
}

export function getHeldBytes({ running, row }: GuestModel): number {
  return running ? row.hostMemoryBytes || row.memoryBytes : 0
}

function followHeldBytes(guest: GuestModel, run: GuestRun, seenS: number | undefined): number | undefined {
  const bytes = getHeldBytes(guest)
  const { heldBytes } = run
  if (heldBytes === undefined) return bytes > 0 && guest.row.uptimeS >= FIRST_MEASUREMENT_S ? bytes : undefined
  if (seenS !== run.seenS && guest.row.uptimeS > HOUR_S) return Math.max(bytes, Math.round(heldBytes / HELD_STEP_RATIO))
  return bytes > Math.max(heldBytes * HELD_STEP_RATIO, heldBytes + MIN_HELD_STEP_BYTES) ? bytes : heldBytes
}

/** A kill frees only what the guest held at that moment. The journal may show the kill after the stop has been seen. */
function findLastHeldBytes({ id }: GuestModel, { stop, heldBytes }: GuestRun, previous: ClusterModel | undefined) {
  const mayBeKilled = stop?.cause === 'oom' || stop?.cause === 'unknown' || stop?.cause === 'crash'
  const last = mayBeKilled && previous && indexGuestsById(previous.guests).get(id)
  return (last && getHeldBytes(last)) || heldBytes
}

/** A shutdown stops one guest after another, so the guests that it has stopped first count too. */
function listCompanions(
  { node, seenS = 0, startedMs = Infinity }: GuestRun,
  runs: GuestRuns,
  model: ClusterModel,
): readonly number[] {
  const { bootedS = 0 } = getNodeTimes(model, node)
  const isCompanion = ({ id }: GuestModel) => {
    const other = runs[id]
    if (other?.node !== node || other.seenS === undefined) return false
    if (other.stoppedMs === undefined) return seenS > bootedS || other.seenS < bootedS
    return other.stoppedMs >= startedMs && !wasStoppedAlone(other)
  }
  return (groupGuestsByNode(model.guests).get(node) ?? []).filter(isCompanion).map((other) => other.vmid)
}

/** Reports whether a guest has stopped for a reason of its own, and not together with the others on its node. */
export function wasStoppedAlone(run: GuestRun | undefined): boolean {
  const cause = run?.stop?.cause
  return cause === 'person' || cause === 'unknown' || cause === 'oom' || cause === 'reset' || cause === 'crash'
}

/** Tasks are polled less often than guests, so an older list of them may lack a backup that has just begun. */
function mayBeInBackup(guest: GuestModel, model: ClusterModel): boolean {
  if (guest.lock !== 'backup') return false
  return isLockInUse(guest, model) || (model.sections.tasks?.ageMs ?? 0) > guest.ageMs + SAME_POLL_MS
}

/** Reports whether a person has stopped or paused a guest, or may have shut it down from inside. */
export function wasTurnedOff(run: GuestRun | undefined): boolean {
  const cause = run?.stop?.cause
  return cause === 'person' || (cause === 'unknown' && run?.task?.kind !== 'start')
}

/** A guest that a backup has shut down still counts as running after that task. */
function skipBackupStop(guest: GuestModel, run: GuestRun, tasks: readonly Task[]): GuestRun {
  const task = guest.lock === 'backup' && run.stoppedMs === undefined ? findLatestTask(guest, run, tasks) : undefined
  return task?.endS !== undefined && isStopForBackup(guest, task, tasks) ? { ...run, seenS: task.endS + 1 } : run
}

/** Proxmox also lists a stopped VM as running while it is backed up, and a guest of the last boot just after a boot. */
function isReallyRunning(guest: GuestModel, run: GuestRun, model: ClusterModel): boolean {
  if (guest.running !== true || guest.frozen === 'prelaunch') return false
  if (guest.type === 'qemu' && guest.lock === 'backup' && run.stoppedMs !== undefined) {
    // A start during that backup lets the VM boot.
    const task = findPowerTask(model.tasks, guest.vmid)
    return task?.kind === 'start' && task.startS > (run.stop?.atS ?? Infinity)
  }
  return !isStatusFromLastBoot(guest, model)
}

/** Returns a time at which the guest was certainly running. It changes only if that makes a difference. */
function findSeenTimeS(guest: GuestModel, run: GuestRun, { model, tasks, listAbsenceTimes }: StopEvidence): number {
  const { nowS, bootedS = 0 } = getNodeTimes(model, guest.node)
  const readS = nowS - guest.ageMs / 1000
  const latestS = Math.max(readS - STATUS_LAG_S, bootedS + STATUS_LAG_S)
  const { seenS, task } = run
  if (seenS === undefined || run.stoppedMs !== undefined || run.node !== guest.node) return latestS
  if (!hasOutlivedOldStatus(guest, run.upMs ?? model.at.wallMs, model.at.wallMs)) return seenS
  // A shutdown can fail, and a backup in stop mode starts the guest again without a task.
  const hasOutlivedStop = task?.endS !== undefined && readS - task.endS > STATUS_EXPIRY_S
  const hasOutlivedStorage =
    run.hostPaths && listAbsenceTimes?.(guest.node).some((atS) => seenS < atS && atS <= latestS)
  const wasResumed = task?.kind === 'pause' && run.stop?.isKeptOff
  // A bulk stop that has left the guest running must not be taken for the shutdown of its node later.
  const wasSpared =
    listBulkStops(tasks, guest.node).some(({ endS = Infinity }) => seenS <= endS && endS < latestS - STATUS_LAG_S) &&
    (findLatestTask(guest, run, tasks)?.kind ?? 'start') === 'start'
  if (seenS < bootedS || wasResumed || wasSpared || hasOutlivedStop || hasOutlivedStorage) return latestS
  const restoredS = findLastRestore(tasks, guest.vmid)?.startS ?? 0
  // A live restore counts as a start only if the VM has been seen running since that task began.
  if (seenS <= restoredS && bootedS + (findProcessStartS(guest, model) ?? 0) > restoredS) return latestS
  const stepS = Math.floor((model.at.wallMs / 1000 - STATUS_EXPIRY_S) / SEEN_STEP_S) * SEEN_STEP_S
  const nodeStepS = stepS + nowS - model.at.wallMs / 1000
  return nodeStepS > seenS + MINUTE_S ? nodeStepS : seenS
}

function findLatestTask(guest: GuestModel, history: GuestHistory, tasks: readonly Task[]): PowerTask | undefined {
  const { task: known, seenS = 0 } = history
  const listed = findPowerTask(tasks, guest.vmid, seenS)
  const task = known === undefined || (listed !== undefined && supersedes(listed, known)) ? listed : known
  return task !== undefined && (task.endS ?? task.startS + HOUR_S) >= seenS ? task : undefined
}

/** The same task can turn out to have ended, to be a live restore, or to belong to a `stopall` that a shorter list had left out. */
function supersedes(listed: PowerTask, known: PowerTask): boolean {
  if (listed.startS !== known.startS) return listed.startS > known.startS
  return (known.endS === undefined && listed.endS !== undefined) || (known.kind === 'stop' && listed.kind !== 'stop')
}

/** Returns the failure that has stopped or paused a guest, if there was one. Such a guest should be running. */
export function findLoss(runs: GuestRuns | undefined, { id, template }: GuestModel) {
  const stop = runs?.[id]?.stop
  return !template && isLoss(stop) ? stop : undefined
}

/** Reports whether a guest is paused or has just stopped, and no task is known that explains it. */
export function isUnexplained(guest: GuestModel, { stop, task, seenS }: GuestRun, model: ClusterModel): boolean {
  if (guest.frozen === 'paused') return task === undefined && guest.task === undefined
  if (guest.running !== false || stop?.cause !== 'unknown' || seenS === undefined) return false
  return getNodeTimes(model, guest.node).nowS - stop.atS < HOUR_S
}

/** Removes a guest's record, and its mentions in those of the others. */
export function forgetGuest(runs: GuestRuns, guest: string): GuestRuns {
  const entries = Object.entries(runs).map(([id, run]) => {
    if (id === guest || run === undefined) return [id, undefined]
    const companions = run.companions?.filter((vmid) => !guest.endsWith(`/${vmid}`))
    return [id, { ...run, companions, lookalikes: run.lookalikes?.filter((other) => other !== guest) }]
  })
  return Object.fromEntries(entries)
}

/** Fills in what Proxmox cannot say about a guest whose node is away. */
export function recallGuest(guest: GuestModel, run: GuestRun | undefined): GuestModel {
  if (run === undefined || guest.running !== undefined) return guest
  return { ...guest, name: run.name ?? guest.name, onboot: guest.onboot ?? run.onboot }
}

/** Reports whether the guest last ran on `node`, and had not been seen stopped before `wallMs`. */
export function wasRunningOn(run: GuestRun | undefined, node: string, wallMs: number): boolean {
  return run?.node === node && (run.stoppedMs ?? wallMs) >= wallMs
}

/** Reports whether a guest has been listed as running for so long that this cannot be its old status. */
export function isSurelyRunning(guest: GuestModel, runs: GuestRuns | undefined, nowMs: number): boolean {
  return hasOutlivedOldStatus(guest, runs === undefined ? 0 : (runs[guest.id]?.upMs ?? nowMs), nowMs)
}

function hasOutlivedOldStatus({ running, ageMs }: GuestModel, upMs: number, nowMs: number): boolean {
  return running === true && (nowMs < upMs || nowMs - ageMs - upMs >= STATUS_LAG_S * 1000)
}
