import type { Configuration } from '../../config/configuration.ts'
import { type DependencyCluster, type DependencySources, mapDependencies } from '../../core/dependencies/detect.ts'
import type { DependencyMap } from '../../core/state/features/dependencies.ts'
import type { Input, State } from '../../core/state/types.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import { recallAddresses } from '../../io/dns/address-book.ts'
import type { Clock } from '../../ports/clock.ts'
import { readDependencySources } from './sources.ts'

/** How long this machine's network settings are cached. They rarely change, and reading them takes several files. */
const SOURCES_CACHE_MS = 30_000

type DependencyTrackerDeps = {
  readonly clock: Clock
  readonly state: () => State
  readonly dispatch: (input: Input) => void
}

/** `clusters` has what was read from the monitored clusters. Those that are missing keep their previous answers. */
export function buildDependencyMap(
  configuration: Configuration,
  clusters: readonly DependencyCluster[],
  previous: DependencyMap | undefined,
  sources = readDependencySources(configuration),
): DependencyMap {
  const site = {
    hosts: configuration.hosts.map((host) => ({ ...host, resolved: recallAddresses(host.address) })),
    clusters: configuration.proxmox.map(
      ({ cluster }) => clusters.find(({ name }) => name === cluster) ?? { name: cluster },
    ),
  }
  return mapDependencies(sources, site, previous)
}

/** Keeps the stored dependency map up to date. The map is written only when it changes. */
export class DependencyTracker {
  readonly #deps: DependencyTrackerDeps
  #cache:
    | { readonly configuration: Configuration; readonly at: Instant; readonly sources: DependencySources }
    | undefined

  constructor(deps: DependencyTrackerDeps) {
    this.#deps = deps
  }

  update(configuration: Configuration, clusters: readonly DependencyCluster[] = []): void {
    const { clock, state, dispatch } = this.#deps
    const at = clock.now()
    if (this.#cache?.configuration !== configuration || elapsedMs(this.#cache.at, at) >= SOURCES_CACHE_MS) {
      this.#cache = { configuration, at, sources: readDependencySources(configuration) }
    }
    const previous = state().dependencies.site
    const value = buildDependencyMap(configuration, clusters, previous, this.#cache.sources)
    if (previous !== undefined && toComparable(value) === toComparable(previous)) return
    dispatch({ kind: 'service-changes', changes: [{ collection: 'dependencies', key: 'site', value }] })
  }
}

/**
 * Leaves out the addresses of channels and heartbeats that have a name, because large services have others at every
 * lookup. A change of their providers still counts.
 */
function toComparable(map: DependencyMap): string {
  const services = map.services.map((service) => {
    const isNamedReceiver = ['channel', 'heartbeat'].includes(service.kind) && service.hostNames !== undefined
    return isNamedReceiver ? { ...service, addresses: service.addresses.length > 0 } : service
  })
  return JSON.stringify({ ...map, services })
}
