import type { Configuration } from '../config/configuration.ts'
import type { AuditFinding } from '../core/audit/types.ts'
import { isCheckAlert } from '../core/checks/catalog.ts'
import { activeUpdateRun } from '../core/queries/live-update.ts'
import { failure } from '../core/result.ts'
import type { PatchingService } from '../engine/patching/patching-service.ts'
import type { UpdateLoop } from '../engine/updates/update-loop.ts'
import type { Actions } from '../ports/actions.ts'
import type { CheckData } from '../ports/check-source.ts'
import type { ClusterWatch } from '../ports/cluster.ts'
import type { Patching, PatchRuns } from '../ports/patching.ts'
import { ownAddresses } from './configuration/surroundings.ts'
import type { ImageService } from './images/image-service.ts'
import type { ClientsParts, ClusterClients } from './proxmox/clients.ts'
import type { ClusterService } from './proxmox/cluster-service.ts'
import type { ClusterServiceParts } from './proxmox/parts.ts'
import type { UpdateServiceParts } from './updates/update-service.ts'
import type { UpsService } from './ups/ups-service.ts'

type OptionalServicesParts = Omit<ClusterServiceParts, 'configuration' | 'patchRuns' | 'clients'> &
  Pick<ClientsParts, 'nodeAccess'> &
  Pick<UpdateServiceParts, 'order' | 'firing'>
type ProxmoxServiceApi = Pick<
  ClusterService,
  'hostOf' | 'nodeWatchdogs' | 'guestWatchdogs' | 'guestOrders' | 'reboots' | 'lastReboot' | 'stop'
>
type UpsServiceApi = Pick<UpsService, 'control' | 'use' | 'close'>

const NO_PROXMOX: ProxmoxServiceApi = {
  hostOf: () => undefined,
  guestWatchdogs: () => undefined,
  guestOrders: () => undefined,
  nodeWatchdogs: () => undefined,
  reboots: async () => failure('no-such-node', 'No Proxmox cluster is configured.'),
  lastReboot: () => undefined,
  stop: async () => {},
}

const NO_UPS: UpsServiceApi = {
  control: undefined,
  use: async () => {},
  close: async () => {},
}

/**
 * Holds the optional services. Each is imported when a configuration first needs it, and stays loaded so that it can
 * finish its work. Until then, a placeholder returns empty results.
 */
export class OptionalServices {
  readonly #parts: OptionalServicesParts
  #configuration: Configuration
  images: ImageService | undefined
  updates: UpdateLoop | undefined
  #patching: PatchingService | undefined
  #proxmox: ClusterService | undefined
  #clients: ClusterClients | undefined
  #ups = NO_UPS

  constructor(parts: OptionalServicesParts, configuration: Configuration) {
    this.#parts = parts
    this.#configuration = configuration
  }

  get proxmox(): ProxmoxServiceApi {
    return this.#proxmox ?? NO_PROXMOX
  }

  get ups(): UpsServiceApi {
    return this.#ups
  }

  clusters(): readonly ClusterWatch[] {
    return this.#clients?.watches() ?? []
  }

  checkData(): CheckData | undefined {
    return this.#proxmox?.checkData()
  }

  readonly run: Actions['run'] = async (action) => (await this.#loadClients()).actions.run(action)

  /** Imports the services that the configuration needs, and returns a function that starts or reconfigures them. */
  async prepare(configuration: Configuration): Promise<() => Promise<void>> {
    if (configuration.images !== undefined) {
      const { ImageService } = await import('./images/image-service.ts')
      this.images ??= new ImageService(this.#parts)
    }
    const [proxmox, ups] = await Promise.all([
      this.#proxmox ?? (this.#needsProxmox(configuration) ? this.#createProxmox(configuration) : undefined),
      this.#ups === NO_UPS && configuration.ups !== undefined ? this.#createUps() : this.#ups,
    ])
    const updates = this.updates ?? (await this.#createUpdates(configuration))
    const patched = this.#parts.store.transact((rows) => rows.kept('patching'))
    if (patched.ok && patched.value.length > 0) await this.patching()
    return async () => {
      const running = this.#proxmox
      this.#configuration = configuration
      this.#proxmox = proxmox
      this.#ups = ups
      this.updates = updates
      if (running === undefined) await proxmox?.start()
      else await running.reconfigure(configuration)
      await ups.use(configuration.ups)
      updates?.start()
      await this.images?.use(configuration.images)
    }
  }

  /**
   * Runs the audit. If no cluster is configured, a temporary service is created so that alert delivery is still
   * audited.
   */
  async audit(): Promise<readonly AuditFinding[]> {
    const service = this.#proxmox ?? (await this.#createProxmox(this.#configuration))
    return service.audit()
  }

  /**
   * Returns the patching service. It has no configuration, and is loaded when Ansible first calls or if earlier runs
   * are stored.
   */
  async patching(): Promise<Patching> {
    const { PatchingService } = await import('../engine/patching/patching-service.ts')
    const { watches, actions } = await this.#loadClients()
    this.#patching ??= new PatchingService({ ...this.#parts, ownAddresses, watches, actions, hostOf: this.#hostOf })
    return this.#patching
  }

  patchRuns(): PatchRuns {
    return this.#patching?.log.runs ?? []
  }

  /** Called when this instance gains or loses leadership, or starts or stops sending notifications without a leader. */
  roleChanged(): void {
    this.#proxmox?.roleChanged()
  }

  async stop(): Promise<void> {
    await this.images?.use(undefined)
    await this.updates?.close()
    this.#patching?.close()
    await this.ups.close()
    await this.proxmox.stop()
    await this.#clients?.close()
  }

  readonly #hostOf = (cluster: string, node: string) => this.proxmox.hostOf(cluster, node)

  async #loadClients(): Promise<ClusterClients> {
    if (this.#clients !== undefined) return this.#clients
    const { ClusterClients } = await import('./proxmox/clients.ts')
    this.#clients ??= new ClusterClients({ ...this.#parts, hostOf: this.#hostOf })
    return this.#clients
  }

  /**
   * Reports whether the Proxmox service is needed. Even after a cluster is removed, its alerts may need to be resolved
   * or a node's watchdog re-armed.
   */
  #needsProxmox({ proxmox, pbs, netconsole }: Configuration): boolean {
    if (proxmox.length > 0 || pbs.length > 0 || netconsole !== undefined) return true
    const { state } = this.#parts
    if (Object.values(state().alerts).some(({ name }) => isCheckAlert(name))) return true
    if (Object.values(state().alerts).some(({ name }) => name === 'ProxmoxGuestHung')) return true
    return Object.keys(state().disarms).length > 0
  }

  async #createProxmox(configuration: Configuration): Promise<ClusterService> {
    const { ClusterService } = await import('./proxmox/cluster-service.ts')
    const clients = await this.#loadClients()
    return new ClusterService({ ...this.#parts, configuration, clients, patchRuns: () => this.patchRuns() })
  }

  /**
   * Creates the rolling update service. If `updates` was removed from the configuration during an update, the service
   * is still needed so that the update can be aborted.
   */
  async #createUpdates({ updates }: Configuration): Promise<UpdateLoop | undefined> {
    if (updates === undefined && activeUpdateRun(this.#parts.state()) === undefined) return undefined
    const { createUpdateService } = await import('./updates/update-service.ts')
    const clients = await this.#loadClients()
    await clients.loadUpdaters()
    return createUpdateService({
      ...this.#parts,
      isPatching: () => this.patchRuns().some(({ state }) => state === 'running'),
      configuration: () => this.#configuration,
      watches: clients.watches,
      updaters: clients.updaters,
      hostOf: this.#hostOf,
    })
  }

  async #createUps(): Promise<UpsServiceApi> {
    const { UpsService } = await import('./ups/ups-service.ts')
    const { watches, shells } = await this.#loadClients()
    return new UpsService({ ...this.#parts, watches, shells, hostOf: this.#hostOf })
  }
}
