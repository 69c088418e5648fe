import { getDependencies } from '../core/dependencies/queries.ts'
import { findHostPolicy } from '../core/power/arbiter.ts'
import { isAlive } from '../core/power/presence/presence.ts'
import { activePowerOutage } from '../core/queries/supply.ts'
import { getMacAddresses, withoutRouters } from '../core/start/start.ts'
import type { MacAddresses } from '../core/state/features/starts.ts'
import type { PowerPlanCluster } from '../core/state/features/ups-observation.ts'
import { getClusterFeeds, getRoundState } from '../core/state/initial.ts'
import type { HostPolicy } from '../core/state/policy.ts'
import type { Input, State } from '../core/state/types.ts'
import { addMs, HOUR_MS, type Instant, isReached, MINUTE_MS } from '../core/time.ts'
import type { Clock } from '../ports/clock.ts'
import type { ClusterWatch } from '../ports/cluster.ts'
import { readArpTable } from './setup/arp-table.ts'

type MacAddressReaderDeps = {
  readonly clock: Clock
  readonly state: () => State
  readonly dispatch: (input: Input) => void
  readonly watches: () => readonly ClusterWatch[]
}

/** A host with several network cards may reply from each in turn, and every change is a write. */
const ARP_INTERVAL_MS = 6 * HOUR_MS
const PROXMOX_INTERVAL_MS = HOUR_MS
const RETRY_MS = 5 * MINUTE_MS

/** Reads the MAC addresses of the hosts while they run, because neither ARP nor Proxmox has them afterwards. */
export class MacAddressReader {
  readonly #deps: MacAddressReaderDeps
  /** The times of the next reads. They are dropped when a host fails or the configuration is reloaded. */
  readonly #dueAt = new WeakMap<HostPolicy, { readonly arp?: Instant; readonly proxmox?: Instant }>()
  /** The time of the last request to Proxmox, and its last answer, by host name. */
  readonly #askedAt = new Map<string, Instant>()
  readonly #isWakeable = new Map<string, boolean>()

  constructor(deps: MacAddressReaderDeps) {
    this.#deps = deps
  }

  /** Call this after a probe round, which has refreshed the kernel's ARP table. */
  readIfDue(): void {
    const state = this.#deps.state()
    if (getRoundState(state).pair?.refusal !== undefined || activePowerOutage(state) !== undefined) return
    for (const host of state.policy.hosts) if (state.liveHosts[host.name]?.verdict !== 'up') this.#dueAt.delete(host)
    const now = this.#deps.clock.now()
    const listDue = (source: 'arp' | 'proxmox') =>
      state.policy.hosts.filter(
        (host) => isAlive(state.liveHosts[host.name]) && isReached(this.#dueAt.get(host)?.[source] ?? now, now),
      )
    this.#readArpTable(state, listDue('arp'))
    for (const host of listDue('proxmox')) {
      const { nodes, nodeNames } = getClusterFeeds(state).peers[host.cluster] ?? {}
      if (nodes?.includes(host.name)) void this.#askProxmox(host, nodeNames?.[host.name] ?? host.name)
    }
  }

  /**
   * Returns whether Proxmox has an address for waking a node, or undefined if that is unknown. It asks again after
   * `maxAgeMs`, except during a power failure.
   */
  async isWakeable(
    { node, host: name, online }: PowerPlanCluster['nodes'][number],
    maxAgeMs: number,
    signal: AbortSignal,
  ): Promise<boolean | undefined> {
    const state = this.#deps.state()
    const host = name === undefined ? undefined : findHostPolicy(state, name)
    if (host === undefined) return undefined
    const askedAt = this.#askedAt.get(host.name)
    const isDue = askedAt === undefined || isReached(addMs(askedAt, maxAgeMs), this.#deps.clock.now())
    if (isDue && online && activePowerOutage(state) === undefined) await this.#askProxmox(host, node, signal)
    return this.#isWakeable.get(host.name)
  }

  #readArpTable(state: State, hosts: readonly HostPolicy[]): void {
    if (hosts.length === 0) return
    const table = readArpTable()
    const usable = withoutRouters(state, table)
    const { hostAddresses } = getDependencies(state)
    const readings = new Map<HostPolicy, Partial<MacAddresses>>()
    for (const host of hosts) {
      const ip = [host.address, hostAddresses[host.name] ?? []].flat().find((address) => table.has(address))
      if (ip === undefined) continue
      this.#postpone(host, 'arp', ARP_INTERVAL_MS)
      readings.set(host, { learned: usable.get(ip) })
    }
    this.#report(readings)
  }

  async #askProxmox(host: HostPolicy, node: string, signal?: AbortSignal): Promise<void> {
    this.#askedAt.set(host.name, this.#deps.clock.now())
    this.#postpone(host, 'proxmox', RETRY_MS)
    const watch = this.#deps.watches().find(({ cluster }) => cluster === host.cluster)
    const response = await watch?.wakeAddress(node, signal)
    if (response?.ok !== true) return
    this.#isWakeable.set(host.name, response.value !== undefined)
    const state = this.#deps.state()
    if (!state.policy.hosts.includes(host) || getRoundState(state).pair?.refusal !== undefined) return
    this.#postpone(host, 'proxmox', PROXMOX_INTERVAL_MS)
    this.#report(new Map([[host, { proxmox: response.value?.toLowerCase() }]]))
  }

  #postpone(host: HostPolicy, source: 'arp' | 'proxmox', ms: number): void {
    this.#dueAt.set(host, { ...this.#dueAt.get(host), [source]: addMs(this.#deps.clock.now(), ms) })
  }

  #report(readings: ReadonlyMap<HostPolicy, Partial<MacAddresses>>): void {
    const hosts = [...readings].flatMap(([host, reading]) => {
      const { learned, proxmox } = getMacAddresses(this.#deps.state(), host) ?? {}
      const macs = { address: host.address, learned, proxmox, ...reading }
      return macs.learned === learned && macs.proxmox === proxmox ? [] : [{ host: host.name, macs }]
    })
    if (hosts.length > 0) this.#deps.dispatch({ kind: 'macs-read', hosts })
  }
}
