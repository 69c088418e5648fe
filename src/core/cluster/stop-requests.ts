import { memoizeByIdentity } from '../state/memoize.ts'
import { isManagedByHa } from './guest-state.ts'
import { findPowerTask, isStartTask, listBackupsAt, type PowerTask } from './guest-tasks.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import { getNodeTimes } from './node-times.ts'
import { getAuthId, isTaskForGuest } from './tasks.ts'
import type { Task } from './types.ts'

// This file finds who has asked for a guest's stop, even if the watchdog has asked for it too.

/** Its times are in seconds on the clock of the guest's node. */
export type StopRequest = Pick<PowerTask, 'startS' | 'endS'> & {
  readonly user?: string
  /** `unknown` may be the watchdog itself. Root and API tokens are what scripts use, but so do people. */
  readonly origin: 'login' | 'root-or-token' | 'unknown'
  readonly isToHa?: true
}

/** A list of guests can be dated this much later than it was made. */
const SAME_MOMENT_S = 1

/** Returns the request that stands since the node booted, unless it is part of a `stopall` or may be a backup's. */
export function findStopRequest(guest: GuestModel, model: ClusterModel): StopRequest | undefined {
  const toHa = findHaStopRequest(guest, model)
  if (isManagedByHa(guest)) return toHa
  const direct = findStopTask(guest, model)
  if (toHa?.user === undefined || (direct !== undefined && direct.origin !== 'unknown')) return direct
  // HA has been disarmed, perhaps before it could act.
  const latest = findPowerTask(model.tasks, guest.vmid)
  return latest?.kind === 'start' && latest.startS > toHa.startS ? direct : toHa
}

function findStopTask(guest: GuestModel, model: ClusterModel): StopRequest | undefined {
  const latest = findPowerTask(model.tasks, guest.vmid)
  if (latest?.kind !== 'stop') return undefined
  const others = findPowerTask(omitOwnStops(model), guest.vmid)
  const task = others?.kind === 'stop' ? others : latest
  const { nowS, bootedS = nowS } = getNodeTimes(model, guest.node)
  if (task.startS <= bootedS || (guest.running && guest.lock !== undefined)) return undefined
  if (mayBeForBackup(guest, task, model)) return undefined
  const { user, startS, endS } = task
  const source = model.tasks.find(
    (each) => each.startS === startS && each.user === user && isTaskForGuest(each, guest.vmid),
  )
  return { user, startS, endS, origin: task === others ? findOrigin(source, model) : 'unknown' }
}

/** HA's own tasks are root's, so the state that is requested from it counts. That can also be set without a task. */
function findHaStopRequest({ vmid, node, ha }: GuestModel, model: ClusterModel): StopRequest | undefined {
  if (ha?.requestState !== 'stopped' && ha?.requestState !== 'disabled') return undefined
  const task = model.tasks.find((each) => each.type === 'hastop' && isTaskForGuest(each, vmid))
  const startS = task?.startS ?? getNodeTimes(model, node).nowS
  return { user: task?.user, startS, origin: findOrigin(task, model), isToHa: true }
}

/** A backup in stop mode locks its guest before it shuts that down as root@pam, and at least until the task has ended. */
function mayBeForBackup(guest: GuestModel, { user, startS, endS }: PowerTask, model: ClusterModel): boolean {
  if (user !== 'root@pam' || listBackupsAt(guest, startS, model.tasks).length === 0) return false
  const readS = getNodeTimes(model, guest.node).nowS - guest.ageMs / 1000
  return guest.lock !== undefined || endS !== undefined || readS < startS + SAME_MOMENT_S
}

function findOrigin(task: Task | undefined, { authId }: ClusterModel): StopRequest['origin'] {
  const id = task && getAuthId(task)
  if (id === undefined || id === authId) return 'unknown'
  return id === 'root@pam' || id.includes('!') ? 'root-or-token' : 'login'
}

const omitOwnStops = memoizeByIdentity(({ tasks, authId }: ClusterModel) =>
  tasks.filter((task) => getAuthId(task) !== authId || isStartTask(task) || task.type === 'qmresume'),
)
