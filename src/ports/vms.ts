import type { ApiFailure } from '../core/cluster/types.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { GuestBoot, GuestInspection, VmSample, WatchdogSettings } from '../core/state/features/guests.ts'

export type Vm = { readonly node: string; readonly vmid: number }

/**
 * `agent-no-reply` means that the guest agent did not respond to the node. `agent-error` means that it responded with
 * an error or a refusal. `agent-missing` means that the VM is configured without an agent.
 */
export type VmFailure = ApiFailure | 'agent-no-reply' | 'agent-error' | 'agent-missing'
export type VmOutcome<T = unknown> = Result<{ value: T }, CodedFailure<VmFailure>>

/**
 * Reads the state of one cluster's VMs and queries their guest agents. No method throws, and a request that may have
 * reached the server is never retried.
 */
export interface VmApi {
  /** Fetches the current state of all VMs on a node in one request. */
  samples(node: string): Promise<VmOutcome<readonly VmSample[]>>
  sample(vm: Vm): Promise<VmOutcome<VmSample>>
  settings(vm: Vm): Promise<VmOutcome<WatchdogSettings>>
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
