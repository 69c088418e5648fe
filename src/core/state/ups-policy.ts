/** The configuration of the UPSes and the power failure plan, as the core needs it. Times are in milliseconds. */
export type UpsPolicy = {
  readonly units: readonly UpsUnitPolicy[]
  readonly hosts: readonly UpsHostPolicy[]
  /** The shutdown stages, in order. All hosts and guests keep running until the first stage is due. */
  readonly stages: readonly StagePolicy[]
  /** A power failure that is shorter than this is recorded, but does not start the plan. */
  readonly debounceMs: number
  /** The battery runtime that the plan keeps in reserve. */
  readonly marginMs: number
  /** The time that a guest without its own `down=` setting gets to shut down before it is force-stopped. */
  readonly guestDownMs: number
  /** After this time, a node is shut down even if its guests are still running. */
  readonly guestDeadlineMs: number
  /** The assumed duration of a node's shutdown, until it has been measured. */
  readonly nodeDownMs: number
  /** A node that is not off after this time is reported, and the plan continues without it. */
  readonly nodeDeadlineMs: number
  /** The time that HA gets to release the watchdogs. */
  readonly haDeadlineMs: number
  /** The time for which mains power must be continuously present before it counts as restored. */
  readonly stableMs: number
  /** The minimum battery charge at which hosts are started again. */
  readonly returnChargePercent: number
  /** The time to wait for a host's firmware to power it on after mains returns. */
  readonly firmwareWaitMs: number
  /** A host that does not respond this long after being switched on is reported and tried again. */
  readonly bootPatienceMs: number
  /** The off time when an outlet is cycled to start a host that is already down. */
  readonly outletHoldMs: number
}

export type UpsUnitPolicy = {
  readonly name: string
  /** The UPS counts as not responding after this time without a reply, like DEADTIME in upsmon. */
  readonly deadMs: number
  /** The capacity of the UPS, used if it does not report one. */
  readonly nominalWatts?: number
}

/** A host that is powered by one UPS or by several. */
export type UpsHostPolicy = {
  readonly host: string
  readonly units: readonly string[]
  /** Whether a host with several UPSes counts as on battery when any of them is, or only when all are. */
  readonly onBatteryWhen: 'any' | 'all'
  /** The shutdown methods, in order. An empty list means that the host cannot be shut down, which is reported. */
  readonly shutdownBy: readonly ('api' | 'ssh')[]
  /** The start methods, which are tried in order until the host responds. */
  readonly startBy: readonly ('firmware' | 'wake' | 'outlet')[]
  /** The MAC address for Wake-on-LAN. Without it, a running node of the same cluster sends the packet. */
  readonly mac?: string
}

export type StagePolicy = {
  readonly name: string
  /** The triggers of the stage. It begins as soon as any one of them is met. */
  readonly afterMs?: number
  readonly chargeBelowPercent?: number
  readonly runtimeBelowMs?: number
  /** Guests with one of these tags are shut down, wherever they run. */
  readonly shedTags: readonly string[]
  /** The hosts that are shut down after the tagged guests. */
  readonly hosts: readonly string[]
}
