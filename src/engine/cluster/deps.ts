import type { HoldTarget } from '../../core/actions/hold-rules.ts'
import type { AlertRecord } from '../../core/alert-catalog/built-in-types.ts'
import type { Labels } from '../../core/alert-catalog/types.ts'
import type { CheckSettings } from '../../core/checks/frame/thresholds.ts'
import type { CleanStop } from '../../core/cluster/clean-stops.ts'
import type { ExternalFacts } from '../../core/cluster/external-facts.ts'
import type { ClusterHost } from '../../core/cluster/host-matching.ts'
import type { SubjectChange } from '../../core/cluster/identities.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import type { DependencyCluster } from '../../core/dependencies/detect.ts'
import type { ClusterFeeds, Input, State } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import type { ReadingStore } from '../../ports/check-source.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'

/** A monitored cluster. The caller is responsible for starting and closing its `ClusterWatch`. */
export type MonitoredCluster = {
  readonly watch: ClusterWatch
  /** The configured poll interval, which determines when polled data is considered stale. */
  readonly pollMs?: number
  readonly isLeader: boolean
}

export type ClusterMonitorDeps = {
  readonly clock: Clock
  /** Passes an input to the core, as `Engine.dispatch` does. */
  readonly dispatch: (input: Input) => void
  /** Returns the cluster status data that was last passed to the core. */
  readonly feeds: () => ClusterFeeds
  /**
   * Returns the core's alert records. They show which conditions were reported as active, including those reported
   * before a restart.
   */
  readonly alerts: () => Readonly<Record<string, AlertRecord>>
  /** Returns the configured thresholds. */
  readonly settings?: () => CheckSettings
  readonly createReadingStore?: (cluster: string) => ReadingStore
  /** Returns the labels of every ignore rule. */
  readonly listIgnoredSubjects?: () => readonly Labels[]
  /** Ends or moves what others have stored about guests, disks and nodes. Returns false if it must be tried again. */
  readonly applySubjectChanges?: (changes: readonly SubjectChange[]) => boolean
  readonly listClusterHosts: (cluster: string) => readonly ClusterHost[]
  /** Returns the power-cyclable hosts that are outside every monitored cluster. */
  readonly externalHosts?: () => readonly ClusterHost[]
  /** Updates the dependency map from what has been read. */
  readonly trackDependencies?: (clusters: readonly DependencyCluster[]) => void
  /** Returns the nodes of a cluster that run the watchdog's guest. */
  readonly listOwnNodes?: (cluster: string) => readonly string[]
  /** Returns the hosts that are expected to be away, and those among them that their owners have left off. */
  readonly listHostsOutOfService?: (now: Instant) => readonly string[]
  readonly listHostsLeftOff?: (now: Instant) => readonly string[]
  /** Returns what the power failure plan has taken out of service in a cluster, or undefined if it is not running. */
  readonly powerFailure?: (cluster: string) => ExternalFacts['powerFailure']
  /** Returns how long the boot gate of a node waits at most, or undefined if it has none. */
  readonly findGateTimeoutMs?: (cluster: string, node: string) => number | undefined
  readonly state: () => State
  readonly toHoldTarget: (guest: GuestModel, model: ClusterModel) => HoldTarget
  /**
   * Returns the facts extracted from the journals of a cluster's nodes. Alert conditions that depend on a missing fact
   * are skipped.
   */
  readonly evidence?: (cluster: string) => Omit<ExternalFacts, 'nodesExpectedDown' | 'powerFailure'>
  /** Returns the clean shutdowns that were found in the nodes' journals, keyed by node. */
  readonly cleanStops?: (cluster: string) => Readonly<Record<string, CleanStop>>
}
