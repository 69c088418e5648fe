import { isAddressUp } from '../../../src/lab/world/cluster/serving.ts'
import { simulateGatewayProbe } from '../../../src/lab/world/index.ts'
import { seededRandom } from '../../e2e/site/seeded-random.ts'
import type { FailingRequest } from './failing-requests.ts'
import type { Home } from './layout.ts'
import type { Site } from './site.ts'

const subnetOf = (address: string) => address.slice(0, address.lastIndexOf('.'))

/** The network of a site, as the watchdogs see it. They are all in the subnet of the gateway. */
export class Network {
  /** The addresses that their nodes have lost. The guests and the corosync links of those nodes still work. */
  readonly lostAddresses = new Set<string>()
  /** The addresses that the first watchdog cannot reach, although everyone else can. */
  readonly hiddenFromFirstWatchdog = new Set<string>()
  /** The kinds of request that fail on every node, while all others work. */
  readonly failingRequests = new Set<FailingRequest>()
  /** Whether the watchdogs reach nothing but the power devices, which are on their side of a failed switch. */
  isSwitchDown = false
  switchChangedAtMs = Number.NEGATIVE_INFINITY
  /** Whether the provider's line is down, while the router still responds. */
  isInternetDown = false
  /** The name server to which the router sends every DNS query for another subnet. Its reply has the address that was asked. */
  dnsRedirectedTo: string | undefined
  /** The name servers that resolve no outside name, each with the error code of such a query. */
  readonly outsideNameErrors = new Map<string, string>()
  /** The share of probes and requests that are lost. */
  lossRate = 0
  /** The time that Proxmox and the power devices need to reply to a read. */
  delayMs = 0
  readonly #site: Site
  readonly #random = seededRandom(1)

  constructor(site: Site) {
    this.#site = site
  }

  /** Reports whether packets for an address outside the subnet get through. */
  get isRouting(): boolean {
    const { world, cluster, surroundings } = this.#site
    if (this.isSwitchDown) return false
    return simulateGatewayProbe(world).says === 'life' && isAddressUp(cluster, surroundings.gateway) !== false
  }

  get reachesInternet(): boolean {
    return this.isRouting && !this.isInternetDown
  }

  isInOtherSubnet(address: string): boolean {
    return subnetOf(address) !== subnetOf(this.#site.surroundings.gateway)
  }

  /** The switch is powered by any UPS that has output. */
  hasRoute(address: string): boolean {
    const { world, surroundings } = this.#site
    const { mainsOn, upses, isWatchdogIsolated } = world
    if (this.lostAddresses.has(address)) return false
    if (this.isSwitchDown && !surroundings.devices.some((device) => device.address === address)) return false
    if (address === surroundings.gateway || this.isInOtherSubnet(address)) return this.isRouting
    return !isWatchdogIsolated && (mainsOn || upses.some(({ output }) => output))
  }

  /** Reports whether a service replies. One that runs outside the cluster works as long as the switch does. */
  reaches(address: string): boolean {
    return this.hasRoute(address) && isAddressUp(this.#site.cluster, address) !== false
  }

  /** Reports whether one probe or request from a watchdog is lost, although the address may have a route. */
  drops(from: Home, address: string): boolean {
    const { watchdog, watchdogs } = this.#site
    if (from === watchdog.home && this.hiddenFromFirstWatchdog.has(address)) return true
    if (this.hasDeadCard(watchdogs.find(({ home }) => home === from)?.guest?.node)) return true
    return this.lossRate > 0 && this.#random() < this.lossRate
  }

  /** A guest has no network of its own if the card of its node is dead. */
  hasDeadCard(node: string | undefined): boolean {
    return this.#site.cluster.nodes.some(({ name, host }) => name === node && host.isNetworkDown)
  }
}
