import type { Instant } from '../../time.ts'

/**
 * What a reply to a probe proves about a host: that its kernel is running, that its userland is running, or nothing
 * (for example, if the reply comes from its BMC).
 */
export type LivenessLevel = 'kernel' | 'userland' | 'none'

/**
 * The outcome of a probe. `silence` means that it ran and got no reply. `probe-broken` means that it could not run
 * (fping is missing, or even localhost did not reply), which proves nothing about the host.
 */
export type ProbeOutcome = 'life' | 'silence' | 'probe-broken'

/** The result of one probe, with its time and origin. */
export type Evidence = {
  readonly host: string
  readonly vantage: string
  /** The name of the probe among the host's probes, such as `icmp` or `https:8006`. */
  readonly channel: string
  /**
   * The probe round in which the probe was sent. It is 0 for a probe outside the regular rounds, such as the final
   * probe before an outlet is turned off.
   */
  readonly round: number
  readonly says: ProbeOutcome
  readonly proves: LivenessLevel
  readonly sentAt: Instant
  readonly receivedAt: Instant
  /** A short description for the user, such as `12.3 ms`, `connection refused` or `fping is not installed`. */
  readonly detail: string
  /** Whether the probe could not be sent because the host name does not resolve. */
  readonly noSuchName?: boolean
}

/** The state of a host, as concluded from its fresh probe results. */
export type Verdict = 'up' | 'wedged' | 'down' | 'unknown'

/** Probe results, grouped by the name of the host or reference target. */
export type EvidenceByHost = ReadonlyMap<string, readonly Evidence[]>
