import type { Instant } from '../time.ts'
import { isStartTask, wasCancelled } from './guest-tasks.ts'
import type { GuestModel } from './model-types.ts'
import { isRunning, isTaskForGuest, isTaskSuccessful } from './tasks.ts'
import type { Task } from './types.ts'

/**
 * Whether a guest should be started. `missed` means that it should have started at boot but did not. `unread` means
 * that the `startall` log has not been read yet.
 */
export type BootStartVerdict =
  | { readonly kind: 'missed' }
  | { readonly kind: 'unread' }
  | { readonly kind: 'unwanted'; readonly reason: string }
  | { readonly kind: 'unsure'; readonly reason: string }

/** The tolerated difference between the clocks of the nodes and the watchdog. */
const CLOCK_TOLERANCE_S = 60
/**
 * The maximum length of a node's task list. The list holds the running tasks and the most recently finished ones
 * (pve-common, PVE/RESTEnvironment.pm).
 */
export const TASK_LIST_LENGTH = 25
/** The console and backup task types, which do not change the state of a stopped guest. */
const CONSOLE_AND_BACKUP_TASKS = new Set(['vzdump', 'vncproxy', 'spiceproxy'])
const BULK_STOP_TASKS = new Set([
  'stopall',
  'suspendall',
  'migrateall',
  'bulk-shutdown',
  'bulk-suspend',
  'bulk-migrate',
])

type GuestRef = Pick<GuestModel, 'id' | 'vmid' | 'node' | 'createdS'>

/**
 * Decides whether a guest missed its automatic start when its node booted.
 *
 * At boot, each node runs the `startall` task as root@pam (pve-manager 7.4 to 9.2, services/pve-guests.service and
 * PVE/API2/Nodes.pm). The task's log names every guest that was due to start. The verdict is `unwanted` if a user has
 * created, moved, started or stopped the guest since the boot. A start that failed does not count, because whoever tried
 * it wants the guest to run too.
 *
 * Set `isComplete` if `tasks` contains all tasks of the guest's node.
 */
export function evaluateBootStart(
  guest: GuestRef,
  boot: NodeBoot,
  tasks: readonly Task[],
  isComplete = false,
): BootStartVerdict {
  const startallTask = findStartallTask(guest.node, boot, tasks)
  const sinceS = startallTask?.startS ?? boot.bootedAtS
  if (guest.createdS !== undefined && guest.createdS >= sinceS)
    return doNotStartVerdict('it was created after the node booted')
  const guestTasks = tasks.filter(
    (task) => isTaskForGuest(task, guest.vmid) && (task.endS ?? Number.POSITIVE_INFINITY) >= sinceS,
  )
  const startTasks = guestTasks.filter((task) => isBootStartTask(task, guest.node, startallTask))
  const otherTask = guestTasks.find(
    (task) => !startTasks.includes(task) && !CONSOLE_AND_BACKUP_TASKS.has(task.type) && !isFailedStart(task),
  )
  if (otherTask !== undefined)
    return doNotStartVerdict(`another task (${otherTask.type}) has run on it since the node booted`)
  if (tasks.some(({ node, type, startS }) => node === guest.node && BULK_STOP_TASKS.has(type) && startS > sinceS)) {
    return doNotStartVerdict('a bulk stop task has run since its node booted')
  }
  if (startTasks.some(wasCancelled)) return doNotStartVerdict('somebody cancelled its start')
  if (startallTask?.log === 'unread') return { kind: 'unread' }
  const loggedResult = startallTask?.log?.guests[guest.vmid]
  if (loggedResult?.ok === false || startTasks.some((task) => !isRunning(task) && !isTaskSuccessful(task)))
    return { kind: 'missed' }
  if (loggedResult !== undefined || startTasks.length > 0)
    return doNotStartVerdict('it was started at boot and stopped later')
  if (startallTask !== undefined && startallTask.log?.whole !== true) {
    return inconclusiveVerdict(`the startall task log on ${guest.node} could not be read`)
  }
  if (startallTask !== undefined && isTaskSuccessful(startallTask))
    return doNotStartVerdict('when the node booted, the guest was on another node or was not set to start at boot')
  // The `startall` task did not run or ended early, for example because quorum was missing. Rely instead on what the
  // watchdog has observed since the node booted.
  if (!boot.onbootGuestIds.includes(guest.id))
    return doNotStartVerdict('it was moved to this node or set to start at boot after the node had already booted')
  const nodes = [...new Set(tasks.map(({ node }) => node))].filter((node) => !isComplete || node !== guest.node)
  const truncatedNode = nodes.find((node) => !isTaskListCompleteSince(node, sinceS, tasks))
  return truncatedNode === undefined ? { kind: 'missed' } : inconclusiveVerdict(truncatedListReason(truncatedNode))
}

/** The task types that create a guest, which is initially stopped. Only a live restore or import starts it in the same task. */
const CREATION_TASKS = new Set(['qmcreate', 'qmrestore', 'vzcreate', 'vzrestore'])
/**
 * The task types that do not start, stop or move a guest. Clone tasks are included because Proxmox lists them under the
 * source guest, whose state they do not change (qemu-server, PVE/API2/Qemu.pm; pve-container, PVE/API2/LXC.pm).
 */
const STATE_PRESERVING_TASKS = new Set([...CONSOLE_AND_BACKUP_TASKS, ...CREATION_TASKS, 'qmclone', 'vzclone'])

/**
 * Returns the time at which a guest was created or restored, as a Unix time in seconds. The tasks are checked too,
 * because a restored guest reports the creation time of the guest that was backed up.
 */
export function getGuestCreationTimeS({ vmid, createdS = 0 }: GuestRef, tasks: readonly Task[]): number {
  const creationTasks = tasks.filter((task) => CREATION_TASKS.has(task.type) && isTaskForGuest(task, vmid))
  return Math.max(createdS, ...creationTasks.map(({ startS }) => startS))
}

/**
 * Reports whether a guest was started, stopped or moved since `sinceS`. Tasks of an earlier guest with the same VMID
 * are ignored.
 */
export function wasStartedStoppedOrMovedSince(guest: GuestRef, sinceS: number, tasks: readonly Task[]): boolean {
  const fromS = Math.max(sinceS, getGuestCreationTimeS(guest, tasks))
  return tasks.some(
    (task) => task.startS >= fromS && !STATE_PRESERVING_TASKS.has(task.type) && isTaskForGuest(task, guest.vmid),
  )
}

/**
 * Reports whether a guest was created after its node booted, or was skipped by the node's `startall` task. Returns
 * false if the node's task list is too short to prove that the guest was never started. Do not call this for a guest
 * that is known to have been started.
 */
export function isNewSinceBoot(guest: GuestRef, boot: NodeBoot, tasks: readonly Task[]): boolean {
  const startallTask = findStartallTask(guest.node, boot, tasks)
  const bootS = startallTask?.startS ?? boot.bootedAtS
  const creationTimeS = getGuestCreationTimeS(guest, tasks)
  if (creationTimeS >= bootS) return isTaskListCompleteSince(guest.node, creationTimeS, tasks)
  if (
    startallTask?.log === undefined ||
    startallTask.log === 'unread' ||
    !startallTask.log.whole ||
    !isTaskSuccessful(startallTask)
  )
    return false
  return startallTask.log.guests[guest.vmid] === undefined && isTaskListCompleteSince(guest.node, bootS, tasks)
}

/** Explains why the task list does not cover the whole time since the node booted. Returns undefined if it does. */
export function incompleteTaskListReason(
  { node }: GuestRef,
  boot: NodeBoot,
  tasks: readonly Task[],
): string | undefined {
  const startallTask = findStartallTask(node, boot, tasks)
  const isComplete =
    startallTask === undefined ? isTaskListCompleteSince(node, boot.bootedAtS, tasks) : startallTask.past !== true
  return isComplete ? undefined : truncatedListReason(node)
}

const truncatedListReason = (node: string) => `the task history on ${node} does not go back to the last boot`

/** Returns the `startall` task that the node ran at boot. Any later one was started by a user. */
function findStartallTask(node: string, { bootedAtS }: NodeBoot, tasks: readonly Task[]): Task | undefined {
  return tasks
    .filter((task) => task.node === node && task.type === 'startall' && isStartedByRoot(task))
    .filter(({ startS }) => startS >= bootedAtS - CLOCK_TOLERANCE_S)
    .sort((a, b) => a.startS - b.startS)[0]
}

/**
 * Reports whether a node's task list goes back to `sinceS`. Proxmox drops finished tasks from the list, oldest first.
 */
function isTaskListCompleteSince(node: string, sinceS: number, tasks: readonly Task[]): boolean {
  const nodeTasks = tasks.filter((task) => task.node === node && task.past !== true)
  return nodeTasks.length < TASK_LIST_LENGTH || nodeTasks.some((task) => !isRunning(task) && task.startS < sinceS)
}

/**
 * Reports whether a task started a guest as part of the node's boot. If the `startall` task is unknown, every start by
 * root@pam is treated as part of the boot.
 */
function isBootStartTask(task: Task, node: string, startallTask: Task | undefined): boolean {
  if (!isStartTask(task) || task.node !== node || !isStartedByRoot(task)) return false
  return (
    startallTask === undefined ||
    (task.startS >= startallTask.startS && task.startS <= (startallTask.endS ?? Number.POSITIVE_INFINITY))
  )
}

function isFailedStart(task: Task): boolean {
  return isStartTask(task) && !isRunning(task) && !isTaskSuccessful(task) && !wasCancelled(task)
}

function isStartedByRoot({ upid }: Task): boolean {
  return /:root@pam:$/.test(upid)
}

const doNotStartVerdict = (reason: string): BootStartVerdict => ({ kind: 'unwanted', reason })
const inconclusiveVerdict = (reason: string): BootStartVerdict => ({ kind: 'unsure', reason })

/** The information that the watchdog has collected about a node's guests since the node last booted. */
export type NodeBoot = {
  /** A counter that increases each time the watchdog sees a new boot of the node. */
  readonly number: number
  readonly bootId?: string
  /** The uptime that the node last reported, and the time of that reading. */
  readonly uptimeS: number
  readonly at: Instant
  /**
   * True if the watchdog began polling the node soon after the boot. In that case, a guest that was never seen running
   * is assumed never to have started.
   */
  readonly isWatchedSinceBoot: boolean
  /** True if the node should have started its guests by now, so that stopped ones are reported. It permits no start. */
  readonly areGuestsDue: boolean
  /** The state of the node's boot gate, if it has one. No guest has missed its start while the gate is closed. */
  readonly gate?: 'closed' | 'open'
  /** The guests that have run, been stopped or been moved since the boot. The watchdog does not need to start them. */
  readonly bootStartExemptGuestIds: readonly string[]
  /** The boot time in seconds, on the node's own clock. */
  readonly bootedAtS: number
  /**
   * The guests that probably had `onboot` enabled when the node booted. They have been on the node since the watchdog
   * detected this boot, and were never seen with `onboot` disabled.
   */
  readonly onbootGuestIds: readonly string[]
  /**
   * The guests that have run or been started, stopped or moved since the boot. A guest from another node is also
   * included if it had `onboot` enabled or was in use on that node.
   */
  readonly guestIdsUsedSinceBoot: readonly string[]
}
