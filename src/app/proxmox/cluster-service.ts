import type { Configuration } from '../../config/configuration.ts'
import { checkSettingsOf } from '../../config/thresholds.ts'
import { holdsOn } from '../../core/actions/holds.ts'
import { settingOwnersOf } from '../../core/actions/shared-settings.ts'
import { audit } from '../../core/audit/audit.ts'
import type { AuditFinding } from '../../core/audit/types.ts'
import type { CheckSettings } from '../../core/checks/frame/thresholds.ts'
import type { CleanStop } from '../../core/cluster/clean-stops.ts'
import type { ExternalFacts } from '../../core/cluster/external-facts.ts'
import { nodeReports } from '../../core/cluster/node-reports.ts'
import { isManagedElsewhere } from '../../core/power/managed-elsewhere.ts'
import { powerPlanActiveMessage } from '../../core/queries/plan-progress.ts'
import type { RebootWindow } from '../../core/reboots/corroborate.ts'
import type { RebootVerdict } from '../../core/reboots/types.ts'
import { feedsOf } from '../../core/state/initial.ts'
import type { Event, State } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import { ClusterMonitor } from '../../engine/cluster/cluster-monitor.ts'
import type { RebootReporting } from '../../engine/reboots/parts.ts'
import { RebootWatch } from '../../engine/reboots/reboot-watch.ts'
import type { CheckData } from '../../ports/check-source.ts'
import type { Clock } from '../../ports/clock.ts'
import type { GuestOrders } from '../../ports/guest-orders.ts'
import type { GuestWatchdogs } from '../../ports/guest-watchdog.ts'
import type { NodeKey } from '../../ports/journal-tails.ts'
import type { NodeWatchdogs } from '../../ports/node-watchdog.ts'
import type { RebootsAnswer } from '../../ports/reboots.ts'
import { ownAddresses } from '../configuration/surroundings.ts'
import { BackupServerClients } from './backup-servers.ts'
import type { ClusterClients } from './clients.ts'
import { type ConfiguredCluster, configuredClusters } from './configured.ts'
import { collectAuditInput } from './gather-audit.ts'
import { GuestService } from './guest-service.ts'
import { HostNodeMatcher } from './host-matching.ts'
import { NetconsoleService } from './netconsole-service.ts'
import { NodeWatchdogService } from './node-watchdog-service.ts'
import { ownOutageLookup } from './own-outages.ts'
import type { ClusterServiceParts } from './parts.ts'
import { readingStoreOf } from './reading-store.ts'

/** Polls and evaluates the configured Proxmox clusters, explains node reboots, and follows configuration changes. */
export class ClusterService {
  readonly #parts: ClusterServiceParts
  readonly #clients: ClusterClients
  /**
   * The monitor is created only after the cluster clients exist. Otherwise it would see no clusters and resolve the
   * alerts from before the restart.
   */
  #monitor: ClusterMonitor | undefined
  readonly #journalFindings: NodeJournalFindings
  readonly #hostMatcher: HostNodeMatcher
  readonly #guests: GuestService
  readonly #netconsole: NetconsoleService
  readonly #nodeWatchdogs: NodeWatchdogService
  #configuration: Configuration
  #checkSettings: CheckSettings
  #clusters: readonly ConfiguredCluster[]
  #reboots: RebootWatch | undefined

  constructor(parts: ClusterServiceParts) {
    const { clock, configuration, tails, log, clients } = parts
    this.#parts = parts
    this.#configuration = configuration
    this.#checkSettings = checkSettingsOf(configuration.thresholds)
    this.#clusters = configuredClusters(configuration)
    this.#clients = parts.clients
    this.#journalFindings = new NodeJournalFindings(clock)
    this.#hostMatcher = new HostNodeMatcher(clock, () => this.#configuration)
    this.#guests = new GuestService({
      ...parts,
      configuration: () => this.#configuration,
      hostOf: (cluster, node) => this.hostOf(cluster, node),
    })
    this.#netconsole = new NetconsoleService({ clock, tails, log })
    const { watches, shells, actions } = clients
    this.#nodeWatchdogs = new NodeWatchdogService({ ...parts, watches, shells, actions })
  }

  async start(): Promise<void> {
    this.#clients.use(this.#clusters)
    this.#monitor = this.#newMonitor()
    this.#monitor.start()
    await this.#monitor.useBackupServers(await this.#backupServers.use(this.#configuration))
    await this.#guests.use(this.#clients.watches())
    this.#reboots = this.#createRebootWatch()
    this.#reboots.start()
    this.#nodeWatchdogs.syncWithLeadership()
    await this.#netconsole.use(this.#configuration)
  }

  async reconfigure(configuration: Configuration): Promise<void> {
    this.#configuration = configuration
    this.#checkSettings = checkSettingsOf(configuration.thresholds)
    this.#clusters = configuredClusters(configuration)
    const gone = this.#clients.use(this.#clusters)
    await this.#reboots?.stop()
    await this.#monitor?.reconfigure(this.#monitoredClusters())
    await this.#monitor?.useBackupServers(await this.#backupServers.use(configuration))
    await this.#guests.use(this.#clients.watches())
    await Promise.all(gone.map((watch) => watch.close()))
    this.#reboots = this.#createRebootWatch()
    this.#reboots.start()
    await this.#netconsole.use(configuration)
  }

  async stop(): Promise<void> {
    const { disarms } = this.#nodeWatchdogs
    await Promise.all([this.#reboots?.stop(), this.#monitor?.close(), this.#netconsole.close(), disarms.stop()])
    await this.#guests.stop()
  }

  /**
   * Reports all cluster observations again after a leadership change, because the core state machine discarded the ones
   * that this instance made in its previous role.
   */
  roleChanged(): void {
    this.#guests.roleChanged()
    this.#nodeWatchdogs.syncWithLeadership()
    void this.#monitor?.reconfigure(this.#monitoredClusters())
  }

  lastReboot(cluster: string, node: string): Reboot | undefined {
    return this.#journalFindings.of(cluster).reboots?.[node]
  }

  reboots(node: string, boot?: number): Promise<RebootsAnswer> {
    const sentence = 'Monitoring of the nodes has not started yet.'
    return this.#reboots?.reboots(node, boot) ?? Promise.resolve({ ok: false, code: 'unavailable', sentence })
  }

  checkData(): CheckData | undefined {
    return this.#monitor
  }

  nodeWatchdogs(): NodeWatchdogs | undefined {
    return this.#clusters.length === 0 ? undefined : this.#nodeWatchdogs.disarms
  }

  guestOrders(): GuestOrders | undefined {
    return this.#clusters.length === 0 ? undefined : this.#guests.orders
  }

  guestWatchdogs(): GuestWatchdogs | undefined {
    return this.#clusters.length === 0 ? undefined : this.#guests.commands
  }

  /** Runs the audit on fresh data. */
  async audit(): Promise<readonly AuditFinding[]> {
    const { disarms } = this.#nodeWatchdogs
    return audit(
      await collectAuditInput({
        configuration: this.#configuration,
        clock: this.#parts.clock,
        watches: this.#clients.watches(),
        shells: this.#clients.shells(),
        matching: this.#hostMatcher,
        disarmed: disarms.rows(),
        readings: (cluster) => this.#monitor?.inputsOf(cluster)?.readings,
        guestTracks: (cluster) => this.#guests.monitorOf(cluster)?.tracks.all,
        alerting: this.#parts.alerting(),
      }),
    )
  }

  readonly #backupServers = new BackupServerClients()
  readonly #ownOutages = ownOutageLookup((wallMs) => this.#parts.eventsSince(wallMs))

  #newMonitor(): ClusterMonitor {
    const { clock, feed, state } = this.#parts
    return new ClusterMonitor(
      {
        clock,
        feed,
        feeds: () => feedsOf(state()),
        alerts: () => state().alerts,
        settings: () => this.#checkSettings,
        readingStoreOf: (cluster) => readingStoreOf(this.#parts.store, cluster),
        hostsOf: (cluster) => this.#hostMatcher.hostsOf(cluster),
        outsiders: () => this.#hostMatcher.outsiders(),
        ownAddresses,
        hostsInHands: () => hostsOutOfService(state()),
        powerFailure: (cluster) => powerPlanActiveMessage(state(), cluster),
        actions: this.#clients.actions,
        holdsGuests: (cluster, node) =>
          holdsOn(state(), 'missed-start', { node, host: this.hostOf(cluster, node) }, clock.now()).length > 0,
        clues: (cluster) => ({
          ...this.#journalFindings.of(cluster),
          ownsNoout: settingOwnersOf(state(), cluster, 'noout').some(({ undoes }) => undoes),
          serversThatMayBeOff: this.#backupServers.thatMayBeOff(),
          ignoresJournals: this.#clusters.some(
            ({ settings, features }) => settings.cluster === cluster && !features.includes('journals'),
          ),
          journalErrors: this.#reboots?.journalErrors(cluster),
          ownOutageAt: (node, wallMs) => this.#ownOutages(this.hostOf(cluster, node) ?? node, wallMs),
        }),
        cleanStops: (cluster) => this.#journalFindings.cleanStops(cluster),
      },
      this.#monitoredClusters(),
    )
  }

  #monitoredClusters() {
    return this.#clusters.flatMap(({ settings, features }) => {
      const watch = this.#clients.watchOf(settings.cluster)
      if (watch === undefined) return []
      const leads = this.#parts.gate?.refusal() === undefined
      return [{ watch, pollMs: settings.pollMs, startMissed: leads && features.includes('start-missed') }]
    })
  }

  #createRebootWatch(): RebootWatch {
    const { clock, tails, log } = this.#parts
    return new RebootWatch({
      clock,
      tails,
      log,
      clusters: this.#clusters.flatMap(({ settings, features }) => {
        const watch = this.#clients.watchOf(settings.cluster)
        if (watch === undefined) return []
        const hostOf = (node: string) => this.hostOf(settings.cluster, node)
        return [{ watch, journals: features.includes('journals'), hostOf }]
      }),
      reporting: this.#rebootCallbacks(),
      newLines: (key, lines) => {
        this.#reportNodePackageEvents(key, lines)
        this.#monitor?.followJournal(key.cluster, key.node, lines)
        this.#guests.monitorOf(key.cluster)?.processJournalLines(key.node, lines)
      },
      recentLines: ({ cluster, node }, lines) => this.#monitor?.followJournal(cluster, node, lines),
      history: (window) => this.#eventsInWindow(window),
    })
  }

  #reportNodePackageEvents({ cluster, node }: NodeKey, lines: readonly string[]): void {
    for (const report of nodeReports(node, lines)) {
      this.#parts.feed({ kind: 'noted', ...report, host: this.hostOf(cluster, node) ?? node })
    }
  }

  #rebootCallbacks(): RebootReporting {
    return {
      rebooted: ({ cluster, node, host, verdict, severity, atMs }) => {
        this.#journalFindings.rebooted({ cluster, node }, verdict, atMs)
        const sentence = `${verdict.sentence} (${verdict.confidence})`
        this.#parts.feed({
          kind: 'noted',
          code: 'node-rebooted',
          sentence,
          severity,
          host,
        })
      },
      remembered: ({ cluster, node, verdict, atMs }) =>
        this.#journalFindings.rebooted({ cluster, node }, verdict, atMs),
      fence: ({ cluster, node }, _host, holds, sentence) =>
        this.#journalFindings.fence({ cluster, node }, holds, sentence),
      cleanStop: ({ cluster, node }, _host, kind, at, isGuess) =>
        this.#journalFindings.stopped({ cluster, node }, isGuess === true ? { kind, at, isGuess } : { kind, at }),
      stopOver: ({ cluster, node }) => this.#journalFindings.stopOver({ cluster, node }),
    }
  }

  /** Returns the name of the configured host that corresponds to a node. */
  hostOf(cluster: string, node: string): string | undefined {
    return this.#hostMatcher.hostOf(cluster, node, this.#clients.watchOf(cluster)?.views())
  }

  #eventsInWindow(window: RebootWindow): readonly Event[] {
    return this.#parts.eventsSince(window.fromMs).filter(({ at }) => at.wallMs <= window.untilMs)
  }
}

function hostsOutOfService(state: State): readonly string[] {
  return state.policy.hosts.filter((host) => isManagedElsewhere(state, host)).map(({ name }) => name)
}

type Fence = NonNullable<ExternalFacts['fences']>[string]
type Reboot = NonNullable<ExternalFacts['reboots']>[string]

/**
 * Collects the fencing events, reboots and clean shutdowns found in node journals, and provides them to the cluster
 * monitor.
 */
class NodeJournalFindings {
  readonly #clock: Clock
  readonly #fences = new Map<string, Record<string, Fence>>()
  readonly #reboots = new Map<string, Record<string, Reboot>>()
  readonly #cleanStopsByCluster = new Map<string, Record<string, CleanStop>>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  fence({ cluster, node }: NodeKey, holds: boolean, sentence: string): void {
    const { [node]: _over, ...others } = this.#fences.get(cluster) ?? {}
    this.#fences.set(cluster, holds ? { ...others, [node]: { at: this.#clock.now(), sentence } } : others)
  }

  rebooted({ cluster, node }: NodeKey, verdict: RebootVerdict, atMs: number): void {
    const now = this.#clock.now()
    const agoMs = Math.max(0, now.wallMs - atMs)
    const at: At = { wallMs: atMs, bootId: now.bootId, monoMs: now.monoMs - agoMs }
    this.#reboots.set(cluster, { ...this.#reboots.get(cluster), [node]: { at, verdict } })
    // The node has booted, so any shutdown that it announced is over.
    this.stopOver({ cluster, node })
  }

  stopOver({ cluster, node }: NodeKey): void {
    const { [node]: _over, ...others } = this.#cleanStopsByCluster.get(cluster) ?? {}
    this.#cleanStopsByCluster.set(cluster, others)
  }

  stopped({ cluster, node }: NodeKey, stop: CleanStop): void {
    this.#cleanStopsByCluster.set(cluster, { ...this.#cleanStopsByCluster.get(cluster), [node]: stop })
  }

  of(cluster: string): Omit<ExternalFacts, 'nodesExpectedDown' | 'powerFailure'> {
    return { fences: this.#fences.get(cluster) ?? {}, reboots: this.#reboots.get(cluster) ?? {} }
  }

  cleanStops(cluster: string): Readonly<Record<string, CleanStop>> {
    return this.#cleanStopsByCluster.get(cluster) ?? {}
  }
}
