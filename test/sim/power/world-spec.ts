export type HostSpec = {
  readonly name: string
  /** The seconds from the shutdown request until the host is off. With `hangs` it never gets there. */
  readonly downS?: number
  readonly hangs?: boolean
  readonly bootS?: number
  /** What the host does when power returns. */
  readonly firmware?: 'on' | 'stay-off'
  /** Whether a magic packet starts it. */
  readonly wakes?: boolean
  /** Whether Proxmox has the node's MAC address. By default, the watchdog does not know. */
  readonly wakeable?: boolean
  readonly unit?: string
  /** Whether the host's API refuses shutdown requests. */
  readonly refuses?: boolean
  /** Whether the host is a NAS that serves the storage `tank`, instead of a node. */
  readonly isNas?: boolean
}

export type GuestSpec = {
  readonly id: string
  readonly host: string
  readonly order?: number
  readonly stopS?: number
  /** Whether the guest ignores a clean shutdown, so that only a hard stop works. */
  readonly ignores?: boolean
  readonly tags?: readonly string[]
  readonly onboot?: boolean
  readonly ha?: boolean
  /** The lock that the guest has from the start, which makes every request fail immediately. */
  readonly lock?: string
  /** Whether a clean shutdown fails immediately. A hard stop still works. */
  readonly busy?: boolean
  /** The service that the guest provides. A storage is named `tank`. */
  readonly provides?: 'watchdog' | 'gateway' | 'name-server' | 'upsd' | 'qdevice' | 'storage' | 'power-device'
  /** The shared storage that holds the guest's disk. Ceph needs two nodes. */
  readonly storage?: 'tank' | 'ceph'
}

export type WorldSpec = {
  readonly hosts: readonly HostSpec[]
  readonly guests?: readonly GuestSpec[]
  /** The seconds that the battery of each UPS lasts at full load. */
  readonly batteryS?: number
  /** The capacity of each UPS, or undefined if it does not report its load. */
  readonly nominalWatts?: number
  /** The charge below which each UPS reports a low battery. By default it does so with two minutes left. */
  readonly lowChargePercent?: number
  readonly qdevice?: boolean
  readonly haMethod?: 'disarm' | 'ignore' | 'none'
  readonly ceph?: boolean
}
