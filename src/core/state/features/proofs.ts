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
  /** The total time for which the host was unreachable. A test keeps the outlet off for less time than a recovery. */
  readonly downMs?: number
  /**
   * `drainMs` is the time taken to move the guests off the host, and `returnMs` is the time taken to move them back.
   */
  readonly drainMs?: number
  readonly returnMs?: number
}

/**
 * Records that a host went down when its outlets were cycled and came back afterwards, in a test or in a real recovery.
 */
export type RecoveryProof = RecoveryTimes & {
  readonly at: Instant
  readonly by: 'test' | 'recovery'
  /** The outlets that were cycled, as `DEVICE/OUTLET`. */
  readonly outlets: readonly string[]
}

/**
 * The kind of test. A `recovery-test` cuts the host's power. A `load-test` only reads the outlets' power meters while
 * it puts load on the host's CPUs.
 */
export type ProofKind = 'recovery-test' | 'load-test'

export type ProofOptions = {
  readonly host: string
  /** Whether to move the guests off the host before the test. A recovery test always moves them. */
  readonly drain?: boolean
  /** Whether to run only the load test, which does not cut power. */
  readonly byLoad?: boolean
  /** Whether to cut the outlet even without evidence that it powers this host. Another machine may then lose power. */
  readonly acceptRisk?: boolean
}

/** The power draw in watts of each metered outlet at one moment, keyed by `DEVICE/OUTLET`. */
export type MeterSample = Readonly<Record<string, number>>

/**
 * The progress of a recovery test or load test, which is stored in the host's entry in an update run. A test uses only
 * update steps that older versions support. If an instance with an older version takes over, it ignores this record,
 * finds nothing to install or reboot, and puts the host back into service.
 */
export type ProofProgress = {
  readonly kind: ProofKind
  /**
   * The outlets under test. `mappingHash` is used to detect whether a configuration reload has changed these outlets or
   * their devices.
   */
  readonly outlets: readonly string[]
  readonly mappingHash: string
  /** A rough estimate of when the host will be back in service. */
  readonly expectedEndAt: Instant
  readonly acceptsRisk?: boolean
  /** The evidence that the outlets power this host. The power is never cut while this is undefined. */
  readonly evidence?: 'proven' | 'load' | 'accepted'
  /**
   * The progress of the load test, which is removed once the test has a result. The samples alternate between idle and
   * under load, starting with idle.
   */
  readonly load?: { readonly pulses: number; readonly samples: readonly MeterSample[] }
  readonly cut?: RecoveryTestCut
  /** The time at which Wake-on-LAN was first tried, because the host had not booted by itself. */
  readonly wokenAt?: Instant
  readonly times: RecoveryTimes
  readonly outcome?: { readonly ok: boolean; readonly code: string; readonly sentence: string; readonly at: Instant }
}

/** A test's most recent request to cut the power, and the outcome of that request. */
export type RecoveryTestCut = {
  readonly attempt: number
  readonly node: string
  readonly askedAt: Instant
  /**
   * The epoch (start count) of the watchdog process that checked the host before requesting the power cut. If the
   * watchdog restarts, the host is checked again.
   */
  readonly epoch: number
  /** Whether the power operation has passed its checks, so that an OFF may have been sent. */
  readonly hasBegun?: boolean
  /** The times at which the outlets were verified off and turned on. They are set only if the cycle completed. */
  readonly offAt?: Instant
  readonly onAt?: Instant
  /** The reason why the operation was cancelled or ended early. */
  readonly failure?: { readonly code: string; readonly sentence: string }
}
