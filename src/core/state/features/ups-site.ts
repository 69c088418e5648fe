import type { At } from '../../time.ts'

/**
 * How one look at a UPS went. `heard`: upsd reported a status of the UPS itself. The others are states of their own, since
 * each asks something else of people: `stale` (`ERR DATA-STALE`: the driver stands still), `driver-gone`
 * (`ERR DRIVER-NOT-CONNECTED`), `waiting` (the status is `WAIT`: the driver has only started), `unreachable` (upsd itself
 * does not answer), `refused` (user or password), `unknown-ups` (upsd has none of this name), `broken` (an answer that is
 * not the protocol's), `unclear` (words of the UPS that do not show what it runs on, such as `OFF` alone).
 */
export type UpsHearing =
  | 'heard'
  | 'stale'
  | 'driver-gone'
  | 'waiting'
  | 'unreachable'
  | 'refused'
  | 'unknown-ups'
  | 'broken'
  | 'unclear'

/** What one look at one UPS returned. Missing numbers were not reported by the UPS. */
export type UpsReading = {
  /** The name of the UPS in our configuration. */
  readonly ups: string
  readonly at: At
  readonly hearing: UpsHearing
  /**
   * Which connection reported it, counted from 1 within this process: a change seen across two of them is no live
   * change.
   */
  readonly connection: number
  /** Tokens of `ups.status` in capitals, such as `OB`, `LB`, `DISCHRG`; empty unless `heard` or `unclear`. */
  readonly status: readonly string[]
  /** battery.charge and battery.charge.low, in percent. */
  readonly chargePercent?: number
  readonly lowChargePercent?: number
  /** battery.runtime and battery.runtime.low, in milliseconds. */
  readonly runtimeMs?: number
  readonly lowRuntimeMs?: number
  /** ups.load, in percent of what it can carry. */
  readonly loadPercent?: number
  /** ups.realpower, or what load and nominal power make of it; ups.realpower.nominal. */
  readonly watts?: number
  readonly nominalWatts?: number
  readonly inputVolts?: number
  readonly model?: string
  /** ups.alarm, in the words of the driver. */
  readonly alarm?: string
  /** ups.test.result, where the last self-test failed. */
  readonly testFailed?: string
  /** Why upsd rejects the LOGIN: meanwhile the primary does not wait for our hosts. */
  readonly loginRefused?: string
  /** Why it was not heard, or what is odd about it. For people, without secrets. */
  readonly sentence?: string
}

/** What a Proxmox cluster reports of itself that a plan for a power failure needs. Hosts by our names. */
export type PowerSite = {
  readonly cluster: string
  readonly at: At
  /** A fresh view with quorum reported it; otherwise it is what was last known. */
  readonly trusted: boolean
  readonly nodes: readonly SiteNode[]
  readonly guests: readonly SiteGuest[]
  /** If it is not trusted: the guests that ran in the last trusted report to this process. */
  readonly lastRunning?: readonly SiteGuest[]
  readonly ha: SiteHa
  readonly quorum?: { readonly present: number; readonly needed: number; readonly qdeviceVotes: number }
  /** Ceph is installed and healthy enough to be asked. */
  readonly ceph: boolean
  /** Flags that are set for all of it, whoever did it. */
  readonly cephFlags?: readonly string[]
  /** Ceph's health checks, except for muted ones and the one about `noout`. */
  readonly cephTroubles?: readonly string[]
  /** What our access to its API lacks for the plan, such as `VM.PowerMgmt on /vms`; missing where that is not known. */
  readonly lacks?: readonly { readonly for: 'nodes' | 'guests' | 'ha' | 'ceph'; readonly sentence: string }[]
  readonly replication: readonly {
    readonly job: string
    readonly node: string
    readonly lastSyncMs: number
    readonly failing: boolean
  }[]
}

export type SiteNode = {
  readonly node: string
  /** Missing where no configured host is this node. */
  readonly host?: string
  readonly online: boolean
  readonly votes: number
  /** Whether Proxmox has a hardware address to wake it by; missing where that is not known. */
  readonly wakeable?: boolean
}

export type SiteGuest = {
  /** `qemu/100`, `lxc/101`. */
  readonly guest: string
  readonly name: string
  readonly node: string
  /** Undefined where nobody knows. */
  readonly running?: boolean
  readonly tags: readonly string[]
  readonly onboot: boolean
  /** Of `startup`: guests without one start last and stop first, as Proxmox does. */
  readonly order?: number
  readonly upMs?: number
  readonly downMs?: number
  /** HA manages it: starting and stopping it is HA's, unless HA was made to let go. */
  readonly ha: boolean
  readonly locked: boolean
  /** `backup`, `snapshot`, `migrate`, ...: what it is locked for. */
  readonly lock?: string
}

export type SiteHa = {
  /** No LRM holds a node's watchdog, and none takes one: nothing is managed, or HA is disarmed and not frozen. */
  readonly quiet: boolean
  /** Nodes whose LRM holds its watchdog, or may. */
  readonly holding?: readonly string[]
  readonly disarmed?: boolean
  /** How it can be made quiet; `none` with the reason. */
  readonly way: 'disarm' | 'ignore' | 'none'
  readonly why?: string
  /** What HA manages now, with what was asked of it. */
  readonly services: readonly { readonly sid: string; readonly request: string }[]
  /** Fence, recovery or migration under way. */
  readonly busy?: string
}
