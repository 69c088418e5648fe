import { getNodeReading, newestTrustedReading, type TrustedViewContext } from './trusted-readings.ts'
import type { Task } from './types.ts'

/**
 * Returns all known tasks, newest first. After a node goes offline, other nodes may keep listing its tasks as running.
 * Such tasks are omitted unless the offline node itself reported them recently.
 */
export function mergeTaskLists(context: TrustedViewContext, isOnline: (node: string) => boolean): readonly Task[] {
  const byId = new Map<string, Task>()
  for (const task of newestTrustedReading(context, 'tasks')?.value ?? []) {
    if (task.endS !== undefined || isOnline(task.node)) byId.set(task.upid, task)
  }
  for (const view of Object.values(context.views.views)) {
    const reading = getNodeReading(context, view, 'tasks')
    if (reading?.fresh !== true) continue
    for (const task of reading.value) {
      const existing = byId.get(task.upid)
      // Several nodes may report the same task. Prefer the node that runs the task, but never change a finished task
      // back to running.
      const isAuthoritativeUpdate = task.node === view.node && existing?.endS === undefined
      if (isAuthoritativeUpdate || (existing?.log === 'unread' && task.endS !== undefined && task.log !== 'unread'))
        byId.set(task.upid, task)
    }
  }
  return [...byId.values()].sort((a, b) => b.startS - a.startS || (a.upid < b.upid ? -1 : 1))
}

export function isRunning({ endS }: Task): boolean {
  return endS === undefined
}

export function isTaskSuccessful({ status = '' }: Task): boolean {
  return status === 'OK' || status.startsWith('WARNINGS')
}

/** Returns the oldest running backup of a node. Any later ones wait for its lock. `tasks` must have the newest first. */
export function findRunningBackup(tasks: readonly Task[], node: string): Task | undefined {
  return tasks.findLast((task) => task.type === 'vzdump' && task.node === node && isRunning(task))
}

/** A backup whose log names no storage may write to any storage for backups. */
export function mayWriteTo({ backupStorage }: Task, storage: string): boolean {
  return backupStorage === undefined || backupStorage === storage
}

/**
 * Returns when the boot began in which a task ran. The fourth field of a UPID is the node's uptime at the start of the
 * task's process, in hundredths of a second (`fork_worker` in pve-common).
 */
export function getTaskBootS({ upid, startS }: Task): number {
  return startS - Number.parseInt(upid.split(':')[3] ?? '', 16) / 100
}

/** Only the UPID has the name of a token. */
export const getAuthId = ({ upid }: Task) => upid.split(':')[7] ?? ''

export const CONSOLE_TASKS: ReadonlySet<string> = new Set(['vncproxy', 'spiceproxy'])

/** The tasks that start, stop or move many guests (PVE/API2/Nodes.pm and PVE/API2/Cluster/BulkAction/Guest.pm). */
export const BULK_TASKS: ReadonlySet<string> = new Set([
  'startall',
  'stopall',
  'migrateall',
  'suspendall',
  'bulk-start',
  'bulk-shutdown',
  'bulk-migrate',
  'bulk-suspend',
])

/**
 * Returns the running task that affects a guest. A bulk task or a multi-guest `vzdump` affects all guests on its node.
 */
export function findGuestTask(runningTasks: readonly Task[], vmid: number, node: string): Task | undefined {
  const guestTask = runningTasks.find((task) => isTaskForGuest(task, vmid))
  if (guestTask !== undefined) return guestTask
  return runningTasks.find(
    (task) => task.node === node && (BULK_TASKS.has(task.type) || (task.type === 'vzdump' && task.id === '')),
  )
}

/**
 * Reports whether a task operates on the guest with the given VMID. HA tasks identify the guest by a service ID such as
 * `vm:100`.
 */
export function isTaskForGuest({ id }: Task, vmid: number): boolean {
  return id === String(vmid) || id === `vm:${vmid}` || id === `ct:${vmid}`
}
