import { join } from 'node:path'
import { watchCluster } from '../../clients/proxmox/watch.ts'
import { createHostShell } from '../../clients/ssh/host-shell.ts'
import { createNodeShell, withNodeNameLookup } from '../../clients/ssh/node-shell.ts'
import type { createHostUpdater } from '../../clients/ssh/updates/host-updater.ts'
import type { Configuration } from '../../config/configuration.ts'
import { memoizeByIdentity } from '../../core/state/memoize.ts'
import { ActionRunner, type ActionRunnerDeps } from '../../engine/actions/runner.ts'
import { loadGuestRuns } from '../../engine/cluster/guest-recorder.ts'
import type { Actions } from '../../ports/actions.ts'
import type { AlertStore } from '../../ports/alert-store.ts'
import type { ClusterWatch } from '../../ports/cluster.ts'
import type { HostUpdater } from '../../ports/host-updater.ts'
import type { HostShell, NodeShell } from '../../ports/node-shell.ts'
import type {
  NodeAccess,
  WritableCluster,
  WritableHostShell,
  WritableShell,
  WritableUpdater,
} from '../../ports/write-access.ts'
import { type ConfiguredCluster, KNOWN_HOSTS_FILE } from './configured-clusters.ts'
import { createReadingStore } from './reading-store.ts'

export type ClusterClientsDeps = Pick<ActionRunnerDeps, 'clock' | 'state' | 'gate' | 'findHostName' | 'flushAlerts'> & {
  readonly nodeAccess?: NodeAccess
  readonly store: Pick<AlertStore, 'transact'>
  readonly configuration: () => Configuration
}

/**
 * Owns the daemon's Proxmox and SSH clients. Only `ActionRunner` may use them to make changes. All other callers get
 * read-only interfaces.
 */
export class ClusterClients {
  readonly actions: Actions
  readonly #deps: ClusterClientsDeps
  readonly #closeController = new AbortController()
  #clusters: readonly ConfiguredCluster[] = []
  #watches = new Map<string, WritableCluster>()
  #createUpdater: typeof createHostUpdater | undefined

  constructor(deps: ClusterClientsDeps) {
    this.#deps = deps
    this.actions = new ActionRunner({
      ...deps,
      closeSignal: this.#closeController.signal,
      watches: () => [...this.#watches.values()],
      shells: () => this.#shells(),
      hostShell: (host) => this.#hostShells(deps.configuration()).get(host),
      updaters: () => this.#updaters(),
    })
  }

  readonly watches = (): readonly ClusterWatch[] => [...this.#watches.values()]
  readonly shells = (): readonly NodeShell[] => this.#shells()
  readonly hostShell = (host: string): HostShell | undefined => this.#hostShells(this.#deps.configuration()).get(host)
  /** Returns the host updaters. The list is empty until `loadUpdaters` has been called. */
  readonly updaters = (): readonly HostUpdater[] => this.#updaters()

  getWatch(cluster: string): ClusterWatch | undefined {
    return this.watches().find((watch) => watch.cluster === cluster)
  }

  async loadUpdaters(): Promise<void> {
    this.#createUpdater = (await import('../../clients/ssh/updates/host-updater.ts')).createHostUpdater
  }

  /**
   * Applies a new list of clusters. Clients whose settings are unchanged are kept, and obsolete ones are returned for
   * the caller to close.
   */
  configure(clusters: readonly ConfiguredCluster[]): readonly ClusterWatch[] {
    const previousWatches = this.#watches
    this.#clusters = clusters
    this.#watches = new Map(
      clusters.map(({ settings }) => {
        // Secrets are serialized as their source (such as a file path), not their value. Rotating a secret therefore
        // does not recreate the client.
        const key = JSON.stringify(settings)
        return [key, previousWatches.get(key) ?? this.#startWatch(settings)]
      }),
    )
    return [...previousWatches].flatMap(([key, watch]) => (this.#watches.has(key) ? [] : [watch]))
  }

  /**
   * Closes the clients. Tasks that are running on a host or in Proxmox continue, and the watchdog resumes tracking them
   * after it restarts.
   */
  async close(): Promise<void> {
    this.#closeController.abort()
    await Promise.all(this.watches().map((watch) => watch.close()))
  }

  #startWatch(settings: ConfiguredCluster['settings']): WritableCluster {
    const { clock, store } = this.#deps
    const runs = loadGuestRuns(createReadingStore(store, settings.cluster))
    const knownGuests = Object.entries(runs).flatMap(([id, run]) => (run ? { id, node: run.node, name: run.name } : []))
    return watchCluster(settings, { clock, random: Math.random, knownGuests })
  }

  #shells(): readonly WritableShell[] {
    const { nodeAccess, findHostName } = this.#deps
    return this.#clusters.flatMap(({ settings: { cluster }, ssh }) => {
      if (ssh === undefined) return []
      return (
        nodeAccess?.shell(cluster) ??
        withNodeNameLookup(createNodeShell(cluster, ssh), (node) => findHostName(cluster, node))
      )
    })
  }

  readonly #hostShells = memoizeByIdentity(({ ups, hosts, stateDirectory }: Configuration) => {
    const { nodeAccess } = this.#deps
    const knownHostsFile = join(stateDirectory, KNOWN_HOSTS_FILE)
    return new Map<string, WritableHostShell | undefined>(
      ups?.logins?.map(({ host, ...login }) => {
        const addresses = { [host]: hosts.find(({ name }) => name === host)?.address ?? '' }
        const settings = { ...login, knownHostsFile, addresses }
        return [host, nodeAccess === undefined ? createHostShell(host, settings) : nodeAccess.hostShell?.(host)]
      }),
    )
  })

  #updaters(): readonly WritableUpdater[] {
    return this.#clusters.flatMap(({ settings: { cluster }, ssh }) => {
      if (ssh === undefined) return []
      return this.#deps.nodeAccess?.updater(cluster) ?? this.#createUpdater?.(cluster, ssh) ?? []
    })
  }
}
