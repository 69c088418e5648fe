import type { HoldTarget } from '../core/actions/hold-rules.ts'
import type { ActionPurpose } from '../core/actions/holds.ts'
import type { ActionResult, ClusterAction, PlanAction } from '../core/state/features/cluster-actions.ts'
import type { RepairAction } from '../core/state/features/guest-repairs.ts'
import type { WatchdogDevice } from '../core/state/features/guests.ts'
import type { HostAction } from '../core/state/features/update-host.ts'
import type { UpdateAction } from '../core/state/features/updates.ts'
import type { GuestLocation } from './cluster.ts'
import type { NodeCommand } from './node-shell.ts'
import type { Vm } from './vms.ts'

export type VmActionRequest =
  | { readonly do: 'reset-vm' }
  /** Ends a VM's QEMU process without a shutdown. The action completes once the task has begun. */
  | { readonly do: 'stop-vm' }
  /** Asks a VM or a container to shut down and start again. The action completes once the task has begun. */
  | { readonly do: 'reboot-guest'; readonly type: 'qemu' | 'lxc'; readonly timeoutS: number }
  | { readonly do: 'stop-task'; readonly upid: string }
  /** Resumes a paused or frozen VM. The action completes once the VM is reported as running. */
  | { readonly do: 'resume-vm' }
  /** Sets the VM's watchdog device, or removes it if `device` is undefined. */
  | { readonly do: 'set-watchdog'; readonly device: WatchdogDevice | undefined }
  /** Configures systemd in the guest to send keep-alives to the VM's watchdog device. */
  | { readonly do: 'set-up-feeding' }
  /**
   * Causes a kernel panic in the guest. If nothing resets the VM, the kernel reboots by itself after `fallbackS`
   * seconds.
   */
  | { readonly do: 'hang-vm'; readonly fallbackS: number }

export type SnapshotActionRequest =
  | { readonly do: 'take-snapshot'; readonly snapshot: string; readonly description: string }
  /** Rolls back to a snapshot or removes it. A rollback starts the guest afterwards. */
  | { readonly do: 'roll-back' | 'remove-snapshot'; readonly snapshot: string }

/**
 * A change that the daemon can make through Proxmox or SSH. A `HostAction` runs on the host named in `Action.target`.
 */
export type ActionRequest =
  | ClusterAction
  | HostAction
  | { readonly do: 'on-node'; readonly node: string; readonly act: NodeCommand }
  | (VmActionRequest & Vm)
  | (SnapshotActionRequest & GuestLocation)

export type Action = {
  /** The purpose of the action. It determines which holds (reasons not to act) can block the action. */
  readonly purpose: ActionPurpose
  readonly cluster: string
  readonly request: ActionRequest
  /** The node, host or guest that the action affects. It is used to check whether the action is blocked. */
  readonly target?: HoldTarget
  /**
   * Timeout in milliseconds, after which the outcome of the action is reported as unknown. If no timeout is set, the
   * action returns without waiting for Proxmox HA to apply the change.
   */
  readonly limitMs?: number
}

/**
 * Runs actions on a cluster. All changes to a cluster must go through this interface. A blocked action fails with a
 * code that identifies the reason. The methods never throw.
 */
export interface Actions {
  /**
   * Runs an action for the power failure plan, a rolling update or the repair of a guest. The engine persists the action
   * before calling this method.
   */
  run(action: PlanAction | UpdateAction | RepairAction): Promise<ActionResult>
  /**
   * Runs an action on behalf of one of the daemon's services, such as guest patching. The caller must first persist any
   * state that it would need after a daemon restart.
   */
  perform(action: Action, signal?: AbortSignal): Promise<ActionResult>
}
