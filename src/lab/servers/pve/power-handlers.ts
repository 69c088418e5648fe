import { startGuest as start } from '../../world/cluster/act-on-guest.ts'
import { shutDownGuest, shutDownInOrder } from '../../world/cluster/guest-shutdown.ts'
import { findGuestStartError, GUEST_START_MS, guestLockedMessage, isHaManaged } from '../../world/cluster/guests.ts'
import { addTask } from '../../world/cluster/tasks.ts'
import type { Task } from '../../world/cluster/types.ts'
import { applyLabAction, canBeWoken } from '../../world/index.ts'
import { type ApiCall, ResultWithCallback, type RouteHandler } from './api-call.ts'
import { hasPrivilege } from './auth.ts'
import { requireLocalGuest } from './guest-handlers.ts'
import { noQuorumError, PveHttpError } from './http-error.ts'
import { formatUpid } from './task-handlers.ts'

export function startTask(call: ApiCall, type: string, id: string, forMs: number, finalStatus = 'OK'): string {
  const { world, cluster, node, caller } = call
  const user = caller.tokenId === undefined ? caller.user : `${caller.user}!${caller.tokenId}`
  const task: Task = addTask(world, cluster, { node: node.name, type, id, user, forMs, finalStatus })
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
    const view = requireLocalGuest(call, type)
    const { guest } = view
    if (!node.quorate) throw noQuorumError(delays.lockMs)
    if (guest.template) throw new PveHttpError(500, `you can't start a vm if it's a template`)
    const taskType = type === 'qemu' ? 'qmstart' : 'vzstart'
    if (isHaManaged(cluster, guest)) {
      const service = cluster.ha.services.find((candidate) => candidate.guest === guest.id)
      if (service?.state === 'stopped') Object.assign(service, { requestedState: 'started', state: 'started' })
      return startTask(call, 'hastart', `${guest.vmid}`, 0)
    }
    if (guest.running) return startTask(call, taskType, `${guest.vmid}`, 0, `VM ${guest.vmid} already running`)
    const startError = findGuestStartError(world, cluster, node, guest)
    if (startError !== undefined) return startTask(call, taskType, `${guest.vmid}`, 0, startError)
    start(world, cluster, guest)
    return startTask(call, taskType, `${guest.vmid}`, GUEST_START_MS)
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
    const taskType = `${type === 'qemu' ? 'qm' : 'vz'}${action}`
    if (isHaManaged(cluster, guest)) {
      if (!node.quorate) throw noQuorumError(delays.lockMs)
      const service = cluster.ha.services.find((candidate) => candidate.guest === guest.id)
      if (service !== undefined) service.requestedState = 'stopped'
      return startTask(call, 'hastop', `${guest.vmid}`, 0)
    }
    if (guest.running && guest.lock !== undefined)
      return startTask(call, taskType, `${guest.vmid}`, 0, guestLockedMessage(guest))
    if (!guest.running) return startTask(call, taskType, `${guest.vmid}`, 0, `VM ${guest.vmid} not running`)
    const { forceStop, timeout } = call.parameters
    const limitMs = forceStop === '1' && timeout !== undefined ? Number(timeout) * 1_000 : Number.POSITIVE_INFINITY
    const forMs = action === 'stop' ? 0 : Math.min(guest.shutdownMs, limitMs)
    shutDownGuest(world, cluster, guest, forMs)
    return startTask(call, taskType, `${guest.vmid}`, forMs)
  }
}

/** Starts or stops all guests of a node. This requires VM.PowerMgmt on each guest or on `/`. */
export const bulkGuestActionHandler = (action: 'startall' | 'stopall'): RouteHandler => {
  return (call) => {
    const { world, cluster, node, caller, parameters, delays } = call
    if (!hasPrivilege(caller, '/', 'VM.PowerMgmt') && parameters.vms === undefined) {
      throw new PveHttpError(403, 'Permission check failed (/, VM.PowerMgmt)')
    }
    if (!node.quorate) throw noQuorumError(delays.lockMs)
    const vms = parameters.vms?.split(/[,; ]+/)
    const guests = cluster.guests.filter(
      (guest) => guest.node === node.name && !guest.template && (vms === undefined || vms.includes(`${guest.vmid}`)),
    )
    if (action === 'stopall') {
      const unlocked = guests.filter(({ running, lock }) => running && lock === undefined)
      return startTask(call, action, '', Math.max(GUEST_START_MS, shutDownInOrder(world, cluster, unlocked)))
    }
    for (const guest of guests) {
      if (!guest.running && (guest.onboot || vms !== undefined)) start(world, cluster, guest)
    }
    return startTask(call, action, '', GUEST_START_MS)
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
