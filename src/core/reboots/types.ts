import type { PlannedCycle } from '../state/features/power.ts'
import type { Instant } from '../time.ts'

/**
 * The possible causes of a reboot, with their descriptions. The keys must not change, because they appear in labels and
 * events.
 */
export const REBOOT_CAUSES = {
  'quorum-loss-fence': 'It lost quorum while HA was active, and was reset by its watchdog timer (self-fencing).',
  'ha-client-expired': 'It was reset because HA stopped feeding its watchdog timer, although quorum was not lost.',
  'ha-client-died': 'It was reset because an HA daemon died without disarming the watchdog timer.',
  'watchdog-daemon-stopped':
    'It was reset by its watchdog timer because watchdog-mux was stopped or restarted while HA was active.',
  'watchdog-daemon-crashed': 'It was reset by its watchdog timer because watchdog-mux died.',
  'watchdog-reset': 'It was reset by its watchdog timer. The logs do not show why the timer expired.',
  'host-stall': 'It stalled (blocked tasks, lockups or I/O errors) and was then reset.',
  'network-card-hang': 'Its network card hung, which cut it off from the network while its kernel kept running.',
  'hardware-error': 'Its hardware failed: the kernel logged the error at the next boot.',
  panic: 'Its kernel panicked.',
  'power-loss': 'It lost power.',
  'hard-reset': 'It was reset manually or by its management controller.',
  'own-cycle': 'proxmox-watchdog power-cycled it.',
  'timer-test': 'proxmox-watchdog tested its hardware timer.',
  'clean-reboot': 'It was rebooted cleanly.',
  'clean-shutdown': 'It was shut down cleanly, and started again.',
  update: 'It was rebooted cleanly into a new kernel.',
  'abrupt-undetermined': 'It went down abruptly, and the logs do not show why.',
  'cannot-tell': 'The cause is unknown: the journal of the previous boot is missing or incomplete.',
} as const satisfies Record<string, string>
export type RebootCause = keyof typeof REBOOT_CAUSES

/**
 * The confidence in the diagnosed cause of a reboot:
 * - `certain`: the logs state the cause.
 * - `probable`: the cause is the best fit for the evidence.
 * - `possible`: the cause is a guess.
 */
export type Confidence = 'certain' | 'probable' | 'possible'

export type LineSource = 'previous' | 'current' | 'copy' | 'netconsole' | 'peers' | 'watchdog'

/** A log line that supports the verdict, quoted verbatim, with its source. */
export type EvidenceLine = { readonly source: LineSource; readonly text: string }

export type RebootDiagnosis = {
  readonly cause: RebootCause
  readonly confidence: Confidence
  readonly lines: readonly EvidenceLine[]
}

export type RebootVerdict = {
  readonly cause: RebootCause
  readonly confidence: Confidence
  /** A short explanation for users. */
  readonly sentence: string
  readonly lines: readonly EvidenceLine[]
  /** The unavailable evidence that could have confirmed the diagnosis or ruled out other causes. */
  readonly missing: readonly string[]
  /** For `abrupt-undetermined`, all causes that fit the logs. */
  readonly couldBe: readonly RebootCause[]
  /**
   * The cause of an earlier failure, if the logs show that the node was already down or unreachable before the reset.
   */
  readonly before?: RebootCause
  /** Set if upsmon shut the node down. */
  readonly wasOnBattery?: true
  /** For `own-cycle`, why power was cut if it was not to recover the node. */
  readonly plannedAs?: PlannedCycle
}

/**
 * The last classified reboot of each node. `awayMs` runs from its last sign of life to the start of its kernel.
 * `noticedAt` is set if this process detected the reboot.
 */
export type LastReboots = Readonly<
  Record<string, Readonly<{ at: Instant; verdict: RebootVerdict; awayMs?: number; noticedAt?: Instant }>>
>

/** The journal lines of one boot, oldest first. */
export type BootRecord = {
  readonly lines: readonly string[]
  /**
   * True if the last log lines of the boot are missing. This happens if reading the journal was interrupted, or if the
   * watchdog's copy of the journal ends too early.
   */
  readonly endMissing: boolean
}

/**
 * Evidence about a reboot from sources other than the node's own journal. Sources that are not configured are omitted.
 */
export type ExternalEvidence = {
  /** The watchdog's power operation, if the watchdog cut the node's power during the downtime. */
  readonly ownCycle?: { readonly operation: string; readonly reason: string; readonly plannedAs?: PlannedCycle }
  /** The event message, if the power failure plan shut the node down and saw it go off. */
  readonly ownShutdown?: string
  /** The event message, if the node's outlet was turned off manually or the power strip lost power. */
  readonly outletOff?: string
  /** The relevant UPS event, such as `ups1 shut its load off`. */
  readonly upsLost?: string
  /** The relevant event of the management controller, such as `Power Button pressed, Hard reset`. */
  readonly controller?: string
  /** Whether the node was testing its hardware timer, or used one. */
  readonly timer?: 'test' | 'in-use'
  /** The sign of a blackout at the time of the reboot, as a sentence. */
  readonly blackout?: string
  /** Whether HA was active on the node when it was last seen. Undefined if unknown. */
  readonly haActive?: boolean
  /**
   * The kernel releases before and after the reboot, such as `6.14.8-2-pve`. They come from the Proxmox API, because
   * the last lines of a journal do not include the kernel version.
   */
  readonly kernels?: { readonly before: string; readonly after: string }
  /** The lines that the HA manager on the surviving nodes logged about this node. */
  readonly peerLines?: readonly string[]
  /**
   * The netconsole lines, starting a minute before the node stopped responding. Undefined if the node does not use
   * netconsole.
   */
  readonly netconsole?: readonly string[]
}

export type RebootEvidence = {
  readonly node: string
  readonly previous?: BootRecord
  /** The first journal lines of the current boot. */
  readonly currentBoot?: BootRecord
  /**
   * The watchdog's copy of the last journal lines of the previous boot, collected while the node was running. It may
   * include lines that never reached the node's disk.
   */
  readonly copy?: BootRecord
  readonly external: ExternalEvidence
}
