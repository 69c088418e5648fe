import type { Result } from '../core/result.ts'
import type { ClusterAction } from '../core/state/features/cluster-actions.ts'
import type { WatchdogDevice } from '../core/state/features/guests.ts'
import type { HostAction } from '../core/state/features/update-host.ts'
import type { ApiOutcome, ClusterWatch, GuestLocation, RestorePoints, TaskOutcome } from './cluster.ts'
import type { HostUpdater } from './host-updater.ts'
import type { HostShell, NodeCommand, NodeShell, ShellFailure } from './node-shell.ts'
import type { Vm, VmApi, VmOrContainer, VmOutcome } from './vms.ts'

// The interfaces in this file extend the read-only ports with the methods that modify a cluster. None of these methods
// throws. Only the action runner in engine/actions/ may call them; test/tidy.test.ts enforces this rule.

/**
 * The result of a cluster action. Some actions, such as starting or stopping a guest, wait for a Proxmox task. For
 * those, the value is the task's result.
 */
export type ClusterActionOutcome = ApiOutcome<TaskOutcome | undefined>

export interface WritableCluster extends ClusterWatch {
  /**
   * Carries out an action through the API. If the action needs several API calls, it stops at the first call that
   * fails.
   */
  runAction(action: ClusterAction, signal?: AbortSignal): Promise<ClusterActionOutcome>
  vms?(signal: AbortSignal): WritableVmApi
  getRestorePoints?(guest: GuestLocation, signal?: AbortSignal): WritableRestorePoints
}

/** Extends `VmApi` with the methods that modify VMs. A request that may have reached the server is never retried. */
export interface WritableVmApi extends VmApi {
  setWatchdog(vm: Vm, device: WatchdogDevice | undefined): Promise<VmOutcome>
  /** Resets the VM, and succeeds once the Proxmox task has succeeded. */
  reset(vm: Vm): Promise<VmOutcome>
  /** Stops the VM without a shutdown, and succeeds once the Proxmox task has begun. */
  stop(vm: Vm): Promise<VmOutcome>
  /** Resumes the VM, and succeeds once the Proxmox task has succeeded. */
  resume(vm: Vm): Promise<VmOutcome>
  /** Succeeds once the Proxmox task has begun. */
  reboot(guest: VmOrContainer, timeoutS: number): Promise<VmOutcome>
  stopTask(node: string, upid: string): Promise<VmOutcome>
  setUpWatchdogFeeder(vm: Vm): Promise<VmOutcome>
  triggerKernelPanic(vm: Vm, fallbackS: number): Promise<VmOutcome>
}

/** Creates, removes and rolls back snapshots. Each method returns once its Proxmox task has finished. */
export interface WritableRestorePoints extends RestorePoints {
  createSnapshot(snapshot: string, description: string): Promise<ApiOutcome<TaskOutcome>>
  remove(snapshot: string): Promise<ApiOutcome<TaskOutcome>>
  rollBack(snapshot: string): Promise<ApiOutcome<TaskOutcome>>
}

export interface WritableShell extends NodeShell {
  runCommand(node: string, command: NodeCommand, signal?: AbortSignal): Promise<Result<unknown, ShellFailure>>
}

export interface WritableHostShell extends HostShell {
  shutDown(signal?: AbortSignal): Promise<Result<unknown, ShellFailure>>
}

export interface WritableUpdater extends HostUpdater {
  /** Runs an action of a rolling update on a node. The call returns within three minutes. */
  runAction(node: string, action: HostAction, signal?: AbortSignal): Promise<Result<unknown, ShellFailure>>
}

/**
 * Simulated access to the nodes, used instead of SSH for clusters that have `ssh` configured. Only the simulator
 * implements this interface.
 */
export interface NodeAccess {
  updater(cluster: string): WritableUpdater
  shell(cluster: string): WritableShell
  hostShell?(host: string): WritableHostShell
}
