import type { Instant } from '../../time.ts'

/** A way to start a host. `firmware` means that it boots when it gets power, whether from the mains or from its outlet. */
export type StartMeans = 'firmware' | 'bmc' | 'wake'

/** How a host went off. Firmware that restores the "Last State" boots after a cut, but not after a shutdown. */
export type OffCause = 'cut' | 'shutdown'

/** The result of the last attempt to start a host. */
export type StartResult = {
  readonly at: Instant
  /** The last means that was applied before the host replied. It is undefined if the host stayed off. */
  readonly startedBy?: StartMeans
  readonly failed: readonly StartMeans[]
}

/** The destination of a host's Wake-on-LAN packets. */
export type WakeOnLan = { readonly mac: string; readonly broadcast: string; readonly port: number }

/** The MAC addresses that were read while a host ran, in lower case. */
export type MacAddresses = {
  /** The address that the host had in the configuration. */
  readonly address: string
  /** The entry in the ARP table of the watchdog's machine. */
  readonly learned?: string
  /** The node's `wakeonlan` setting in Proxmox. */
  readonly proxmox?: string
  /** Set if `learned` has woken the host when nothing else can have started it. */
  readonly hasWoken?: true
  /** Set if the host stayed off when it was last woken from standby. */
  readonly hasFailed?: true
}

/** `ups` is a start by the power failure plan, and `blackout` one after a power failure that shut nothing down. */
export const START_PURPOSES = ['recovery', 'operator', 'ups', 'update', 'blackout'] as const

/** An attempt to start a host that has power. It lasts until the host replies or its boot grace period ends. */
export type StartAttempt = {
  readonly since: Instant
  readonly purpose: (typeof START_PURPOSES)[number]
  /** It is undefined if the host may not have been off. The result is then not remembered. */
  readonly after?: OffCause
  /** The means that was applied when the attempt began. It is undefined if the host has had power all along. */
  readonly begunBy?: 'firmware' | 'bmc'
  /** The means that have been seen to leave the host off. */
  readonly failed?: readonly StartMeans[]
  /** The times of the first and the latest Wake-on-LAN packet. */
  readonly firstSentAt?: Instant
  readonly sentAt?: Instant
  /** The lowest draw that the meter has shown since the cut. A higher one cannot be the old value of a slow meter. */
  readonly lowestWatts?: number
  /** The time at which the meter showed that the host had started. */
  readonly ranAt?: Instant
}

/** Marks a host that would be started after a blackout, because it was running when it was last seen. */
export type SeenRunning = {
  /** The boot of the watchdog's machine in which the host was seen. */
  readonly bootId: string
  /** Set if the host fell silent together with the mains or with its outlet. `at` is the time of its last reply. */
  readonly lost?: { readonly with: 'mains' | 'outlet'; readonly at: Instant }
}
