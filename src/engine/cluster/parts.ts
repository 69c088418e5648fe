import type { AlertRecord } from '../../core/alert-catalog/own-types.ts'
import type { CleanStop } from '../../core/cluster/clean-stops.ts'
import type { Clues } from '../../core/cluster/conditions/rule.ts'
import type { ClusterHost } from '../../core/cluster/matching.ts'
import type { Feeds, Input } from '../../core/state/types.ts'
import type { Actions } from '../../ports/actions.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'

/** One cluster that is watched. The watch is begun and closed by whoever made it. */
export type MonitoredCluster = {
  readonly watch: ClusterWatch
  /** As configured: from it follows how old what was read may be. */
  readonly pollMs?: number
  /** Start guests again that a boot of their node has not started. */
  readonly startMissed: boolean
}

export type ClusterMonitorParts = {
  readonly clock: Clock
  /** Takes an input into the core; `Engine.feed`. */
  readonly feed: (input: Input) => void
  /** What the core was last fed, of which only the peers are ours. */
  readonly feeds: () => Feeds
  /** The core's rows of alerts: which of ours were said to hold, across restarts, too. */
  readonly alerts: () => Readonly<Record<string, AlertRecord>>
  readonly hostsOf: (cluster: string) => readonly ClusterHost[]
  /** Hosts that can be power-cycled and are configured in no watched cluster. */
  readonly outsiders?: () => readonly ClusterHost[]
  /** Addresses of this machine. */
  readonly ownAddresses: () => readonly string[]
  /** Hosts in maintenance, being updated, off on order or by the plan for power failures. */
  readonly hostsInHands?: () => readonly string[]
  /** What the plan for power failures is doing there; undefined where it does nothing. */
  readonly powerFailure?: (cluster: string) => string | undefined
  /** Whether no guest may be started on this node now: dry-run, a pause, maintenance, an update or a power failure. */
  readonly holdsGuests: (cluster: string, node: string) => boolean
  readonly actions: Pick<Actions, 'perform'>
  /** What nodes' journals report, by node. Whatever is missing is judged by nobody here. */
  readonly clues?: (cluster: string) => Omit<Clues, 'inHands' | 'powerFailure'>
  /** Clean ends that nodes' journals report, by node. */
  readonly cleanStops?: (cluster: string) => Readonly<Record<string, CleanStop>>
}
