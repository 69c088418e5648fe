import { isIP } from 'node:net'
import type { Configuration } from '../../config/configuration.ts'
import { type ClusterHost, hostsByNode } from '../../core/cluster/matching.ts'
import type { ClusterViews } from '../../core/cluster/types.ts'
import { NO_NODE } from '../../core/state/policy.ts'
import { type At, elapsedMs } from '../../core/time.ts'
import { type Lookup, systemLookup } from '../../netconsole/senders.ts'
import type { Clock } from '../../ports/clock.ts'

const RESOLVE_EVERY_MS = 60_000

type Host = Pick<Configuration['hosts'][number], 'name' | 'address' | 'cluster' | 'node' | 'levels'>
type Site = { readonly hosts: readonly Host[]; readonly proxmox: readonly { readonly cluster: string }[] }

/** Supplies the matching of hosts and nodes with the configured hosts and the addresses that their names resolve to. */
export class HostMatching {
  readonly #clock: Pick<Clock, 'now'>
  readonly #site: () => Site
  readonly #lookup: Lookup
  readonly #resolved = new Map<string, readonly string[]>()
  #last: { readonly site: Site; readonly at: At } | undefined
  #resolving: Promise<void> | undefined

  constructor(clock: Pick<Clock, 'now'>, site: () => Site, lookup = systemLookup) {
    this.#clock = clock
    this.#site = site
    this.#lookup = lookup
  }

  /** Never waits for the name service: it uses the last answers, and renews them in the background. */
  hostsOf(cluster: string): readonly ClusterHost[] {
    return this.#withAddresses((host) => host.cluster === cluster)
  }

  /** Hosts that can be power-cycled and belong to no cluster under `proxmox`. */
  outsiders(): readonly ClusterHost[] {
    return this.#withAddresses((host) => host.levels.length > 0 && !this.#isWatched(host))
  }

  /** A node that no view lists is matched by name. The power failure plan then passes the name of the host itself. */
  hostOf(cluster: string, node: string, views: ClusterViews | undefined): string | undefined {
    const ips = new Map<string, string | undefined>()
    for (const { status } of Object.values(views?.views ?? {})) {
      for (const { name, ip } of status?.value.members ?? []) ips.set(name, ip ?? ips.get(name))
    }
    const nodes = [...ips].map(([name, ip]) => ({ name, ip }))
    const hosts = this.hostsOf(cluster)
    if (ips.has(node)) return hostsByNode(nodes, hosts).get(node)
    const named = hosts.find((host) => host.name === node && host.node !== NO_NODE)
    return hostsByNode([...nodes, { name: node }], hosts).get(node) ?? named?.name
  }

  /** Looks the names up unless that was done lately. Never rejects. */
  resolve(): Promise<void> {
    const [site, at] = [this.#site(), this.#clock.now()]
    const isDue = this.#last?.site !== site || elapsedMs(this.#last.at, at) >= RESOLVE_EVERY_MS
    if (isDue && this.#resolving === undefined) {
      this.#last = { site, at }
      this.#resolving = this.#lookUp(site).finally(() => {
        this.#resolving = undefined
      })
    }
    return this.#resolving ?? Promise.resolve()
  }

  /** One name at a time, because a lookup blocks one of Node's four threads while the name server is down. */
  async #lookUp({ hosts }: Site): Promise<void> {
    for (const host of hosts) {
      if (host.node !== undefined || isIP(host.address) !== 0) continue
      if (host.levels.length === 0 && !this.#isWatched(host)) continue
      const addresses = await this.#lookup(host.address)
      // The name server may be a guest of the host that has just died, so a failure keeps the last answer.
      if (addresses.length > 0) this.#resolved.set(host.address, addresses)
    }
  }

  #isWatched(host: Host): boolean {
    return this.#site().proxmox.some(({ cluster }) => cluster === host.cluster)
  }

  #withAddresses(isWanted: (host: Host) => boolean): readonly ClusterHost[] {
    void this.resolve()
    const hosts = this.#site().hosts.filter(isWanted)
    return hosts.map(({ name, address, node }) => ({ name, address, node, resolved: this.#resolved.get(address) }))
  }
}
