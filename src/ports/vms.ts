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
 * Reads the VMs of one cluster and queries their guest agents. No method throws, and a request that may have arrived is
 * never retried.
 */
export interface VmApi {
  /** Samples all VMs of a node in one request. */
  samples(node: string): Promise<VmOutcome<readonly VmSample[]>>
  sample(vm: Vm): Promise<VmOutcome<VmSample>>
  settings(vm: Vm): Promise<VmOutcome<WatchdogSettings>>
  ping(vm: Vm): Promise<VmOutcome>
  /** Returns the ID of the guest's operating system, such as `debian` or `mswindows`. */
  getOsId(vm: Vm): Promise<VmOutcome<string>>
  /**
   * Returns the guest's boot information by reading files only. Passing `known` avoids rereading values that cannot
   * change during a boot.
   */
  readBootInfo(vm: Vm, cachedBoot?: GuestBoot): Promise<VmOutcome<GuestBoot>>
  inspect(vm: Vm): Promise<VmOutcome<GuestInspection>>
}
