import type { CertificateDates } from '../core/state/features/applications.ts'
import type { Evidence, LivenessLevel, ProbeOutcome } from '../core/state/features/evidence.ts'
import type { SettingsSchema } from './settings.ts'

/** An address to probe, together with its validated probe settings. */
export type ProbeTarget<Settings = unknown> = {
  /** An ID of the form `HOST/PROBE`, which is unique within a round. */
  readonly id: string
  readonly address: string
  readonly settings: Settings
}

/** The result of probing one target. Expected failures are reported as results and never thrown. */
export type ProbeResult = {
  readonly id: string
  readonly outcome: ProbeOutcome
  /**
   * The liveness level that the probe confirmed: a working service, a running kernel, or none. For example, a TCP
   * connection that is accepted but sends no banner proves only that the kernel is running.
   */
  readonly proves: LivenessLevel
  readonly durationMs: number
  /** A short description for users. */
  readonly detail: string
  /**
   * True if name resolution reported that the target's host name does not exist. Such a failure affects only this
   * target, so the probe may still work for other targets.
   */
  readonly noSuchName?: boolean
  /** The address to which the target's host name was resolved. */
  readonly resolvedAddress?: string
  /** Set if the TCP handshake succeeded. */
  readonly isConnected?: true
  /** Set if the server accepted the connection, but had not finished its response when the time was up. */
  readonly hasTimedOut?: true
  /** Set if the server has completed a TLS handshake, or has refused it with a TLS alert. */
  readonly speaksTls?: true
  /** The dates of a certificate that the probe has accepted, unless its fingerprint is pinned. */
  readonly certificate?: CertificateDates
  /** It is below 200 only if no final response has followed an interim one. */
  readonly httpStatus?: number
  /** Set if a 401 names Transmission, as its `Server` and `WWW-Authenticate` headers do. */
  readonly namesTransmission?: boolean
}

/**
 * Implements one kind of probe. `round` probes all given targets together and must return exactly one result per target
 * within `deadlineMs`. It never throws for network errors or a missing executable.
 */
export interface Probe<Settings = unknown> {
  readonly kind: string
  round(targets: readonly ProbeTarget<Settings>[], deadlineMs: number, signal: AbortSignal): Promise<ProbeResult[]>
  close(): Promise<void>
}

/** Runs all probes of many hosts concurrently. */
export interface HostProber {
  /**
   * Probes all monitored hosts and reference hosts, or only `hosts` if given. It always returns a result for every
   * probe within `deadlineMs`. A probe that could not run is reported as `probe-broken`.
   */
  runRound(
    round: number,
    deadlineMs: number,
    signal: AbortSignal,
    hosts?: readonly string[],
  ): Promise<readonly Evidence[]>
}

/** A driver for one type of probe. `Deps` holds the dependencies that a test may replace. */
export interface ProbeDriver<Settings = unknown, Deps = unknown> {
  readonly kind: string
  readonly schema: SettingsSchema<Settings>
  /**
   * Returns the highest liveness level that a probe with these settings can confirm: a running kernel or a working
   * service. For example, a TCP probe that expects no banner confirms only that the kernel is running.
   */
  getLivenessLevel(settings: Settings): LivenessLevel
  /** Returns the maximum duration of one probe in milliseconds. The probe interval must be longer than this. */
  maxDurationMs(settings: Settings): number
  /** Loads the implementation and creates the probe, without sending anything. */
  create(deps?: Deps): Promise<Probe<Settings>>
}
