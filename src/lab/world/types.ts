import type { Cluster } from './cluster/types.ts'
import type { Cause, Host, HostState, Outlet, Strip, Timer, Ups } from './machines.ts'

/** A host lost its power: the ground truth that a watchdog's safety is judged by. */
export type PowerCut = {
  readonly atMs: number
  readonly host: string
  readonly by: Cause
  /** `STRIP/OUTLET` that took the last of its power away; missing where no relay did. */
  readonly byOutlet?: string
  readonly hostWas: HostState
}

/** A relay changed its state. */
export type Switching = {
  readonly atMs: number
  readonly strip: string
  readonly outlet: number
  readonly on: boolean
  readonly by: Cause
}

export type Due =
  | { readonly kind: 'boot-done' | 'shutdown-done' | 'panic-reboot'; readonly host: Host; readonly epoch: number }
  | { readonly kind: 'strip-started'; readonly strip: Strip; readonly boots: number }
  | { readonly kind: 'timer-fires'; readonly outlet: Outlet; readonly timer: Timer }
  | { readonly kind: 'relay-lands'; readonly outlet: Outlet; readonly on: boolean; readonly by: Cause }
  | { readonly kind: 'battery-empty'; readonly ups: Ups; readonly epoch: number }
  | { readonly kind: 'cluster-step'; readonly cluster: Cluster; readonly atMs: number }

export type Queued = { readonly atMs: number; readonly due: Due }

export type World = {
  nowMs: number
  readonly hosts: Host[]
  readonly strips: Strip[]
  readonly upses: Ups[]
  /** Proxmox clusters; most labs of the tests have none. */
  readonly clusters: Cluster[]
  gatewayUp: boolean
  mainsOn: boolean
  /** The watcher's own network is at fault: it sees nobody, while everybody else sees each other. */
  watcherIsolated: boolean
  /** Sorted by time; equals in the order in which they were queued. */
  readonly queue: Queued[]
  readonly cuts: PowerCut[]
  readonly switchings: Switching[]
  /** How many entries fell out of the two records because they are bounded. */
  forgotten: number
  timersArmed: number
}
