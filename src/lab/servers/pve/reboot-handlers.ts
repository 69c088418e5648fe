import { cancelGuestReboot, requestGuestReboot } from '../../world/cluster/guest-reboot.ts'
import { getGuestSystem } from '../../world/cluster/guest-system.ts'
import type { RouteHandler } from './api-call.ts'
import { hasPrivilege } from './auth.ts'
import { requireLocalGuest } from './guest-handlers.ts'
import { PveHttpError } from './http-error.ts'
import { taskUser } from './power-handlers.ts'
import { formatUpid } from './task-handlers.ts'

/** Reboots a guest without involving HA (`vm_reboot` in PVE/API2/Qemu.pm and PVE/API2/LXC/Status.pm). */
export const rebootGuest = (type: 'qemu' | 'lxc'): RouteHandler => {
  return (call) => {
    const { guest, status } = requireLocalGuest(call, type)
    if (status !== 'running') throw new PveHttpError(500, `VM ${guest.vmid} not running`)
    const { haltReason } = getGuestSystem(guest)
    if (haltReason === 'paused' || haltReason === 'prelaunch')
      throw new PveHttpError(500, 'VM is paused - cannot shutdown')
    const { timeout } = call.parameters
    const timeoutMs = timeout === undefined ? undefined : Number(timeout) * 1_000
    return formatUpid(call, requestGuestReboot(call.world, call.cluster, guest, { user: taskUser(call), timeoutMs }))
  }
}

/** Stops a task (`stop_task` in PVE/API2/Tasks.pm). The lab can stop only the reboot of a guest. */
export const stopTask: RouteHandler = (call) => {
  const { world, cluster, node, caller, parameters } = call
  const task = cluster.tasks.find((each) => each.node === node.name && formatUpid(call, each) === parameters.upid)
  if (task === undefined)
    throw new PveHttpError(400, 'Parameter verification failed.', { errors: { upid: 'no such task' } })
  const isOwner = [task.user, task.user.split('!')[0]].includes(taskUser(call))
  if (!isOwner && !hasPrivilege(caller, `/nodes/${node.name}`, 'Sys.Modify'))
    throw new PveHttpError(403, `Permission check failed (/nodes/${node.name}, Sys.Modify)`)
  if (task.endMs !== undefined) return null
  const guest = cluster.guests.find(({ reboot }) => reboot?.task === task)
  if (guest === undefined) throw new PveHttpError(501, `the lab cannot stop a task of type ${task.type}`)
  cancelGuestReboot(world, cluster, guest, task)
  return null
}
