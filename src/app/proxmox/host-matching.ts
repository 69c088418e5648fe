import { isIP } from 'node:net'
import type { AddressLookup } from '../../clients/netconsole/senders.ts'
import type { Configuration } from '../../config/configuration.ts'
import { type ClusterHost, matchNodesToHosts } from '../../core/cluster/host-matching.ts'
import type { ClusterViews } from '../../core/cluster/types.ts'
import { NOT_A_NODE } from '../../core/state/policy.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'
import { listAddresses } from '../../io/dns/address-book.ts'
import type { Clock } from '../../ports/clock.ts'

const RESOLVE_INTERVAL_MS = 60_000

type Host = Pick<Configuration['hosts'][number], 'name' | 'address' | 'cluster' | 'node' | 'levels'>
type HostsAndClusters = { readonly hosts: readonly Host[]; readonly proxmox: readonly { readonly cluster: string }[] }
type Matching = {
  readonly configuration: HostsAndClusters
  readonly views: ClusterViews | undefined
  readonly nodes: readonly { readonly name: string; readonly ip?: string }[]
  readonly hosts: readonly ClusterHost[]
  readonly hostByNode: ReadonlyMap<string, string>
}

/** Matches configured hosts to Proxmox nodes, using the addresses that their DNS names resolve to. */
export class HostNodeMatcher {
  readonly #clock: Pick<Clock, 'now'>
  readonly #getConfiguration: () => HostsAndClusters
  readonly #lookup: AddressLookup
  readonly #addressesByName = new Map<string, readonly string[]>()
  readonly #matchingByCluster = new Map<string, Matching>()
  #lastResolution: { readonly hostsAndClusters: HostsAndClusters; readonly resolvedAt: Instant } | undefined
  #pendingResolution: Promise<void> | undefined

  constructor(clock: Pick<Clock, 'now'>, configuration: () => HostsAndClusters, lookup = listAddresses) {
    this.#clock = clock
    this.#getConfiguration = configuration
    this.#lookup = lookup
  }

  /**
   * Returns the hosts of a cluster without waiting for DNS. It uses cached results and refreshes them in the
   * background.
   */
  listClusterHosts(cluster: string): readonly ClusterHost[] {
    return this.#hostsWithAddresses((host) => host.cluster === cluster)
  }

  /**
   * Returns the hosts that can be power-cycled and do not belong to any cluster in the `proxmox` configuration section.
   */
  externalHosts(): readonly ClusterHost[] {
    return this.#hostsWithAddresses((host) => host.levels.length > 0 && !this.#isInMonitoredCluster(host))
  }

  /**
   * Returns the name of the configured host for a node. If `node` is not a known cluster member, it is also tried as a
   * host name. This is needed because the power failure plan uses a host's name when its node name is unknown.
   */
  findHostName(cluster: string, node: string, views: ClusterViews | undefined): string | undefined {
    void this.resolve()
    const { nodes, hosts, hostByNode } = this.#match(cluster, views)
    if (hostByNode.has(node) || nodes.some(({ name }) => name === node)) return hostByNode.get(node)
    const hostByName = hosts.find((host) => host.name === node && host.node !== NOT_A_NODE)
    return matchNodesToHosts([...nodes, { name: node }], hosts).get(node) ?? hostByName?.name
  }

  /** The result is kept until its inputs change, because a round asks for the host of every guest. */
  #match(cluster: string, views: ClusterViews | undefined): Matching {
    const configuration = this.#getConfiguration()
    const known = this.#matchingByCluster.get(cluster)
    if (known?.configuration === configuration && known.views === views) return known
    const ips = new Map<string, string | undefined>()
    for (const { status } of Object.values(views?.views ?? {})) {
      for (const { name, ip } of status?.value.members ?? []) ips.set(name, ip ?? ips.get(name))
    }
    const nodes = [...ips].map(([name, ip]) => ({ name, ip }))
    const hosts = this.listClusterHosts(cluster)
    const matching = { configuration, views, nodes, hosts, hostByNode: matchNodesToHosts(nodes, hosts) }
    this.#matchingByCluster.set(cluster, matching)
    return matching
  }

  /** Resolves the DNS names of the hosts, unless they were resolved recently. The returned promise never rejects. */
  resolve(): Promise<void> {
    const [configuration, resolvedAt] = [this.#getConfiguration(), this.#clock.now()]
    const isDue =
      this.#lastResolution?.hostsAndClusters !== configuration ||
      elapsedMs(this.#lastResolution.resolvedAt, resolvedAt) >= RESOLVE_INTERVAL_MS
    if (isDue && this.#pendingResolution === undefined) {
      this.#lastResolution = { hostsAndClusters: configuration, resolvedAt }
      this.#pendingResolution = this.#resolveHostNames(configuration).finally(() => {
        this.#pendingResolution = undefined
      })
    }
    return this.#pendingResolution ?? Promise.resolve()
  }

  async #resolveHostNames({ hosts }: HostsAndClusters): Promise<void> {
    for (const host of hosts) {
      if (host.node !== undefined || isIP(host.address) !== 0) continue
      if (host.levels.length === 0 && !this.#isInMonitoredCluster(host)) continue
      const addresses = await this.#lookup(host.address)
      // Keep the previous addresses if the lookup fails, because the DNS server may run on a host that has just gone
      // down.
      if (addresses.length > 0) this.#addressesByName.set(host.address, addresses)
      this.#matchingByCluster.clear()
    }
  }

  #isInMonitoredCluster(host: Host): boolean {
    return this.#getConfiguration().proxmox.some(({ cluster }) => cluster === host.cluster)
  }

  #hostsWithAddresses(predicate: (host: Host) => boolean): readonly ClusterHost[] {
    void this.resolve()
    const hosts = this.#getConfiguration().hosts.filter(predicate)
    return hosts.map(({ name, address, node }) => ({
      name,
      address,
      node,
      resolved: this.#addressesByName.get(address),
    }))
  }
}
