import type { World } from '../types.ts'
import { scheduleStepAt } from './schedule.ts'
import type { Cluster, Guest, Task } from './types.ts'

const MAX_TASKS = 200

export type TaskRequest = {
  readonly node: string
  readonly type: string
  readonly id: string
  readonly user?: string
  readonly forMs: number
  /** The task's exit status, by default `OK`. */
  readonly finalStatus?: string
  readonly lines?: readonly string[]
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
  if (!hasEnded) scheduleStepAt(world, cluster, task.endsAtMs)
  return task
}

/** Ends the tasks that have finished or whose node has gone down. */
export function stepTasks(world: World, cluster: Cluster): void {
  for (const task of cluster.tasks) {
    if (task.endMs !== undefined) continue
    const node = cluster.nodes.find(({ name }) => name === task.node)
    if (node?.running !== true) finishTask(world, cluster, task, 'unexpected status')
    else if (world.nowMs >= task.endsAtMs) finishTask(world, cluster, task, task.finalStatus)
    else scheduleStepAt(world, cluster, task.endsAtMs)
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
