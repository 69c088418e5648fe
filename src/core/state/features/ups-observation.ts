import type { Instant } from '../../time.ts'
import type { Unreadiness } from './guest-repairs.ts'

/**
 * The outcome of polling a UPS. The failures are distinct because each needs a different remedy:
 * - `heard`: upsd reported the status of the UPS.
 * - `stale`: the driver has stalled (`ERR DATA-STALE`).
 * - `driver-gone`: the driver is not running (`ERR DRIVER-NOT-CONNECTED`).
 * - `waiting`: the driver has only just started (status `WAIT`).
 * - `unreachable`: upsd does not respond.
 * - `refused`: upsd rejected the user or password.
 * - `unknown-ups`: upsd has no UPS of this name.
 * - `broken`: the response violates the protocol.
 * - `unclear`: the status does not show the power source, such as `OFF` alone.
 */
export type UpsPollOutcome =
  'heard' | 'stale' | 'driver-gone' | 'waiting' | 'unreachable' | 'refused' | 'unknown-ups' | 'broken' | 'unclear'

/** The result of one poll of a UPS. Values that the UPS did not report are undefined. */
export type UpsReading = {
  /** The name of the UPS in the watchdog's configuration. */
  readonly ups: string
  readonly at: Instant
  readonly hearing: UpsPollOutcome
  /**
   * The sequence number of the connection to upsd, starting at 1. A new number means that the watchdog reconnected and
   * may have missed status changes.
   */
  readonly connection: number
  /**
   * The upper-case flags of `ups.status`, such as `OB`, `LB` or `DISCHRG`. It is empty unless the outcome is `heard` or
   * `unclear`.
   */
  readonly status: readonly string[]
  /** The values of battery.charge and battery.charge.low, in percent. */
  readonly chargePercent?: number
  readonly lowChargePercent?: number
  /** The values of battery.runtime and battery.runtime.low, in milliseconds. */
  readonly runtimeMs?: number
  readonly lowRuntimeMs?: number
  /** The value of ups.load, in percent of the UPS's capacity. */
  readonly loadPercent?: number
  /** The values of ups.realpower (or an estimate from the load) and ups.realpower.nominal. */
  readonly watts?: number
  readonly nominalWatts?: number
  readonly inputVolts?: number
  readonly model?: string
  readonly serial?: string
  /** The text of ups.alarm, as the driver reports it. */
  readonly alarm?: string
  /** The value of ups.test.result, if the last self-test failed. */
  readonly testFailed?: string
  /**
   * The reason why upsd rejected the LOGIN command. The NUT primary waits only for logged-in clients before it turns
   * the UPS off. Without a login, the hosts may lose power before they have shut down.
   */
  readonly loginRefused?: string
  /** Set if the watchdog has a login for this UPS that upsd has not rejected. */
  readonly hasLogin?: true
  /** The number of clients that are logged in to upsd, including the primary. It is read only while FSD is set. */
  readonly loginCount?: number
  /** The number of logins other than this watchdog's, up to a minute ago. A primary is one of them. */
  readonly otherClientCount?: number
  /** The value of ups.delay.shutdown: the time from the end of the primary's shutdown until the UPS cuts its output. */
  readonly offDelayMs?: number
  /** The release in driver.version, such as `2.8.0`. The primary runs on the driver's machine, so it shares that. */
  readonly nutVersion?: string
  /** A message that describes a failed or unusual poll. The message never contains secrets. */
  readonly sentence?: string
}

/**
 * The state of a Proxmox cluster, limited to what the power failure plan needs. Hosts are identified by their names in
 * the watchdog's configuration.
 */
export type PowerPlanCluster = {
  readonly cluster: string
  readonly at: Instant
  /** Whether a node with quorum has recently reported this data. Otherwise the data is the last known state. */
  readonly trusted: boolean
  readonly nodes: readonly PowerPlanNode[]
  readonly guests: readonly PowerPlanGuest[]
  /** The guests that were running or unknown when the cluster last had quorum. It is set only if `trusted` is false. */
  readonly lastRunning?: readonly PowerPlanGuest[]
  readonly ha: PowerPlanHaState
  readonly quorum?: { readonly present: number; readonly needed: number; readonly qdeviceVotes: number }
  /** The node that runs the QDevice, directly or in a guest. */
  readonly qdeviceNode?: string
  /** Whether Ceph is installed and its status can be read. */
  readonly ceph: boolean
  /** The cluster-wide Ceph flags, regardless of who set them. */
  readonly cephFlags?: readonly string[]
  /** Ceph's failing health checks. Muted checks and the warning about `noout` are omitted. */
  readonly cephTroubles?: readonly string[]
  /**
   * The API privileges that the power failure plan needs but does not have, such as `VM.PowerMgmt on /vms`. The field
   * is undefined if the privileges are unknown.
   */
  readonly lacks?: readonly { readonly for: 'nodes' | 'guests' | 'ha' | 'ceph'; readonly sentence: string }[]
  readonly replication: readonly {
    readonly job: string
    readonly node: string
    readonly lastSyncMs: number
    readonly failing: boolean
  }[]
}

export type PowerPlanNode = {
  readonly node: string
  /** The node's host name in the watchdog's configuration, or undefined if the node is not listed there. */
  readonly host?: string
  readonly online: boolean
  readonly votes: number
  /** Its free memory, less what booting guests have yet to take. Undefined if that is unknown. */
  readonly freeBytes?: number
  /** Whether Proxmox has a MAC address for waking the node, or undefined if that is unknown. */
  readonly wakeable?: boolean
}

export type PowerPlanGuest = {
  /** The guest ID, such as `qemu/100` or `lxc/101`. */
  readonly guest: string
  readonly name: string
  readonly node: string
  /** Whether the guest is running, or undefined if that is unknown. */
  readonly running?: boolean
  readonly tags: readonly string[]
  readonly onboot: boolean
  /**
   * The `order` value of the guest's `startup` setting. As in Proxmox, guests without this value start last and stop
   * first.
   */
  readonly order?: number
  /** The storages that hold the guest's disks, if its configuration has been read. */
  readonly storages?: readonly string[]
  /** One of `storages` that is known to be inactive. */
  readonly missingStorage?: string
  /** For a guest that is not known to run, every reason why it is not ready to start. */
  readonly unreadiness?: readonly Unreadiness[]
  /** For such a guest, the guests that must not run beside it. */
  readonly rivals?: readonly string[]
  /** Set for a stopped guest that a person had paused or was shutting down, or whose start a person has cancelled. */
  readonly isKeptOff?: true
  /** The request to stop the guest that stands since its node booted, other than by a `stopall` or a backup. */
  readonly stopRequest?: {
    readonly at: Instant
    readonly endedAt?: Instant
    /** `unknown` may be the watchdog itself. */
    readonly origin: 'login' | 'root-or-token' | 'unknown'
    readonly isToHa?: true
  }
  /** The latest successful task that shut the guest down, on its node's clock. */
  readonly shutdownTask?: { readonly startS: number; readonly endS: number }
  readonly upMs?: number
  readonly downMs?: number
  /**
   * Whether HA manages the guest. Starting or stopping such a guest goes through HA, except while HA is disarmed or
   * ignores the guest.
   */
  readonly ha: boolean
  /** Set if HA has given up on the guest. Proxmox would refuse to start it again. */
  readonly haError?: true
  readonly locked: boolean
  /** The kind of lock, such as `backup`, `snapshot` or `migrate`. */
  readonly lock?: string
}

export type PowerPlanHaState = {
  /**
   * True if no node can fence itself. This is the case if HA manages no resources, or if it is disarmed in a mode other
   * than `freeze`.
   */
  readonly quiet: boolean
  /** The nodes whose HA local resource manager (LRM) may still have its watchdog armed. */
  readonly holding?: readonly string[]
  /** The nodes that have run without quorum for longer than an armed watchdog would have let them. */
  readonly unfenced?: readonly string[]
  readonly disarmed?: boolean
  /**
   * The method that is available for disarming the nodes' HA watchdogs. If it is `none`, the `why` field gives the
   * reason.
   */
  readonly way: 'disarm' | 'ignore' | 'none'
  readonly why?: string
  /** The resources that HA manages, with their requested states. */
  readonly services: readonly { readonly sid: string; readonly request: string }[]
  /** The resources in the state `error`. Proxmox refuses every request for them except `disabled`. */
  readonly failed?: readonly { readonly sid: string; readonly node: string }[]
  /** Whether a resource is being fenced, recovered or migrated. HA cannot be disarmed until that has ended. */
  readonly moving?: boolean
  /** A description of a fence, recovery or migration that is in progress. */
  readonly busy?: string
}
