/** The core's settings for the UPSes and the power failure plan. Times are in milliseconds. */
export type UpsPolicy = {
  readonly units: readonly UpsUnitPolicy[]
  readonly hosts: readonly UpsHostPolicy[]
  /** The shutdown stages, in order. All hosts and guests keep running until the first stage is due. */
  readonly stages: readonly StagePolicy[]
  /** With `battery`, a stage waits beyond its `afterMs` while the battery allows that. The default is `clock`. */
  readonly timing?: 'clock' | 'battery'
  /** Whether the hosts of the watchdog and of upsd stay up, without their other guests, until the battery is low. */
  readonly stayUp?: boolean
  /** A power failure that is shorter than this is recorded, but does not start the plan. */
  readonly debounceMs: number
  /** The battery runtime that the plan keeps in reserve. */
  readonly marginMs: number
  /** How long a guest may take to shut down before it is force-stopped. A guest's `down=` setting overrides this. */
  readonly guestDownMs: number
  /**
   * How long to wait for a node's guests to stop. After that, the node is shut down even if guests are still running.
   */
  readonly guestDeadlineMs: number
  /** The estimated time that a node takes to shut down. It is used until the actual time has been measured. */
  readonly nodeDownMs: number
  /**
   * The timeout for a node's shutdown. When it expires, the watchdog reports the shutdown as overdue and continues with
   * the plan.
   */
  readonly nodeDeadlineMs: number
  /** The maximum time to wait for Proxmox HA to release the nodes' fencing watchdogs. */
  readonly haDeadlineMs: number
  /** How long mains power must be present without interruption before it is treated as restored. */
  readonly stableMs: number
  /** Replaces `stableMs` while the battery has the charge for another shutdown. */
  readonly stableWhenChargedMs?: number
  /** The minimum battery charge at which hosts are started again. */
  readonly returnChargePercent: number
  /** The time to wait for a host's firmware to power it on after mains returns. */
  readonly firmwareWaitMs: number
  /**
   * How long to wait for a host to respond after powering it on. After that, the failure is reported and the start is
   * retried.
   */
  readonly bootPatienceMs: number
  /** How long an outlet stays off when the watchdog power-cycles it to start a host. */
  readonly outletHoldMs: number
}

export type UpsUnitPolicy = {
  readonly name: string
  /** The UPS is treated as not responding after this long without a reply, like DEADTIME in upsmon. */
  readonly deadMs: number
  /** The configured capacity of the UPS. It is used if the UPS does not report its capacity. */
  readonly nominalWatts?: number
}

/** The power failure settings of a host that is connected to one or more UPSes. */
export type UpsHostPolicy = {
  readonly host: string
  readonly units: readonly string[]
  /**
   * Determines when a host with several UPSes is considered to be on battery:
   * - `any`: at least one of its UPSes is on battery.
   * - `all`: all of its UPSes are on battery.
   */
  readonly onBatteryWhen: 'any' | 'all'
  /** The shutdown methods, in order. If the list is empty, the watchdog reports that it cannot shut the host down. */
  readonly shutdownBy: readonly ('api' | 'ssh')[]
  /** True if the host has its own SSH settings, so that it can be shut down without being a Proxmox node. */
  readonly hasOwnSsh?: boolean
  /** The start methods, which are tried in order until the host responds. */
  readonly startBy: readonly ('firmware' | 'wake' | 'outlet')[]
  /** True if the owner has set `startBy`, so that no other method may be added. */
  readonly hasOwnStartBy?: boolean
  /**
   * The MAC address for Wake-on-LAN. If it is not set, a running node of the same cluster is asked to wake the host.
   */
  readonly mac?: string
}

export type StagePolicy = {
  readonly name: string
  /** The stage begins as soon as `afterMs`, `chargeBelowPercent` or `runtimeBelowMs` is reached. */
  readonly afterMs?: number
  readonly chargeBelowPercent?: number
  readonly runtimeBelowMs?: number
  /** Guests with one of these tags are shut down, wherever they run. */
  readonly shedTags: readonly string[]
  /** The hosts to shut down in this stage, after the guests that match `shedTags`. */
  readonly hosts: readonly string[]
}

/** Reports whether a stage shuts hosts down at the same time as the last one. The order may have split that stage. */
export function hasLastTime({ afterMs, hosts }: StagePolicy, stages: readonly StagePolicy[]): boolean {
  return hosts.length > 0 && afterMs === stages.at(-1)?.afterMs
}

/** A worn battery can fail without a warning while it still shows a third of its charge. */
export const RESERVE_PERCENT = 35
