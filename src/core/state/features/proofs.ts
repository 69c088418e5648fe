import type { Instant } from '../../time.ts'

/**
 * The durations measured during a real recovery or a recovery test, in milliseconds. A field is undefined if it was not
 * measured.
 */
export type RecoveryTimes = {
  /** The time from the host's last reply until it was declared down. This is measured only in a real recovery. */
  readonly noticeMs?: number
  /** The time from power-on until the host responded. */
  readonly bootMs?: number
  /** The time from power-on until the node had quorum and its storages were active. */
  readonly readyMs?: number
  /** The host's total downtime. A test keeps the outlet off for a shorter time than a real recovery does. */
  readonly downMs?: number
  /**
   * `drainMs` is the time taken to move the guests off the host, and `returnMs` is the time taken to move them back.
   */
  readonly drainMs?: number
  readonly returnMs?: number
}

/**
 * A record of a successful power cycle: the host went down and then came back. It comes from a test or a real recovery.
 */
export type RecoveryProof = RecoveryTimes & {
  readonly at: Instant
  readonly by: 'test' | 'recovery'
  /** The outlets that were cycled, as `DEVICE/OUTLET`. */
  readonly outlets: readonly string[]
}

/**
 * The kind of test. A `recovery-test` cuts the host's power. A `load-test` only reads the outlets' power meters while
 * it puts load on the host's CPUs. A `timer-test` lets the host's hardware timer reset it, and uses no outlet.
 */
export type OutletTestKind = 'recovery-test' | 'load-test' | 'timer-test'

export type OutletTestOptions = {
  readonly host: string
  /** Whether to move the guests off the host before the test. A recovery test always moves them. */
  readonly drain?: boolean
  /** Whether to run only the load test, which does not cut power. */
  readonly byLoad?: boolean
  /** Whether to test the host's hardware timer instead of its outlet. */
  readonly timer?: boolean
  /**
   * Whether to turn the outlet off without evidence that it powers this host. If the outlet is configured incorrectly,
   * another machine may lose power.
   */
  readonly acceptRisk?: boolean
}

/** The power draw in watts of each metered outlet at one moment, keyed by `DEVICE/OUTLET`. */
export type MeterSample = Readonly<Record<string, number>>

/** The progress of a test. It uses the steps of an update to empty its host and to put it back into service. */
export type OutletTestProgress = {
  readonly kind: OutletTestKind
  /**
   * The outlets under test. `mappingHash` is used to detect whether a configuration reload has changed these outlets or
   * their devices. A timer test has no outlets and no hash.
   */
  readonly outlets: readonly string[]
  readonly mappingHash?: string
  /** A rough estimate of when the host will be back in service. */
  readonly expectedEndAt: Instant
  readonly acceptsRisk?: boolean
  /**
   * The reason why the test may cut power to the outlets. The power is never cut while this is undefined.
   * - `proven`: the outlets are already known to power this host.
   * - `load`: the load test confirmed that they power this host.
   * - `accepted`: there is no evidence, but the operator accepted the risk.
   */
  readonly evidence?: 'proven' | 'load' | 'accepted'
  /**
   * The progress of the load test. The field is removed once the test has a result. `samples` alternates between idle
   * readings and readings under load, starting with an idle one.
   */
  readonly load?: { readonly pulses: number; readonly samples: readonly MeterSample[] }
  readonly cut?: RecoveryTestPowerCut
  /** The time at which the host missed its boot grace period, which fails the test. */
  readonly overdueAt?: Instant
  readonly times: RecoveryTimes
  readonly outcome?: { readonly ok: boolean; readonly code: string; readonly sentence: string; readonly at: Instant }
}

/** A test's most recent request to cut the power, and the outcome of that request. */
export type RecoveryTestPowerCut = {
  readonly attempt: number
  readonly node: string
  readonly askedAt: Instant
  /**
   * The watchdog's start count when the power cut was requested. If the watchdog has restarted since then, the test
   * checks the host again.
   */
  readonly epoch: number
  /** Whether the power cycle has passed its safety checks and started. If so, an OFF command may have been sent. */
  readonly hasBegun?: boolean
  /**
   * `offAt` is when the outlets were confirmed to be off, and `onAt` is when they were turned on. Both are undefined
   * unless the power cycle completed.
   */
  readonly offAt?: Instant
  readonly onAt?: Instant
  /** The reason why the operation was cancelled or ended early. */
  readonly failure?: { readonly code: string; readonly sentence: string }
}
