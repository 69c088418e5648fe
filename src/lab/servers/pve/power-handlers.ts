import { KILL_MS, requestGuestStop, stopAll } from '../../world/cluster/guest-shutdown.ts'
import { isMonitorBlocked } from '../../world/cluster/guest-system.ts'
import { isHaManaged, requestGuestStart } from '../../world/cluster/guests.ts'
import { startAll } from '../../world/cluster/start-all.ts'
import { addTask } from '../../world/cluster/tasks.ts'
import { applyLabAction, canBeWoken } from '../../world/index.ts'
import { type ApiCall, ResultWithCallback, type RouteHandler } from './api-call.ts'
import { hasPrivilege } from './auth.ts'
import { requireLocalGuest } from './guest-handlers.ts'
import { noQuorumError, PveHttpError } from './http-error.ts'
import { isTrue } from './parameters.ts'
import { formatUpid } from './task-handlers.ts'

export const taskUser = ({ caller: { user, tokenId } }: ApiCall) =>
  tokenId === undefined ? user : `${user}!${tokenId}`

/** Rejects the options that no token may use, not even one of root. */
export function rejectRootOptions({ parameters }: ApiCall): void {
  const names = ['skiplock', 'nocheck'].filter((name) => name in parameters)
  const errors = Object.fromEntries(names.map((name) => [name, 'Only root may use this option.']))
  if (names.length > 0) throw new PveHttpError(400, 'Parameter verification failed.', { errors })
}

export function startTask(call: ApiCall, type: string, id: string, forMs: number, finalStatus = 'OK'): string {
  const { world, cluster, node } = call
  const task = addTask(world, cluster, { node: node.name, type, id, user: taskUser(call), forMs, finalStatus })
  return formatUpid(call, task)
}

/**
 * Reboots or shuts down the node. The response is null rather than a task ID (UPID), so the caller cannot check the
 * outcome.
 */
export const rebootOrShutDownNode: RouteHandler = ({ world, node, parameters }) => {
  const kind = parameters.command === 'reboot' ? 'reboot' : 'shutdown'
  return new ResultWithCallback(null, () => applyLabAction(world, { kind, host: node.name }))
}

/**
 * Starts a guest and immediately returns the task ID (UPID). The caller must read the task's status to find out whether
 * the guest started.
 */
export const startGuest = (type: 'qemu' | 'lxc'): RouteHandler => {
  return (call) => {
    const { world, cluster, node, delays } = call
    rejectRootOptions(call)
    const { guest } = requireLocalGuest(call, type)
    if (!node.quorate) throw noQuorumError(delays.lockMs)
    if (guest.template) throw new PveHttpError(500, `you can't start a vm if it's a template`)
    return formatUpid(call, requestGuestStart(world, cluster, node, guest, taskUser(call)))
  }
}

/**
 * Stops a guest. For an HA guest, the task only sends a request to HA and succeeds immediately (`hastop` in
 * PVE/API2/Qemu.pm). Only that request needs quorum. A locked guest is not stopped, even with `forceStop`.
 */
export const stopGuest = (type: 'qemu' | 'lxc', action: 'shutdown' | 'stop'): RouteHandler => {
  return (call) => {
    const { world, cluster, node, delays } = call
    const { guest } = requireLocalGuest(call, type)
    rejectRootOptions(call)
    if (isHaManaged(cluster, guest) && !node.quorate) throw noQuorumError(delays.lockMs)
    const { forceStop, timeout } = call.parameters
    const limitMs = forceStop === '1' && timeout !== undefined ? Number(timeout) * 1_000 : Number.POSITIVE_INFINITY
    const stopMs = isMonitorBlocked(guest) ? KILL_MS : 0
    const forMs = action === 'stop' ? stopMs : Math.min(guest.shutdownMs, limitMs)
    return formatUpid(call, requestGuestStop(world, cluster, guest, { action, user: taskUser(call), forMs }))
  }
}

/** Starts or stops all guests of a node. This requires VM.PowerMgmt on each guest or on `/`. */
export const bulkGuestActionHandler = (action: 'startall' | 'stopall'): RouteHandler => {
  return (call) => {
    const { world, cluster, node, caller, parameters, delays } = call
    const vmids = parameters.vms?.split(/[,; ]+/).map(Number)
    for (const path of vmids?.map((vmid) => `/vms/${vmid}`) ?? ['/']) {
      if (!hasPrivilege(caller, path, 'VM.PowerMgmt'))
        throw new PveHttpError(403, `Permission check failed (${path}, VM.PowerMgmt)`)
    }
    if (action === 'startall')
      return formatUpid(
        call,
        startAll(world, cluster, node, { vmids, force: isTrue(parameters.force) }, taskUser(call)),
      )
    if (!node.quorate) throw noQuorumError(delays.lockMs)
    const guests = cluster.guests
      .filter((guest) => guest.node === node.name && guest.running && guest.lock === undefined)
      .filter((guest) => vmids?.includes(guest.vmid) ?? !isHaManaged(cluster, guest))
    return formatUpid(call, stopAll(world, cluster, node, guests, taskUser(call)))
  }
}

/** Returns the node's configuration, which is an empty object if nothing is set. */
export const getNodeConfig: RouteHandler = ({ node: { wakeAddress } }) =>
  wakeAddress === undefined ? {} : { wakeonlan: wakeAddress }

/**
 * Sends a Wake-on-LAN packet to the target node from the node that received the request (PVE/API2/Nodes.pm of
 * pve-manager 9.2).
 */
export const wakeOnLan: RouteHandler = ({ world, cluster, node, parameters }) => {
  const name = parameters.node ?? ''
  if (name === node.name) throw new PveHttpError(500, `'${name}' is local node, cannot wake my self!`)
  const address = cluster.nodes.find((candidate) => candidate.name === name)?.wakeAddress
  if (address === undefined) throw new PveHttpError(500, `No wake on LAN MAC address defined for '${name}'!`)
  const host = world.hosts.find((candidate) => candidate.name === name)
  return new ResultWithCallback(address, () => {
    if (host !== undefined && canBeWoken(host)) applyLabAction(world, { kind: 'press-power-button', host: name })
  })
}
