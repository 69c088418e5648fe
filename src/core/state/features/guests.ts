import type { EventCode, Hold } from '../../codes.ts'
import type { Instant } from '../../time.ts'
import type { RestartEvidence } from './applications.ts'

/** The actions that QEMU can take when a watchdog expires (`$watchdog_fmt` in PVE/QemuServer.pm, qemu-server 9.2.6). */
export const WATCHDOG_ACTIONS = ['reset', 'shutdown', 'poweroff', 'pause', 'debug', 'none'] as const
export type WatchdogAction = (typeof WATCHDOG_ACTIONS)[number]

export const WATCHDOG_VERDICTS = ['fed', 'unfed', 'unknown', 'paused', 'pending', 'not-running', 'none'] as const
export type WatchdogVerdict = (typeof WATCHDOG_VERDICTS)[number]

/** The guest operating systems for which set-up commands are available. */
export const GUEST_SYSTEMS = ['debian', 'ubuntu', 'alma', 'windows'] as const
export type GuestSystem = (typeof GUEST_SYSTEMS)[number]

export type WatchdogDevice = { readonly model: string; readonly action: WatchdogAction }

/** Parses a VM's `watchdog` setting, in which both the model and the action are optional. */
export function parseWatchdogSetting(setting: string): WatchdogDevice {
  const action = WATCHDOG_ACTIONS.find((candidate) => setting.includes(`action=${candidate}`)) ?? 'reset'
  return { model: setting.includes('ib700') ? 'ib700' : 'i6300esb', action }
}

/**
 * The watchdog settings of a VM. The device cannot be hot-plugged, so `next` replaces `current` only when Proxmox next
 * starts the VM.
 */
export type WatchdogSettings = {
  readonly current?: WatchdogDevice
  readonly next?: WatchdogDevice
  readonly isWindows: boolean
}

/** A sample of a VM's state, as its node reports it. */
export type VmSample = {
  readonly vmid: number
  /** QEMU's run state (`running`, `paused`, `watchdog`, `io-error`, ...), `stopped`, or `unresponsive`. */
  readonly state: string
  /**
   * Identifies the QEMU process by its node and PID. The value changes when the VM is started, restored, rolled back or
   * migrated, but not when it is reset.
   */
  readonly process?: string
  readonly uptimeS: number
  readonly lock?: string
  /**
   * The total number of bytes that the VM has read from disk, written to disk and sent over the network. Received bytes
   * are excluded, because broadcasts also reach a hung VM.
   */
  readonly activityBytes: number
  /** The number of minor page faults since the guest booted, from its balloon driver. */
  readonly faults?: number
}

/** Information about a guest's running Linux kernel, as read through the guest agent. */
export type GuestBoot = {
  readonly id: string
  /** The watchdog device, or undefined if no driver has claimed the i6300esb. */
  readonly timer?: {
    /** The device name, such as `watchdog0`. */
    readonly name: string
    readonly isActive: boolean
    readonly timeoutS: number
    readonly causedBoot: boolean
  }
}

/** Information about a guest that can be collected only by running a command inside it. */
export type GuestInspection = {
  readonly kernel: string
  readonly module: 'loaded' | 'available' | 'missing'
  /** The files that blacklist the watchdog's kernel module. */
  readonly blacklists: readonly string[]
  /** The programs that hold a watchdog device open, each with the device's name. */
  readonly feeders: readonly { readonly timer: string; readonly program: string }[]
}

export type ResetCause = 'watchdog' | 'probable' | 'recovery'
export type ResetSource = 'journal' | 'agent' | 'balloon' | 'status'

export const LIFE_SIGNS = ['agent', 'ping', 'application', 'found-application'] as const
export type LifeSign = (typeof LIFE_SIGNS)[number]

/** The signs of life that a guest has recently shown. Times are in seconds on its node's clock. */
export type LifeSigns = {
  readonly kinds: readonly LifeSign[]
  /** The address that replies to pings. */
  readonly address?: string
  /** Whether `address` has been seen on one of its own cards. Undefined if there is no address. */
  readonly isOwnAddress?: boolean
  /** The guest owes no sign for the failures up to this time, or for this many resets. */
  readonly atS: number
  readonly resetCount: number
  /** The time of the first reset since then. */
  readonly resetS?: number
  /** Set if a guest that was reported as stuck has shown life, and only its applications have yet to answer. */
  readonly owesApplication?: true
  /** Since when the wait has been paused, because none of the signs is being probed. */
  readonly pausedS?: number
  /** The start of the wait plus the length of its past pauses. A later failure makes it obsolete. */
  readonly countedFromS?: number
}

/** The wait for one of these signs, after a failure or a start at `sinceS`. */
export type SignWait = Pick<LifeSigns, 'pausedS' | 'countedFromS'> & {
  readonly sinceS: number
  readonly kinds: readonly LifeSign[]
  /** Set if the guest was started after a stop that was no failure. */
  readonly isRoutine?: boolean
  /** Set on an instance that does not ask the guest itself. Such a wait holds an all-clear back, but raises no alarm. */
  readonly isInferred?: true
}

/** Returns the length of all pauses of a wait so far. */
export function measurePausesS({ sinceS, pausedS, countedFromS = sinceS }: SignWait, nowS: number): number {
  const currentS = pausedS === undefined ? 0 : nowS - Math.max(pausedS, sinceS)
  return Math.max(0, countedFromS - sinceS) + Math.max(0, currentS)
}

/** When each of a guest's own failures of the last day began, oldest first. `isOpen` is set until the last one has ended. */
export type GuestOutages = { readonly startsMs: readonly number[]; readonly isOpen?: true }

/**
 * The stop of a frozen QEMU process, which is stored before it is sent. It tells the stop's task from a person's, so that
 * the starter starts the VM again. It ends when the VM runs in another process.
 */
export type StopRequest = {
  /** The time of the request in seconds on the node's clock. */
  readonly atS: number
  /** The Proxmox user or token that sends it. */
  readonly user: string
  readonly process?: string
  readonly isOrdered: boolean
}

/** The stored record of a VM. That of a container uses only `signs`, `outages` and `rebootsMs`. */
export type GuestRecord = {
  readonly signs?: LifeSigns
  readonly outages?: GuestOutages
  /** When the guest's latest own boots without a task took place, oldest first. */
  readonly rebootsMs?: readonly number[]
  readonly counts: Readonly<Record<ResetCause, number>>
  /**
   * The last time that the VM's watchdog fired, and the sources that reported it. `unlogged` is the number of detected
   * watchdog resets that have not appeared in the node's journal yet.
   */
  readonly last?: { readonly at: Instant; readonly seenBy: readonly ResetSource[]; readonly unlogged: number }
  /**
   * The most recent journal lines that report a watchdog reset of the VM. They are kept so that no line is counted
   * twice.
   */
  readonly lines: readonly string[]
  /**
   * The times at which proxmox-watchdog reset the VM in the last 24 hours. They count towards `maxResetsPerDay`, while
   * `outageResets` counts towards `maxResetsPerOutage`.
   */
  readonly resets: readonly Instant[]
  readonly outageResets: number
  /** The time of an operator's reset. It ends with the VM's `ProxmoxGuestHung`, or with the next automatic reset. */
  readonly resetOrderedAt?: Instant
  readonly stopRequest?: StopRequest
  /** State that applies only to the current QEMU process, and is cleared when the process changes. */
  readonly run: {
    readonly process?: string
    readonly bootId?: string
    readonly paused?: boolean
    /** Set from the reset of a panicked VM until it runs again. QEMU does not resume such a VM by itself. */
    readonly needsResume?: boolean
    /** Set if the VM was not running when its process last responded, for example after a pause or an I/O error. */
    readonly wasInterrupted?: true
    readonly agentAnswered?: boolean
    /** The addresses at which the VM last replied to probes. */
    readonly answeredAt?: readonly string[]
  }
}

/**
 * Data about a VM that is accumulated over consecutive polls. It is kept only in memory, and collection restarts if
 * polling is interrupted.
 */
export type GuestObservations = {
  readonly sample?: VmSample
  readonly sampledAt?: Instant
  readonly faults?: { readonly count: number; readonly changedAt: Instant }
  /**
   * A guest restart whose cause is not known yet. The restart is inferred from a reset of the guest's page fault
   * counter between `from` and `at`.
   */
  readonly restart?: { readonly from: Instant; readonly at: Instant }
  /** The time at which that counter last showed a restart. */
  readonly rebootedAt?: Instant
  /** The time at which qmeventd last logged a reset of any kind. */
  readonly loggedResetAt?: Instant
  readonly boot?: GuestBoot
  readonly lastCheckedAt?: Instant
  /** Whether `guests.recover` was on at `lastCheckedAt`. */
  readonly wasRecoveryEnabled?: boolean
  /** The time of the last disk or network activity, agent reply or probe reply. */
  readonly lastAliveAt?: Instant
  /** The start of the period in which the VM has been `running` without showing any sign of life. */
  readonly inactiveSince?: Instant
  /** The start of the period in which neither its QEMU process nor anything in the VM has responded. */
  readonly unresponsiveSince?: Instant
  /** Like `unresponsiveSince`, but a packet that the VM sends and an answer of its applications end this period too. */
  readonly silentSince?: Instant
  /** Whether its configuration has pending changes. This is read only while its QEMU process does not respond. */
  readonly hasPendingChanges?: boolean
  /** The number of unanswered guest agent pings since the VM last showed a sign of life. */
  readonly misses?: number
  /**
   * The time of the first unanswered ping since the guest agent last replied. Disk or network activity does not clear
   * this field.
   */
  readonly agentLostAt?: Instant
  readonly areProbesDown?: boolean
  readonly healthySince?: Instant
  /** The time since which every sample has had the state `running`. */
  readonly runningSince?: Instant
  /**
   * The last time that the watchdog saw a condition that can stall a healthy VM, such as a lock or a storage problem.
   */
  readonly inactivityExplainedAt?: Instant
  /** The last time that something explained the stall of a VM whose hang would only be reported. It delays no reset. */
  readonly reportDeferredAt?: Instant
  /** The time at which `ProxmoxGuestHung` was last resolved, or the VM last showed life during a wait for that. */
  readonly hangEndedAt?: Instant
}

export type GuestMonitorState = { readonly record: GuestRecord; readonly observations: GuestObservations }

export const INITIAL_GUEST_MONITOR_STATE: GuestMonitorState = {
  record: { counts: { watchdog: 0, probable: 0, recovery: 0 }, lines: [], resets: [], outageResets: 0, run: {} },
  observations: {},
}

export type GuestEvent = {
  readonly code: EventCode
  readonly sentence: string
  readonly facts?: {
    readonly spared?: readonly string[]
    readonly basis?: readonly string[]
    readonly isRepeated?: true
  }
  readonly reset?: RecordedReset
}

/** The facts about a VM and its cluster from which a reset is decided. The holds of the site come from the state. */
export type ResetEvidence = {
  readonly monitorState: GuestMonitorState
  readonly policy: GuestRecoveryPolicy
  readonly isExcluded: boolean
  /** A condition in the cluster that can stall a healthy VM, such as a lock or a storage problem. */
  readonly stallCause?: Hold
  /** A further reason not to stop a frozen QEMU process. */
  readonly blocker?: Hold
  readonly now: Instant
}

/** The facts from which an operator's order to reset a VM is decided. */
export type ResetOrderEvidence = Pick<ResetEvidence, 'monitorState' | 'now'> & {
  readonly isOrdered: true
  readonly blocker?: Hold
}

/** A decision about a reset or a restart, as a support file needs it for a replay. */
export type RecordedReset = {
  readonly evidence: ResetEvidence | ResetOrderEvidence | RestartEvidence
  /** The `HoldTarget` for which the holds of the site were looked up. */
  readonly target: {
    readonly node?: string
    readonly host?: string
    readonly guestHost?: string
    readonly patching?: boolean
  }
  /** The code of the hold that prevented the reset, if there was one. */
  readonly heldBy?: string
}

export type GuestRecoveryPolicy = {
  readonly afterMs: number
  readonly bootGraceMs: number
  readonly maxResetsPerOutage: number
  readonly maxResetsPerDay: number
  readonly clearAfterHealthyMs: number
}
