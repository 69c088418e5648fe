import type { ApiFailure } from '../core/cluster/types.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { GuestNetwork } from '../core/state/features/applications.ts'
import type { GuestBoot, GuestInspection, VmSample, WatchdogSettings } from '../core/state/features/guests.ts'

export type Vm = { readonly node: string; readonly vmid: number }
export type VmOrContainer = Vm & { readonly type: 'qemu' | 'lxc' }

/**
 * The reason why a VM request failed. In addition to the API failures:
 * - `agent-no-reply`: the guest agent did not respond to the node.
 * - `agent-error`: the guest agent returned an error or refused the request.
 * - `agent-missing`: the VM is configured without a guest agent.
 */
export type VmFailure = ApiFailure | 'agent-no-reply' | 'agent-error' | 'agent-missing'
export type VmOutcome<T = unknown> = Result<{ value: T }, CodedFailure<VmFailure> & { readonly isGuestSilent?: true }>

/**
 * Reads the state of one cluster's VMs and queries their guest agents. No method throws, and a request that may have
 * reached the server is never retried.
 */
export interface VmApi {
  /** Fetches the current state of all VMs on a node in one request. */
  samples(node: string): Promise<VmOutcome<readonly VmSample[]>>
  sample(vm: Vm): Promise<VmOutcome<VmSample>>
  settings(vm: Vm): Promise<VmOutcome<WatchdogSettings>>
  hasPendingChanges(vm: Vm): Promise<VmOutcome<boolean>>
  readNetwork(guest: VmOrContainer): Promise<VmOutcome<GuestNetwork>>
  /** Returns the mode of a running backup, such as `snapshot`, or undefined if its log is unreadable or names none. */
  readBackupMode(upid: string): Promise<string | undefined>
  ping(vm: Vm): Promise<VmOutcome>
  /** Returns the ID of the guest's operating system, such as `debian` or `mswindows`. */
  getOsId(vm: Vm): Promise<VmOutcome<string>>
  /**
   * Returns information about the guest's current boot. It only reads files in the guest and runs no commands. Passing
   * an earlier result as `cachedBoot` avoids rereading values that cannot change until the guest reboots.
   */
  readBootInfo(vm: Vm, cachedBoot?: GuestBoot): Promise<VmOutcome<GuestBoot>>
  inspect(vm: Vm): Promise<VmOutcome<GuestInspection>>
}
