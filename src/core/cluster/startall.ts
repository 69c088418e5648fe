import type { GuestRuns } from './guest-runs.ts'
import { isStartTask } from './guest-tasks.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import { getNodeTimes, STATUS_LAG_S } from './node-times.ts'
import { isRunning, isTaskSuccessful } from './tasks.ts'
import type { Task } from './types.ts'

// At each boot, pve-guests.service runs `startall` as root@pam, even on a node without guests. There is no such task while
// a boot gate or a delay holds the service back, or if the owner has masked it.

export type Startall = {
  readonly state: 'running' | 'ended' | 'stopped'
  /** A time within the boot, in seconds on the node's clock. It is that of the task, if that was found. */
  readonly atS: number
}

export type StartallEvidence = {
  readonly model: ClusterModel
  readonly runs: GuestRuns
  /** The whole task log of one node, if it has just been read. */
  readonly taskLog?: { readonly node: string; readonly tasks: readonly Task[] }
}

/** Returns the `startall` of a node's current boot, or undefined if nothing shows that it has begun. */
export function findStartall(node: string, evidence: StartallEvidence): Startall | undefined {
  const { model, taskLog } = evidence
  const ownLog = taskLog?.node === node ? taskLog.tasks : undefined
  const isCandidate = (task: Task) =>
    task.type === 'startall' && task.node === node && task.user === 'root@pam' && isInCurrentBoot(task, model)
  // The cluster's list comes last, because only its tasks have their logs.
  const byId = new Map(
    [ownLog ?? [], model.tasks].flatMap((tasks) => tasks.filter(isCandidate).map((task) => [task.upid, task])),
  )
  const task = [...byId.values()].sort((a, b) => a.startS - b.startS).find((each) => !hasSkippedGuest(each, evidence))
  if (task !== undefined) return { state: getState(task), atS: getTaskTimeS(task) }
  if (ownLog === undefined || !isShownByRunningGuests(node, ownLog, evidence)) return undefined
  return { state: 'ended', atS: getNodeTimes(model, node).nowS }
}

/** The clock may be set while a task runs, so its end is preferred. But a task that a crash has cut short ends in the next boot. */
function getTaskTimeS(task: Task): number {
  return isTaskSuccessful(task) ? (task.endS ?? task.startS) : task.startS
}

function isInCurrentBoot(task: Task, model: ClusterModel): boolean {
  const { nowS, bootedS = Infinity } = getNodeTimes(model, task.node)
  const atS = getTaskTimeS(task)
  return atS >= bootedS - STATUS_LAG_S && atS <= nowS + STATUS_LAG_S
}

/**
 * The task catches the errors of its guests, and fails by itself only if quorum is lost. It also catches the signal of the
 * Stop button, and is killed five seconds later. If it finishes before that, only its log shows the signal.
 */
function getState(task: Task): Startall['state'] {
  const { log, status = '' } = task
  if (isRunning(task)) return 'running'
  if (typeof log === 'object' && log.wasInterrupted) return 'stopped'
  return isTaskSuccessful(task) || status.includes('no quorum') ? 'ended' : 'stopped'
}

/** A bulk start by root differs from that of a boot only in that it can leave out guests with "Start at boot". */
function hasSkippedGuest({ node, log, status }: Task, { model, runs }: StartallEvidence): boolean {
  if (status !== 'OK' || typeof log !== 'object' || !log.whole) return false
  const { bootedS = 0 } = getNodeTimes(model, node)
  const wasDue = ({ id, onboot, template, row }: GuestModel) => {
    const run = runs[id]
    if (run?.node !== node || !run.onboot || (run.seenS ?? Infinity) > bootedS) return false
    return onboot !== false && !template && row.haState === undefined
  }
  return model.guests.some((guest) => guest.node === node && wasDue(guest) && log.guests[guest.vmid] === undefined)
}

/**
 * Running guests stand in for the task if the log does not reach the boot. Either the log has been rotated since, or the
 * clock was wrong at the boot, so that the starts of those guests seem to be missing too.
 */
function isShownByRunningGuests(node: string, log: readonly Task[], { model, runs }: StartallEvidence): boolean {
  const running = model.guests.filter((guest) => guest.node === node && runs[guest.id]?.upMs !== undefined)
  if (log.every((task) => isInCurrentBoot(task, model))) return running.length > 0
  // After a crash, the node's own log can lack the first task of the next boot.
  const starts = [...log, ...model.tasks].filter(
    (task) => task.node === node && isStartTask(task) && isInCurrentBoot(task, model),
  )
  const startedVmids = new Set(starts.map(({ id }) => Number(id)))
  return running.some(({ onboot, vmid }) => onboot === true && !startedVmids.has(vmid))
}
