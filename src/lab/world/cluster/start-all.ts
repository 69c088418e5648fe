import type { World } from '../types.ts'
import { guestLabel, parseStartupDelayS, parseStartupOrder } from './guest-options.ts'
import { canRunGuests, GUEST_START_MS, isHaManaged } from './guests.ts'
import { findManagingService, requestHaState } from './ha-requests.ts'
import { scheduleStepAt } from './schedule.ts'
import { addTask } from './tasks.ts'
import type { BulkStart, Cluster, Node, Task } from './types.ts'

// This file follows `startall` in PVE/API2/Nodes.pm of pve-manager 8.4, which starts one guest at a time.

/** The delay before a node starts its first `onboot` guest, measured from when the node has booted and has quorum. */
const AUTOSTART_DELAY_MS = 10_000

/** Begins a `startall` task. It waits for quorum, and ends with `OK` even if guests fail to start. */
export function startAll(world: World, cluster: Cluster, node: Node, request: BulkStart, user?: string): Task {
  const lines = node.quorate ? [] : ['waiting for quorum ...']
  const forMs = Number.POSITIVE_INFINITY
  const task = addTask(world, cluster, { node: node.name, type: 'startall', id: '', user, forMs, lines })
  if (node.quorate) runBulkStart(world, cluster, task, request)
  else cluster.bulkStarts.set(task, request)
  return task
}

/** Runs `startall` once per boot, and continues the tasks that have waited for quorum. */
export function stepBulkStarts(world: World, cluster: Cluster): void {
  for (const node of cluster.nodes) {
    if (!canRunGuests(node) || !node.quorate) continue
    startOnbootGuests(world, cluster, node)
    for (const [task, request] of cluster.bulkStarts) {
      if (task.node !== node.name) continue
      cluster.bulkStarts.delete(task)
      if (task.endMs !== undefined) continue
      task.lines.push('got quorum')
      runBulkStart(world, cluster, task, request)
    }
  }
}

function startOnbootGuests(world: World, cluster: Cluster, node: Node): void {
  if (node.lastAutostartBootCount === node.bootCount) return
  const atMs = Math.max(node.bootedMs, node.quorumSinceMs) + AUTOSTART_DELAY_MS
  if (world.nowMs < atMs) return scheduleStepAt(world, cluster, atMs)
  node.lastAutostartBootCount = node.bootCount
  startAll(world, cluster, node, {})
}

function runBulkStart(world: World, cluster: Cluster, task: Task, { vmids, force }: BulkStart): void {
  removeBackupLocks(cluster, task)
  const guests = cluster.guests
    .filter((guest) => guest.node === task.node && !guest.template && !guest.running && (guest.onboot || force))
    .filter((guest) => vmids?.includes(guest.vmid) ?? !isHaManaged(cluster, guest))
    .sort((a, b) => parseStartupOrder(a) - parseStartupOrder(b) || a.vmid - b.vmid)
  let atMs = world.nowMs + GUEST_START_MS
  for (const guest of guests) {
    task.lines.push(`Starting ${guestLabel(guest)}`)
    const service = findManagingService(cluster, guest)
    if (service !== undefined) requestHaState(world, cluster, service, 'started', task.user)
    else if (guest.startsAtMs === undefined) Object.assign(guest, { startsAtMs: atMs, startTask: task })
    const delayS = parseStartupDelayS(guest)
    if (delayS > 0) task.lines.push(`Waiting for ${delayS} seconds (startup delay)`)
    atMs += GUEST_START_MS + delayS * 1000
  }
  task.endsAtMs = atMs
  cluster.changed = true
}

/** Removes the backup locks of all guests on the task's node, unless a backup is running there. */
function removeBackupLocks({ tasks, guests }: Cluster, task: Task): void {
  if (tasks.some(({ node, type, endMs }) => node === task.node && type === 'vzdump' && endMs === undefined)) {
    task.lines.push('trying to acquire lock...')
    return
  }
  for (const guest of guests) {
    if (guest.node !== task.node || guest.lock !== 'backup') continue
    guest.lock = undefined
    task.lines.push(`removed left over backup lock from '${guest.vmid}'!`)
  }
}
