import type { Hold } from '../../codes.ts'
import type { Instant } from '../../time.ts'
import type { ActionAttempt, ActionResult, ClusterActionByKind, HaReleaseMethod } from './cluster-actions.ts'
import type { OutletTestOptions, OutletTestProgress } from './proofs.ts'
import type { HostAction } from './update-host.ts'
import type { UpdateObservation } from './update-observation.ts'

/** The `updates` section of the configuration. Each field is described in config/schema/updates.ts. */
export type UpdatesPolicy = {
  readonly hosts: readonly string[]
  readonly windows: readonly UpdateWindow[]
  readonly timeZone?: string
  readonly automatic: boolean
  readonly blockingAlerts: readonly string[]
  readonly canary?: { readonly host: string; readonly pauseMs: number }
  readonly securityOnly: boolean
  readonly changedFiles: 'keep' | 'replace'
  readonly drain: 'when-needed' | 'always'
  readonly localDisks: 'stay' | 'copy'
  readonly unmovableGuests: 'refuse' | 'shut-down'
  readonly shutDownTags: readonly string[]
  readonly maxMemoryPercent: number
  readonly minChargePercent: number
  readonly twoNodes: 'refuse' | 'disarm-ha'
  readonly onHungReboot: 'alert' | 'cycle'
  readonly proveRecoveryAfterMs?: number
  readonly waitDeadlineMs: number
  readonly migrationDeadlineMs: number
  readonly upgradeDeadlineMs: number
  readonly rebootDeadlineMs: number
}

export type RunOptions = {
  /** The hosts to update. The default is all of them. */
  readonly only?: readonly string[]
  /** Overrides the configured `securityOnly` setting. */
  readonly securityOnly?: boolean
  /** Whether to start without waiting for an update window. */
  readonly now?: boolean
}

/** A request to empty a host for maintenance. Without `forMs`, the maintenance lasts until an operator ends it. */
export type DrainOptions = { readonly host: string; readonly forMs?: number; readonly reason: string }

export type UpdateOrder = { readonly by: string } & (
  | ({ readonly order: 'run' } & RunOptions)
  /**
   * Starts a recovery test or load test of one host. The command includes a fresh observation, so that the test's
   * preconditions can be checked immediately.
   */
  | ({ readonly order: 'prove'; readonly observation: UpdateObservation } & OutletTestOptions)
  | ({ readonly order: 'drain'; readonly observation: UpdateObservation } & DrainOptions)
  | { readonly order: 'pause' }
  | { readonly order: 'resume'; readonly now?: boolean }
  /**
   * Puts the current host back into service and ends the update run. With `force`, the run ends immediately and reports
   * the changes that it has not undone.
   */
  | { readonly order: 'abort'; readonly force?: boolean }
)

/** Every kind but `update` works on a single host, and installs nothing. */
export const RUN_KINDS = ['update', 'drain', 'recovery-test', 'load-test', 'timer-test'] as const

/** The record of a rolling update, a drain or a test. Only one run can be active at a time. Recent runs are kept. */
export type UpdateRun = {
  readonly id: string
  readonly kind: (typeof RUN_KINDS)[number]
  readonly by: string
  readonly startedAt: Instant
  /**
   * The start time in Unix seconds, used to name the systemd units that run the upgrades. Unlike `startedAt`, this
   * value never changes. `startedAt` is converted to the new leader's clock when another watchdog instance takes over.
   */
  readonly startedS: number
  readonly securityOnly: boolean
  readonly ignoresWindows: boolean
  /**
   * The stage of a run that empties a host for maintenance. The run waits at the step `starting-guests` until the stage
   * is `returning`.
   */
  readonly drain?: 'emptying' | 'drained' | 'returning'
  /** Whether every host has passed the initial check, which runs before any host is changed. */
  readonly surveyed: boolean
  /** The hosts, in the order in which they are updated. */
  readonly hosts: readonly HostUpdate[]
  /**
   * A counter that detects stale data. It is incremented on each step, action, action result and operator request. If
   * it changes while the hosts and clusters are being queried, the query results are discarded.
   */
  readonly turn: number
  readonly lastAction?: SentAction
  /**
   * Set while a temporary condition blocks the update run.
   * - `since` is when the run began to wait. The regular timeout, if there is one, is measured from this time.
   * - `briefSince` starts a shorter timeout, `BRIEF_WAIT_MS`, which applies if the host may be down.
   */
  readonly waiting?: {
    readonly code: string
    readonly sentence: string
    readonly since?: Instant
    readonly briefSince?: Instant
  }
  /**
   * Set while the update run is paused. `updates resume` continues the run. `by` is the user who paused it, or
   * undefined if it was paused automatically.
   */
  readonly paused?: { readonly code: string; readonly sentence: string; readonly at: Instant; readonly by?: string }
  readonly abortedBy?: string
  readonly ended?: { readonly at: Instant; readonly sentence: string }
}

/** The steps of a host's update, in their usual order. */
export const HOST_STEPS = [
  'pending',
  'checking',
  'entering-maintenance',
  'draining',
  'upgrading',
  'rebooting',
  'booting',
  'starting-guests',
  'leaving-maintenance',
  'returning-guests',
  'observing',
  'finished',
] as const
export type HostStep = (typeof HOST_STEPS)[number]

export type HostUpdate = {
  readonly host: string
  readonly cluster: string
  readonly step: HostStep
  /** The time at which the step began. */
  readonly since: Instant
  readonly startedAt?: Instant
  readonly finishedAt?: Instant
  /**
   * The result so far. `incomplete` means that packages may have changed, but the host has not been verified to work
   * with them.
   */
  readonly result: 'not-updated' | 'incomplete' | 'updated' | 'up-to-date'
  /**
   * The result of the last check for updates. `restartsCluster` is true if the upgrade will restart corosync, HA or the
   * network.
   */
  readonly work?: {
    readonly at: Instant
    readonly packages: number
    readonly rebootReasons: readonly string[]
    readonly restartsCluster: boolean
  }
  /** The storages that were active before the update, and must be active again after a reboot. */
  readonly storages: readonly string[]
  readonly guests: readonly GuestMove[]
  /**
   * The guests that were stopped before the update but have `onboot` set. Proxmox starts them when the host reboots, so
   * the update shuts them down again.
   */
  readonly keptStopped?: readonly string[]
  /** Set if the reboot started a guest in `keptStopped` and the update failed to shut it down again. */
  readonly leftRunning?: true
  /**
   * The fields `maintenance`, `noout` and `trial` record changes that have to be undone. Each is set before the change
   * is requested, and removed once the change is undone.
   */
  readonly maintenance?: true
  readonly noout?: 'requested' | 'set'
  readonly trial?: 'requested' | 'set'
  /**
   * How the nodes' HA watchdogs were disarmed. A two-node cluster without a QDevice loses quorum when one node reboots,
   * so HA must be disarmed first. The field is set before the disarm action is sent, and removed once HA has been
   * restored.
   */
  readonly haRelease?: HaReleaseMethod & { readonly isUndoing?: true }
  /**
   * Whether the host still had a fallback kernel from an earlier update when this update began. A fallback kernel
   * remains the boot default until a newer kernel has booted successfully.
   */
  readonly hadFallback?: boolean
  /** True if the host came up late, after the update had timed out waiting for it to boot. */
  readonly upSinceStop?: true
  /** True while the run is stopped for the host's `trouble`, after it has put the host back into service. */
  readonly stoppedInService?: true
  /**
   * The state of the systemd unit that runs the upgrade. The watchdog sets the state to `running` before it starts the
   * unit. From then on, it assumes that dpkg is active until the host reports a different state.
   */
  readonly upgrade?: {
    readonly attempt: number
    readonly state: 'missing' | 'running' | 'done' | 'failed'
    readonly since: Instant
    readonly unreachableSince?: Instant
  }
  /**
   * The progress of the reboot. `bootId` is the boot ID before the reboot, and `kernel` is the kernel that should boot.
   * `cycles` is the number of power cycles requested.
   */
  readonly reboot?: {
    readonly bootId: string
    readonly kernel: string
    readonly cycles: number
  }
  /**
   * In a two-node cluster, the name of the other node. It is set for a reboot or a drain, and only if that node loses
   * quorum while this host is down.
   */
  readonly survivor?: string
  /**
   * The uptime of each other node in seconds, recorded once as a baseline. If a node later reports a lower uptime, it
   * has rebooted. The field is cleared if the update stops or mains power fails.
   */
  readonly uptimes?: Readonly<Record<string, number>>
  /**
   * The canary host is updated first and then monitored for a while. This field holds its boot ID at the start of that
   * period, so that an unexpected reboot can be detected.
   */
  readonly observedBootId?: string
  /** The progress of the host's recovery test or load test, if this run includes one. */
  readonly proof?: OutletTestProgress
  /**
   * A problem that was found while updating this host. The run first puts the host back into service and then stops.
   */
  readonly trouble?: Hold
  /** The guests that HA did not move on request, and whose node it therefore chooses. */
  readonly leftToHa?: readonly string[]
  /** Set if a recovery test was due, but could not be run. */
  readonly testSkipped?: true
  /** Remarks for the final report. */
  readonly notes: readonly string[]
}

/**
 * What happens to a guest while its host is updated:
 * - `ha`: HA chooses another node and moves the guest there.
 * - `migrate`: the watchdog migrates the guest to another node.
 * - `shut-down`: the watchdog shuts the guest down.
 * - `with-host`: the guest stops and starts with the host's reboot.
 * - `stay`: the guest keeps running, because the host does not reboot.
 * - `blocked`: the guest prevents the update.
 */
export type GuestHandling = 'ha' | 'migrate' | 'shut-down' | 'with-host' | 'stay' | 'blocked'

export type Placement = {
  /** The guest ID, such as `qemu/100`. */
  readonly guest: string
  readonly name: string
  readonly handling: GuestHandling
  readonly target?: string
  /** A message that says what happens to the guest and why. */
  readonly sentence: string
}

export type GuestMove = Placement & {
  /**
   * The guest's progress. `left` means that the guest could not be moved back or restarted, and the reason is in the
   * host's `notes`.
   */
  readonly step: 'leaving' | 'away' | 'back' | 'left'
  /** The number of times that the guest reappeared on the host after being moved away. */
  readonly returns: number
  /** Describes a share that the guest may need, and that was missing at the last attempt to start it. */
  readonly mountWarning?: string
}

export type UpdateActionPayload =
  | HostAction
  | ClusterActionByKind<'migrate-guest' | 'stop-guest' | 'start-guest' | 'ceph-flags' | 'quiet-ha' | 'arm-ha'>

/**
 * An action that a rolling update sends to a host or cluster. If no result arrives within `limitMs`, the outcome is
 * treated as unknown.
 */
export type UpdateAction = {
  readonly id: string
  readonly cluster: string
  readonly host: string
  readonly work: UpdateActionPayload
  readonly limitMs: number
}

/** The last action that an update sent. Actions run one at a time, so a single record is enough. */
export type SentAction = ActionAttempt & {
  readonly id: string
  /** Identifies the action. */
  readonly key: string
  /** A description of the action for use in messages, phrased as an imperative. */
  readonly what: string
  /**
   * Identifies a migration for counting retries, such as `qemu/100 from pve1`. The target node is left out, so that
   * choosing another target does not reset the count.
   */
  readonly subject?: string
  /**
   * The watchdog's start count when the action was sent. If the watchdog restarts while the action is in flight, the
   * result will never arrive.
   */
  readonly epoch: number
  /** The time at which the action finished. While the action is in flight, this is the time at which it was sent. */
  readonly at: Instant
  readonly result?: ActionResult
}

/**
 * A weekly update window in local time. `opens` lists its start times in minutes since Monday 00:00, and `minutes` is
 * its length.
 */
export type UpdateWindow = { readonly text: string; readonly opens: readonly number[]; readonly minutes: number }
