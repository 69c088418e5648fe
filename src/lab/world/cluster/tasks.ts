import type { World } from '../types.ts'
import { WRITEBACK_DELAY_MS } from './journal.ts'
import { scheduleStepAt } from './schedule.ts'
import type { Cluster, Guest, Node, Task, TaskRequest } from './types.ts'

const MAX_TASKS = 200
/** The error with which a task answers the Stop button (`fork_worker` in PVE/RESTEnvironment.pm). */
export const INTERRUPT_MESSAGE = 'received interrupt'

/** Returns the node, type and ID of a guest's task, such as `qmstart` or `vzshutdown`. */
export function guestTask(
  { node, type, vmid }: Guest,
  action: 'start' | 'shutdown' | 'stop' | 'reboot' | 'pause' | 'restore',
) {
  return { node, type: `${type === 'qemu' ? 'qm' : 'vz'}${action}`, id: `${vmid}` }
}

export function addTask(world: World, cluster: Cluster, request: TaskRequest): Task {
  cluster.taskCount += 1
  const hasEnded = request.forMs === 0
  const finalStatus = request.finalStatus ?? 'OK'
  const node = cluster.nodes.find(({ name }) => name === request.node)
  const startMs = world.nowMs - (request.startedAgoMs ?? 0)
  const task: Task = {
    node: request.node,
    type: request.type,
    id: request.id,
    user: request.user ?? 'root@pam',
    startMs,
    uptimeMs: node && startMs - node.bootedMs,
    serial: cluster.taskCount,
    endMs: hasEnded ? world.nowMs : undefined,
    status: hasEnded ? finalStatus : undefined,
    endsAtMs: world.nowMs + request.forMs,
    finalStatus,
    lines: [...(request.lines ?? [])],
  }
  cluster.tasks.push(task)
  if (cluster.tasks.length > MAX_TASKS) {
    cluster.tasks.shift()
    cluster.earlierTasks = []
  }
  if (hasEnded) appendToIndex(cluster, task)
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

/** Drops the tasks that had not reached the disk when a node's kernel stopped at `crashMs`. */
export function loseUnwrittenTasks(cluster: Cluster, node: Node, crashMs: number): void {
  for (const task of cluster.tasks) {
    if (task.node !== node.name || task.endMs === undefined) continue
    if (task.endMs <= Math.max(node.bootedMs, crashMs - WRITEBACK_DELAY_MS)) continue
    task.isLostFromIndex = true
    node.isTaskIndexTorn = true
  }
}

function appendToIndex(cluster: Cluster, task: Task): void {
  const node = cluster.nodes.find(({ name }) => name === task.node)
  if (!node?.isTaskIndexTorn) return
  task.isLostFromIndex = true
  node.isTaskIndexTorn = false
}

export function finishTask(world: World, cluster: Cluster, task: Task, status: string): void {
  task.endMs = world.nowMs
  task.status = status
  appendToIndex(cluster, task)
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
