import { adviseOnLocks, findOwnTask } from '../cluster/guest-locks.ts'
import type { GuestRuns } from '../cluster/guest-runs.ts'
import { isManagedByHa, shouldRun } from '../cluster/guest-state.ts'
import { findFailedRequest } from '../cluster/last-answers.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { describeFullStorage } from '../cluster/storage-problems.ts'
import type { Hold } from '../codes.ts'
import { formatGuestName } from '../format.ts'
import { findGuestStorageProblem } from './recover.ts'

/** An operator command for a guest. */
export type GuestOrder = 'start' | 'resume'

/** The states from which QEMU can resume a VM. After `internal-error` or `guest-panicked`, the VM must be reset. */
const RESUMABLE_STATES = ['io-error', 'paused']

/**
 * Returns the operator command (start or resume) that applies to a guest in its current state, or undefined if neither
 * does. `checkGuestOrder` may still refuse the command.
 */
export function findApplicableGuestOrder(guest: GuestModel, runs: GuestRuns | undefined): GuestOrder | undefined {
  if (guest.running === false) return isStartOffered(guest, runs) ? 'start' : undefined
  // A reset leaves a halted VM in `prelaunch`. So does the backup of a stopped VM or a template, which must not boot.
  if (guest.frozen === 'prelaunch') return guest.lock === undefined && !guest.template ? 'resume' : undefined
  return guest.type === 'qemu' && RESUMABLE_STATES.includes(guest.frozen ?? '') ? 'resume' : undefined
}

/** The watchdog does not manage guests, so it offers to start only those that their owner may be missing. */
function isStartOffered(guest: GuestModel, runs: GuestRuns | undefined): boolean {
  if (isManagedByHa(guest)) return guest.ha?.state === 'error' && shouldRun(guest) === true
  const { stoppedMs = 0, stop } = runs?.[guest.id] ?? {}
  return shouldRun(guest) === true || (!guest.template && stoppedMs > 0 && stop?.cause !== 'person')
}

/**
 * Returns the reason to refuse an operator command, based on the state of the guest and its cluster. Returns undefined
 * if the command is safe to run.
 */
export function checkGuestOrder(
  order: GuestOrder,
  guest: GuestModel,
  model: ClusterModel,
  runs: GuestRuns | undefined,
): Hold | undefined {
  const name = formatGuestName(guest)
  if (!model.trusted || guest.running === undefined || model.sections.tasks?.fresh !== true)
    return { code: 'cluster-unknown', sentence: `No node with quorum has recently reported the state of ${name}.` }
  const failed = findFailedRequest(model, guest.node)
  if (failed !== undefined)
    return { code: 'cluster-unknown', sentence: `The state of ${name} could not be read. ${failed.sentence}` }
  if (findApplicableGuestOrder(guest, runs) !== order)
    return { code: 'wrong-state', sentence: describeWrongState(order, guest) }
  // A VM is also paused during a migration or a snapshot. Resuming it at that point could leave two instances running
  // on the same disk.
  if (guest.lock !== undefined)
    return { code: 'locked', sentence: `${name} is locked (${guest.lock}).${adviseOnLocks([guest], model)}` }
  const task = findOwnTask(guest, model)
  if (task !== undefined)
    return { code: 'task', sentence: `A ${task.type} task is running for ${name}. Wait for it to finish.` }
  const storageProblem = findGuestStorageProblem(guest, model) ?? describeFullStorage(guest, model)
  return storageProblem === undefined
    ? undefined
    : { code: 'storage', sentence: `${storageProblem} Repair the storage first.` }
}

function describeWrongState(order: GuestOrder, guest: GuestModel): string {
  const name = formatGuestName(guest)
  const { status } = guest.row
  if (order === 'resume') {
    if (!guest.running) return `${name} is stopped, so it cannot be resumed.`
    if (guest.frozen === 'prelaunch') return `${name} is locked or is a template, so it cannot be resumed.`
    return status === 'running'
      ? `${name} is not frozen.`
      : `${name} cannot be resumed from state ${status}. Reset it in Proxmox.`
  }
  if (guest.running) return `${name} has already been started.`
  return isManagedByHa(guest)
    ? `${name} is managed by HA and can only be started through HA. Check its HA state in Proxmox.`
    : `${name} is not set to start at boot, so it may be stopped on purpose. Start it in Proxmox.`
}
