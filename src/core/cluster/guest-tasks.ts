import { memoizeByIdentity } from '../state/memoize.ts'
import { isManagedByHa } from './guest-state.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import { toWallMs } from './node-times.ts'
import { getAuthId, getTaskBootS, isRunning, isTaskForGuest, isTaskSuccessful } from './tasks.ts'
import type { Task } from './types.ts'

/** A task that has started a guest, or that somebody began in order to have it stopped. */
export type PowerTask = Pick<Task, 'user' | 'startS' | 'endS'> & {
  /** `node-stop` is a stop within a `stopall`, as a node runs it when it shuts down. `cancel` is a cancelled start. */
  readonly kind: 'start' | 'stop' | 'node-stop' | 'pause' | 'cancel'
}

/** A rollback and a restore leave the guest stopped, unless a start task follows or the restore is live. */
const STOP_TASKS = new Set(
  ['stop', 'shutdown', 'suspend', 'rollback', 'restore', 'destroy'].flatMap((verb) => [`qm${verb}`, `vz${verb}`]),
)

/** The start that completes a VM's reboot begins this soon after the reboot's task has ended. */
const REBOOT_START_S = 60

const groupById = memoizeByIdentity((tasks: readonly Task[]) =>
  Map.groupBy(
    tasks.toSorted((a, b) => b.startS - a.startS),
    ({ id }) => id,
  ),
)

export function isStartTask({ type }: Task): boolean {
  return type === 'qmstart' || type === 'vzstart'
}

export function isRebootTask({ type }: Task): boolean {
  return type === 'qmreboot' || type === 'vzreboot'
}

/** A task that a user has stopped ends with `received interrupt` (`fork_worker` in pve-common) or `interrupted by signal`. */
export function wasCancelled({ status = '' }: Task): boolean {
  return /received interrupt|interrupted by signal/.test(status)
}

function getPowerKind(task: Task, seenS: number): PowerTask['kind'] | undefined {
  // Only a stopped VM can be restored. A live restore boots it without a further task, and stops it again if it fails.
  if (task.type === 'qmrestore' && task.startS < seenS && isTaskSuccessful(task)) return 'start'
  if (STOP_TASKS.has(task.type)) return 'stop'
  if (isStartTask(task) && wasCancelled(task)) return 'cancel'
  if (!isTaskSuccessful(task)) return undefined
  if (task.type === 'qmpause') return 'pause'
  return isStartTask(task) || task.type === 'qmresume' ? 'start' : undefined
}

export function findLastRestore(tasks: readonly Task[], vmid: number): Task | undefined {
  return groupById(tasks)
    .get(String(vmid))
    ?.find(({ type }) => type === 'qmrestore')
}

/**
 * Returns the latest task that has made a guest run, or by which somebody has tried to keep it from running. `seenS` is a
 * time at which the guest was running.
 */
export function findPowerTask(tasks: readonly Task[], vmid: number, seenS = 0): PowerTask | undefined {
  const task = groupById(tasks)
    .get(String(vmid))
    ?.find((each) => getPowerKind(each, seenS))
  const kind = task && getPowerKind(task, seenS)
  if (task === undefined || kind === undefined) return undefined
  const { user, startS, endS } = task
  if (kind !== 'stop') return { kind, user, startS, endS }
  const isWithNode = listBulkStops(tasks, task.node).some(
    (bulk) => bulk.user === 'root@pam' && bulk.startS <= startS && startS <= (bulk.endS ?? startS),
  )
  return { kind: isWithNode ? 'node-stop' : 'stop', user, startS, endS }
}

/** Lists the tasks by which somebody has tried to stop a guest, newest first. */
export function listStopTasks(tasks: readonly Task[], vmid: number): readonly Task[] {
  return (groupById(tasks).get(String(vmid)) ?? []).filter(({ type }) => STOP_TASKS.has(type))
}

/** Returns the latest task that has booted a guest. HA's own starts do not count, because no person has asked for them. */
export function findLastStart(guest: GuestModel, tasks: readonly Task[]): Task | undefined {
  const isAskedFor = (task: Task) =>
    isRebootTask(task) ||
    task.type === 'qmreset' ||
    (isManagedByHa(guest) ? task.type === 'hastart' : isStartTask(task))
  return tasks.find((task) => isTaskForGuest(task, guest.vmid) && isAskedFor(task) && isTaskSuccessful(task))
}

/** Like `findLastStart`, but leaves out the watchdog's own starts, restarts and resets. */
export function findOwnersStart(guest: GuestModel, { tasks, authId }: ClusterModel): Task | undefined {
  const ofGuest = tasks.filter((task) => isTaskForGuest(task, guest.vmid))
  const own = ofGuest.filter((task) => getAuthId(task) === authId)
  const others = ofGuest.filter((task) => !own.some((each) => each === task || isEndOfReboot(task, each)))
  return findLastStart(guest, others)
}

/** Returns the wall clock time at which the owner's latest start ended, or -Infinity. A repair thus postpones no ring. */
export function findOwnersStartMs(guest: GuestModel, model: ClusterModel): number {
  const task = findOwnersStart(guest, model)
  return task === undefined ? Number.NEGATIVE_INFINITY : toWallMs(model, task.node, task.endS ?? task.startS)
}

/** Whoever has asked for the reboot of a VM, root@pam starts it again in a further task (`qm cleanup`). */
function isEndOfReboot(start: Task, { type, startS, endS = start.startS }: Task): boolean {
  return type === 'qmreboot' && isStartTask(start) && startS <= start.startS && start.startS <= endS + REBOOT_START_S
}

/** Reports whether a stop task was that of a running backup in stop mode, which will start the guest again. */
export function isStopForBackup({ lock, node }: GuestModel, task: PowerTask, tasks: readonly Task[]): boolean {
  if (lock !== 'backup' || task.kind !== 'stop' || task.user !== 'root@pam') return false
  return tasks.some(
    (each) => each.type === 'vzdump' && each.node === node && isRunning(each) && each.startS <= task.startS,
  )
}

/** Lists the backups that may include the guest, and were running at a time. A backup of several guests has no ID. */
export function listBackupsAt({ node, vmid }: GuestModel, atS: number, tasks: readonly Task[]): Task[] {
  const candidates = ['', String(vmid)].flatMap((id) => groupById(tasks).get(id) ?? [])
  return candidates.filter(
    (task) => task.type === 'vzdump' && task.node === node && task.startS <= atS && atS <= (task.endS ?? atS),
  )
}

export function listBulkStops(tasks: readonly Task[], node: string): readonly Task[] {
  return (groupById(tasks).get('') ?? []).filter((task) => task.type === 'stopall' && task.node === node)
}

/** Returns the boot times that a node's bulk starts and stops show, including those that no watchdog has seen. */
export function listBootTimes(tasks: readonly Task[], node: string): readonly number[] {
  return (groupById(tasks).get('') ?? [])
    .filter((task) => (task.type === 'startall' || task.type === 'stopall') && task.node === node)
    .map(getTaskBootS)
}

/** A container's reboot starts it in the same task, unless the shutdown has failed (`vm_reboot` in PVE/LXC.pm). */
function hasRestartedContainer(task: Task): boolean {
  const hasFailedToStop = /lxc-stop|did not stop|command socket|can't lock file/.test(task.status ?? '')
  return task.type === 'vzreboot' && !hasFailedToStop && !wasCancelled(task)
}

/** Returns a guest's latest finished start, if that has failed. HA's starts are among these tasks. */
export function findFailedStart(tasks: readonly Task[], vmid: number): Task | undefined {
  const task = groupById(tasks)
    .get(String(vmid))
    ?.find((each) => (isStartTask(each) || hasRestartedContainer(each)) && !isRunning(each))
  return task === undefined || isTaskSuccessful(task) ? undefined : task
}

/** Returns the times of a guest's latest successful shutdown. One of an earlier guest with the same ID does not count. */
export function findShutdownTask(tasks: readonly Task[], vmid: number): { startS: number; endS: number } | undefined {
  for (const task of groupById(tasks).get(String(vmid)) ?? []) {
    const { type, startS, endS = startS } = task
    if (type === 'qmdestroy' || type === 'vzdestroy') return undefined
    // The task for a VM that was not running succeeds at once.
    if ((type === 'qmshutdown' || type === 'vzshutdown') && isTaskSuccessful(task) && endS > startS)
      return { startS, endS }
  }
  return undefined
}
