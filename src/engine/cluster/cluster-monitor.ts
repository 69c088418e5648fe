import type { ClusterInputs } from '../../core/checks/frame/context.ts'
import type { CheckedSource } from '../../core/checks/frame/judge.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { PeersView } from '../../core/state/types.ts'
import { type At, elapsedMs, later, reached } from '../../core/time.ts'
import type { BackupServer, CheckData } from '../../ports/check-source.ts'
import { WakeTimer } from '../wake-timer.ts'
import { ObservedAlerts } from './observed-alerts.ts'
import type { ClusterMonitorParts, MonitoredCluster } from './parts.ts'
import { PeersFeed } from './peers-feed.ts'
import { WatchedBackupServer } from './watched-backup-server.ts'
import { WatchedCluster } from './watched-cluster.ts'

/** The minimum interval between evaluations of a cluster, however often its state changes. */
const MIN_EVALUATION_INTERVAL_MS = 1_000
/** The maximum interval between evaluations, because data becomes stale even if nothing changes. */
const MAX_EVALUATION_INTERVAL_MS = 5_000

/**
 * Evaluates the state that the nodes of each Proxmox cluster report, and passes the data for safety checks and cluster
 * alerts to the core. The monitor must be created even if no cluster is configured, so that it resolves alerts from an
 * earlier configuration.
 */
export class ClusterMonitor implements CheckData {
  readonly #parts: ClusterMonitorParts
  readonly #alerts: ObservedAlerts
  readonly #peers: PeersFeed
  readonly #timer: WakeTimer
  #configuredClusters: readonly MonitoredCluster[]
  #clusters: readonly WatchedCluster[] = []
  #backupServers: readonly WatchedBackupServer[] = []
  #evaluatedAt: At | undefined
  #running = false
  /** True while an evaluation is scheduled because the cluster's state has changed. */
  #evaluationScheduled = false

  constructor(parts: ClusterMonitorParts, clusters: readonly MonitoredCluster[]) {
    this.#parts = parts
    this.#configuredClusters = clusters
    this.#alerts = new ObservedAlerts(parts)
    this.#peers = new PeersFeed(parts)
    this.#timer = new WakeTimer(parts.clock, () => this.#evaluateClusters())
  }

  /** Starts monitoring. Call it after the core has started. */
  start(): void {
    this.#running = true
    this.#setClusters(this.#configuredClusters)
  }

  /**
   * Replaces the set of monitored clusters. An unchanged cluster must keep the same `ClusterWatch` object. The caller
   * must close the `ClusterWatch` of each removed cluster.
   */
  async reconfigure(clusters: readonly MonitoredCluster[]): Promise<void> {
    this.#configuredClusters = clusters
    this.#alerts.forget()
    if (!this.#running) return
    const old = this.#clusters
    this.#setClusters(clusters)
    await Promise.all(old.filter((each) => !this.#clusters.includes(each)).map((gone) => gone.close()))
  }

  async close(): Promise<void> {
    this.#running = false
    this.#timer.cancel()
    await Promise.all([...this.#clusters, ...this.#backupServers].map((each) => each.close()))
  }

  /**
   * Replaces the monitored Backup Servers. A server whose configuration has not changed must be passed as the same
   * object as before. Call this after `start`.
   */
  async useBackupServers(servers: readonly BackupServer[]): Promise<void> {
    const old = this.#backupServers
    const clusters = () => this.#clusters.map((cluster) => cluster.lastModel())
    this.#backupServers = servers.map(
      (server) =>
        old.find((each) => each.server === server) ?? new WatchedBackupServer(server, this.#parts.clock, clusters),
    )
    this.#alerts.resolveUnmonitored(
      'backup-server',
      servers.map(({ name }) => name),
    )
    await Promise.all(old.filter((each) => !this.#backupServers.includes(each)).map((gone) => gone.close()))
  }

  backupServers(): readonly CheckedSource[] {
    return this.#backupServers.map((server) => server.check(this.#sharedInputs()))
  }

  inputsOf(cluster: string): ClusterInputs | undefined {
    return this.#clusters.find(({ name }) => name === cluster)?.inputs
  }

  /** Passes new journal lines of a node to the checks. */
  followJournal(cluster: string, node: string, lines: readonly string[]): void {
    this.#clusters.find(({ name }) => name === cluster)?.followJournal(node, lines)
  }

  #sharedInputs() {
    return { open: this.#alerts.open(), settings: this.#parts.settings?.() }
  }

  /** Returns the current model of a cluster, or undefined if it is not monitored. */
  model(cluster: string): ClusterModel | undefined {
    return this.#clusters.find(({ name }) => name === cluster)?.model()
  }

  #setClusters(clusters: readonly MonitoredCluster[]): void {
    this.#clusters = clusters.map((cluster) => {
      const known = this.#clusters.find((each) => each.usesSameWatch(cluster))
      known?.configure(cluster)
      return known ?? new WatchedCluster(cluster, this.#parts, () => this.#onClusterChange())
    })
    this.#alerts.resolveUnmonitored(
      'cluster',
      clusters.map(({ watch }) => watch.cluster),
    )
    this.#evaluateClusters()
  }

  #onClusterChange(): void {
    if (!this.#running || this.#evaluationScheduled || this.#evaluatedAt === undefined) return
    this.#evaluationScheduled = true
    this.#timer.setAfter(
      Math.max(0, MIN_EVALUATION_INTERVAL_MS - elapsedMs(this.#evaluatedAt, this.#parts.clock.now())),
    )
  }

  #evaluateClusters(): void {
    if (!this.#running) return
    const now = this.#parts.clock.now()
    this.#evaluationScheduled = false
    this.#evaluatedAt = now
    const shared = this.#sharedInputs()
    const reviews = this.#clusters.map((cluster) => ({ name: cluster.name, ...cluster.review(shared) }))
    const peers: Record<string, PeersView> = {}
    for (const { name, peers: view } of reviews) if (view !== undefined) peers[name] = view
    // Update the cluster state first, so that the safety guards are current when the alerts are processed.
    this.#peers.put(Object.fromEntries(this.#clusters.map(({ name, endpoints }) => [name, endpoints])), peers)
    this.#alerts.reportFindings(
      [
        ...reviews.flatMap(({ findings }) => findings),
        ...this.#backupServers.flatMap((server) => server.review(shared)),
      ],
      shared.open,
    )
    this.#scheduleNextEvaluation(
      now,
      reviews.map(({ wakeAt }) => wakeAt),
    )
  }

  #scheduleNextEvaluation(now: At, wakes: readonly (At | undefined)[]): void {
    // If the cluster changed during this evaluation, the next evaluation is already scheduled.
    if (this.#evaluationScheduled) return
    const idle = later(now, MAX_EVALUATION_INTERVAL_MS)
    const next = wakes.reduce<At>((soonest, at) => (at !== undefined && reached(at, soonest) ? at : soonest), idle)
    this.#timer.set(next)
  }
}
