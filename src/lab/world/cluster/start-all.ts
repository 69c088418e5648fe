import { actionRefused, actionSucceeded, type LabActionResult } from '../actions.ts'
import type { World } from '../types.ts'
import { stepBootGate } from './boot-gate.ts'
import { guestLabel, parseStartupDelayS, parseStartupOrder } from './guest-options.ts'
import { haltGuest } from './guest-shutdown.ts'
import { canRunGuests, GUEST_START_MS, isHaManaged } from './guests.ts'
import { findManagingService, requestHaState } from './ha-requests.ts'
import { scheduleStepAt } from './schedule.ts'
import { addTask, finishTask, INTERRUPT_MESSAGE } from './tasks.ts'
import type { BulkStart, Cluster, Guest, Node, Task } from './types.ts'

// This file follows `startall` in PVE/API2/Nodes.pm of pve-manager 8.4, which starts one guest at a time.

/** The delay before a node starts its first `onboot` guest, measured from when the node has booted and has quorum. */
const AUTOSTART_DELAY_MS = 10_000
/** A task that survives the Stop button's SIGTERM gets SIGKILL this much later. */
const KILL_DELAY_MS = 5_000

/** Begins a `startall` task. It waits for quorum, and ends with `OK` even if guests fail to start. */
export function startAll(world: World, cluster: Cluster, node: Node, request: BulkStart, user?: string): Task {
  const lines = node.quorate ? [] : ['waiting for quorum ...']
  const forMs = Number.POSITIVE_INFINITY
  const task = addTask(world, cluster, { node: node.name, type: 'startall', id: '', user, forMs, lines })
  if (node.quorate) runBulkStart(world, cluster, task, request)
  else cluster.bulkStarts.set(task, request)
  return task
}

/** Decides at a node's boot whether its `startall` is masked or has to wait for the boot gate. */
export function prepareAutostart({ nowMs }: World, node: Node): void {
  if (node.masksNextAutostart) node.autostartHold = { kind: 'masked' }
  else if (node.bootGate === undefined) node.autostartHold = undefined
  else node.autostartHold = { kind: 'gated', sinceMs: nowMs, nextAttemptAtMs: nowMs, attempts: 0, missing: [] }
  node.masksNextAutostart = false
}

/** Runs `startall` once per boot, and continues the tasks that have waited for quorum. */
export function stepBulkStarts(world: World, cluster: Cluster): void {
  for (const node of cluster.nodes) {
    if (!canRunGuests(node)) continue
    stepBootGate(world, cluster, node)
    if (!node.quorate) continue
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
  if (node.lastAutostartBootCount === node.bootCount || node.autostartHold !== undefined) return
  const atMs = Math.max(node.bootedMs, node.quorumSinceMs) + AUTOSTART_DELAY_MS
  if (world.nowMs < atMs) return scheduleStepAt(world, cluster, atMs)
  node.lastAutostartBootCount = node.bootCount
  node.autostartTask = startAll(world, cluster, node, {})
}

function runBulkStart(world: World, cluster: Cluster, task: Task, { vmids, force }: BulkStart): void {
  removeBackupLocks(cluster, task)
  const guests = cluster.guests
    .filter((guest) => guest.node === task.node && !guest.template && !guest.running && (guest.onboot || force))
    .filter((guest) => vmids?.includes(guest.vmid) ?? !isHaManaged(cluster, guest))
    .sort((a, b) => parseStartupOrder(a) - parseStartupOrder(b) || a.vmid - b.vmid)
  scheduleTurns(world, cluster, task, guests)
}

function scheduleTurns(world: World, cluster: Cluster, task: Task, guests: readonly Guest[]): void {
  const turns = []
  let atMs = world.nowMs
  for (const guest of guests) {
    turns.push({ guest, atMs })
    if (!isHaManaged(cluster, guest) && guest.startsAtMs === undefined)
      Object.assign(guest, { startsAtMs: atMs + GUEST_START_MS, startTask: task })
    atMs += GUEST_START_MS + parseStartupDelayS(guest) * 1000
  }
  cluster.bulkStartTurns.set(task, turns)
  task.endsAtMs = atMs + GUEST_START_MS
  cluster.changed = true
}

/** Lets each `startall` go on to its next guest. It checks the quorum before each one, and aborts without it. */
export function stepBulkStartTurns(world: World, cluster: Cluster): void {
  for (const [task, [turn, ...laterTurns]] of cluster.bulkStartTurns) {
    const node = cluster.nodes.find(({ name }) => name === task.node)
    if (turn === undefined || task.endMs !== undefined) cancelTurns(world, cluster, task)
    else if (world.nowMs < turn.atMs) scheduleStepAt(world, cluster, turn.atMs)
    else if (!canRunGuests(node)) cancelTurns(world, cluster, task)
    else if (!node.quorate) finishTask(world, cluster, task, 'cluster not ready - no quorum?')
    else {
      cluster.bulkStartTurns.set(task, laterTurns)
      cluster.changed = true
      if (!turn.guest.running) takeTurn(world, cluster, task, turn.guest)
    }
  }
}

function takeTurn(world: World, cluster: Cluster, task: Task, guest: Guest): void {
  task.lines.push(`Starting ${guestLabel(guest)}`)
  const service = findManagingService(cluster, guest)
  if (service !== undefined) requestHaState(world, cluster, service, 'started', task.user)
  const delayS = parseStartupDelayS(guest)
  if (delayS > 0) task.lines.push(`Waiting for ${delayS} seconds (startup delay)`)
}

/** Cancels the starts that a `startall` has not reached, and returns their guests. */
function cancelTurns(world: World, cluster: Cluster, task: Task): Guest[] {
  const guests = cluster.bulkStartTurns.get(task)?.map(({ guest }) => guest) ?? []
  for (const guest of guests) if (guest.startTask === task) haltGuest(world, guest)
  cluster.bulkStartTurns.delete(task)
  return guests
}

/**
 * Presses Stop on a node's `startall`. Its loop catches the signal and goes on to the next guest, until it is killed.
 * At boot it runs under pvesh, which then logs an error of its own (`tee_worker` in PVE/RESTEnvironment.pm).
 */
export function stopBulkStart(world: World, cluster: Cluster, node: Node): LabActionResult {
  const task = cluster.tasks.findLast(
    (each) => each.node === node.name && each.type === 'startall' && each.endMs === undefined,
  )
  if (task === undefined || !node.running) return actionRefused('not-possible-now', `${node.name} runs no bulk start`)
  if (cluster.bulkStarts.delete(task)) {
    finishTask(world, cluster, task, INTERRUPT_MESSAGE)
    return actionSucceeded(`the bulk start of ${node.name} no longer waits for quorum`)
  }
  task.lines.push(INTERRUPT_MESSAGE)
  const [next] = cancelTurns(world, cluster, task)
  if (next === undefined) {
    finishTask(world, cluster, task, 'OK')
    return actionSucceeded(`the bulk start of ${node.name} had already reached its last guest`)
  }
  scheduleTurns(world, cluster, task, [next])
  task.endsAtMs = world.nowMs + KILL_DELAY_MS
  task.finalStatus = task === node.autostartTask ? 'got unexpected control message:  ' : 'unexpected status'
  if (task === node.autostartTask) node.autostartHold = { kind: 'stopped' }
  return actionSucceeded(`the bulk start of ${node.name} ends after ${next.id}`)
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
