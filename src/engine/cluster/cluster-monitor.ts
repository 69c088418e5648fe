import type { ClusterInputs } from '../../core/checks/frame/context.ts'
import type { SourceCheckResults } from '../../core/checks/frame/evaluate.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { ClusterPeerStatus } from '../../core/state/types.ts'
import { addMs, elapsedMs, type Instant, isReached, MINUTE_MS } from '../../core/time.ts'
import type { BackupServer, CheckDataProvider } from '../../ports/check-source.ts'
import { StepRunner } from '../step-runner.ts'
import { WakeTimer } from '../wake-timer.ts'
import type { ClusterMonitorDeps, MonitoredCluster } from './deps.ts'
import { AlertConditionReporter } from './observed-alerts.ts'
import { PeerStatusPublisher } from './peer-status-publisher.ts'
import { WatchedBackupServer } from './watched-backup-server.ts'
import { type ClusterEvaluation, WatchedCluster } from './watched-cluster.ts'

/** The minimum interval between evaluations of a cluster, however often its state changes. */
const MIN_EVALUATION_INTERVAL_MS = 1_000
/** While the clusters are at rest, an evaluation waits this long for the other replies of the same poll. */
const BATCH_DELAY_MS = 1_000
/** The maximum interval between evaluations, for the checks that go by the calendar, such as that of missed backups. */
const MAX_EVALUATION_INTERVAL_MS = MINUTE_MS
const DEPENDENCIES_INTERVAL_MS = 5_000

/**
 * Evaluates the state of each Proxmox cluster. It sends the resulting alerts to the core, along with the data for the
 * safety guards. Create the monitor even if no cluster is configured, so that it resolves alerts left over from an
 * earlier configuration.
 */
export class ClusterMonitor implements CheckDataProvider {
  readonly #deps: ClusterMonitorDeps
  readonly #alerts: AlertConditionReporter
  readonly #peers: PeerStatusPublisher
  readonly #timer: WakeTimer
  readonly #steps: StepRunner
  #configuredClusters: readonly MonitoredCluster[]
  #clusters: readonly WatchedCluster[] = []
  #backupServers: readonly WatchedBackupServer[] = []
  #evaluatedAt: Instant | undefined
  #dependenciesDueAt: Instant | undefined
  #running = false
  /** True while an evaluation is scheduled because the cluster's state has changed. */
  #evaluationScheduled = false

  constructor(deps: ClusterMonitorDeps, clusters: readonly MonitoredCluster[]) {
    this.#deps = deps
    this.#configuredClusters = clusters
    this.#alerts = new AlertConditionReporter(deps)
    this.#peers = new PeerStatusPublisher(deps)
    this.#timer = new WakeTimer(deps.clock, () => this.#steps.run(this.#evaluateClusters()))
    this.#steps = new StepRunner(deps.clock)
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
    this.#steps.finish()
    this.#configuredClusters = clusters
    this.#alerts.markAllForResend()
    if (!this.#running) return
    const previous = this.#clusters
    this.#setClusters(clusters)
    await Promise.all(previous.filter((source) => !this.#clusters.includes(source)).map((removed) => removed.close()))
  }

  async close(): Promise<void> {
    this.#running = false
    this.#steps.cancel()
    this.#timer.cancel()
    await Promise.all([...this.#clusters, ...this.#backupServers].map((source) => source.close()))
  }

  /**
   * Replaces the monitored Backup Servers. A server whose configuration has not changed must be passed as the same
   * object as before. Call this after `start`. `isAway` reports whether the host with an address is expected to be away.
   */
  async setBackupServers(servers: readonly BackupServer[], isAway?: (address: string) => boolean): Promise<void> {
    this.#steps.finish()
    const previous = this.#backupServers
    const clusters = () => this.#clusters.map((cluster) => cluster.getLatestModel())
    this.#backupServers = servers.map(
      (server) =>
        previous.find((source) => source.server === server) ??
        new WatchedBackupServer(server, {
          clock: this.#deps.clock,
          clusters,
          isHostAway: () => isAway?.(server.identity?.host ?? '') === true,
          onChange: () => this.handleChange(),
        }),
    )
    this.#alerts.resolveUnmonitored(
      'backup-server',
      servers.map(({ name }) => name),
    )
    await Promise.all(
      previous.filter((source) => !this.#backupServers.includes(source)).map((removed) => removed.close()),
    )
  }

  backupServers(): readonly SourceCheckResults[] {
    return this.#backupServers.map((server) => server.check(this.#sharedInputs()))
  }

  listBackupServerFacts() {
    return this.#backupServers.map((server) => server.getFacts())
  }

  getCheckInputs(cluster: string): ClusterInputs | undefined {
    return this.#clusters.find(({ name }) => name === cluster)?.inputs
  }

  listMembers(cluster: string): readonly string[] | undefined {
    return this.#clusters.find(({ name }) => name === cluster)?.members
  }

  /** Passes new journal lines of a node to the checks. */
  processJournalLines(cluster: string, node: string, lines: readonly string[], isBacklog = false): void {
    this.#clusters.find(({ name }) => name === cluster)?.processJournalLines(node, lines, isBacklog)
    if (lines.length > 0) this.handleChange()
  }

  /** Schedules an evaluation, because something that the checks read may have changed. */
  handleChange(): void {
    if (!this.#running || this.#evaluationScheduled || this.#evaluatedAt === undefined) return
    this.#evaluationScheduled = true
    const pauseMs = Math.max(0, MIN_EVALUATION_INTERVAL_MS - elapsedMs(this.#evaluatedAt, this.#deps.clock.now()))
    this.#timer.scheduleIn(this.#clusters.every(({ isAtRest }) => isAtRest) ? BATCH_DELAY_MS : pauseMs)
  }

  #sharedInputs() {
    return { open: this.#alerts.open(), settings: this.#deps.settings?.() }
  }

  /** Returns the current model of a cluster, or undefined if it is not monitored. */
  model(cluster: string): ClusterModel | undefined {
    return this.#clusters.find(({ name }) => name === cluster)?.model()
  }

  #setClusters(clusters: readonly MonitoredCluster[]): void {
    this.#clusters = clusters.map((cluster) => {
      const existing = this.#clusters.find((source) => source.usesSameWatch(cluster))
      existing?.configure(cluster)
      return existing ?? new WatchedCluster(cluster, this.#deps, () => this.handleChange())
    })
    this.#alerts.resolveUnmonitored(
      'cluster',
      clusters.map(({ watch }) => watch.cluster),
    )
    this.#steps.run(this.#evaluateClusters())
    this.#steps.finish()
  }

  *#evaluateClusters(): Generator<void, void> {
    if (!this.#running) return
    const now = this.#deps.clock.now()
    this.#evaluationScheduled = false
    this.#evaluatedAt = now
    const sharedInputs = this.#sharedInputs()
    const coolingDown = this.#alerts.listCoolingDown()
    const evaluations: (ClusterEvaluation & { readonly name: string })[] = []
    for (const cluster of this.#clusters) {
      evaluations.push({ name: cluster.name, ...(yield* cluster.evaluateChecks(sharedInputs, coolingDown)) })
      yield
    }
    if (this.#dependenciesDueAt === undefined || isReached(this.#dependenciesDueAt, now)) {
      this.#dependenciesDueAt = addMs(now, DEPENDENCIES_INTERVAL_MS)
      this.#deps.trackDependencies?.(this.#clusters.map((cluster) => cluster.getDependencyInputs()))
    }
    const peers: Record<string, ClusterPeerStatus> = {}
    for (const { name, peers: view } of evaluations) if (view !== undefined) peers[name] = view
    // Update the cluster state first, so that the safety guards are current when the alerts are processed.
    this.#peers.put(Object.fromEntries(this.#clusters.map(({ name, endpointCount }) => [name, endpointCount])), peers)
    this.#alerts.reportFindings(
      [
        ...evaluations.flatMap(({ findings }) => findings),
        ...this.#backupServers.flatMap((server) => server.evaluateChecks(sharedInputs, coolingDown)),
      ],
      sharedInputs.open,
    )
    this.#scheduleNextEvaluation(
      now,
      evaluations.flatMap(({ deadlines }) => deadlines),
    )
  }

  #scheduleNextEvaluation(now: Instant, deadlines: readonly (Instant | undefined)[]): void {
    // If the cluster changed during this evaluation, the next evaluation is already scheduled.
    if (this.#evaluationScheduled) return
    const latestAt = addMs(now, MAX_EVALUATION_INTERVAL_MS)
    const next = deadlines.reduce<Instant>(
      (soonest, at) => (at !== undefined && isReached(at, soonest) ? at : soonest),
      latestAt,
    )
    this.#timer.set(next)
  }
}
