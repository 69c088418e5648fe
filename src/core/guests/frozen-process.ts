import { isAlert } from '../alert-catalog/names.ts'
import { isManagedByHa } from '../cluster/guest-state.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import type { ReadinessFacts } from '../cluster/readiness-facts.ts'
import { describeFullStorage } from '../cluster/storage-problems.ts'
import type { Hold } from '../codes.ts'
import type { GuestMonitorState } from '../state/features/guests.ts'
import type { State } from '../state/types.ts'
import { isUnresponsive } from './activity.ts'
import { findMissingMount } from './start/readiness.ts'

// A frozen QEMU process cannot reset its VM, which is stopped and started instead. This file has the guards that such a
// stop needs beyond those of a reset (`_do_vm_stop` in PVE/QemuServer.pm, qemu-server 9.2.26).

export type StopContext = {
  readonly guest: GuestModel
  readonly model: ClusterModel
  readonly state: State
  readonly readiness?: ReadinessFacts
}

/** A process that waits for its storage survives the kill, and Proxmox then lists its VM as stopped all the same. */
export function checkStorageForStop(context: StopContext): Hold | undefined {
  const { guest, model, readiness } = context
  const mount = readiness && findMissingMount(guest, model, readiness)
  const sentence =
    describeStoppedPool(context) ??
    describeFullStorage(guest, model) ??
    (mount && `Storage ${mount.storage} is not active on ${guest.node}.`)
  return sentence === undefined ? undefined : { code: 'storage', sentence }
}

/** The kernel's name for a pool does not say which storages are on it, so any pool of the node counts. */
function describeStoppedPool({ guest: { node }, model, state }: StopContext): string | undefined {
  const isStopped = Object.values(state.alerts).some(
    ({ name, subject, raised }) =>
      isAlert(name, 'PvePoolStopped') && raised?.holds && subject.startsWith(`${model.cluster}/${node}/`),
  )
  return isStopped ? `A storage pool of ${node} has stopped.` : undefined
}

/** Proxmox passes the stop of such a VM on to HA, as a request to keep it off. */
export function checkHaForStop(guest: GuestModel): Hold | undefined {
  if (!isManagedByHa(guest)) return undefined
  return { code: 'ha-managed', sentence: 'The watchdog does not stop a VM that HA manages.' }
}

/** Such a VM was silent before its process froze. A person may have paused it, or its storage may have failed. */
export function checkInterruption({ record }: GuestMonitorState): Hold | undefined {
  if (!record.run.wasInterrupted) return undefined
  return { code: 'interrupted', sentence: 'It was already paused or halted.' }
}

/** A stop applies the pending changes, which a reset does not. That holds the watchdog back, and warns an operator. */
export function checkPendingChanges(monitor: GuestMonitorState): Hold | undefined {
  const { hasPendingChanges } = monitor.observations
  if (!isUnresponsive(monitor) || hasPendingChanges === false) return undefined
  return hasPendingChanges
    ? { code: 'pending-changes', sentence: 'A stop applies the pending changes of its configuration.' }
    : { code: 'unread', sentence: 'It is not known whether a stop would apply pending changes.' }
}
