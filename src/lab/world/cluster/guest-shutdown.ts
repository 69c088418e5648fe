import type { World } from '../types.ts'
import { configLockFailure, guestLockedMessage, parseStartupOrder } from './guest-options.ts'
import { isMonitorBlocked } from './guest-system.ts'
import { findManagingService, requestHaState } from './ha-requests.ts'
import { scheduleStepAt } from './schedule.ts'
import { addTask, guestTask } from './tasks.ts'
import type { Cluster, Guest, Node, Task } from './types.ts'

/** In a node's shutdown, HA's tasks follow this long after the end of `stopall`. */
const HA_STOP_DELAY_MS = 1_000

/**
 * The stop of a frozen QEMU process waits a minute for its monitor and ten seconds after SIGTERM, and then kills it. It holds
 * the lock on the VM's configuration all that time (`_do_vm_stop` in PVE/QemuServer.pm, qemu-server 9.2.26).
 */
export const KILL_MS = 72_000

/** Stops a guest immediately, and cancels a start or a shutdown that is under way. */
export function haltGuest(world: World, guest: Guest): void {
  if (guest.running) guest.sinceMs = world.nowMs
  guest.running = false
  guest.startsAtMs = undefined
  guest.startTask = undefined
  guest.stopsAtMs = undefined
}

/** Asks a guest to shut down. It keeps running for `forMs`, or until an earlier shutdown has finished. */
export function shutDownGuest(world: World, cluster: Cluster, guest: Guest, forMs = guest.shutdownMs): void {
  if (forMs === 0 || !guest.running) return haltGuest(world, guest)
  guest.stopsAtMs = Math.min(guest.stopsAtMs ?? Number.POSITIVE_INFINITY, world.nowMs + forMs)
  scheduleStepAt(world, cluster, guest.stopsAtMs)
}

type StopRequest = { readonly action: 'shutdown' | 'stop'; readonly user?: string; readonly forMs: number }

/** Stops a guest as the API does. A failure is reported only in the returned task. */
export function requestGuestStop(
  world: World,
  cluster: Cluster,
  guest: Guest,
  { action, user, forMs }: StopRequest,
): Task {
  const service = findManagingService(cluster, guest)
  if (service !== undefined) return requestHaState(world, cluster, service, 'stopped', user)
  const request = { ...guestTask(guest, action), user }
  const fail = (finalStatus: string) => addTask(world, cluster, { ...request, forMs: 0, finalStatus })
  if (!guest.running) return fail(`VM ${guest.vmid} not running`)
  const isBeingKilled = isMonitorBlocked(guest) && guest.stopsAtMs !== undefined
  if (guest.reboot !== undefined || isBeingKilled)
    return addTask(world, cluster, { ...request, ...configLockFailure(guest) })
  if (guest.lock !== undefined) return fail(guestLockedMessage(guest))
  shutDownGuest(world, cluster, guest, forMs)
  return addTask(world, cluster, { ...request, forMs })
}

/**
 * Runs a `stopall` task, which shuts guests down in the reverse of their `startup` order, each with a task of its own. It
 * does not wait for a guest of HA, but only passes the request on.
 */
export function stopAll(world: World, cluster: Cluster, node: Node, guests: readonly Guest[], user?: string): Task {
  const ownGuests: Guest[] = []
  for (const guest of guests) {
    const service = findManagingService(cluster, guest)
    if (service === undefined) ownGuests.push(guest)
    else requestHaState(world, cluster, service, 'stopped', user)
  }
  const groups = [...Map.groupBy(ownGuests, parseStartupOrder)].toSorted(([a], [b]) => b - a)
  let waitMs = 0
  for (const [, group] of groups) waitMs = shutDownGroup(world, cluster, group, { waitMs, user })
  return addTask(world, cluster, { node: node.name, type: 'stopall', id: '', user, forMs: waitMs })
}

/**
 * Stops the guests of a node that shuts down, and returns how long that takes. `stopall` skips HA's guests
 * (`get_start_stop_list` in PVE/API2/Nodes.pm). pve-ha-lrm stops them afterwards, regardless of their `startup` order
 * (`shutdown_request` in PVE/HA/LRM.pm, and `After=` in pve-guests.service).
 */
export function stopGuestsWithNode(world: World, cluster: Cluster, node: Node, guests: readonly Guest[]): number {
  const haGuests = guests.filter((guest) => findManagingService(cluster, guest) !== undefined)
  const ownGuests = guests.filter((guest) => !haGuests.includes(guest))
  const waitMs = stopAll(world, cluster, node, ownGuests).endsAtMs - world.nowMs
  return shutDownGroup(world, cluster, haGuests, { waitMs, taskDelayMs: HA_STOP_DELAY_MS })
}

type GroupShutdown = { readonly waitMs: number; readonly taskDelayMs?: number; readonly user?: string }

/** Shuts guests down together after `waitMs`, and returns the time from now until the last of them has stopped. */
function shutDownGroup(
  world: World,
  cluster: Cluster,
  guests: readonly Guest[],
  { waitMs, taskDelayMs = 0, user }: GroupShutdown,
): number {
  for (const guest of guests) {
    const failure = guest.reboot && configLockFailure(guest)
    const request = { ...guestTask(guest, 'shutdown'), user, forMs: guest.shutdownMs, ...failure }
    if (guest.running) cluster.queuedTasks.set(request, world.nowMs + waitMs + taskDelayMs)
    if (failure === undefined) shutDownGuest(world, cluster, guest, waitMs + guest.shutdownMs)
  }
  return Math.max(waitMs, ...guests.map(({ stopsAtMs = world.nowMs }) => stopsAtMs - world.nowMs))
}

/** Stops the guests whose shutdown has finished. */
export function stepGuestShutdowns(world: World, cluster: Cluster): void {
  for (const guest of cluster.guests) {
    if (guest.stopsAtMs === undefined) continue
    if (guest.running && world.nowMs < guest.stopsAtMs) scheduleStepAt(world, cluster, guest.stopsAtMs)
    else haltGuest(world, guest)
  }
}
