import type { Hold } from '../../codes.ts'
import type { At } from '../../time.ts'
import type { ActionOf, ActionResult, Attempt, HaWay } from './cluster-actions.ts'
import type { HostAction } from './update-host.ts'

/** The `updates:` section; config/schema/updates.ts describes each field. */
export type UpdatesPolicy = {
  readonly hosts: readonly string[]
  readonly windows: readonly Window[]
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
  readonly waitDeadlineMs: number
  readonly migrationDeadlineMs: number
  readonly upgradeDeadlineMs: number
  readonly rebootDeadlineMs: number
}

export type RunOptions = {
  /** Hosts to update; all where it is missing. */
  readonly only?: readonly string[]
  /** Default: as configured. */
  readonly securityOnly?: boolean
  /** Do not wait for a window. */
  readonly now?: boolean
}

export type UpdateOrder = { readonly by: string } & (
  | ({ readonly order: 'run' } & RunOptions)
  | { readonly order: 'pause' }
  | { readonly order: 'resume'; readonly now?: boolean }
  /** Puts the current host back into service and ends. With `force` it ends at once, and lists what is left to undo. */
  | { readonly order: 'abort'; readonly force?: boolean }
)

/** One rolling update. At most one is live; the last ended ones are kept. */
export type UpdateRun = {
  readonly id: string
  readonly by: string
  readonly startedAt: At
  /** The same in seconds, for names on the hosts: `startedAt` changes when another instance converts it to its clock. */
  readonly startedS: number
  readonly securityOnly: boolean
  readonly ignoresWindows: boolean
  /** Every host has been checked once, before the first is touched. */
  readonly surveyed: boolean
  /** In the order in which they are updated. */
  readonly hosts: readonly HostUpdate[]
  /** Raised by each step, action, result and order: a sight that was begun at another turn decides nothing. */
  readonly turn: number
  readonly lastAction?: SentAction
  /** It goes on by itself. Its deadlines, where it has any, run from `since` and `briefSince`. */
  readonly waiting?: { readonly code: string; readonly sentence: string; readonly since?: At; readonly briefSince?: At }
  /** It goes on with `updates resume`. `by` is missing where it has stopped by itself. */
  readonly paused?: { readonly code: string; readonly sentence: string; readonly at: At; readonly by?: string }
  readonly abortedBy?: string
  readonly ended?: { readonly at: At; readonly sentence: string }
}

/** In their usual order. */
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
  /** When the step began. */
  readonly since: At
  readonly startedAt?: At
  readonly finishedAt?: At
  /** `incomplete`: packages were changed, or may have been, and the host is not verified to run them. */
  readonly result: 'not-updated' | 'incomplete' | 'updated' | 'up-to-date'
  /** What the last check found. `restartsCluster`: a package restarts corosync, HA or the network. */
  readonly work?: {
    readonly at: At
    readonly packages: number
    readonly rebootReasons: readonly string[]
    readonly restartsCluster: boolean
  }
  /** Active before it was touched, and so expected after a reboot. */
  readonly storages: readonly string[]
  readonly guests: readonly GuestMove[]
  /** Guests that were stopped before the reboot, which starts them because of `onboot`. Each is shut down again. */
  readonly keptStopped?: readonly string[]
  /** One of those could not be shut down. */
  readonly leftRunning?: true
  /** These three are set before the action is sent, and removed once it is undone. */
  readonly maintenance?: true
  readonly noout?: 'requested' | 'set'
  readonly trial?: 'requested' | 'set'
  /** How HA was asked to release the watchdogs of two nodes without a QDevice. It is kept like the three above. */
  readonly haRelease?: HaWay & { readonly isUndoing?: true }
  /** An earlier run fell back to the running kernel, which stays the default until a newer one has booted. */
  readonly hadFallback?: boolean
  /** It has answered probes since the run stopped waiting for its boot. */
  readonly upSinceStop?: true
  /** `running` from before its unit is started until the host reports otherwise: dpkg may be at work. */
  readonly upgrade?: {
    readonly attempt: number
    readonly state: 'missing' | 'running' | 'done' | 'failed'
    readonly since: At
    readonly unreachableSince?: At
  }
  /** The boot that is to end, the kernel that is expected next, and power cycles that were requested. */
  readonly reboot?: {
    readonly bootId: string
    readonly kernel: string
    readonly cycles: number
    /** The node that has no quorum until this host is back. */
    readonly survivor?: string
  }
  /** Of the other nodes, in seconds, when they were first watched. A stop or a power failure clears them. */
  readonly uptimes?: Readonly<Record<string, number>>
  /** The boot in which the canary is observed. */
  readonly observedBootId?: string
  /** Stops the run once this host is back in service. */
  readonly trouble?: Hold
  /** Worth reading afterwards. */
  readonly notes: readonly string[]
}

/**
 * `ha`: HA moves it, to a node of its own choice. `with-host`: it goes down and comes up with the reboot. `stay`: it keeps
 * running, since there is no reboot. `blocked`: it keeps the host from being updated.
 */
export type GuestWay = 'ha' | 'migrate' | 'shut-down' | 'with-host' | 'stay' | 'blocked'

export type Placement = {
  /** `qemu/100`. */
  readonly guest: string
  readonly name: string
  readonly way: GuestWay
  readonly target?: string
  /** What happens to it and why, as a full sentence. */
  readonly sentence: string
}

export type GuestMove = Placement & {
  /** `left`: it is not back as it was, which the host's notes explain. */
  readonly step: 'leaving' | 'away' | 'back' | 'left'
  /** How often it was found on the host again after it had left. */
  readonly returns: number
}

export type UpdateWork =
  | HostAction
  | ActionOf<'migrate-guest' | 'stop-guest' | 'start-guest' | 'ceph-flags' | 'quiet-ha' | 'arm-ha'>

/** As it is sent, once its id is on disk. After `limitMs` its result counts as unclear. */
export type UpdateAction = {
  readonly id: string
  readonly cluster: string
  readonly host: string
  readonly work: UpdateWork
  readonly limitMs: number
}

/** The last action of a run. A run sends one at a time, so it needs only one attempt. */
export type SentAction = Attempt & {
  readonly id: string
  /** The action in the imperative. */
  readonly what: string
  /** Set for a migration, whose attempts are counted by guest, whatever their targets are. */
  readonly subject?: string
  /** The epoch of the process that sent it. A later process never gets its result. */
  readonly epoch: number
  /** When it was sent, and later when it ended. */
  readonly at: At
  readonly result?: ActionResult
}

/** A weekly window in local time. `opens`: minutes since Monday 00:00. */
export type Window = { readonly text: string; readonly opens: readonly number[]; readonly minutes: number }
