import type { StopRequest } from '../state/features/guests.ts'
import { MINUTE_S } from '../time.ts'
import { listStopTasks, type PowerTask } from './guest-tasks.ts'
import type { GuestModel } from './model-types.ts'
import type { GuestHistory, GuestStop } from './stop-types.ts'
import { getAuthId, isTaskSuccessful } from './tasks.ts'
import type { Task } from './types.ts'

// This file tells the watchdog's own stop of a frozen QEMU process from a person's, which must not be undone.

/** The task begins within this time of the stored request, even if the node's clock is known only roughly. */
const TASK_DELAY_S = 2 * MINUTE_S

/** Returns the stop of a VM if that was the first half of its reset, and no person has stopped or moved it since. */
export function findResetStop(
  guest: GuestModel,
  { node, task, stop }: GuestHistory,
  request: StopRequest | undefined,
  tasks: readonly Task[],
): GuestStop | undefined {
  if (task?.kind !== 'stop' || node !== guest.node) return undefined
  // A conclusion about this task outlasts its evidence, which can leave the list of tasks or the VM's record.
  const known = stop?.atS === task.startS ? stop : undefined
  if (known?.cause === 'person') return undefined
  if (request === undefined) return known?.cause === 'reset' ? known : undefined
  if (!matchesRequest(task, request)) return undefined
  const hasPersonStopped = listStopTasks(tasks, guest.vmid).some((each) => isPersonsStop(each, task, request))
  return hasPersonStopped ? undefined : { cause: 'reset', atS: task.startS }
}

/** Proxmox lists most tasks of a token under its user. */
function matchesRequest({ user, startS }: PowerTask, request: StopRequest): boolean {
  return user.split('!')[0] === request.user.split('!')[0] && Math.abs(startS - request.atS) < TASK_DELAY_S
}

/** Only the UPID always names the token. A stop that has failed shows its user's will too, if it met the watchdog's. */
function isPersonsStop(task: Task, own: PowerTask, { user }: StopRequest): boolean {
  if (task.startS === own.startS && getAuthId(task) === user) return false
  return (task.endS ?? Infinity) >= own.startS - (isTaskSuccessful(task) ? MINUTE_S : 0)
}
