import { REBOOT_WANTED_S } from '../../cluster/guest-stops.ts'
import { isRebootTask, wasCancelled } from '../../cluster/guest-tasks.ts'
import type { ClusterModel, GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import { isRunning, isTaskForGuest, isTaskSuccessful } from '../../cluster/tasks.ts'
import type { Task } from '../../cluster/types.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import { DAY_S, MINUTE_S } from '../../time.ts'
import type { Surroundings } from './excuses.ts'
import { RESTART_LIMIT_MS } from './restart.ts'
import type { WatchedGuest } from './restart-evidence.ts'

// This file follows a reboot that has been requested (`vm_reboot` in qemu-server 9.2.6 and pve-container 6.1.10).

const LIMIT_S = RESTART_LIMIT_MS / 1000
/** The watchdog knows a node's clock only to within a few seconds. */
const CLOCK_ERROR_S = 10

/** Proxmox kills a container at the timeout, which must not come while the watchdog is away and cannot stop the task. */
export function getRebootTimeoutS({ type }: GuestModel): number {
  return type === 'lxc' ? DAY_S : LIMIT_S
}

function listOwnReboots({ guest, record: { rebootRequestedS = Infinity } }: WatchedGuest, model: ClusterModel): Task[] {
  return model.tasks.filter(
    (task) =>
      isRebootTask(task) && isTaskForGuest(task, guest.vmid) && Math.abs(task.startS - rebootRequestedS) < MINUTE_S,
  )
}

/** Returns the error of the requested reboot, if its task has failed and has left the guest running. */
export function findRebootError(watched: WatchedGuest, surroundings: Surroundings): string | undefined {
  const [task] = listOwnReboots(watched, surroundings.model)
  if (task === undefined || isRunning(task) || isTaskSuccessful(task) || wasCancelled(task)) return undefined
  return watched.guest.running && isRebootOutstanding(watched, surroundings) ? task.status : undefined
}

/**
 * Returns the watchdog's own reboot task if it has to be stopped. Besides killing a container in the end, the task locks
 * its guest, which the power failure plan could then not shut down.
 */
export function findRebootToStop(watched: WatchedGuest, { model, state }: Surroundings): Task | undefined {
  const { guest, record } = watched
  const { rebootRequestedS: requestedS } = record
  if (requestedS === undefined) return undefined
  const task = listOwnReboots(watched, model).find(isRunning)
  const waitedS = getNodeTimes(model, guest.node).nowS - requestedS
  const isOnBattery = activePowerOutage(state) !== undefined && waitedS >= MINUTE_S
  return isOnBattery || (guest.type === 'lxc' && waitedS >= LIMIT_S) ? task : undefined
}

/** Reports whether the guest may still power off because of the requested reboot. */
export function isRebootOutstanding({ guest, record, uptimeMs }: WatchedGuest, { model }: Surroundings): boolean {
  if (record.rebootRequestedS === undefined) return false
  if (guest.running === undefined) return true
  const waitedS = getNodeTimes(model, guest.node).nowS - record.rebootRequestedS
  if (waitedS >= REBOOT_WANTED_S) return false
  // Proxmox lists a container that is about to stop as running, with an uptime of 0.
  const hasBooted = guest.running && guest.row.uptimeS > 0 && uptimeMs / 1000 < waitedS + CLOCK_ERROR_S
  return !hasBooted
}
