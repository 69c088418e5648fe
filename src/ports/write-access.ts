import type { Result } from '../core/result.ts'
import type { ClusterAction } from '../core/state/features/cluster-actions.ts'
import type { WatchdogDevice } from '../core/state/features/guests.ts'
import type { HostAction } from '../core/state/features/update-host.ts'
import type { ApiOutcome, ClusterWatch, GuestPlace, RestorePoints, TaskEnd } from './cluster.ts'
import type { HostUpdater } from './host-updater.ts'
import type { NodeAct, NodeShell, ShellFailure } from './node-shell.ts'
import type { Vm, VmApi, VmOutcome } from './vms.ts'

// These interfaces add to the read-only ports everything that changes a cluster. Only the runner in engine/actions/ may
// call them, which test/tidy.test.ts enforces. Nothing here throws.

/** Has the end of its task if the action is waited for, such as starting or stopping a guest. */
export type ActOutcome = ApiOutcome<TaskEnd | undefined>

export interface WritableCluster extends ClusterWatch {
  /** Carries out an action through the API. An action of several calls stops at the first that fails. */
  act(action: ClusterAction, signal?: AbortSignal): Promise<ActOutcome>
  vms?(signal: AbortSignal): WritableVms
  restorePoints?(guest: GuestPlace, signal?: AbortSignal): WritableRestorePoints
}

/** No call that may have arrived is repeated. */
export interface WritableVms extends VmApi {
  setWatchdog(vm: Vm, device: WatchdogDevice | undefined): Promise<VmOutcome>
  /** Succeeds once its task has. */
  reset(vm: Vm): Promise<VmOutcome>
  setUpFeeding(vm: Vm): Promise<VmOutcome>
  hang(vm: Vm, fallbackS: number): Promise<VmOutcome>
}

/** Each change returns when its task has ended. */
export interface WritableRestorePoints extends RestorePoints {
  take(snapshot: string, description: string): Promise<ApiOutcome<TaskEnd>>
  remove(snapshot: string): Promise<ApiOutcome<TaskEnd>>
  rollBack(snapshot: string): Promise<ApiOutcome<TaskEnd>>
}

export interface WritableShell extends NodeShell {
  act(node: string, act: NodeAct, signal?: AbortSignal): Promise<Result<unknown, ShellFailure>>
}

export interface WritableUpdater extends HostUpdater {
  /** Ends within three minutes. */
  act(node: string, action: HostAction, signal?: AbortSignal): Promise<Result<unknown, ShellFailure>>
}

/** Takes the place of SSH for every cluster that has `ssh` configured. Only the lab provides one. */
export interface NodeAccess {
  updater(cluster: string): WritableUpdater
  shell(cluster: string): WritableShell
}
