import type { Configuration } from '../config/configuration.ts'
import { isAlert } from '../core/alert-catalog/names.ts'
import { isCheckAlert } from '../core/checks/catalog.ts'
import { findBackupServer } from '../core/cluster/server-storages.ts'
import { activeUpdateRun } from '../core/queries/active-update.ts'
import { failure } from '../core/result.ts'
import type { Risk } from '../core/risk-catalog/risk.ts'
import type { PatchingService } from '../engine/patching/patching-service.ts'
import type { UpdateLoop } from '../engine/updates/update-loop.ts'
import type { Actions } from '../ports/actions.ts'
import type { CheckDataProvider } from '../ports/check-source.ts'
import type { ClusterWatch } from '../ports/cluster.ts'
import type { Patching, PatchRuns } from '../ports/patching.ts'
import { buildDependencyMap, DependencyTracker } from './dependencies/tracker.ts'
import type { ImageService } from './images/image-service.ts'
import { MacAddressReader } from './mac-address-reader.ts'
import type { ClusterClients, ClusterClientsDeps } from './proxmox/clients.ts'
import type { ClusterService } from './proxmox/cluster-service.ts'
import type { ClusterServiceDeps } from './proxmox/deps.ts'
import type { ReportScheduleDeps } from './report/schedule.ts'
import type { UnprotectedHostsWatch } from './unprotected-hosts.ts'
import type { UpdateServiceDeps } from './updates/update-service.ts'
import type { UpsService } from './ups/ups-service.ts'

type OptionalServicesDeps = Omit<ClusterServiceDeps, 'configuration' | 'patchRuns' | 'clients' | 'dependencies'> &
  Pick<ClusterClientsDeps, 'nodeAccess' | 'flushAlerts'> &
  Pick<UpdateServiceDeps, 'order' | 'firingIncidents'> &
  Pick<ReportScheduleDeps, 'buildReport' | 'sendReport'>
type ProxmoxServiceApi = Pick<
  ClusterService,
  | 'findHostName'
  | 'handleChange'
  | 'nodeWatchdogs'
  | 'guestWatchdogs'
  | 'guestOrderService'
  | 'guestRemedies'
  | 'witnessProber'
  | 'applicationChoices'
  | 'reboots'
  | 'lastReboot'
  | 'stop'
>
type UpsServiceApi = Pick<UpsService, 'control' | 'configure' | 'close'>

const NOOP_PROXMOX_SERVICE: ProxmoxServiceApi = {
  findHostName: () => undefined,
  handleChange() {},
  guestWatchdogs: () => undefined,
  guestOrderService: () => undefined,
  guestRemedies: () => undefined,
  witnessProber: () => undefined,
  applicationChoices: () => undefined,
  nodeWatchdogs: () => undefined,
  reboots: async () => failure('no-such-node', 'No Proxmox cluster is configured.'),
  lastReboot: () => undefined,
  stop: async () => {},
}

const NOOP_UPS_SERVICE: UpsServiceApi = {
  control: undefined,
  configure: async () => {},
  close: async () => {},
}

/**
 * Holds the optional services. A service is imported when a configuration first needs it. It stays loaded after it is
 * removed from the configuration, so that it can finish its work. Until a service is loaded, a placeholder returns
 * empty results.
 */
export class OptionalServices {
  readonly #deps: OptionalServicesDeps
  readonly #dependencies: DependencyTracker
  #configuration: Configuration
  readonly macAddresses: MacAddressReader
  images: ImageService | undefined
  updates: UpdateLoop | undefined
  unprotectedHosts: UnprotectedHostsWatch | undefined
  #patching: PatchingService | undefined
  #proxmox: ClusterService | undefined
  #clients: ClusterClients | undefined
  #ups = NOOP_UPS_SERVICE
  #reports: Promise<void> | undefined
  readonly #stopping = new AbortController()

  constructor(deps: OptionalServicesDeps, configuration: Configuration) {
    this.#deps = deps
    this.#dependencies = new DependencyTracker(deps)
    this.macAddresses = new MacAddressReader({ ...deps, watches: () => this.#clients?.watches() ?? [] })
    this.#configuration = configuration
  }

  get proxmox(): ProxmoxServiceApi {
    return this.#proxmox ?? NOOP_PROXMOX_SERVICE
  }

  get ups(): UpsServiceApi {
    return this.#ups
  }

  clusters(): readonly ClusterWatch[] {
    return this.#clients?.watches() ?? []
  }

  checkDataProvider(): CheckDataProvider | undefined {
    return this.#proxmox?.checkDataProvider()
  }

  readonly run: Actions['run'] = async (action) => (await this.#loadClients()).actions.run(action)

  /** Imports the services that the configuration needs, and returns a function that starts or reconfigures them. */
  async prepare(configuration: Configuration): Promise<() => Promise<void>> {
    const imageSettings =
      configuration.images && (await import('./images/docker-hosts.ts')).resolveImageSettings(configuration)
    if (imageSettings !== undefined) {
      const { ImageService } = await import('./images/image-service.ts')
      this.images ??= new ImageService(this.#deps)
    }
    const [proxmox, ups] = await Promise.all([
      this.#proxmox ?? (this.#needsProxmox(configuration) ? this.#createProxmox(configuration) : undefined),
      this.#ups === NOOP_UPS_SERVICE && configuration.ups !== undefined ? this.#createUps() : this.#ups,
    ])
    const updates = this.updates ?? (await this.#createUpdates(configuration))
    const reports = configuration.report?.weekly ? await import('./report/schedule.ts') : undefined
    const unprotectedHosts = this.unprotectedHosts ?? (await this.#createUnprotectedHostsWatch(configuration))
    const storedPatchRuns = this.#deps.store.transact((rows) => rows.listRecords('patching'))
    if (storedPatchRuns.ok && storedPatchRuns.value.length > 0) await this.patching()
    return async () => {
      const runningProxmox = this.#proxmox
      this.#configuration = configuration
      this.#proxmox = proxmox
      this.#ups = ups
      this.updates = updates
      this.#dependencies.update(configuration)
      if (runningProxmox === undefined) await proxmox?.start()
      else await runningProxmox.reconfigure(configuration)
      await ups.configure(configuration.ups)
      updates?.start()
      this.unprotectedHosts = unprotectedHosts
      unprotectedHosts?.reviewIfDue()
      this.#reports ??= reports?.sendWeeklyReports(this.#deps, () => this.#configuration, this.#stopping.signal)
      await this.images?.configure(imageSettings)
    }
  }

  /**
   * Runs the audit. If no cluster is configured, a temporary service is created so that alert delivery is still
   * audited.
   */
  async audit(): Promise<readonly Risk[]> {
    const service = this.#proxmox ?? (await this.#createProxmox(this.#configuration))
    return service.audit()
  }

  /**
   * Returns the patching service, which has no configuration section. The service is loaded when Ansible sends its
   * first request. It is also loaded if the store contains earlier patch runs.
   */
  async patching(): Promise<Patching> {
    const { PatchingService } = await import('../engine/patching/patching-service.ts')
    const { watches, actions } = await this.#loadClients()
    this.#patching ??= new PatchingService({
      ...this.#deps,
      mapDependencies: (models) =>
        buildDependencyMap(
          this.#configuration,
          models.map((model) => ({ name: model.cluster, model })),
          this.#deps.state().dependencies.site,
        ),
      watches,
      actions,
      findHostName: this.#findHostName,
    })
    return this.#patching
  }

  patchRuns(): PatchRuns {
    return this.#patching?.log.runs ?? []
  }

  /**
   * Called when this instance gains or loses leadership. Also called when it starts or stops sending notifications on
   * its own because there is no leader.
   */
  handleRoleChange(): void {
    this.#proxmox?.handleRoleChange()
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    await this.images?.configure(undefined)
    await this.updates?.close()
    this.#patching?.close()
    await this.ups.close()
    await this.proxmox.stop()
    await this.#clients?.close()
  }

  readonly #findHostName = (cluster: string, node: string) => this.proxmox.findHostName(cluster, node)

  async #loadClients(): Promise<ClusterClients> {
    if (this.#clients !== undefined) return this.#clients
    const { ClusterClients } = await import('./proxmox/clients.ts')
    this.#clients ??= new ClusterClients({
      ...this.#deps,
      configuration: () => this.#configuration,
      findHostName: this.#findHostName,
    })
    return this.#clients
  }

  /**
   * Reports whether the Proxmox service is needed. It can still be needed after all clusters are removed from the
   * configuration, to resolve their alerts or to re-arm a node's watchdog.
   */
  #needsProxmox({ proxmox, pbs, netconsole }: Configuration): boolean {
    if (proxmox.length > 0 || pbs.length > 0 || netconsole !== undefined) return true
    const { state } = this.#deps
    if (Object.values(state().alerts).some(({ name }) => isCheckAlert(name))) return true
    if (Object.values(state().alerts).some(({ name }) => isAlert(name, 'ProxmoxGuestHung'))) return true
    return Object.keys(state().disarms).length > 0
  }

  async #createProxmox(configuration: Configuration): Promise<ClusterService> {
    const { ClusterService } = await import('./proxmox/cluster-service.ts')
    const clients = await this.#loadClients()
    return new ClusterService({
      ...this.#deps,
      configuration,
      clients,
      dependencies: this.#dependencies,
      patchRuns: () => this.patchRuns(),
    })
  }

  /**
   * Creates the rolling update service. If `updates` was removed from the configuration during an update, the service
   * is still needed so that the update can be aborted.
   */
  async #createUpdates({ updates }: Configuration): Promise<UpdateLoop | undefined> {
    if (updates === undefined && activeUpdateRun(this.#deps.state()) === undefined) return undefined
    const { createUpdateService } = await import('./updates/update-service.ts')
    const clients = await this.#loadClients()
    await clients.loadUpdaters()
    return createUpdateService({
      ...this.#deps,
      isPatching: () => this.patchRuns().some(({ state }) => state === 'running'),
      configuration: () => this.#configuration,
      watches: clients.watches,
      updaters: clients.updaters,
      perform: (action) => clients.actions.perform(action),
      getReadiness: this.#getReadiness,
      mayStorageBeAway: (storage, model) => {
        const servers = this.checkDataProvider()?.getCheckInputs(model.cluster)?.evidence?.backupServers
        return findBackupServer(storage, model, servers).server?.mayBeOff === true
      },
      findHostName: this.#findHostName,
    })
  }

  /** If all outlets were removed from the configuration, the watch is still needed to resolve its alerts. */
  async #createUnprotectedHostsWatch({ powerDevices }: Configuration): Promise<UnprotectedHostsWatch | undefined> {
    const hasAlert = Object.values(this.#deps.state().alerts).some(({ name }) =>
      isAlert(name, 'ProxmoxHostUnprotected'),
    )
    if (powerDevices.length === 0 && !hasAlert) return undefined
    const { UnprotectedHostsWatch } = await import('./unprotected-hosts.ts')
    const deps = {
      ...this.#deps,
      configuration: () => this.#configuration,
      clusters: () => this.clusters(),
      checkDataProvider: () => this.checkDataProvider(),
    }
    return new UnprotectedHostsWatch(deps, this.#stopping.signal)
  }

  readonly #getReadiness = (cluster: string) => this.checkDataProvider()?.getCheckInputs(cluster)?.evidence?.readiness

  async #createUps(): Promise<UpsServiceApi> {
    const { UpsService } = await import('./ups/ups-service.ts')
    const { watches, shells, hostShell } = await this.#loadClients()
    const { macAddresses } = this
    return new UpsService({
      ...this.#deps,
      watches,
      shells,
      hostShell,
      macAddresses,
      findHostName: this.#findHostName,
      getReadiness: this.#getReadiness,
    })
  }
}
