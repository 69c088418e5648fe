import type { Cluster } from './cluster/types.ts'
import type { Host, HostState, Outlet, OutletTimer, PowerChangeCause, Strip, Ups } from './machines.ts'

/**
 * Records that a host lost power. Tests use these records to verify that the watchdog cut the power only when it was
 * safe to do so.
 */
export type PowerCut = {
  readonly atMs: number
  readonly host: string
  readonly by: PowerChangeCause
  /** The outlet, as `STRIP/OUTLET`, if the host lost power because an outlet was switched off. Undefined otherwise. */
  readonly byOutlet?: string
  readonly previousHostState: HostState
}

/** Records that a relay changed its state. */
export type RelayChange = {
  readonly atMs: number
  readonly strip: string
  readonly outlet: number
  readonly on: boolean
  readonly by: PowerChangeCause
}

export type ScheduledEvent =
  | { readonly kind: 'boot-done' | 'shutdown-done' | 'panic-reboot'; readonly host: Host; readonly epoch: number }
  | { readonly kind: 'load-ends'; readonly host: Host }
  | { readonly kind: 'strip-started'; readonly strip: Strip; readonly bootCount: number }
  | { readonly kind: 'timer-fires'; readonly outlet: Outlet; readonly timer: OutletTimer }
  | { readonly kind: 'relay-lands'; readonly outlet: Outlet; readonly on: boolean; readonly cause: PowerChangeCause }
  | { readonly kind: 'battery-empty'; readonly ups: Ups; readonly epoch: number }
  | { readonly kind: 'cluster-step'; readonly cluster: Cluster; readonly atMs: number }

export type QueuedEvent = { readonly atMs: number; readonly event: ScheduledEvent }

export type World = {
  nowMs: number
  readonly hosts: Host[]
  readonly strips: Strip[]
  readonly upses: Ups[]
  /** The Proxmox clusters. Most tests have none. */
  readonly clusters: Cluster[]
  gatewayUp: boolean
  mainsOn: boolean
  /**
   * Whether the watchdog's own network is down. In that case the watchdog cannot reach any host or device, but the
   * hosts can still reach each other.
   */
  isWatchdogIsolated: boolean
  /** The scheduled events, sorted by time and then by the order in which they were scheduled. */
  readonly queue: QueuedEvent[]
  readonly cuts: PowerCut[]
  readonly relayChanges: RelayChange[]
  /** The number of entries that were dropped because the logs of power cuts and relay changes were full. */
  droppedRecordCount: number
  armedTimerCount: number
}
