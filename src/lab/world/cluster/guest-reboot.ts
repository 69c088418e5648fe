import type { World } from '../types.ts'
import { configLockFailure, guestLockedMessage } from './guest-options.ts'
import { haltGuest, shutDownGuest } from './guest-shutdown.ts'
import { isMonitorBlocked } from './guest-system.ts'
import { canRunGuests, GUEST_START_MS, requestGuestStart } from './guests.ts'
import { scheduleStepAt } from './schedule.ts'
import { isGuestServing } from './serving.ts'
import { addTask, finishTask, guestTask, INTERRUPT_MESSAGE } from './tasks.ts'
import type { Cluster, Guest, GuestReboot, Node, Task } from './types.ts'

// This file follows `vm_reboot` in PVE/QemuServer.pm and PVE/LXC.pm, and `cleanup` in PVE/CLI/qm.pm.

const DEFAULT_TIMEOUT_MS = 60_000
/** Proxmox VE 9.2 gives up after eight to nine seconds if neither the agent nor the monitor of a VM responds. */
const BLOCKED_MONITOR_FAILURE = { forMs: 8_500, finalStatus: 'VM quit/powerdown failed' }

/** Reboots a running guest as the API does. A failure is reported only in the returned task. */
export function requestGuestReboot(
  world: World,
  cluster: Cluster,
  guest: Guest,
  { user, timeoutMs = DEFAULT_TIMEOUT_MS }: { readonly user?: string; readonly timeoutMs?: number } = {},
): Task {
  const request = { ...guestTask(guest, 'reboot'), user }
  if (guest.reboot !== undefined) return addTask(world, cluster, { ...request, ...configLockFailure(guest) })
  // Proxmox reboots a container even if it is locked, such as for a backup.
  if (guest.type === 'qemu' && guest.lock !== undefined)
    return addTask(world, cluster, { ...request, forMs: 0, finalStatus: guestLockedMessage(guest) })
  const failure = isMonitorBlocked(guest) ? BLOCKED_MONITOR_FAILURE : undefined
  const task = addTask(world, cluster, { ...request, forMs: Number.POSITIVE_INFINITY, ...failure })
  guest.reboot = { task, timeoutAtMs: world.nowMs + timeoutMs }
  if (isGuestServing(cluster, guest)) shutDownGuest(world, cluster, guest)
  stepGuestReboots(world, cluster)
  return task
}

/** Stops a reboot's task. The guest goes on shutting down, and is neither killed nor started. */
export function cancelGuestReboot(world: World, cluster: Cluster, guest: Guest, task: Task): void {
  guest.reboot = undefined
  if (guest.startTask === task) haltGuest(world, guest)
  // A container's task catches the signal and keeps waiting, so Proxmox kills it before it has written a status.
  finishTask(world, cluster, task, guest.type === 'qemu' ? INTERRUPT_MESSAGE : 'unexpected status')
}

export function stepGuestReboots(world: World, cluster: Cluster): void {
  for (const guest of cluster.guests) {
    const { reboot } = guest
    if (reboot === undefined) continue
    const node = cluster.nodes.find(({ name }) => name === reboot.task.node)
    if (!node?.running || reboot.task.endMs !== undefined) guest.reboot = undefined
    else if (guest.running && world.nowMs < reboot.timeoutAtMs) scheduleStepAt(world, cluster, reboot.timeoutAtMs)
    else if (guest.type === 'qemu') endVmReboot(world, cluster, node, guest, reboot)
    else if (guest.startTask !== reboot.task) restartContainer(world, cluster, guest, reboot)
  }
}

/** qmeventd starts a VM that has powered off in time. After the timeout, nothing remembers the request. */
function endVmReboot(world: World, cluster: Cluster, node: Node, guest: Guest, { task }: GuestReboot): void {
  guest.reboot = undefined
  finishTask(world, cluster, task, guest.running ? 'VM quit/powerdown failed - got timeout' : 'OK')
  if (!guest.running && canRunGuests(node)) requestGuestStart(world, cluster, node, guest, 'root@pam')
}

/** Kills the container if it still runs, and starts it in the same task. */
function restartContainer(world: World, cluster: Cluster, guest: Guest, reboot: GuestReboot): void {
  const { task } = reboot
  reboot.hasKilled = guest.running
  haltGuest(world, guest)
  guest.startTask = task
  guest.startsAtMs = world.nowMs + GUEST_START_MS
  task.endsAtMs = guest.startsAtMs
  scheduleStepAt(world, cluster, guest.startsAtMs)
}
