import type { LastReboots } from '../reboots/types.ts'
import type { ApplicationReport } from '../state/features/applications.ts'
import type { LossCause, LostGuests } from '../state/features/guest-repairs.ts'
import type { State } from '../state/types.ts'
import type { PowerTask } from './guest-tasks.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import type { Task } from './types.ts'

// These types describe the stop of a guest and its evidence. Their times are in seconds on the clock of the guest's node.

export type GuestStop = {
  /**
   * - `node-stop`: somebody rebooted or shut down its node.
   * - `ha`: HA manages the guest and has not given up on it.
   * - `unknown`: it stopped on a running node without a task, as it does after `poweroff` from inside.
   */
  readonly cause: LossCause | 'person' | 'node-stop' | 'update' | 'ha' | 'unknown'
  readonly atS: number
  /** The Proxmox user, if the cause is `person`. */
  readonly user?: string
  /** The task of the last start that has failed since, and Proxmox's error. */
  readonly failure?: { readonly upid: string; readonly error: string }
  readonly hadStorageFault?: true
  /**
   * Set if a person has paused the guest, cancelled its start, or begun its shutdown ahead of the power failure plan. A later
   * shutdown on battery does not outrank that.
   */
  readonly isKeptOff?: true
  /** Set if a task has stopped the guest, but may not have been meant to leave it off. */
  readonly isDoubtful?: true
  /** Set if the guest was lost before an earlier boot, so that the last reboot does not explain its stop. */
  readonly isCarriedOver?: true
  /** The first known boot after the guest's last run, if the cause was inferred from how the node went down before it. */
  readonly nextBootS?: number
}

export type StopEvidence = {
  readonly state: State
  readonly model: ClusterModel
  /** The cluster's tasks, and those that were read from a node's own log. */
  readonly tasks: readonly Task[]
  /** The errors of failed tasks together with the reason from their logs, by task ID. */
  readonly taskErrors?: ReadonlyMap<string, string>
  /** The IDs of the guests that should have started when their node booted, but did not. */
  readonly missedGuestIds: ReadonlySet<string>
  readonly oomKills: LostGuests['oomKills']
  readonly reboots?: LastReboots
  readonly applications?: { describe(guest: GuestModel): ApplicationReport }
  readonly isMuted?: (guestId: string) => boolean
  /** Returns the times after which the guests that run on a node are known to do without one of its storages. */
  readonly listAbsenceTimes?: (node: string) => readonly number[]
}

/** The parts of a guest's record that explain a stop. */
export type GuestHistory = {
  /** The node on which the guest last ran. */
  readonly node: string
  /** A time at which the guest was running. To save writes, it can be about two hours behind. */
  readonly seenS?: number
  /** The latest start or stop since `seenS`. A node that crashes can lose a task that its peers have already listed. */
  readonly task?: PowerTask
  /** When the guest was first seen stopped, on the watchdog's clock. */
  readonly stoppedMs?: number
  /** When a container was first seen stopped during its backup. Only a later task shows whether the backup had done that. */
  readonly backupStopS?: number
  /** Undefined while the guest runs, and until it is seen stopped. */
  readonly stop?: GuestStop
}
