import { createTimeFormatter } from '../api/text/format.ts'
import type { Configuration } from '../config/configuration.ts'
import { listAlertingTargets } from '../config/risks/alerting.ts'
import { findMachineRisks, findSettingRisks } from '../config/risks/risks.ts'
import { assessGuest, isExpectedToRun } from '../core/assessment/assess.ts'
import type { EventCode } from '../core/codes.ts'
import type { ImageCheck } from '../core/images/types.ts'
import { toExportedSnapshot } from '../core/plan/snapshot.ts'
import { explainHost } from '../core/recovery/explain.ts'
import type { Result } from '../core/result.ts'
import { fitToMachine, type Risk } from '../core/risk-catalog/risk.ts'
import { markAccepted } from '../core/risks/acceptance.ts'
import { WEDGED_OFFER_MS } from '../core/risks/hosts.ts'
import { listRisks } from '../core/risks/list.ts'
import { initialState } from '../core/state/initial.ts'
import { memoizeByIdentity } from '../core/state/memoize.ts'
import type { Event, OperatorRequest, State } from '../core/state/types.ts'
import type { Instant } from '../core/time.ts'
import type { AlertPath } from '../engine/alerting/alert-path.ts'
import { PeriodicDeviceChecker } from '../engine/device-checks.ts'
import { DeviceQueues } from '../engine/device-queues.ts'
import { Engine } from '../engine/engine.ts'
import { HostArchive } from '../engine/host-archive.ts'
import { HostHistories } from '../engine/host-histories.ts'
import { combineProbers } from '../engine/probe-rounds.ts'
import { MAX_SKIPPED_ROUNDS, RoundScheduler } from '../engine/round-scheduler.ts'
import { currentClusters, findClusterByName, getCheckContext } from '../http/views/cluster-models.ts'
import type { ReportedHealth, WebhookAuth } from '../ports/alerting.ts'
import type { ApplicationChoices } from '../ports/applications.ts'
import type { Clock } from '../ports/clock.ts'
import type { ClusterWatch } from '../ports/cluster.ts'
import type {
  BackupOutcome,
  Daemon,
  DaemonHealth,
  DaemonInfo,
  EventQuery,
  HostExplanation,
  ProbeStats,
  ReloadResult,
  StoredEvent,
  SupportRequest,
  WhatIfRequest,
} from '../ports/daemon.ts'
import type { GuestOrders } from '../ports/guest-orders.ts'
import type { GuestWatchdogs } from '../ports/guest-watchdog.ts'
import type { NodeWatchdogs } from '../ports/node-watchdog.ts'
import type { PairControl } from '../ports/pair.ts'
import type { Patching, PatchRuns } from '../ports/patching.ts'
import type { PowerDevice } from '../ports/power-device.ts'
import type { HostProber } from '../ports/probe.ts'
import type { RebootListResult } from '../ports/reboots.ts'
import type { OrderResponse, UpdatesControl } from '../ports/updates.ts'
import type { UpsControl } from '../ports/ups.ts'
import type { BreadcrumbFolder } from '../store/breadcrumbs.ts'
import { DiskFullFallbackJournal } from '../store/order-reserve.ts'
import type { Store } from '../store/store.ts'
import { recordTestRing } from '../store/test-rings.ts'
import { type AlertSenders, AlertService, loadSenders } from './alerting/alert-service.ts'
import { findReplacement, IgnoreRuleKeeper } from './alerting/ignore-rules.ts'
import type { DaemonComponents } from './assemble.ts'
import { BreadcrumbRecovery } from './breadcrumb-recovery.ts'
import { inspectMachine } from './configuration/machine-facts.ts'
import { NameService } from './name-service.ts'
import { listCardResets } from './node-package/reach.ts'
import { OptionalServices } from './optional-services.ts'
import type { PairService } from './pair/pair-service.ts'
import type { ClusterClientsDeps } from './proxmox/clients.ts'
import type { GuestAccess } from './proxmox/deps.ts'
import { forgetOtherClusters } from './proxmox/forget-clusters.ts'
import { findGuestHost } from './proxmox/guest-hosts.ts'
import type { Recorder } from './support/recorder.ts'

export type DaemonDeps = {
  readonly info: DaemonInfo
  readonly clock: Clock
  readonly store: Store
  readonly breadcrumbs: BreadcrumbFolder
  readonly components: DaemonComponents
  readonly nodeAccess?: ClusterClientsDeps['nodeAccess']
  readonly guestAccess?: GuestAccess
  /** Receives the decisions and messages, for support files. */
  readonly recorder?: Recorder
  /** The class for multi-instance operation, which is imported only if `pair` is configured. */
  readonly PairService?: typeof PairService
  /** Reads the configuration again. Returns the new components, or the reason why the configuration was rejected. */
  readonly reloadComponents: (signal: AbortSignal) => Promise<ReloadedComponents>
  /** Called when the process must exit so that its supervisor restarts it. */
  readonly onFatal: (sentence: string) => void
  readonly log: (level: 'info' | 'warn' | 'error', sentence: string) => void
}

export type ReloadedComponents = Result<{ components: DaemonComponents; markConfigurationApplied: () => ReloadResult }>

type PreparedReload = Result<{
  components: DaemonComponents
  markConfigurationApplied: () => ReloadResult
  senders: AlertSenders
  activateServices: () => Promise<void>
}>

/** How long startup waits for pending power commands to be sent before it loads the alerting and optional services. */
const STARTUP_COMMAND_TIMEOUT_MS = 1_000
const PRUNE_INTERVAL_MS = 60_000
const MAX_EVENTS = 10_000
const MAX_WEDGED_EVENTS = 100
const MAX_FIRING_ALERTS = 10_000

/** The inspection reads files, so it runs only once for each configuration that is loaded. */
const inspectConfiguration = memoizeByIdentity((configuration: Configuration) =>
  findMachineRisks(configuration, inspectMachine()),
)

/**
 * The running watchdog daemon. It runs the engine, the probe rounds and the device checks, and implements the `Daemon`
 * interface that the API uses.
 */
export class RunningDaemon implements Daemon {
  readonly info: DaemonInfo
  readonly hostHistories = new HostHistories()
  readonly archive: HostArchive
  readonly #deps: DaemonDeps
  readonly #engine: Engine
  readonly #probeRounds: RoundScheduler
  readonly #deviceChecks: PeriodicDeviceChecker
  readonly #breadcrumbRecovery: BreadcrumbRecovery
  readonly #services: OptionalServices
  readonly #names: NameService
  readonly #pairService: PairService | undefined
  #alertService: AlertService | undefined
  readonly #deviceQueues: DeviceQueues
  readonly #ignoreRules = new IgnoreRuleKeeper({
    alerts: () => this.alerting,
    isLeader: () => this.pair?.getRefusalReason() === undefined,
    dispatch: (input) => this.#engine.dispatch(input),
  })
  readonly #listeners = new Set<(event: Event) => void>()
  #probing: DaemonComponents['prober']
  /** The services that ask the guests of silent nodes are loaded after the first rounds. */
  readonly #witnesses: HostProber = {
    runRound: async (...round) => this.#services.proxmox.witnessProber()?.runRound(...round) ?? [],
  }
  #wakeOnLan: DaemonComponents['wakeOnLan']
  #configuration: Configuration
  #needsRestart: readonly string[] = []
  #auditedRisks: readonly Risk[] = []
  #predictedRisks: readonly Risk[] = []
  /**
   * The power devices that a reload created but has not activated yet. Each one replaces the old device of the same
   * name as soon as the old device is idle.
   */
  #pendingDevices: PowerDevice[] = []
  #pruneTimer: NodeJS.Timeout | undefined
  readonly #stopping = new AbortController()
  #currentReload: Promise<unknown> = Promise.resolve()
  #nextReload: Promise<ReloadResult> | undefined
  readonly #servicesLoaded = Promise.withResolvers<void>()
  #backgroundLoops: Promise<unknown> = Promise.resolve()
  #supportFileQueue: Promise<unknown> = Promise.resolve()

  constructor(deps: DaemonDeps) {
    const { clock, store, breadcrumbs, components } = deps
    this.info = deps.info
    this.archive = new HostArchive(store.hostDays)
    this.#deps = deps
    this.#probing = components.prober
    this.#wakeOnLan = components.wakeOnLan
    this.#configuration = components.configuration
    this.#names = new NameService({
      clock,
      stateDirectory: deps.info.stateDirectory,
      configuration: () => this.#configuration,
      state: () => this.#engine.state,
      dispatch: (input) => this.#engine.dispatch(input),
      describeApplications: ({ cluster = '', guest }) => {
        const model = findClusterByName(this, cluster)?.model
        const found = model?.guests.find(({ id }) => id === guest?.id)
        if (model === undefined || found === undefined) return undefined
        const context = getCheckContext(model)
        const assessment = assessGuest(found, context)
        // Nothing else reports a guest that has stopped by itself, and is not expected to run.
        const isUnreported = assessment.cause === 'unexplained' && !isExpectedToRun(found, assessment)
        return isUnreported ? undefined : context.evidence.applications?.describe(found)
      },
    })
    this.#deviceQueues = new DeviceQueues(components.devices, clock)
    this.#pairService = this.#createPair()
    const journal = new DiskFullFallbackJournal(store, deps.info.stateDirectory)
    this.#engine = new Engine({
      leadership: this.#pairService?.coordinator,
      clock,
      journal,
      breadcrumbs,
      prober: combineProbers(components.prober, this.#witnesses),
      queues: this.#deviceQueues,
      wakeOnLan: (target) => this.#wakeOnLan?.(target),
      actions: { run: (action) => this.loaded.then(() => this.#services.run(action)) },
      updates: () => this.#services.updates,
      flushAlerts: (limitMs) => this.#alertService?.path.flush(limitMs),
      state: initialState(journal.load(), components.policy, clock.now()),
      findGuestHost: (guest) => findGuestHost(this, guest),
      onEvent: (event) => this.#publish(event),
      onDecided: (state, input, now, events) => {
        deps.recorder?.recordDecision(state, input, now, events)
        if (events.length > 0 || input.kind === 'service-changes') this.#handleChange()
      },
      onInboxItems: (incoming, committed) => {
        if (this.#alertService !== undefined) this.#alertService.handleCoreAlerts(incoming, committed)
        else void this.loaded.then(() => this.#alerts.handleCoreAlerts(incoming, committed))
      },
    })
    this.#services = new OptionalServices(
      {
        clock,
        journalTails: store.journalTails,
        nodeAccess: deps.nodeAccess,
        guestAccess: deps.guestAccess,
        gate: this.pair,
        watchMarks: this.archive,
        store: store.alerts,
        alerting: () => this.#alerts.path.status(),
        isGuestMuted: (cluster, guestId) => this.#alerts.path.isGuestMuted(cluster, guestId),
        readCancelButtons: (incidentId) => this.#alerts.path.readCancelButtons(incidentId),
        flushAlerts: () => this.#alerts.path.flush(),
        ignoreRules: this.#ignoreRules,
        dispatch: (input) => this.#engine.dispatch(input),
        write: (changes) => this.#engine.write(changes),
        state: () => this.#engine.state,
        order: (order) => this.#engine.submitUpdateOrder(order),
        firingIncidents: () => this.#alerts.path.list({ status: 'firing', limit: MAX_FIRING_ALERTS }),
        buildReport: () => this.weeklyReport(),
        sendReport: (channel, content) => this.#alerts.path.sendReport(channel, content),
        listEventsSince: (sinceWallMs) => this.events({ sinceWallMs, limit: MAX_EVENTS }),
        log: deps.log,
      },
      components.configuration,
    )
    this.#probeRounds = new RoundScheduler(
      this.#engine,
      clock,
      combineProbers(components.prober, this.#witnesses),
      (sentence, fatal) => this.#reportLateRound(sentence, fatal),
      () => {
        this.hostHistories.record(this.#engine.state, this.probeStats())
        this.archive.record(this.#engine.state, (host) => this.hostHistories.samples(host, 1)[0])
        this.#services.unprotectedHosts?.reviewIfDue()
        this.#services.macAddresses.readIfDue()
      },
    )
    this.#breadcrumbRecovery = new BreadcrumbRecovery({
      breadcrumbs,
      clock,
      state: () => this.#engine.state,
      dispatch: (input) => this.#engine.dispatch(input),
      reportEvent: (code, sentence) => this.reportEvent(code, sentence),
    })
    this.#deviceChecks = new PeriodicDeviceChecker(this.#engine, clock, this.#deviceQueues, (device) =>
      this.#breadcrumbRecovery.hasPendingOutlets(device),
    )
  }

  #createPair(): PairService | undefined {
    const { PairService, clock, store, breadcrumbs, components, info, log } = this.#deps
    const { configuration } = components
    if (PairService === undefined || configuration.pair === undefined) return undefined
    return new PairService(configuration.pair, {
      clock,
      store,
      breadcrumbs,
      configuration,
      log,
      version: info.version,
      queues: this.#deviceQueues,
      hostHistories: this.hostHistories,
      state: () => this.#engine.state,
      dispatch: (input) => this.#engine.dispatch(input),
      alerts: () => this.alerting,
      onRoleChange: () => this.#services.handleRoleChange(),
    })
  }

  get pair(): PairControl | undefined {
    return this.#pairService?.coordinator
  }

  start(storeLost: string | undefined): void {
    // If `pair` is configured, skip the local breadcrumb files, which record outlets that were left off. The shared
    // state in etcd must be checked first.
    const { breadcrumbs, unreadBreadcrumbs } =
      this.pair === undefined ? this.#breadcrumbRecovery.begin() : { breadcrumbs: [] }
    this.#engine.start(breadcrumbs, storeLost, unreadBreadcrumbs)
    // Starting the engine creates a power operation for each outlet that was left off. The `wake` input makes the
    // engine send the first command of each operation before anything else runs.
    this.#engine.dispatch({ kind: 'wake' })
    // Reloading and stopping both wait on this promise, so neither can run before the services have started.
    this.#currentReload = this.#startServices(storeLost)
    this.#backgroundLoops = this.#breadcrumbRecovery.run()
    this.#pruneTimer = setInterval(() => {
      this.#deps.store.prune()
      this.archive.saveIfDue()
    }, PRUNE_INTERVAL_MS)
  }

  /**
   * Starts the probe rounds and device checks. Call it after all modules are imported, because importing blocks the
   * event loop and would make the first probe round time out.
   */
  watch(): void {
    void this.#names.run(this.#stopping.signal)
    this.#backgroundLoops = Promise.all([this.#backgroundLoops, this.#probeRounds.run(), this.#deviceChecks.run()])
  }

  /**
   * A promise that resolves when all components are loaded. Outlets that were left off are turned on without waiting
   * for this promise.
   */
  get loaded(): Promise<void> {
    return this.#servicesLoaded.promise
  }

  /**
   * Imports and starts the alerting and optional services. A failed import is an internal error and ends the process.
   */
  async #startServices(storeLost: string | undefined): Promise<void> {
    const { clock, store, components, log } = this.#deps
    await this.#deviceQueues.waitForCommands(AbortSignal.timeout(STARTUP_COMMAND_TIMEOUT_MS))
    const senders = await loadSenders(components.configuration.alerting, clock.pace)
    this.#alertService = new AlertService({
      clock,
      store: store.alerts,
      configuration: components.configuration.alerting,
      dispatch: (input) => this.#engine.dispatch(input),
      state: () => this.#engine.state,
      health: () => ({ missedProbeRounds: this.#probeRounds.health().skippedRounds, storeOk: this.#engine.storeOk }),
      senders,
      recorder: this.#deps.recorder,
      lacksAddress: this.#names.lacksAddress,
      onTestRing: (channel) => recordTestRing(this.#deps.info.stateDirectory, channel, clock.now().wallMs),
      shouldRemind: (incident) => this.#pairService?.shouldRemind(incident) ?? true,
      isLeader: () => this.pair?.getRefusalReason() === undefined,
      remedies: () => this.#services.proxmox.guestRemedies(),
      site: () => ({
        state: this.state(),
        now: clock.now(),
        clusters: currentClusters(this).map(({ model }) => model),
        getCheckContext,
        formatTime: createTimeFormatter(clock.now().wallMs),
        lastReboot: (cluster, node) => this.#services.proxmox.lastReboot(cluster, node),
      }),
      pageUrl: components.configuration.http.url,
      log,
    })
    this.#alertService.start()
    this.#forgetUnconfigured()
    const useServices = await this.#services.prepare(components.configuration)
    // The services are usable as soon as `useServices` returns. Resolve `loaded` now, so that API requests do not have
    // to wait for the services to open their sockets.
    const started = useServices()
    this.#servicesLoaded.resolve()
    await started
    await this.#pairService?.start(storeLost)
  }

  get #alerts(): AlertService {
    if (this.#alertService === undefined) throw new TypeError('the alert service was used before `loaded` resolved')
    return this.#alertService
  }

  /**
   * Stops the daemon gracefully, after restoring power to the outlets that the watchdog turned off. Aborting `signal`
   * stops the daemon without waiting for those outlets.
   */
  async stop(signal: AbortSignal): Promise<void> {
    clearInterval(this.#pruneTimer)
    this.#stopping.abort()
    this.#probeRounds.close()
    this.#deviceChecks.close()
    this.#breadcrumbRecovery.close()
    await this.#engine.stop(signal)
    await this.#currentReload
    await this.#deviceQueues.close()
    await this.#services.stop()
    await this.#backgroundLoops
    await this.#probing.close()
    this.archive.save()
    // Alerting stops last, so that events from the shutdown itself can still be delivered.
    await this.#alerts.stop(signal)
    await this.#deps.recorder?.flush()
    this.#names.uninstall()
  }

  get alerting(): AlertPath {
    return this.#alerts.path
  }

  /** Returns the authentication checks for incoming alerts under the current configuration. */
  webhookAuth(): WebhookAuth {
    return this.#alerts.getWebhookAuth()
  }

  /** Returns the current HTTP settings, which control read and write access. */
  httpSettings(): Configuration['http'] {
    return this.#configuration.http
  }

  risks(): readonly Risk[] {
    const configuration = this.#configuration
    const risks = listRisks(this.#engine.state, {
      ...listAlertingTargets(configuration),
      hasProxmox: configuration.proxmox.length > 0,
      needsRestart: this.#needsRestart,
      undecidedRepairs: configuration.undecidedRepairs,
      clusters: currentClusters(this).map(({ model }) => model),
      getCheckContext,
      wedgedHosts: this.#listWedgedHosts(),
      cardResets: listCardResets(configuration),
      found: [...(this.#services.unprotectedHosts?.risks ?? []), ...findSettingRisks(configuration)],
    })
    return markAccepted(risks, this.alerting.silences())
  }

  knownRisks(): readonly Risk[] {
    return [...this.risks(), ...this.inspectedRisks()]
  }

  inspectedRisks(): readonly Risk[] {
    const risks = [...inspectConfiguration(this.#configuration), ...this.#auditedRisks, ...this.#predictedRisks]
    return markAccepted(risks, this.alerting.silences())
  }

  /** A power cycle is no cure to offer for a host whose guests were running. */
  #listWedgedHosts(): readonly string[] {
    const query = { code: 'host-wedged', sinceWallMs: this.now().wallMs - WEDGED_OFFER_MS, limit: MAX_WEDGED_EVENTS }
    const result = this.#deps.store.events(query)
    return result.ok ? result.events.flatMap(({ host, facts }) => (facts?.hasGuestReply ? [] : (host ?? []))) : []
  }

  images(): ImageCheck | undefined {
    return this.#services.images?.lastCheck
  }

  clusters(): readonly ClusterWatch[] {
    return this.#services.clusters()
  }

  checkDataProvider() {
    return this.#services.checkDataProvider()
  }

  async audit(): Promise<readonly Risk[]> {
    await this.loaded
    this.#auditedRisks = fitToMachine(await this.#services.audit(), this.state().policy)
    return markAccepted(this.#auditedRisks, this.alerting.silences())
  }

  async weeklyReport() {
    await this.loaded
    const { gatherReport } = await import('./report/gather.ts')
    return gatherReport(this, this.#configuration, this.#auditedRisks, (risks) => {
      this.#predictedRisks = risks
    })
  }

  async whatIf(request: WhatIfRequest) {
    await this.loaded
    return (await import('./what-if.ts')).predictFailures(this, this.#configuration, request)
  }

  guestWatchdogs(): GuestWatchdogs | undefined {
    return this.#services.proxmox.guestWatchdogs()
  }

  applicationChoices(): ApplicationChoices | undefined {
    return this.#services.proxmox.applicationChoices()
  }

  guestOrderService(): GuestOrders | undefined {
    return this.#services.proxmox.guestOrderService()
  }

  async patching(): Promise<Patching> {
    await this.loaded
    return this.#services.patching()
  }

  patchRuns(): PatchRuns {
    return this.#services.patchRuns()
  }

  nodeWatchdogs(): NodeWatchdogs | undefined {
    return this.#services.proxmox.nodeWatchdogs()
  }

  updates(): UpdatesControl | undefined {
    return this.#services.updates
  }

  upsControl(): UpsControl | undefined {
    return this.#services.ups.control
  }

  async reboots(node: string, boot?: number): Promise<RebootListResult> {
    await this.loaded
    return this.#services.proxmox.reboots(node, boot)
  }

  checkHealth(): ReportedHealth {
    return this.#alerts.checkHealth()
  }

  reportEvent(code: EventCode, sentence: string): void {
    this.#engine.dispatch({ kind: 'noted', code, sentence })
  }

  state(): State {
    return this.#engine.state
  }

  now(): Instant {
    return this.#engine.now()
  }

  explain(host: string): HostExplanation | undefined {
    return explainHost(this.#engine.state, host, this.now())
  }

  events(query: EventQuery): readonly StoredEvent[] {
    const outcome = this.#deps.store.events(query)
    return outcome.ok ? outcome.events.toReversed() : []
  }

  order(order: OperatorRequest): Promise<OrderResponse> {
    return this.#engine.order(order)
  }

  health(): DaemonHealth {
    const { rounds, lateRounds, loopLagMs, skippedRounds } = this.#probeRounds.health()
    const round = this.#engine.state.liveRound.now
    const reasons: string[] = []
    if (!this.#engine.storeOk) reasons.push('Cannot write to the state database.')
    if (skippedRounds > 0)
      reasons.push(
        skippedRounds === 1
          ? 'A scheduled host check was missed.'
          : `${skippedRounds} scheduled host checks in a row were missed.`,
      )
    const hasFinishedRound = round !== undefined && round.round > 0
    const { intervalMs } = this.#engine.state.policy
    const sinceMs = round === undefined ? 0 : this.now().monoMs - round.at.monoMs
    if (sinceMs > MAX_SKIPPED_ROUNDS * intervalMs)
      reasons.push('No host check has finished in the last three probe intervals.')
    const live = reasons.length === 0
    if (!hasFinishedRound) reasons.push('The first host check has not finished yet.')
    return {
      live,
      ready: live && hasFinishedRound,
      reasons,
      loopLagMs,
      ...(hasFinishedRound ? { lastRoundAt: round.at } : {}),
      rounds,
      lateRounds,
    }
  }

  /** Reports whether probe rounds are still running. If they are not, the process must be restarted. */
  isProbingOnSchedule(): boolean {
    return this.#probeRounds.health().skippedRounds < MAX_SKIPPED_ROUNDS
  }

  probeStats(): readonly ProbeStats[] {
    return this.#probing.stats()
  }

  /** Reloads the configuration. Calls made while a reload is running are coalesced into a single follow-up reload. */
  reload(): Promise<ReloadResult> {
    this.#nextReload ??= this.#currentReload.then(() => {
      this.#nextReload = undefined
      return this.#reload()
    })
    this.#currentReload = this.#nextReload.catch(() => undefined)
    return this.#nextReload
  }

  async #reload(): Promise<ReloadResult> {
    const next = await this.#prepareReload()
    if (this.#stopping.signal.aborted)
      return { ok: false, sentence: 'The configuration was not reloaded because the watchdog is stopping.' }
    if (!next.ok) {
      const sentence = `The new configuration was rejected, and the old one remains active: ${next.sentence}`
      this.reportEvent('configuration-refused', sentence)
      return { ok: false, sentence }
    }
    const { policy, prober, devices, configuration } = next.components
    const previousProber = this.#probing
    this.#probing = prober
    this.#wakeOnLan = next.components.wakeOnLan
    this.#configuration = configuration
    this.#names.refreshNow()
    this.#probeRounds.setProber(combineProbers(prober, this.#witnesses))
    this.#pairService?.reconfigure(configuration)
    this.#engine.reconfigure(policy, combineProbers(prober, this.#witnesses))
    this.#alerts.reconfigure(configuration.alerting, next.senders, configuration.http.url)
    await next.activateServices()
    this.#forgetUnconfigured()
    this.#pendingDevices = [...devices]
    await this.#replaceIdleDevices()
    await previousProber.close()
    const result = next.markConfigurationApplied()
    this.#needsRestart = result.needsRestart ?? []
    return result
  }

  /** Reads the configuration and imports all modules before anything is changed, so that a reload is atomic. */
  async #prepareReload(): Promise<PreparedReload> {
    try {
      const next = await this.#deps.reloadComponents(this.#stopping.signal)
      if (!next.ok) return next
      const { configuration } = next.components
      const senders = await loadSenders(configuration.alerting, this.#deps.clock.pace)
      return { ...next, senders, activateServices: await this.#services.prepare(configuration) }
    } catch (error) {
      return { ok: false, sentence: `internal error (${getErrorMessage(error)}).` }
    }
  }

  backup(file: string): Promise<BackupOutcome> {
    return this.#deps.store.backup(file)
  }

  exportState(): unknown {
    return toExportedSnapshot(this.#engine.state, this.now())
  }

  /** Builds one file at a time, because each takes several times its size in memory. */
  supportFile(request: SupportRequest): Promise<Uint8Array> {
    const file = this.#supportFileQueue.then(() => this.#buildSupportFile(request))
    // The queue must not keep the finished file alive.
    this.#supportFileQueue = Promise.allSettled([file]).then(() => undefined)
    return file
  }

  async #buildSupportFile(request: SupportRequest): Promise<Uint8Array> {
    await this.loaded
    await this.#deps.recorder?.flush()
    const { gatherSupportFile } = await import('./support/gather.ts')
    return gatherSupportFile(this, this.#configuration, this.#deps.store.journalTails, request)
  }

  subscribe(listener: (event: Event) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** The core forgets its own rows about hosts, outlets and UPSes. This removes what is stored outside them. */
  #forgetUnconfigured(): void {
    const { store, clock } = this.#deps
    const { hosts, proxmox } = this.#configuration
    this.#ignoreRules.endUnconfigured(this.#configuration, this.state().policy)
    store.journalTails.forget({ host: (host) => !hosts.some(({ name }) => name === host) })
    const clusters = proxmox.map(({ cluster }) => cluster)
    forgetOtherClusters(clusters, {
      store: store.alerts,
      journalTails: store.journalTails,
      state: this.state(),
      now: clock.now(),
      dispatch: (input) => this.#engine.dispatch(input),
    })
  }

  /** Checks and problems read the state, but look at it only rarely while nothing happens. */
  #handleChange(): void {
    this.#services.proxmox.handleChange()
    this.#alertService?.path.wake()
  }

  #publish(event: Event): void {
    for (const listener of [...this.#listeners]) {
      try {
        listener(event)
      } catch (error) {
        // An exception in an event listener must not prevent the engine from running its side effects.
        process.emitWarning(`An event listener failed: ${getErrorMessage(error)}`)
      }
    }
    this.archive.recordAbsence(event)
    const replacement = findReplacement(event)
    if (replacement !== undefined) void this.loaded.then(() => this.#ignoreRules.apply([replacement]))
    this.#alertService?.scheduleHealthCheck()
    if (this.#pendingDevices.length > 0) void this.#replaceIdleDevices()
  }

  /**
   * Replaces each idle power device with its reloaded version. A running power operation keeps its original device.
   * Otherwise a reload could send the operation's power-on command to a different device.
   */
  async #replaceIdleDevices(): Promise<void> {
    const busyDevices = new Set(
      Object.values(this.#engine.state.operations).flatMap(({ outlets }) => outlets.map(({ ref }) => ref.device)),
    )
    const idleDevices = this.#pendingDevices.filter(({ name }) => !busyDevices.has(name))
    this.#pendingDevices = this.#pendingDevices.filter(({ name }) => busyDevices.has(name))
    await Promise.all(this.#deviceQueues.replace(idleDevices).map((device) => device.close()))
  }

  #reportLateRound(sentence: string, fatal: boolean): void {
    this.reportEvent(fatal ? 'watchdog-late-exit' : 'watchdog-late', sentence)
    if (fatal) this.#deps.onFatal(sentence)
  }
}

function getErrorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
