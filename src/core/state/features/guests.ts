import type { EventCode } from '../../codes.ts'
import type { At } from '../../time.ts'

/** What QEMU can do when a watchdog expires (`$watchdog_fmt` in PVE/QemuServer.pm, qemu-server 9.2.6). */
export const WATCHDOG_ACTIONS = ['reset', 'shutdown', 'poweroff', 'pause', 'debug', 'none'] as const
export type WatchdogAction = (typeof WATCHDOG_ACTIONS)[number]

export const WATCHDOG_VERDICTS = ['fed', 'unfed', 'unknown', 'paused', 'pending', 'not-running', 'none'] as const
export type WatchdogVerdict = (typeof WATCHDOG_VERDICTS)[number]

/** The systems for which there are lines to paste. */
export const GUEST_SYSTEMS = ['debian', 'ubuntu', 'alma', 'windows'] as const
export type GuestSystem = (typeof GUEST_SYSTEMS)[number]

export type WatchdogDevice = { readonly model: string; readonly action: WatchdogAction }

/** From a VM's `watchdog` setting, in which both parts are optional. */
export function deviceOf(setting: string): WatchdogDevice {
  const action = WATCHDOG_ACTIONS.find((each) => setting.includes(`action=${each}`)) ?? 'reset'
  return { model: setting.includes('ib700') ? 'ib700' : 'i6300esb', action }
}

/** The device cannot be hot-plugged: `next` replaces `current` when Proxmox next starts the VM. */
export type WatchdogSettings = {
  readonly current?: WatchdogDevice
  readonly next?: WatchdogDevice
  readonly isWindows: boolean
}

/** A VM as its node sees it from outside. */
export type VmSample = {
  readonly vmid: number
  /** QEMU's run state (`running`, `paused`, `watchdog`, `io-error`, ...), `stopped`, or `unresponsive`. */
  readonly state: string
  /** Node and pid of its QEMU process. A start, restore, rollback or migration changes it; a reset does not. */
  readonly process?: string
  readonly uptimeS: number
  readonly lock?: string
  /** Read from disk, written to disk and sent. Received bytes are left out: broadcasts reach a hung VM, too. */
  readonly activityBytes: number
  /** Minor page faults since the guest booted, from its balloon driver. */
  readonly faults?: number
}

/** What the agent can read about the running Linux kernel. */
export type GuestBoot = {
  readonly id: string
  /** Missing if no driver has taken the i6300esb. */
  readonly timer?: {
    /** `watchdog0`. */
    readonly name: string
    readonly active: boolean
    readonly timeoutS: number
    readonly causedBoot: boolean
  }
}

/** What only a command inside the guest can find out. */
export type GuestInspection = {
  readonly kernel: string
  readonly module: 'loaded' | 'available' | 'missing'
  /** Files that blacklist the module. */
  readonly blacklists: readonly string[]
  /** Programs that hold a watchdog open, with its name. */
  readonly feeders: readonly { readonly timer: string; readonly program: string }[]
}

export type ResetCause = 'watchdog' | 'probable' | 'recovery'
export type Witness = 'journal' | 'agent' | 'balloon' | 'status'

/** What is stored about a VM. */
export type GuestRecord = {
  readonly counts: Readonly<Record<ResetCause, number>>
  /** The last expiry, who has accounted for it, and how many counted ones the journal has yet to show. */
  readonly last?: { readonly at: At; readonly seenBy: readonly Witness[]; readonly unlogged: number }
  /** The newest journal lines that were counted. */
  readonly lines: readonly string[]
  /** The budget: resets by recovery in the last day, and in this outage. */
  readonly resets: readonly At[]
  readonly outageResets: number
  /** Valid for one QEMU process. */
  readonly run: {
    readonly process?: string
    readonly bootId?: string
    readonly paused?: boolean
    readonly agentAnswered?: boolean
    /** The addresses at which it last answered probes. */
    readonly answeredAt?: readonly string[]
  }
}

/** What an unbroken series of polls has shown. It is not stored: after a gap the evidence is collected again. */
export type GuestSigns = {
  readonly sample?: VmSample
  readonly sampledAt?: At
  readonly faults?: { readonly count: number; readonly changedAt: At }
  /** The fault counter started over between `from` and `at`, and nothing has explained that yet. */
  readonly restart?: { readonly from: At; readonly at: At }
  /** When qmeventd last logged a reset of any kind. */
  readonly loggedResetAt?: At
  readonly boot?: GuestBoot
  readonly visitedAt?: At
  /** The last disk or network activity, or reply of the agent or to a probe. */
  readonly aliveAt?: At
  /** Since then it has been `running` without any of these. */
  readonly stillSince?: At
  /** Unanswered pings of the agent since `stillSince`. */
  readonly misses?: number
  /** The first unanswered ping since the agent last answered, whatever else has shown life. */
  readonly agentLostAt?: At
  readonly probesDead?: boolean
  readonly healthySince?: At
  /** When something outside the guest last explained why it stands still. */
  readonly excusedAt?: At
}

export type GuestTrack = { readonly record: GuestRecord; readonly signs: GuestSigns }

export const NEW_TRACK: GuestTrack = {
  record: { counts: { watchdog: 0, probable: 0, recovery: 0 }, lines: [], resets: [], outageResets: 0, run: {} },
  signs: {},
}

export type GuestEvent = { readonly code: EventCode; readonly sentence: string }

export type GuestRecoveryPolicy = {
  readonly afterMs: number
  readonly bootGraceMs: number
  readonly maxResetsPerOutage: number
  readonly maxResetsPerDay: number
  readonly clearAfterHealthyMs: number
}
