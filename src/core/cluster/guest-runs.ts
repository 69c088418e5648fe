import { HOUR_S, MINUTE_S } from '../time.ts'
import { explainStop, type GuestHistory, isLoss, type StopEvidence } from './guest-stops.ts'
import { findPowerTask, isStopForBackup, type PowerTask } from './guest-tasks.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import { getNodeTimes, isStatusFromLastBoot, STATUS_EXPIRY_S, STATUS_LAG_S } from './node-times.ts'
import type { Task } from './types.ts'

/**
 * The record of a guest: how it was last seen running, and why it has stopped. Proxmox forgets that, and even its name,
 * soon after its node fails.
 *
 * `upMs` is when it was first seen running there, and is set only while it is. `stoppedMs` is when it was first seen stopped.
 */
export type GuestRun = Pick<GuestModel, 'name' | 'onboot'> &
  GuestHistory & {
    readonly upMs?: number
    readonly stoppedMs?: number
  }
export type GuestRuns = Readonly<Record<string, GuestRun | undefined>>

/** `seenS` advances in these steps, for all guests at once. */
const SEEN_STEP_S = 2 * HOUR_S

/** Returns `before` itself if nothing has changed. */
export function updateGuestRuns(before: GuestRuns, evidence: StopEvidence): GuestRuns {
  const entries = evidence.model.guests.map((guest) => {
    const run = before[guest.id]
    const next = updateRun(guest, run, evidence)
    return [guest.id, run !== undefined && hasSameFields(run, next) ? run : next] as const
  })
  return entries.every(([id, run]) => run === before[id]) ? before : Object.fromEntries(entries)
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
  if (!isReallyRunning(guest, run, model)) {
    const history = { ...run, upMs: undefined, task: findLatestTask(guest, run, tasks) }
    // A backup in stop mode starts the guest again, unless its node fails.
    const { bootedS = 0 } = getNodeTimes(model, node)
    const isInBackup = guest.lock === 'backup' && run.stoppedMs === undefined && (run.seenS ?? 0) > bootedS
    if (guest.running !== false || (isInBackup && history.task?.endS === undefined)) return history
    return { ...history, stoppedMs: run.stoppedMs ?? nowMs, stop: explainStop(guest, history, evidence) }
  }
  const isPaused = guest.frozen === 'io-error'
  const seenS = isPaused ? run.seenS : findSeenTimeS(guest, run, model)
  const task = findLatestTask(guest, { node, seenS, task: run.task }, tasks)
  return {
    node,
    name,
    onboot: guest.onboot ?? run.onboot,
    upMs: (run.node === node ? run.upMs : undefined) ?? nowMs,
    stoppedMs: undefined,
    seenS,
    task: task?.kind === 'start' ? undefined : task,
    stop: isPaused ? explainStop(guest, run, evidence) : undefined,
  }
}

/** A guest that a backup has shut down still counts as running after that task. */
function skipBackupStop(guest: GuestModel, run: GuestRun, tasks: readonly Task[]): GuestRun {
  const task = guest.lock === 'backup' && run.stoppedMs === undefined ? findLatestTask(guest, run, tasks) : undefined
  return task?.endS !== undefined && isStopForBackup(guest, task, tasks) ? { ...run, seenS: task.endS + 1 } : run
}

/** Proxmox also lists a stopped VM as running while it is backed up, and a guest of the last boot just after a boot. */
function isReallyRunning(guest: GuestModel, run: GuestRun, model: ClusterModel): boolean {
  if (guest.running !== true || guest.frozen === 'prelaunch') return false
  if (guest.lock === 'backup' && run.stoppedMs !== undefined) return false
  return !isStatusFromLastBoot(guest, model)
}

/** Returns a time at which the guest was certainly running. It changes only if that makes a difference. */
function findSeenTimeS(guest: GuestModel, run: GuestRun, model: ClusterModel): number {
  const { nowS, bootedS = 0 } = getNodeTimes(model, guest.node)
  const readS = nowS - guest.ageMs / 1000
  const latestS = Math.max(readS - STATUS_LAG_S, bootedS + STATUS_LAG_S)
  const { seenS, task } = run
  if (seenS === undefined || run.stoppedMs !== undefined || run.node !== guest.node) return latestS
  if (!hasOutlivedOldStatus(guest, run.upMs ?? model.at.wallMs, model.at.wallMs)) return seenS
  // A shutdown can fail, and a backup in stop mode starts the guest again without a task.
  const hasOutlivedStop = task?.endS !== undefined && readS - task.endS > STATUS_EXPIRY_S
  if (seenS < bootedS || hasOutlivedStop) return latestS
  const stepS = Math.floor((model.at.wallMs / 1000 - STATUS_EXPIRY_S) / SEEN_STEP_S) * SEEN_STEP_S
  const nodeStepS = stepS + nowS - model.at.wallMs / 1000
  return nodeStepS > seenS + MINUTE_S ? nodeStepS : seenS
}

function findLatestTask(guest: GuestModel, history: GuestHistory, tasks: readonly Task[]): PowerTask | undefined {
  const { task: known, seenS = 0 } = history
  const listed = findPowerTask(tasks, guest.vmid)
  const task = known === undefined || (listed !== undefined && supersedes(listed, known)) ? listed : known
  return task !== undefined && (task.endS ?? task.startS + HOUR_S) >= seenS ? task : undefined
}

/** The same task can turn out to have ended, or to belong to a `stopall` that a shorter list had left out. */
function supersedes(listed: PowerTask, known: PowerTask): boolean {
  if (listed.startS !== known.startS) return listed.startS > known.startS
  return (
    (known.endS === undefined && listed.endS !== undefined) || (known.kind === 'stop' && listed.kind === 'node-stop')
  )
}

/** Returns the failure that has stopped or paused a guest, if there was one. Such a guest should be running. */
export function findLoss(runs: GuestRuns | undefined, { id, template }: GuestModel) {
  const stop = runs?.[id]?.stop
  return !template && isLoss(stop) ? stop : undefined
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
