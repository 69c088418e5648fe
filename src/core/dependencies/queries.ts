import { formatGuestOnNode, formatList } from '../format.ts'
import type { CephStorage, DependencyMap, Provider, Service, ServiceKind } from '../state/features/dependencies.ts'
import { getClusterFeeds } from '../state/initial.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { RUNS_IN_REMEDY_WITHOUT_FILE } from '../variable-advice.ts'
import { findSubnet, ROUTED } from './subnets.ts'

/** A host together with its guests, or one guest, such as `{ cluster: 'main', guest: 'lxc/105' }`. */
export type Place = { readonly host: string } | { readonly cluster: string; readonly guest: string }

/** The services that fail together, each with the guest or host whose loss causes that. */
export type LostServices = ReadonlyMap<Service, Provider>

const EMPTY_MAP: DependencyMap = { key: 'site', services: [], subnets: [], hostAddresses: {} }

export function getDependencies(state: Pick<State, 'dependencies'>): DependencyMap {
  return state.dependencies.site ?? EMPTY_MAP
}

const groupByKind = memoizeByIdentity(({ services }: DependencyMap) => Map.groupBy(services, ({ kind }) => kind))

export function listServices(map: DependencyMap, kind: ServiceKind): readonly Service[] {
  return groupByKind(map).get(kind) ?? []
}

/** Returns the services that would notice that the watchdog has stopped. */
export function listMonitors(map: DependencyMap): readonly Service[] {
  return [...listServices(map, 'heartbeat'), ...listServices(map, 'relay')]
}

/** Reports whether a heartbeat or a relay would outlast the site's power and its router. */
export function isOutsideSite({ isOnSite, providers }: Service): boolean {
  return isOnSite !== true && providers.length === 0
}

export function isAt({ host, cluster, guest }: Provider, place: Place): boolean {
  return 'host' in place ? host === place.host : cluster === place.cluster && guest?.id === place.guest
}

/** Returns the services that stop if `place` stops. */
export function listServicesAt({ services }: DependencyMap, place: Place): readonly Service[] {
  return services.filter(({ providers }) => providers.some((provider) => isAt(provider, place)))
}

/**
 * Returns the services that stop with the running providers that `isLost` selects, also indirectly, each with the
 * provider that causes it. Nothing stops with a name server, because the watchdog remembers addresses.
 */
export function listLostServices(map: DependencyMap, isLost: (provider: Provider) => boolean): LostServices {
  const lost = new Map<Service, Provider>()
  for (const service of map.services) {
    const cause = service.providers.find((provider) => isLost(provider) && provider.guest?.isStopped !== true)
    if (cause !== undefined) lost.set(service, cause)
  }
  for (const [need, cause] of lost) {
    if (need.kind !== 'storage' && need.kind !== 'gateway') continue
    for (const service of map.services)
      if (!lost.has(service) && listNeeds(map, service).includes(need)) lost.set(service, cause)
  }
  return lost
}

/** Returns the guest or host whose loss leaves no working channel, if `lost` includes them all. */
export function findLostAlertPath(map: DependencyMap, lost: LostServices): Provider | undefined {
  const causes = listServices(map, 'channel').map((channel) => lost.get(channel))
  return causes.includes(undefined) ? undefined : causes[0]
}

/** Returns the storages with a disk of a provider's guest. */
export function listGuestStorages(
  map: DependencyMap,
  { cluster, guest }: Provider,
): readonly (Service | CephStorage)[] {
  return [...listServices(map, 'storage'), ...(map.cephStorages ?? [])].filter(
    (storage) => storage.cluster === cluster && guest?.storages.includes(storage.name) === true,
  )
}

const RUNS_IN_REMEDY =
  'Set `runsIn` (with `proxmox-watchdog setup proxmox --runs-in ID`, or the variable RUNS_IN) to the ID of that guest, or to `none` if it is on none of the hosts. Without `proxmox`, set `runsHere: true` for its host, or, for a pod that moves, accept the risk with `recovery.acceptSelfCut` (ACCEPT_SELF_CUT=true).'

/** Says how to tell the watchdog where it runs. */
export function adviseOnRunsIn({ policy: { variables } }: State): string {
  return variables?.hasFile === false ? RUNS_IN_REMEDY_WITHOUT_FILE : RUNS_IN_REMEDY
}

/** Explains that several guests may be the watchdog's own, if that is so. None of their hosts is power-cycled. */
export function describeLookalikeGuests(map: DependencyMap): string | undefined {
  const guests = listServices(map, 'watchdog')[0]?.providers.filter(({ guest }) => guest?.isStopped === false) ?? []
  if (guests.length < 2) return undefined
  return `The watchdog cannot tell which of these it runs in: ${formatList(guests.map(describeProvider))}. A copy of a guest may keep its addresses and its UUID. Set \`runsIn\` (with \`proxmox-watchdog setup proxmox --runs-in ID\`, or the variable RUNS_IN) to the right one, with its cluster if there are several.`
}

export function describeUnmatchedRunsIn(runsIn: string | number): { sentence: string; remedy: string } {
  return {
    sentence: `\`runsIn\` (or the variable RUNS_IN) is \`${runsIn}\`, which matches no guest of a cluster under \`proxmox\`, so it does not tell the watchdog where it runs.`,
    remedy:
      'With `proxmox-watchdog setup proxmox --runs-in ID`, set it to the ID of the watchdog’s guest, such as `105` or `CLUSTER/105`, or to `none` if that guest is on none of the hosts. Without `proxmox`, set `runsHere: true` for its host.',
  }
}

/** Reports whether this watchdog runs on a host or in one of its guests. */
export function runsWatchdog(state: State, host: string): 'yes' | 'no' | 'unknown' {
  const policy = getPolicyIndex(state.policy).host(host)
  // A state that was exported without a map has only `watchdogHosts`.
  const own = listServices(getDependencies(state), 'watchdog')[0]
  const hosts = own?.providers.map((provider) => provider.host)
  const ownHosts = hosts ?? getClusterFeeds(state).peers[policy?.cluster ?? '']?.watchdogHosts
  if (policy?.runsHere === true || ownHosts?.includes(host) === true) return 'yes'
  return own?.unknownHosts.includes(host) === true ? 'unknown' : 'no'
}

export function isWatchdogGuest(map: DependencyMap, cluster: string, guest: string): boolean {
  return listServices(map, 'watchdog').some(({ providers }) => providers.some((own) => isAt(own, { cluster, guest })))
}

/** Returns the subnet of a host, as `findSubnet` does. */
export function findHostSubnet(
  map: DependencyMap,
  { name, address }: { readonly name: string; readonly address: string },
): string | undefined {
  return findSubnet(map, Object.hasOwn(map.hostAddresses, name) ? (map.hostAddresses[name] ?? []) : [address])
}

/**
 * Returns the services that a service needs directly: the storages of its guest, the gateway if the watchdog reaches it
 * through that, and the name servers if it is addressed by name and none of them is outside the site.
 */
export function listNeeds(map: DependencyMap, service: Service): readonly Service[] {
  const { providers, addresses, hostNames, cluster, kind } = service
  const storages = listServices(map, 'storage').filter((storage) =>
    providers.some(({ cluster, guest }) => cluster === storage.cluster && guest?.storages.includes(storage.name)),
  )
  const nameServers = listServices(map, 'name-server')
  const needsNames = hostNames !== undefined && nameServers.every((server) => server.providers.length > 0)
  // A channel whose address is not known is assumed to be on the internet.
  const isPublic = addresses.length === 0 && providers.length === 0 && (kind === 'channel' || kind === 'heartbeat')
  const isRouted =
    cluster === undefined &&
    kind !== 'gateway' &&
    kind !== 'watchdog' &&
    (isPublic || findSubnet(map, addresses) === ROUTED)
  return [...storages, ...(needsNames ? nameServers : []), ...(isRouted ? listServices(map, 'gateway') : [])]
}

/** Returns the groups of services that need each other in a circle. After a blackout, none of them can start first. */
export function findCircles(map: DependencyMap): readonly (readonly Service[])[] {
  // The nodes start the guests, and the nodes need only storages and their names. The watchdog's routes do not matter.
  const candidates = map.services.filter(
    ({ kind, providers }) => ['storage', 'name-server'].includes(kind) && providers.length > 0,
  )
  const reachable = new Map(
    candidates.map((service) => {
      const found = new Set(listNeeds(map, service))
      for (const need of found) if (candidates.includes(need)) for (const next of listNeeds(map, need)) found.add(next)
      return [service, found]
    }),
  )
  const needs = (a: Service, b: Service) => reachable.get(a)?.has(b) === true
  const circles = candidates.map((service) =>
    candidates.filter((other) => needs(service, other) && needs(other, service)),
  )
  return circles.filter(([first], index) => first === candidates[index])
}

const SERVICE_TITLES: Readonly<Record<ServiceKind, string>> = {
  watchdog: 'this watchdog',
  gateway: 'the gateway',
  'name-server': 'the name server',
  qdevice: 'the QDevice',
  storage: 'the storage',
  upsd: 'the NUT server of',
  'power-device': 'the power device',
  reference: 'the reference target',
  channel: 'the channel',
  heartbeat: 'the heartbeat',
  relay: 'the other relay',
}

/** Returns a phrase such as `the name server 192.168.1.2`. */
export function describeService({ kind, name }: Pick<Service, 'kind' | 'name'>): string {
  return kind === 'watchdog' ? SERVICE_TITLES[kind] : `${SERVICE_TITLES[kind]} ${name}`
}

/** Returns a phrase such as `guest pihole (105) on pve1`. */
export function describeProvider({ guest, host, node }: Provider): string {
  return guest === undefined ? `${host ?? node}` : formatGuestOnNode(guest, `${host ?? node}`)
}
