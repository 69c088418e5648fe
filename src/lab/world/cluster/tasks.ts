import type { World } from '../types.ts'
import { scheduleStepAt } from './schedule.ts'
import type { Cluster, Guest, Node, Task, TaskRequest } from './types.ts'

const MAX_TASKS = 200

/** Returns the node, type and ID of a guest's task, such as `qmstart` or `vzshutdown`. */
export function guestTask({ node, type, vmid }: Guest, action: 'start' | 'shutdown' | 'stop') {
  return { node, type: `${type === 'qemu' ? 'qm' : 'vz'}${action}`, id: `${vmid}` }
}

export function addTask(world: World, cluster: Cluster, request: TaskRequest): Task {
  cluster.taskCount += 1
  const hasEnded = request.forMs === 0
  const finalStatus = request.finalStatus ?? 'OK'
  const task: Task = {
    node: request.node,
    type: request.type,
    id: request.id,
    user: request.user ?? 'root@pam',
    startMs: world.nowMs,
    serial: cluster.taskCount,
    endMs: hasEnded ? world.nowMs : undefined,
    status: hasEnded ? finalStatus : undefined,
    endsAtMs: world.nowMs + request.forMs,
    finalStatus,
    lines: [...(request.lines ?? [])],
  }
  cluster.tasks.push(task)
  if (cluster.tasks.length > MAX_TASKS) cluster.tasks.shift()
  if (!hasEnded && Number.isFinite(task.endsAtMs)) scheduleStepAt(world, cluster, task.endsAtMs)
  return task
}

/** Begins and ends the tasks that are due. The tasks of a node that is down stay unfinished. */
export function stepTasks(world: World, cluster: Cluster): void {
  const isRunning = (node: string) => cluster.nodes.some(({ name, running }) => name === node && running)
  for (const [request, atMs] of cluster.queuedTasks) {
    if (!isRunning(request.node)) cluster.queuedTasks.delete(request)
    else if (world.nowMs < atMs) scheduleStepAt(world, cluster, atMs)
    else {
      cluster.queuedTasks.delete(request)
      addTask(world, cluster, request)
    }
  }
  for (const task of cluster.tasks) {
    if (task.endMs !== undefined || !isRunning(task.node)) continue
    if (world.nowMs >= task.endsAtMs) finishTask(world, cluster, task, task.finalStatus)
    else if (Number.isFinite(task.endsAtMs)) scheduleStepAt(world, cluster, task.endsAtMs)
  }
}

/** Ends the tasks of a node's previous boot. Proxmox dates their end at the moment when it finds their process gone. */
export function endInterruptedTasks(world: World, cluster: Cluster, node: Node): void {
  for (const task of cluster.tasks) {
    if (task.node === node.name && task.endMs === undefined) finishTask(world, cluster, task, 'unexpected status')
  }
}

/** Aborts a node's backups, as `vzdump -stop` does at the beginning of its shutdown. */
export function abortBackups(world: World, cluster: Cluster, node: Node): void {
  for (const task of cluster.tasks) {
    if (task.node === node.name && task.type === 'vzdump' && task.endMs === undefined)
      finishTask(world, cluster, task, 'interrupted by signal')
  }
}

function finishTask(world: World, cluster: Cluster, task: Task, status: string): void {
  task.endMs = world.nowMs
  task.status = status
  cluster.changed = true
  if (task.type !== 'vzdump' || status === 'unexpected status') return
  for (const guest of cluster.guests) {
    if (guest.lock === 'backup' && (task.id === '' || task.id === `${guest.vmid}`)) guest.lock = undefined
  }
}

/** Returns the task log lines for a backup of the given guests (PVE/VZDump.pm). */
export function backupLogLines(guests: readonly Guest[], fails: boolean): readonly string[] {
  return guests.flatMap(({ vmid, type }) => [
    `INFO: Starting Backup of VM ${vmid} (${type})`,
    fails
      ? `ERROR: Backup of VM ${vmid} failed - no space left on device`
      : `INFO: Finished Backup of VM ${vmid} (00:00:20)`,
  ])
}
