import type { Instant } from '../../time.ts'
import type { StagePolicy, UpsHostPolicy } from '../ups-policy.ts'
import type { ActionAttempt, CephFlag, HaRequestedState } from './cluster-actions.ts'
import type { UpsReading } from './ups-observation.ts'

export type UpsPowerSource = 'mains' | 'battery' | 'unknown'

/**
 * The stored state of one UPS. It is saved after each significant change and at regular intervals. The interval is
 * shorter while the UPS is on battery.
 */
export type StoredUpsState = {
  readonly unit: string
  /** The last reported power source. */
  readonly supply: UpsPowerSource
  /** The time at which the power source last changed. */
  readonly since: Instant
  readonly lastReplyAt: Instant
  /**
   * The time at which the UPS last returned to normal after being on battery or switched off. The hosts that it powers
   * may have lost power before this time.
   */
  readonly restoredAt?: Instant
  /** The last period in which the UPS could not be read. A worn battery can fail before upsd reports a power failure. */
  readonly gap?: { readonly since: Instant; readonly until: Instant }
  readonly low: boolean
  /**
   * The state of the UPS's forced shutdown (FSD) flag:
   * - `none`: the flag is not set.
   * - `latched`: the flag is set, but it may be left over from an earlier shutdown. The watchdog only reports it.
   * - `ordered`: the flag is a current request to shut down, so the watchdog shuts the hosts down.
   */
  readonly fsd: 'none' | 'latched' | 'ordered'
  readonly chargePercent?: number
  readonly runtimeMs?: number
  /**
   * The sensors that have reported a non-zero value at least once. A sensor that always reports zero is assumed to be
   * missing from the UPS.
   */
  readonly tells?: readonly ('charge' | 'volts')[]
  /** The identity that the UPS last reported on mains power. A change shows that it was replaced. */
  readonly model?: string
  readonly serial?: string
  /**
   * Set if the site came back by itself when the watchdog last went down with this UPS. `ownHosts` is where the watchdog
   * ran then, and is empty for a machine of its own.
   */
  readonly unaidedReturn?: { readonly ownHosts: readonly string[] }
}

/** The current state of one UPS. It is deliberately not persisted. */
export type LiveUpsState = {
  readonly unit: string
  /** The most recent poll, whether or not it returned a usable status. */
  readonly reading: UpsReading
  /** The most recent poll in which the UPS reported whether it was on mains or on battery. */
  readonly heard?: UpsReading
  /** The time since which the UPS has been unreachable or has not reported a usable status. */
  readonly silentSince?: Instant
  /**
   * The time and battery charge when the UPS began to report `OL DISCHRG`. That status is ambiguous: the UPS may be on
   * mains or on battery.
   */
  readonly discharging?: { readonly at: Instant; readonly chargePercent: number }
  /** The ongoing problems that were already reported. This list prevents duplicate reports. */
  readonly reportedProblems: readonly (
    | 'silent'
    | 'not-awaited'
    | 'replace-battery'
    | 'overload'
    | 'bypass'
    | 'off'
    | 'alarm'
    | 'test-failed'
  )[]
}

/**
 * The record of a power failure, from the loss of mains power until the hosts and guests are restored. At most one
 * power failure is active at a time. The records of past ones are kept.
 */
export type PowerOutage = {
  readonly id: string
  readonly startedAt: Instant
  /**
   * The phase of the power failure:
   * - `on-battery`: the shutdown stages are running.
   * - `returning`: mains power is stable, and hosts and guests are being restarted.
   * - `over`: the power failure has ended, and its record is kept for the history.
   */
  readonly phase: 'on-battery' | 'returning' | 'over'
  /** Whether the plan runs in dry-run mode, in which its steps are reported but not carried out. */
  readonly dryRun: boolean
  /** Set if all remaining hosts must shut down immediately. It records when and why that was decided. */
  readonly urgent?: {
    readonly at: Instant
    readonly code: 'low-battery' | 'forced-shutdown'
    readonly sentence: string
  }
  /**
   * The time at which the last hosts were ready to go, and the watchdog stopped holding NUT's primary up for them. It
   * moves forward while another client still holds the primary up.
   */
  readonly loggedOutAt?: Instant
  readonly mainsBackAt?: Instant
  /** Like `mainsBackAt`, but kept if mains power fails again. */
  readonly lastMainsBackAt?: Instant
  /** Whether the watchdog's machine seems to have booted as mains returned. Undefined unless it went down with the UPS. */
  readonly hasBootedWithMains?: boolean
  readonly returningAt?: Instant
  readonly endedAt?: Instant
  /** The number of times that mains power failed again while hosts and guests were being restarted. */
  readonly relapses: number
  readonly relapsedAt?: Instant
  /** Set if mains power has returned and failed again before it was stable. */
  readonly hasFlapped?: true
  readonly units: Readonly<Record<string, OutageBatteryUsage>>
  readonly stages: readonly StageProgress[]
  readonly hosts: Readonly<Record<string, HostProgress>>
  readonly clusters: Readonly<Record<string, ClusterProgress>>
  /** The progress of each guest, by a key such as `main/qemu/100`. */
  readonly guests: Readonly<Record<string, GuestProgress>>
  /** The free memory of the nodes before the plan's first stop, as far as it was known. */
  readonly headroom?: readonly NodeHeadroom[]
  /** Up to 200 messages about this power failure, oldest first. */
  readonly timeline: readonly { readonly at: Instant; readonly sentence: string }[]
  readonly notBackReported?: boolean
  readonly unsavedReported?: boolean
  readonly blindReported?: boolean
  /** The latest period in which no UPS on battery responded. It begins with the last reply. */
  readonly silence?: { readonly since: Instant; readonly until?: Instant }
}

/** What a UPS reported after `afterMs` on battery. */
export type GaugeReading = { readonly afterMs: number; readonly chargePercent?: number; readonly runtimeMs?: number }

/** The first reading of a power failure, and the latest that has moved. */
export type BatteryGauge = {
  readonly first: GaugeReading
  readonly latest: GaugeReading
  /** Set while the readings stay above `latest`. `sinceMs` is the time on battery at which they rose. */
  readonly rise?: { readonly sinceMs: number; readonly lowest: GaugeReading }
  /** The last reading that has replaced a lower one. */
  readonly raisedTo?: GaugeReading
  /** The highest reading that has replaced a lower one. */
  readonly peak?: GaugeReading
}

export type OutageBatteryUsage = {
  readonly unit: string
  /**
   * The time spent on battery in completed periods. The current period began at `since` and is not included. The value
   * is reset if mains power fails again while hosts and guests are being restarted.
   */
  readonly onBatteryMs: number
  /** The time on battery that had accumulated before `onBatteryMs` was last reset. */
  readonly earlierMs?: number
  /** The part of the time on battery in which the UPS was not read. The plan counts it, but the summary does not. */
  readonly unwatchedMs?: number
  /** When the UPS was last known to be on battery in the current period. */
  readonly confirmedAt?: Instant
  readonly since?: Instant
  /** The energy drawn from the battery, in watt-milliseconds. */
  readonly wattMs: number
  readonly meteredAt?: Instant
  readonly lowestChargePercent?: number
  readonly lowestRuntimeMs?: number
  readonly gauge?: BatteryGauge
  /** The usual time to shut down everything that the UPS powered when mains failed. */
  readonly shutdownMs?: number
  /** How long a low battery would carry the hosts that stay up, as estimated when mains failed. */
  readonly lowMarkMs?: number
  /**
   * Set if the UPS was ever unreachable or reported that its output was off. In either case, its hosts may have lost
   * power.
   */
  readonly unseen?: true
}

/**
 * The progress of one shutdown stage. It includes a copy of the stage's configuration, so that a configuration reload
 * does not change a running plan.
 */
export type StageProgress = {
  readonly name: string
  readonly plan: StagePolicy
  /**
   * Set while an operator has postponed the stage. The stage is then due after this much time on battery, instead of
   * the configured time.
   */
  readonly postponedToMs?: number
  readonly begunAt?: Instant
  /**
   * Set if the UPS stopped responding while on battery, and the shutdown stage began afterwards. It holds the time of
   * the UPS's last report.
   */
  readonly lastOnBatteryAt?: Instant
  readonly why?: string
  /** In dry-run mode, the names of what the stage would have shut down. */
  readonly spared?: readonly string[]
  /**
   * The time at which the plan committed to shutting down the stage's first node. From then on, the stage runs to
   * completion even if mains power returns.
   */
  readonly committedAt?: Instant
  readonly finishedAt?: Instant
  /**
   * The reason why this shutdown stage is deferred. A stage is deferred if shutting down its hosts would break quorum
   * while HA is armed. The stage continues once the HA watchdogs are disarmed or the rest of the cluster shuts down.
   */
  readonly deferred?: string
}

export type OutageHostStep =
  /** The power failure plan has taken no action on the host. */
  | 'running'
  /**
   * The host's shutdown stage has begun. The host is waiting for HA to be disarmed, for the Ceph flags to be set, and
   * for earlier hosts to shut down.
   */
  | 'preparing'
  | 'stopping-guests'
  | 'shutting-down'
  | 'off'
  /** The host did not shut down in time. */
  | 'not-off'
  | 'starting'
  | 'on'

export type HostProgress = {
  readonly host: string
  readonly cluster: string
  readonly node: string
  readonly hostPlan: UpsHostPolicy
  /**
   * The index of the host's shutdown stage. It is -1 if the host belongs to no stage and therefore runs until the
   * battery is empty.
   */
  readonly stage: number
  /**
   * The host's power draw before the power failure, in percent of its UPS's capacity. It is undefined if no UPS
   * reported its load.
   */
  readonly takesPercent?: number
  readonly step: OutageHostStep
  readonly since: Instant
  /** Set until the host is seen running during this power failure. The plan never starts such a host. */
  readonly unseen?: true
  /**
   * Set if the host is down and the plan is not responsible for it, for example because it is in maintenance. Its step
   * is then `off`, so that no other host waits for it. A host whose boot has hung stays at `starting`, and is left to
   * recovery.
   */
  readonly leftAlone?: true
  /** True if the host has finished stopping its guests and is waiting for its turn to shut down. */
  readonly ready?: boolean
  /**
   * Set once the host has been emptied and left running until the battery is low. Its step is `running` for as long as
   * it waits.
   */
  readonly staysUp?: true
  /** The attempts to shut the host down or start it. */
  readonly attempt: ActionAttempt
  readonly shutdownAt?: Instant
  readonly offAt?: Instant
  /** The time at which the host was last probed outside the regular probe rounds. */
  readonly lookedAt?: Instant
  readonly startBegunAt?: Instant
  /**
   * The watchdog tries the methods of starting a host, such as Wake-on-LAN, one after another. `startMethodIndex`
   * identifies the current method, and `startMethodSince` is when the watchdog began to try it.
   */
  readonly startMethodIndex?: number
  readonly startMethodSince?: Instant
  /**
   * The time of the latest attempt to power the host on, by Wake-on-LAN or through its outlet. Attempts with an unknown
   * outcome are included.
   */
  readonly switchedOnAt?: Instant
  readonly rounds?: number
  /** The number of times that the plan has power-cycled the host to start it. */
  readonly cycles?: number
  readonly onAt?: Instant
  readonly lateReported?: boolean
}

export type ClusterProgress = {
  readonly cluster: string
  /**
   * The progress of disarming and rearming HA. `free` means that there was nothing to disarm, and `refused` means that
   * disarming failed. If HA stays armed, nodes fence themselves when they lose quorum. The nodes are then shut down
   * together wherever a partial shutdown would break quorum.
   */
  readonly ha: 'armed' | 'quieting' | 'quiet' | 'free' | 'refused' | 'arming' | 'rearmed'
  readonly haMethod?: 'disarm' | 'ignore'
  readonly haServices: readonly HaRequestedState[]
  readonly haSince?: Instant
  /**
   * The time at which HA began to ignore its services. The nodes' local resource managers (LRMs) may keep their
   * watchdogs armed for a while after that.
   */
  readonly haFollowedAt?: Instant
  readonly haAttempt: ActionAttempt
  readonly ceph: 'clear' | 'setting' | 'set' | 'clearing'
  /** The Ceph flags that the power failure plan has set or tried to set. Undefined while `ceph` is `clear`. */
  readonly cephFlags?: readonly CephFlag[]
  readonly cephAttempt: ActionAttempt
  readonly replicated: readonly string[]
  readonly replicationAttempt: ActionAttempt
  readonly lateReported?: boolean
}

export type GuestProgress = {
  readonly cluster: string
  readonly guest: string
  readonly name: string
  readonly node: string
  readonly host?: string
  readonly order?: number
  readonly downMs: number
  readonly upMs: number
  /**
   * True if the guest is shut down to save battery power. False if it is shut down only because its node is shutting
   * down.
   */
  readonly shed: boolean
  readonly ha: boolean
  readonly onboot: boolean
  readonly step: 'to-stop' | 'stopping' | 'stopped' | 'left' | 'to-start' | 'starting' | 'running' | 'given-up'
  readonly attempt: ActionAttempt
  /**
   * Set if the guest cannot currently be shut down or started. The problem is reported and the action is retried, while
   * the plan continues with the other guests.
   */
  readonly heldUp?: 'stop' | 'start'
  /** Set if a person was already shutting the guest down when the plan came to it. */
  readonly isUnwanted?: true
  /** Describes a share that the guest may need, and that was missing at the last attempt to start it. */
  readonly mountWarning?: string
  readonly stopAskedAt?: Instant
  readonly stoppedAt?: Instant
  readonly startedAt?: Instant
}

/**
 * Up to five measured durations, newest last. `key` identifies what was measured, such as `guest:main/qemu/100`,
 * `node:pve2` or `boot:pve2`.
 */
export type MeasuredDurations = {
  readonly key: string
  readonly tookMs: readonly number[]
  /** For a guest, the end of the latest shutdown task that has been counted, on its node's clock. */
  readonly taskEndS?: number
}

/** The memory that a node had free while the guests with these IDs ran on it. */
export type NodeHeadroom = {
  readonly cluster: string
  readonly node: string
  readonly freeBytes: number
  readonly guests: readonly string[]
}
