export type HostSpec = {
  readonly name: string
  /** From the order to off; `hangs`: never. */
  readonly downS?: number
  readonly hangs?: boolean
  readonly bootS?: number
  /** What it does when power comes back after it was gone. */
  readonly firmware?: 'on' | 'stay-off'
  /** Whether a magic packet starts it. */
  readonly wakes?: boolean
  readonly unit?: string
  /** Its API takes no order to shut down. */
  readonly refuses?: boolean
}

export type GuestSpec = {
  readonly id: string
  readonly host: string
  readonly order?: number
  readonly stopS?: number
  /** It does not hear a clean shutdown, only the hard stop. */
  readonly ignores?: boolean
  readonly tags?: readonly string[]
  readonly onboot?: boolean
  readonly ha?: boolean
  /** It is locked from the beginning: whatever is asked of it fails at once. */
  readonly lock?: string
  /** Its shutdown fails at once; a hard stop does not. */
  readonly busy?: boolean
}

export type WorldSpec = {
  readonly hosts: readonly HostSpec[]
  readonly guests?: readonly GuestSpec[]
  /** Seconds that the battery lasts at full load; by unit. */
  readonly batteryS?: number
  /** What each UPS can carry; missing where it does not report its load. */
  readonly nominalWatts?: number
  /** The charge below which each UPS calls its battery low; otherwise it does so with two minutes left. */
  readonly lowChargePercent?: number
  readonly qdevice?: boolean
  readonly haWay?: 'disarm' | 'ignore' | 'none'
  readonly ceph?: boolean
}
