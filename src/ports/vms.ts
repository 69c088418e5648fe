import type { ApiFailure } from '../core/cluster/types.ts'
import type { CodedFailure, Result } from '../core/result.ts'
import type { GuestBoot, GuestInspection, VmSample, WatchdogSettings } from '../core/state/features/guests.ts'

export type Vm = { readonly node: string; readonly vmid: number }

/**
 * `agent-no-reply`: the node asked the agent, which did not answer. `agent-error`: it answered, but could not or may
 * not do that. `agent-missing`: the VM is configured without one.
 */
export type VmFailure = ApiFailure | 'agent-no-reply' | 'agent-error' | 'agent-missing'
export type VmOutcome<T = unknown> = Result<{ value: T }, CodedFailure<VmFailure>>

/** Reads the VMs of one cluster and asks their agents. Nothing here throws, and no call that may have arrived is repeated. */
export interface VmApi {
  /** All VMs of a node, in one call. */
  samples(node: string): Promise<VmOutcome<readonly VmSample[]>>
  sample(vm: Vm): Promise<VmOutcome<VmSample>>
  settings(vm: Vm): Promise<VmOutcome<WatchdogSettings>>
  ping(vm: Vm): Promise<VmOutcome>
  /** `debian`, `mswindows`. */
  systemId(vm: Vm): Promise<VmOutcome<string>>
  /** Only reads files. `known` saves reading again what cannot change within a boot. */
  boot(vm: Vm, known?: GuestBoot): Promise<VmOutcome<GuestBoot>>
  inspect(vm: Vm): Promise<VmOutcome<GuestInspection>>
}
