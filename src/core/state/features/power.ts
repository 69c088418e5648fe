import { formatList } from '../../format.ts'
import type { Instant } from '../../time.ts'
import { memoizeByIdentity } from '../memoize.ts'
import type { RUN_KINDS } from './updates.ts'

/** The sources of power requests, from the highest priority to the lowest. */
export const REQUEST_PURPOSES = ['operator', 'ups', 'maintenance', 'update', 'recovery'] as const
export type RequestPurpose = (typeof REQUEST_PURPOSES)[number]

export type PowerGoal = 'on' | 'off' | 'cycle' | 'hands-off'

/** The expiry of a power request. `release` means that the request lasts until its owner releases it. */
export type RequestExpiry =
  { readonly at: Instant } | { readonly renewedAt: Instant; readonly ttlMs: number } | 'release'

/**
 * A request to change or protect the power state of a host or outlet. A request does nothing by itself;
 * power/arbiter.ts chooses which request to carry out.
 */
export type PowerRequest = {
  readonly id: string
  /** Increases each time the request changes. An operation records the revision that it is carrying out. */
  readonly revision: number
  /**
   * The target of the request, in one of these forms:
   * - A host name.
   * - `outlet:DEVICE/OUTLET`, for an outlet without a host.
   * - `*`, to pause all hosts.
   */
  readonly target: string
  readonly purpose: RequestPurpose
  /** The user or component that made the request, such as `cli:root` or `recovery`. */
  readonly by: string
  readonly reason: string
  /** The kind of run that holds an `update` lease, such as `drain`. */
  readonly runKind?: (typeof RUN_KINDS)[number]
  readonly goal: PowerGoal
  /** The purposes that this request blocks. Other requests with these purposes cannot act on the target. */
  readonly blocks: readonly RequestPurpose[]
  readonly until: RequestExpiry
  readonly madeAt: Instant
  /** Whether the operator allows a protected outlet to be switched for this request. */
  readonly overridesProtected?: boolean
  /**
   * Whether the power cycle also verifies that the configured outlets power the host. It is set by an operator or by a
   * recovery test.
   */
  readonly verifiesMapping?: boolean
  /** Overrides how long the outlets stay off in a power cycle that an operator requested. */
  readonly holdMs?: number
}

/** Identifies an outlet of a power strip, or the chassis that a BMC controls. For a BMC, `outlet` is empty. */
export type DeviceRef = { readonly device: string; readonly outlet: string }

export function outletKey(ref: DeviceRef): string {
  return buildOutletKey(ref)
}

/** A new string would have to be hashed again for each lookup in the state. */
const buildOutletKey = memoizeByIdentity(({ device, outlet }: DeviceRef) => `${device}/${outlet}`)

/** Formats outlets for a message, such as `outlet strip/1` or `outlets left/1 and right/1`. */
export function formatOutletList(outlets: readonly { readonly ref: DeviceRef }[]): string {
  return `${outlets.length === 1 ? 'outlet' : 'outlets'} ${formatList(outlets.map(({ ref }) => outletKey(ref)))}`
}

/** The display names of the kinds of power operation. */
export const OPERATION_NAMES = { cycle: 'power cycle', off: 'power-off', on: 'power-on' } as const

/**
 * A fault that a device reports for an outlet. `cause` names the setting or condition, such as `PowerLock1 is set`.
 * outlet-faults.ts explains each kind.
 */
export type ReportedFault = {
  readonly kind: 'locked' | 'tripped' | 'auto-off' | 'stays-off' | 'ignores-commands'
  readonly cause: string
}

/**
 * What a reading shows about the timer that turns an outlet on again. `part-of-off` means that the OFF command itself
 * starts the timer. The others say what the OFF did to a timer that was armed before it, and are reported once.
 */
export type OutletTimer = 'part-of-off' | 'survived-off' | 'cancelled-by-off'

/** One reading of an outlet. `watts` is undefined if the device has no meter. */
export type TimedOutletReading = {
  readonly state: 'on' | 'off' | 'unknown'
  readonly watts?: number
  readonly onForMs?: number
  readonly restorePolicy?: 'on' | 'off' | 'last'
  readonly alias?: string
  readonly faults?: readonly ReportedFault[]
  readonly timer?: OutletTimer
  readonly at: Instant
}

/** A host that draws no more than this is off, unless `standbyWatts` is set or it was seen to run on so little. */
export const DEFAULT_STANDBY_WATTS = 5
/** Meters show a few tenths of a watt without a load. */
export const NO_LOAD_WATTS = 1

/** What a host was seen to draw from its primary outlets, and when. */
export type LearnedDraw = {
  /** Identifies the outlets that were metered. */
  readonly mappingHash: string
  /** The lowest recent draw while the host responded. */
  readonly running: { readonly watts: number; readonly at: Instant }
  /** The lowest draw after the host's last shutdown. `earlierWatts` is that of the shutdown before. */
  readonly off?: { readonly watts: number; readonly at: Instant; readonly earlierWatts?: number }
  /** The highest draw before the first reply in the last measured boot, if that stood out from the usual draw. */
  readonly bootWatts?: number
}

export type OutletStep = 'planned' | 'arming' | 'turning-off' | 'off' | 'turning-on' | 'settling' | 'on'

/** The progress of one outlet in a power operation. */
export type OutletProgress = {
  readonly ref: DeviceRef
  /** The outlet's state before the operation switched it, or undefined if it has not been read yet. */
  readonly before?: TimedOutletReading
  readonly last?: TimedOutletReading
  readonly step: OutletStep
  readonly identityOk?: boolean
  /** The number of attempts of the current step. */
  readonly attempts: number
  /** The earliest time at which the next command for this outlet may be sent. */
  readonly nextAt?: Instant
  /** The time at which the device's timer will turn the outlet on, if it is armed. */
  readonly deviceTimerAt?: Instant
  readonly timerArmed?: 'yes' | 'refused' | 'disarmed'
  /** The latest time at which a previously sent OFF command could still take effect. */
  readonly offMayLandUntil?: Instant
  /**
   * The time at which the first OFF command was committed to the journal. From then on, the watchdog must assume that
   * the outlet is off and is responsible for turning it back on.
   */
  readonly offCommittedAt?: Instant
  readonly offConfirmedAt?: Instant
  readonly onSentAt?: Instant
  /** The command in flight, if any. */
  readonly command?: string
  readonly lastError?: { readonly code: string; readonly sentence: string }
  /**
   * The number of attempts to turn the outlet off, including attempts that failed before the OFF command reached the
   * device.
   */
  readonly offTries?: number
}

export type OperationPhase = 'checking' | 'all-off' | 'holding' | 'all-on' | 'stuck'

/**
 * The stored record of a power cycle, power-off or power-on of one target. The record is removed when the operation
 * finishes, but its events remain in the history.
 */
export type PowerOperation = {
  readonly id: string
  readonly target: string
  readonly kind: 'cycle' | 'off' | 'on'
  readonly purpose: RequestPurpose
  readonly reason: string
  /**
   * The set of outlets being switched, as an index into the host's `levels`. Level 0 is the primary set, and higher
   * levels are fallbacks.
   */
  readonly level: number
  readonly outage?: string
  readonly epoch: number
  readonly request: { readonly id: string; readonly revision: number }
  /**
   * A hash of the target's outlets, taken when the operation was created. It prevents a configuration reload from
   * redirecting the operation to other outlets.
   */
  readonly mappingHash: string
  readonly outlets: readonly OutletProgress[]
  /** Descriptions of the evidence that led to the operation. */
  readonly evidence: readonly string[]
  /** The host's power draw when the operation was created. The reading just before a cut may not include the meter. */
  readonly watts?: number
  /** The draw that the meters last showed during the cut. A slow meter may not have fallen to zero. */
  readonly offWatts?: number
  readonly phase: OperationPhase
  readonly createdAt: Instant
  readonly holdMs: number
  readonly allOffAt?: Instant
  readonly mustBeOnBy?: Instant
  /** The final probe of the host, which is sent just before the first OFF command. */
  readonly finalProbe?: {
    readonly askedAt: Instant
    readonly answeredAt?: Instant
    readonly alive?: boolean
    readonly sentence?: string
    /**
     * Whether this probe result has been used for an OFF command that had no effect. If so, the host must be probed
     * again before the command is retried.
     */
    readonly spent?: boolean
  }
  /** The reason why the operation is being aborted. Outlets that it turned off are still turned back on. */
  readonly aborted?: { readonly code: string; readonly sentence: string }
  readonly overridesProtected?: boolean
  readonly verifiesMapping?: boolean
  /** Whether the target stopped responding after the power cut. This is expected if the right outlet is configured. */
  readonly stoppedResponding?: boolean
  /**
   * The other hosts that were responding just before the power cut. If one of them goes down right after the cut, the
   * wrong outlet is configured.
   */
  readonly othersAlive?: readonly string[]
  /**
   * The other hosts that have missed one probe since the power cut. The watchdog probes them again before it concludes
   * that they lost power too.
   */
  readonly othersUnresponsive?: readonly string[]
  readonly mappingProbes?: number
  readonly turningOnSince?: Instant
  readonly onFailureReported?: boolean
  /** Set if the operation only tries to start a host through its BMC. Unlike the ON after a cut, it may be given up. */
  readonly isBmcStart?: true
}

/**
 * Reports whether a request or an operation belongs to a recovery test, which deliberately cuts the power to a running
 * host.
 */
export function isRecoveryTestPowerCut({
  purpose,
  verifiesMapping,
}: Pick<PowerRequest, 'purpose' | 'verifiesMapping'>): boolean {
  return purpose === 'update' && verifiesMapping === true
}

export const PLANNED_CYCLES = ['test', 'request', 'power-failure'] as const
export type PlannedCycle = (typeof PLANNED_CYCLES)[number]

/** Returns undefined for the cycle of a host that has failed, which includes a reboot that hung during an update. */
export function classifyPlannedCycle({ purpose, verifiesMapping }: PowerOperation): PlannedCycle | undefined {
  if (verifiesMapping === true) return 'test'
  return purpose === 'operator' ? 'request' : purpose === 'ups' ? 'power-failure' : undefined
}

/**
 * An OFF command is dropped if it cannot be sent within this time. The time starts when the final probe of the host
 * completes. If the operation has no final probe, it starts when the command is created.
 */
export const OFF_COMMAND_SEND_DEADLINE_MS = 5_000

export type CommandOp = 'identify' | 'read' | 'arm' | 'disarm' | 'off' | 'on'

/**
 * One command to a power device. Each command is committed to the journal before it is sent. After a restart, the
 * watchdog therefore knows which commands may have reached the device.
 */
export type Command = {
  readonly id: string
  readonly operation: string
  readonly outletIndex: number
  readonly ref: DeviceRef
  readonly op: CommandOp
  readonly attempt: number
  readonly epoch: number
  /** An `off` or `arm` command is dropped if it has not been sent by this time. */
  readonly sendBefore: Instant
  /**
   * The number of seconds after which the device turns the outlet on by itself. It is set for the `arm` command and for
   * the `off` command that follows.
   */
  readonly armSeconds?: number
}

/**
 * The result of a command. `ambiguous` means that it may have taken effect, or still may; `not-sent` means that it was
 * definitely not sent.
 */
export type CommandResult =
  | {
      readonly outcome: 'ok'
      readonly reading?: TimedOutletReading
      readonly identity?: { readonly deviceId: string; readonly model: string }
    }
  | { readonly outcome: 'ambiguous' | 'failed' | 'not-sent'; readonly code: string; readonly sentence: string }

export type OutletFaultKind = ReportedFault['kind'] | 'unreadable'

/** A fault that makes an outlet unreliable even though its power device responds. */
export type OutletFault = {
  readonly code: `outlet-${OutletFaultKind}`
  readonly sentence: string
  readonly remedy: string
}

export const AUTOMATIC_PURPOSES: readonly RequestPurpose[] = ['recovery', 'update', 'ups']
