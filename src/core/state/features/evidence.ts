import type { Instant } from '../../time.ts'

/**
 * What a probe reply proves about a host:
 * - `kernel`: the host's kernel is running.
 * - `userland`: the host's user-space programs are running.
 * - `none`: nothing, for example because the reply comes from the host's BMC.
 */
export type LivenessLevel = 'kernel' | 'userland' | 'none'

/**
 * The outcome of a probe:
 * - `life`: the probe got a reply.
 * - `silence`: the probe ran but got no reply.
 * - `probe-broken`: the probe itself failed, so the host's state is unknown. For example, fping is missing, or even
 *   localhost did not reply.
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
  /** Set if the host's guests were asked, and not the host itself. `replied` names one that has responded. */
  readonly guests?: { readonly replied?: string }
}

/** A host's health, based on its recent probe results. */
export type Verdict = 'up' | 'wedged' | 'down' | 'unknown'

/** Probe results, grouped by the name of the host or reference target. */
export type EvidenceByHost = ReadonlyMap<string, readonly Evidence[]>

/** The result of asking a node's guests, by the name of its host. */
export type GuestEvidenceByHost = ReadonlyMap<string, Evidence>

/** A shutdown or reboot that a node's journal or its cluster reported. Going to sleep counts as a shutdown. */
export type CleanStop = {
  readonly kind: 'rebooting' | 'shut-down'
  readonly at: Instant
  /** True if `kind` is a guess. corosync logs the same message when a node leaves for a reboot and for a shutdown. */
  readonly isGuess?: true
  /** True if a reboot is assumed only because the node was stopping or moving its guests, as it does for a shutdown too. */
  readonly isAssumed?: true
  /** True if the node's own journal has just reported the stop. HA's status can still show one from an earlier boot. */
  readonly isFromJournal?: true
  /** True if that journal had shown no shutdown by upsmon before the stop. */
  readonly isWithoutUpsmon?: true
  /** The last time after `at` at which the cluster showed that the node was still stopping its guests. */
  readonly stoppingAt?: Instant
  /** The names of the guests that went down with the node. */
  readonly guests?: readonly string[]
  /** The offset of the watchdog's time zone from UTC. It is undefined if the stop happened earlier than `at`. */
  readonly utcOffsetMs?: number
}

/** A clean stop of a host, and who is responsible for it. */
export type HostStop = CleanStop & {
  readonly by: 'owner' | 'plan' | 'update'
  readonly isReported?: boolean
  /** The last reply of the host's services, if it came after `at`. */
  readonly repliedAt?: Instant
  /** Set once a rebooted node is a member of its cluster again, although its services do not reply yet. */
  readonly hasRejoined?: true
  /** When the maintenance during which the host stopped has ended. */
  readonly releasedAt?: Instant
}
