import type { Configuration } from '../../config/configuration.ts'
import { findGateTimeoutMs } from '../../config/nodes.ts'
import { toCheckSettings } from '../../config/thresholds.ts'
import { listSettingOwners } from '../../core/actions/shared-settings.ts'
import { listOptionalFeatures } from '../../core/audit/access/features.ts'
import { audit } from '../../core/audit/audit.ts'
import type { CheckSettings } from '../../core/checks/frame/thresholds.ts'
import type { CleanStop } from '../../core/cluster/clean-stops.ts'
import type { ExternalFacts } from '../../core/cluster/external-facts.ts'
import type { SubjectChange } from '../../core/cluster/identities.ts'
import { parseNodeReports } from '../../core/cluster/node-reports.ts'
import { findQdeviceProvider } from '../../core/dependencies/order.ts'
import { getDependencies, listServices } from '../../core/dependencies/queries.ts'
import { followIdentity } from '../../core/guests/applications/choices.ts'
import { findHang } from '../../core/guests/hang-report.ts'
import { inferSignWait } from '../../core/guests/life-signs.ts'
import { describeBlackout } from '../../core/power/blackout.ts'
import { getPresence, isNodeDead, type Presence } from '../../core/power/presence/presence.ts'
import { isShutdownUrgent } from '../../core/power/urgent-shutdown.ts'
import { findClockStep } from '../../core/queries/clock-step.ts'
import { findFreezeMs } from '../../core/queries/guest-reports.ts'
import { wasTimerTestRunning } from '../../core/queries/hardware-timer.ts'
import { findPowerPlanImpact, isHaLockLossExpected, isMerelyLeased } from '../../core/queries/plan-impact.ts'
import { extractSharedCut, type RebootWindow } from '../../core/reboots/event-evidence.ts'
import { showsCrash } from '../../core/reboots/live.ts'
import { classifyAbsence } from '../../core/reboots/severity.ts'
import type { RebootVerdict } from '../../core/reboots/types.ts'
import type { Risk } from '../../core/risk-catalog/risk.ts'
import { getClusterFeeds } from '../../core/state/initial.ts'
import { getPolicyIndex } from '../../core/state/policy-index.ts'
import { findOnlyNode } from '../../core/state/single-node.ts'
import type { Event } from '../../core/state/types.ts'
import type { Instant } from '../../core/time.ts'
import { guestDurationKey } from '../../core/ups/timing/measured-durations.ts'
import { ClusterMonitor } from '../../engine/cluster/cluster-monitor.ts'
import { NetworkRescueReader } from '../../engine/cluster/network-rescues.ts'
import type { RebootCallbacks } from '../../engine/reboots/deps.ts'
import { RebootWatch } from '../../engine/reboots/reboot-watch.ts'
import type { ApplicationChoices } from '../../ports/applications.ts'
import type { CheckDataProvider } from '../../ports/check-source.ts'
import type { Clock } from '../../ports/clock.ts'
import type { GuestOrders, GuestRemedies } from '../../ports/guest-orders.ts'
import type { GuestWatchdogs } from '../../ports/guest-watchdog.ts'
import type { NodeKey } from '../../ports/journal-tails.ts'
import type { NodeWatchdogs } from '../../ports/node-watchdog.ts'
import type { HostProber } from '../../ports/probe.ts'
import type { RebootListResult } from '../../ports/reboots.ts'
import { BackupServerClients } from './backup-servers.ts'
import type { ClusterClients } from './clients.ts'
import { type ConfiguredCluster, configuredClusters } from './configured-clusters.ts'
import type { ClusterServiceDeps } from './deps.ts'
import { collectAuditInput } from './gather-audit.ts'
import { GuestService } from './guest-service.ts'
import { HostNodeMatcher } from './host-matching.ts'
import { NetconsoleService } from './netconsole-service.ts'
import { NodeWatchdogService } from './node-watchdog-service.ts'
import { createReadingStore } from './reading-store.ts'
import { createWatchdogOutageLookup } from './watchdog-outages.ts'

/**
 * Polls and evaluates the configured Proxmox clusters, determines why nodes rebooted, and applies configuration
 * changes.
 */
export class ClusterService {
  readonly #deps: ClusterServiceDeps
  readonly #clients: ClusterClients
  /**
   * The monitor is created only after the cluster clients exist. Otherwise it would see no clusters and wrongly resolve
   * the alerts that were firing before the watchdog restarted.
   */
  #monitor: ClusterMonitor | undefined
  readonly #journalFindings: NodeJournalEvents
  readonly #hostMatcher: HostNodeMatcher
  readonly #guests: GuestService
  readonly #netconsole: NetconsoleService
  readonly #nodeWatchdogs: NodeWatchdogService
  readonly #networkRescues: NetworkRescueReader
  #configuration: Configuration
  #checkSettings: CheckSettings
  #clusters: readonly ConfiguredCluster[]
  #reboots: RebootWatch | undefined

  constructor(deps: ClusterServiceDeps) {
    const { clock, configuration, journalTails, log, clients } = deps
    this.#deps = deps
    this.#configuration = configuration
    this.#checkSettings = toCheckSettings(configuration.thresholds)
    this.#clusters = configuredClusters(configuration)
    this.#clients = deps.clients
    this.#journalFindings = new NodeJournalEvents(clock)
    this.#hostMatcher = new HostNodeMatcher(clock, () => this.#configuration)
    this.#guests = new GuestService({
      ...deps,
      configuration: () => this.#configuration,
      getCheckInputs: (cluster) => this.#monitor?.getCheckInputs(cluster),
      findHostName: (cluster, node) => this.findHostName(cluster, node),
    })
    this.#netconsole = new NetconsoleService({ clock, journalTails, log })
    const { watches, shells, actions } = clients
    this.#nodeWatchdogs = new NodeWatchdogService({ ...deps, watches, shells, actions })
    this.#networkRescues = new NetworkRescueReader({ ...deps, shells, isLeader: () => this.#isLeader() })
  }

  async start(): Promise<void> {
    this.#clients.configure(this.#clusters)
    this.#monitor = this.#createMonitor()
    this.#monitor.start()
    await this.#monitor.setBackupServers(await this.#backupServers.configure(this.#configuration), this.#isExpectedAway)
    await this.#guests.configure(this.#clients.watches())
    this.#reboots = this.#createRebootWatch()
    this.#reboots.start()
    this.#nodeWatchdogs.syncWithLeadership()
    this.#networkRescues.start()
    await this.#netconsole.configure(this.#configuration)
  }

  async reconfigure(configuration: Configuration): Promise<void> {
    this.#configuration = configuration
    this.#checkSettings = toCheckSettings(configuration.thresholds)
    this.#clusters = configuredClusters(configuration)
    const obsoleteWatches = this.#clients.configure(this.#clusters)
    await this.#reboots?.stop()
    await this.#monitor?.reconfigure(this.#monitoredClusters())
    await this.#monitor?.setBackupServers(await this.#backupServers.configure(configuration), this.#isExpectedAway)
    await this.#guests.configure(this.#clients.watches())
    await Promise.all(obsoleteWatches.map((watch) => watch.close()))
    this.#reboots = this.#createRebootWatch()
    this.#reboots.start()
    await this.#netconsole.configure(configuration)
  }

  async stop(): Promise<void> {
    const { disarmService } = this.#nodeWatchdogs
    await Promise.all([this.#reboots?.stop(), this.#monitor?.close(), this.#netconsole.close(), disarmService.stop()])
    await this.#guests.stop()
    await this.#networkRescues.close()
  }

  /**
   * Sends all cluster observations to the core state machine again. This is needed after a leadership change, because
   * the state machine discards observations from the instance's previous role.
   */
  handleRoleChange(): void {
    this.#guests.handleRoleChange()
    this.#nodeWatchdogs.syncWithLeadership()
    void this.#monitor?.reconfigure(this.#monitoredClusters())
  }

  /** Lets the checks see what the core has just decided. */
  handleChange(): void {
    this.#monitor?.handleChange()
  }

  lastReboot(cluster: string, node: string): Reboot | undefined {
    return this.#journalFindings.getFacts(cluster).reboots?.[node]
  }

  reboots(node: string, boot?: number): Promise<RebootListResult> {
    const sentence = 'Node monitoring has not started yet.'
    return this.#reboots?.reboots(node, boot) ?? Promise.resolve({ ok: false, code: 'unavailable', sentence })
  }

  checkDataProvider(): CheckDataProvider | undefined {
    return this.#monitor
  }

  nodeWatchdogs(): NodeWatchdogs | undefined {
    return this.#clusters.length === 0 ? undefined : this.#nodeWatchdogs.disarmService
  }

  witnessProber(): HostProber | undefined {
    return this.#guests.witnesses
  }

  guestRemedies(): GuestRemedies | undefined {
    return this.#guests.remedies
  }

  guestOrderService(): GuestOrders | undefined {
    return this.#clusters.length === 0 ? undefined : this.#guests.orders
  }

  applicationChoices(): ApplicationChoices | undefined {
    return this.#clusters.length === 0 ? undefined : this.#guests.applicationChoices
  }

  guestWatchdogs(): GuestWatchdogs | undefined {
    return this.#clusters.length === 0 ? undefined : this.#guests.commands
  }

  /** Runs the audit on fresh data. */
  async audit(): Promise<readonly Risk[]> {
    const { disarmService } = this.#nodeWatchdogs
    return audit(
      await collectAuditInput({
        configuration: this.#configuration,
        clock: this.#deps.clock,
        watches: this.#clients.watches(),
        shells: this.#clients.shells(),
        hostMatcher: this.#hostMatcher,
        disarmed: disarmService.rows(),
        state: this.#deps.state(),
        readings: (cluster) => this.#monitor?.getCheckInputs(cluster)?.readings,
        guestMonitorStates: (cluster) => this.#guests.getMonitor(cluster)?.guestStates.all,
        alerting: this.#deps.alerting(),
      }),
    )
  }

  readonly #backupServers = new BackupServerClients()
  readonly #findWatchdogOutage = createWatchdogOutageLookup((wallMs) => this.#deps.listEventsSince(wallMs))

  readonly #isExpectedAway = (address: string): boolean => {
    const state = this.#deps.state()
    const { hostAddresses } = getDependencies(state)
    return state.policy.hosts.some(
      (host) =>
        [host.address.toLowerCase(), hostAddresses[host.name]].flat().includes(address) &&
        getPresence(state, host, this.#deps.clock.now()).excuse !== undefined,
    )
  }

  #createMonitor(): ClusterMonitor {
    const { clock, dispatch, state } = this.#deps
    const listHosts = (now: Instant, matches: (presence: Presence) => boolean) =>
      state().policy.hosts.flatMap((host) => (matches(getPresence(state(), host, now)) ? host.name : []))
    return new ClusterMonitor(
      {
        clock,
        dispatch,
        feeds: () => getClusterFeeds(state()),
        alerts: () => state().alerts,
        settings: () => this.#checkSettings,
        createReadingStore: (cluster) => createReadingStore(this.#deps.store, cluster),
        listIgnoredSubjects: () => this.#deps.ignoreRules?.listSubjects() ?? [],
        applySubjectChanges: (changes) => this.#applySubjectChanges(changes),
        listClusterHosts: (cluster) => this.#hostMatcher.listClusterHosts(cluster),
        externalHosts: () => this.#hostMatcher.externalHosts(),
        trackDependencies: (clusters) => this.#deps.dependencies.update(this.#configuration, clusters),
        listOwnNodes: (cluster) =>
          listServices(getDependencies(state()), 'watchdog').flatMap(({ providers }) =>
            providers.flatMap(({ guest, node, ...place }) => (guest && place.cluster === cluster && node) || []),
          ),
        listHostsOutOfService: (now) =>
          listHosts(now, ({ excuse }) => excuse !== undefined).filter((host) => !isMerelyLeased(state(), host)),
        listHostsLeftOff: (now) => listHosts(now, ({ excuse }) => excuse === 'left-off'),
        findGateTimeoutMs: (cluster, node) => {
          const { nodes } = this.#configuration
          return nodes && findGateTimeoutMs(nodes, this.findHostName(cluster, node) ?? node)
        },
        powerFailure: (cluster) => findPowerPlanImpact(state(), cluster),
        state,
        toHoldTarget: this.#guests.toHoldTarget,
        evidence: (cluster) => ({
          ...this.#journalFindings.getFacts(cluster),
          onlyNode: findOnlyNode(state()),
          ownsNoout: listSettingOwners(state(), cluster, 'noout').some(({ mustRevertSetting }) => mustRevertSetting),
          applications: this.#guests.getMonitor(cluster)?.applications,
          backupServers: this.#monitor?.listBackupServerFacts(),
          qdeviceNode: findQdeviceProvider(getDependencies(state()), cluster)?.node,
          listStorageHosts: (storage) =>
            listServices(getDependencies(state()), 'storage')
              .filter((service) => service.cluster === cluster && service.name === storage)
              .flatMap(({ providers }) => providers.flatMap(({ host }) => host ?? [])),
          isNodeDead: (node, model) => isNodeDead(state(), model, node),
          findHang: (id) => findHang(state().alerts, `${cluster}/${id}`),
          findFreezeMs: (id) => findFreezeMs(state(), `${cluster}/${id}`),
          findResetRequest: (id) => state().guestRecords[`${cluster}/${id}`]?.stopRequest,
          findOutages: (id) => state().guestRecords[`${cluster}/${id}`]?.outages,
          findSignsS: (id) => state().guestRecords[`${cluster}/${id}`]?.signs?.atS,
          countBoots: (id) => this.#guests.getMonitor(cluster)?.outages.countBoots(id) ?? 0,
          findRebootsMs: (id) => state().guestRecords[`${cluster}/${id}`]?.rebootsMs,
          measureUptimeMs: (guest) => this.#guests.getMonitor(cluster)?.applications.get(guest).uptimeMs,
          isMuted: (id) => this.#deps.isGuestMuted(cluster, id),
          wasReportedHung: (id, since) => this.#guests.getMonitor(cluster)?.wasReportedHung(id, since) === true,
          isHangSuspected: (id) => this.#guests.getMonitor(cluster)?.isHangSuspected(id) === true,
          findSignWait: (id, run, model) => {
            // The first evaluation begins before the guests have a monitor.
            const monitor = this.#guests.getMonitor(cluster)
            return monitor?.isLeader ? monitor.findSignWait(id, run) : inferSignWait(state(), model, id, run)
          },
          mayBeOff: (node) =>
            getPolicyIndex(state().policy).host(this.findHostName(cluster, node) ?? '')?.mayBeOff === true,
          isBooting: (node) => state().liveHosts[this.findHostName(cluster, node) ?? '']?.bootingSince !== undefined,
          clockStep: findClockStep(state(), this.#deps.clock.now()),
          ignoresJournals: this.#clusters.some(
            ({ settings, features }) => settings.cluster === cluster && !features.includes('journals'),
          ),
          optionalFeatures: listOptionalFeatures(
            this.#clusters.find(({ settings }) => settings.cluster === cluster)?.features ?? [],
          ),
          removedDisks: this.#configuration.proxmox.find((entry) => entry.cluster === cluster)?.removedDisks,
          journalErrors: this.#reboots?.journalErrors(cluster),
          isJournalBehind: (node) => this.#reboots?.isJournalBehind({ cluster, node }) === true,
          explainWatchdogOutage: (node, wallMs) =>
            this.#findWatchdogOutage(this.findHostName(cluster, node) ?? node, wallMs),
        }),
        cleanStops: (cluster) => this.#journalFindings.cleanStops(cluster),
      },
      this.#monitoredClusters(),
    )
  }

  #applySubjectChanges(changes: readonly SubjectChange[]): boolean {
    const applicationChanges = this.#isLeader()
      ? changes.flatMap((change) => followIdentity(this.#deps.state(), change))
      : []
    if (applicationChanges.length > 0 && !this.#deps.write(applicationChanges)) return false
    if (this.#deps.ignoreRules?.apply(changes) === false) return false
    for (const { cluster = '', guest, node, disk } of changes.map(({ from }) => from)) {
      if (node !== undefined && disk === undefined) this.#journalFindings.forget({ cluster, node })
      if (guest === undefined || !this.#isLeader()) continue
      this.#guests.getMonitor(cluster)?.guestStates.remove(guest)
      this.#guests.getMonitor(cluster)?.applications.forget(guest)
      const removals = [
        { collection: 'learnedTimes', key: guestDurationKey(cluster, guest), value: undefined } as const,
        { collection: 'guestRepairs', key: `${cluster}/${guest}`, value: undefined } as const,
      ].filter(({ collection, key }) => this.#deps.state()[collection][key] !== undefined)
      if (removals.length > 0) this.#deps.dispatch({ kind: 'service-changes', changes: removals })
    }
    return true
  }

  #isLeader(): boolean {
    return this.#deps.gate?.getRefusalReason() === undefined
  }

  #monitoredClusters() {
    return this.#clusters.flatMap(({ settings }) => {
      const watch = this.#clients.getWatch(settings.cluster)
      if (watch === undefined) return []
      return [{ watch, pollMs: settings.pollMs, isLeader: this.#isLeader() }]
    })
  }

  #createRebootWatch(): RebootWatch {
    const { clock, journalTails, log } = this.#deps
    return new RebootWatch({
      clock,
      journalTails,
      log,
      clusters: this.#clusters.flatMap(({ settings, features }) => {
        const watch = this.#clients.getWatch(settings.cluster)
        if (watch === undefined) return []
        const findHostName = (node: string) => this.findHostName(settings.cluster, node)
        const listMembers = () => this.#monitor?.listMembers(settings.cluster)
        return [{ watch, canReadJournals: features.includes('journals'), findHostName, listMembers }]
      }),
      rebootCallbacks: this.#rebootCallbacks(),
      onNewLines: (key, lines) => {
        this.#reportNodePackageEvents(key, lines)
        if (showsCrash(lines)) this.#journalFindings.recordCrash(key)
        this.#monitor?.processJournalLines(key.cluster, key.node, lines)
        this.#guests.getMonitor(key.cluster)?.processJournalLines(key.node, lines)
      },
      onInitialLines: ({ cluster, node }, lines) => this.#monitor?.processJournalLines(cluster, node, lines, true),
      isShutdownUrgent: (host) => isShutdownUrgent(this.#deps.state(), host, clock.now()),
      listEvents: (window) => this.#eventsInWindow(window),
      getExternalEvidence: (host, window, peerBootsMs) => {
        const state = this.#deps.state()
        return {
          ...extractSharedCut(state.hosts[host], window),
          blackout: describeBlackout(state, host, { ...window, peerBootsMs }, clock.now()),
          timer: wasTimerTestRunning(state, host, window.untilMs) ? 'test' : state.hosts[host]?.timer && 'in-use',
        }
      },
    })
  }

  #reportNodePackageEvents({ cluster, node }: NodeKey, lines: readonly string[]): void {
    for (const report of parseNodeReports(node, lines)) {
      this.#deps.dispatch({ kind: 'noted', ...report, host: this.findHostName(cluster, node) ?? node })
    }
  }

  #rebootCallbacks(): RebootCallbacks {
    return {
      onReboot: ({ cluster, node, host, verdict, severity, atMs, lastLifeMs }) => {
        this.#journalFindings.recordReboot({ cluster, node }, verdict, atMs, lastLifeMs, this.#deps.clock.now())
        const sentence = `${verdict.sentence} (${verdict.confidence})`
        const cause = classifyAbsence(verdict)
        const absence = lastLifeMs === undefined ? undefined : { fromMs: lastLifeMs, untilMs: atMs, cause }
        this.#deps.dispatch({
          kind: 'noted',
          code: 'node-rebooted',
          sentence,
          severity,
          host,
          facts: { absence },
        })
      },
      onLastRebootLoaded: ({ cluster, node, verdict, atMs, lastLifeMs }) =>
        this.#journalFindings.recordReboot({ cluster, node }, verdict, atMs, lastLifeMs),
      onFenceWarning: ({ cluster, node }, _host, isFenced, sentence) =>
        this.#journalFindings.setFenceWarning({ cluster, node }, isFenced, sentence),
      isLockLossExpected: (host) => isHaLockLossExpected(this.#deps.state(), host),
      onCleanShutdown: ({ cluster, node }, _host, kind, at, source) =>
        this.#journalFindings.recordCleanStop({ cluster, node }, { kind, at, ...source }),
      onShutdownEnded: ({ cluster, node }) => this.#journalFindings.onShutdownEnded({ cluster, node }),
    }
  }

  /** Returns the name of the configured host that corresponds to a node. */
  findHostName(cluster: string, node: string): string | undefined {
    return this.#hostMatcher.findHostName(cluster, node, this.#clients.getWatch(cluster)?.views())
  }

  #eventsInWindow(window: RebootWindow): readonly Event[] {
    return this.#deps.listEventsSince(window.fromMs).filter(({ at }) => at.wallMs <= window.untilMs)
  }
}

type ImminentFencing = NonNullable<ExternalFacts['imminentFences']>[string]
type Reboot = NonNullable<ExternalFacts['reboots']>[string]

/**
 * Collects the fencing events, reboots and clean shutdowns found in node journals, and provides them to the cluster
 * monitor.
 */
class NodeJournalEvents {
  readonly #clock: Clock
  readonly #fences = new Map<string, Record<string, ImminentFencing>>()
  readonly #reboots = new Map<string, Record<string, Reboot>>()
  readonly #crashes = new Map<string, Record<string, Instant>>()
  readonly #cleanStopsByCluster = new Map<string, Record<string, CleanStop>>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  setFenceWarning({ cluster, node }: NodeKey, isFenced: boolean, sentence: string): void {
    const { [node]: _removed, ...others } = this.#fences.get(cluster) ?? {}
    this.#fences.set(cluster, isFenced ? { ...others, [node]: { at: this.#clock.now(), sentence } } : others)
  }

  recordReboot(
    { cluster, node }: NodeKey,
    verdict: RebootVerdict,
    atMs: number,
    lastLifeMs?: number,
    noticedAt?: Instant,
  ): void {
    const now = this.#clock.now()
    const agoMs = Math.max(0, now.wallMs - atMs)
    const at: Instant = { wallMs: atMs, bootId: now.bootId, monoMs: now.monoMs - agoMs }
    const awayMs = lastLifeMs === undefined ? undefined : atMs - lastLifeMs
    this.#reboots.set(cluster, { ...this.#reboots.get(cluster), [node]: { at, verdict, awayMs, noticedAt } })
    // A reload loads the last reboot again, which must not end a stop that the node has announced since.
    if (noticedAt === undefined && this.cleanStops(cluster)[node]?.isFromJournal) return
    // The node has booted again, so stop treating it as shutting down.
    this.onShutdownEnded({ cluster, node })
  }

  onShutdownEnded({ cluster, node }: NodeKey): void {
    const { [node]: _removed, ...others } = this.#cleanStopsByCluster.get(cluster) ?? {}
    this.#cleanStopsByCluster.set(cluster, others)
  }

  forget({ cluster, node }: NodeKey): void {
    for (const byCluster of [this.#fences, this.#reboots, this.#crashes, this.#cleanStopsByCluster])
      delete byCluster.get(cluster)?.[node]
  }

  recordCrash({ cluster, node }: NodeKey): void {
    this.#crashes.set(cluster, { ...this.#crashes.get(cluster), [node]: this.#clock.now() })
  }

  recordCleanStop({ cluster, node }: NodeKey, stop: CleanStop): void {
    this.#cleanStopsByCluster.set(cluster, { ...this.#cleanStopsByCluster.get(cluster), [node]: stop })
  }

  getFacts(cluster: string): Omit<ExternalFacts, 'nodesExpectedDown' | 'powerFailure'> {
    return {
      imminentFences: this.#fences.get(cluster) ?? {},
      reboots: this.#reboots.get(cluster) ?? {},
      crashes: this.#crashes.get(cluster),
    }
  }

  cleanStops(cluster: string): Readonly<Record<string, CleanStop>> {
    return this.#cleanStopsByCluster.get(cluster) ?? {}
  }
}
