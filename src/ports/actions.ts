import type { ActionPurpose } from '../core/actions/holds.ts'
import type { Target } from '../core/actions/holds-rules.ts'
import type { ActionResult, ClusterAction, PlanAction } from '../core/state/features/cluster-actions.ts'
import type { WatchdogDevice } from '../core/state/features/guests.ts'
import type { HostAction } from '../core/state/features/update-host.ts'
import type { UpdateAction } from '../core/state/features/updates.ts'
import type { GuestPlace } from './cluster.ts'
import type { NodeAct } from './node-shell.ts'
import type { Vm } from './vms.ts'

export type VmWork =
  | { readonly do: 'reset-vm' }
  /** Without a device, the watchdog is removed. */
  | { readonly do: 'set-watchdog'; readonly device: WatchdogDevice | undefined }
  /** Makes the guest's systemd feed the watchdog. */
  | { readonly do: 'set-up-feeding' }
  /** Panics the guest's kernel, which reboots by itself after `fallbackS` if nothing resets it. */
  | { readonly do: 'hang-vm'; readonly fallbackS: number }

export type SnapshotWork =
  | { readonly do: 'take-snapshot'; readonly snapshot: string; readonly description: string }
  /** A rollback starts the guest afterwards. */
  | { readonly do: 'roll-back' | 'remove-snapshot'; readonly snapshot: string }

/** Everything that the daemon can change through Proxmox or SSH. A `HostAction` runs on the host of the target. */
export type Work =
  | ClusterAction
  | HostAction
  | { readonly do: 'on-node'; readonly node: string; readonly act: NodeAct }
  | (VmWork & Vm)
  | (SnapshotWork & GuestPlace)

export type Action = {
  /** The row of the table of holds that applies. */
  readonly purpose: ActionPurpose
  readonly cluster: string
  readonly work: Work
  /** What the table needs to know beyond the cluster, and the node that `work` names. */
  readonly target?: Target
  /** After this time the result counts as unclear. Without it, the runner does not wait for HA to follow. */
  readonly limitMs?: number
}

/** The only way to change a cluster. An action that is held fails with the code of the hold. Nothing here throws. */
export interface Actions {
  /** Runs an action of the power failure plan or of a rolling update, which the engine has committed. */
  run(action: PlanAction | UpdateAction): Promise<ActionResult>
  /** Runs the action of a service. The caller first stores what a restart would have to know of it. */
  perform(action: Action, signal?: AbortSignal): Promise<ActionResult>
}
