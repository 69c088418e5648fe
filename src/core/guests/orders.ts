import { guestTitle, isManagedByHa, shouldRun } from '../cluster/guest-duty.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import type { Hold } from '../codes.ts'
import { guestStorageProblem } from './recover.ts'

/** The two things that an operator can ask the watchdog to do with a guest. */
export type GuestOrder = 'start' | 'resume'

/** The states from which QEMU can resume a VM. After `internal-error` or `guest-panicked`, the VM must be reset. */
const RESUMABLE_STATES = ['io-error', 'paused']
/**
 * The usage ratio at which a storage counts as full. Writes can already fail at this level, because ext4 and ZFS
 * reserve up to 5 % of the space.
 */
const FULL_RATIO = 0.95

/** Returns the order that applies to a guest in its current state, if any. The order may still be refused. */
export function orderFor(guest: GuestModel): GuestOrder | undefined {
  if (guest.running === false) return shouldRun(guest) === true && !isManagedByHa(guest) ? 'start' : undefined
  return guest.type === 'qemu' && RESUMABLE_STATES.includes(guest.frozen ?? '') ? 'resume' : undefined
}

/** Returns the reason why the state of the guest or its cluster forbids an order, or undefined if it is safe. */
export function guestOrderRefusal(order: GuestOrder, guest: GuestModel, model: ClusterModel): Hold | undefined {
  const name = guestTitle(guest)
  if (!model.trusted || guest.running === undefined || model.sections.tasks?.fresh !== true)
    return { code: 'cluster-unknown', sentence: `No node with quorum has recently reported the state of ${name}.` }
  if (orderFor(guest) !== order) return { code: 'wrong-state', sentence: describeWrongState(order, guest) }
  // A VM is also paused during a migration or a snapshot. Resuming it at that point could leave two instances running
  // on the same disk.
  if (guest.lock !== undefined) return { code: 'locked', sentence: `${name} is locked (${guest.lock}).` }
  if (guest.task !== undefined)
    return { code: 'task', sentence: `A ${guest.task.type} task is running for ${name}. Wait for it to finish.` }
  const trouble = guestStorageProblem(guest, model) ?? fullStorageProblem(guest, model)
  return trouble === undefined ? undefined : { code: 'storage', sentence: `${trouble} Repair the storage first.` }
}

function describeWrongState(order: GuestOrder, guest: GuestModel): string {
  const name = guestTitle(guest)
  const { status } = guest.row
  if (order === 'resume') {
    if (!guest.running) return `${name} is stopped, so it cannot be resumed.`
    return status === 'running'
      ? `${name} is not frozen.`
      : `${name} cannot be resumed from state ${status}. Reset it in Proxmox.`
  }
  if (guest.running) return `${name} has already been started.`
  return isManagedByHa(guest)
    ? `HA manages ${name}, so only HA may start it. Check its HA state in Proxmox.`
    : `${name} is not set to start at boot, so it may be stopped on purpose. Start it in Proxmox.`
}

function fullStorageProblem({ node, needs }: GuestModel, { storages }: ClusterModel): string | undefined {
  const full = storages.find(
    (each) =>
      each.node === node &&
      needs?.includes(each.storage) &&
      each.totalBytes > 0 &&
      each.usedBytes / each.totalBytes >= FULL_RATIO,
  )
  return full && `Storage ${full.storage} on ${node} is ${Math.floor((100 * full.usedBytes) / full.totalBytes)} % full.`
}
