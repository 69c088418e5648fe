import type { DependencyMap, Provider, Service, ServiceKind } from '../state/features/dependencies.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import type { State } from '../state/types.ts'
import { runsKeptInstance } from './instances.ts'
import { getDependencies, listNeeds, listServices, runsWatchdog } from './queries.ts'

/** A host or guest that must keep running, and the service that it is kept for. */
export type Essential = { readonly provider: Provider; readonly service: Pick<Service, 'kind' | 'name'> }

/**
 * Returns what the watchdog needs in order to see and to act: its own guest, the gateway, upsd, the hubs of power
 * devices, and whatever those need in turn. Name servers and references count only if none is outside the site.
 */
export const listEssentials = memoizeByIdentity((map: DependencyMap): readonly Essential[] => {
  const ofKinds = (...kinds: ServiceKind[]) => kinds.map((kind) => listServices(map, kind))
  const services = new Set([
    ...ofKinds('watchdog', 'gateway', 'upsd', 'power-device').flat(),
    ...ofKinds('name-server', 'reference')
      .filter((group) => group.every(({ providers }) => providers.length > 0))
      .flat(),
  ])
  for (const service of services) for (const need of listNeeds(map, service)) services.add(need)
  const essentials = [...services].flatMap((service) => service.providers.map((provider) => ({ provider, service })))
  const onCeph = (map.cephStorages ?? []).filter(({ cluster, name }) =>
    essentials.some(({ provider }) => provider.cluster === cluster && provider.guest?.storages.includes(name)),
  )
  return [
    ...essentials,
    ...onCeph.flatMap(({ name, providers }) =>
      providers.map((provider): Essential => ({ provider, service: { kind: 'storage', name } })),
    ),
  ]
})

/**
 * Reports whether a host runs the watchdog, something that it needs, or another instance. Such a host goes last,
 * whatever its stage.
 */
export function isKeptForLast(state: State, { host }: { readonly host: string }): boolean {
  if (runsKeptInstance(state, host)) return true
  return runsWatchdog(state, host) !== 'no' || findEssentialHosts(getDependencies(state)).has(host)
}

const findEssentialHosts = memoizeByIdentity(
  (map: DependencyMap) => new Set(listEssentials(map).map(({ provider }) => provider.host)),
)

/**
 * Reports whether the plan must leave a guest for its node to stop. That is true of the guests that the watchdog runs
 * in, may run in or needs, and of a QDevice, whose vote then lasts exactly as long as that of its node.
 */
export function stopsWithNode(state: State, place: { readonly cluster: string; readonly guest: string }): boolean {
  return findGuestsLeftToNodes(getDependencies(state)).has(`${place.cluster}/${place.guest}`)
}

const findGuestsLeftToNodes = memoizeByIdentity((map: DependencyMap) => {
  const providers = [
    ...listEssentials(map).map(({ provider }) => provider),
    ...listServices(map, 'qdevice').flatMap((service) => service.providers),
  ]
  const unchecked = listServices(map, 'watchdog').flatMap(({ uncheckedGuests = {} }) => Object.entries(uncheckedGuests))
  return new Set([
    ...providers.flatMap(({ cluster, guest }) => (guest === undefined ? [] : [`${cluster}/${guest.id}`])),
    ...unchecked.flatMap(([cluster, ids]) => ids.map((id) => `${cluster}/${id}`)),
  ])
})

/** Returns the node or guest that runs a cluster's QDevice, if it is part of that cluster. */
export function findQdeviceProvider(map: DependencyMap, cluster: string): Provider | undefined {
  const qdevice = listServices(map, 'qdevice').find((service) => service.cluster === cluster)
  return qdevice?.providers.find((provider) => provider.cluster === cluster)
}

/** Any guest may use the gateway and the name servers, so these outrank the services that only some guests use. */
const LOWEST_RANKS: Partial<Record<ServiceKind, number>> = { 'name-server': 2, gateway: 3 }

/**
 * Ranks the guests that provide a service, by a key such as `main/qemu/100`. A guest ranks above every guest that needs
 * it, unless they need each other. Guests that are not listed have the rank 0.
 */
export const rankGuests = memoizeByIdentity((map: DependencyMap): ReadonlyMap<string, number> => {
  const ranks = new Map<string, number>()
  const raise = (service: Service, lowestRank: number, dependents: readonly Service[]) => {
    const keys = service.providers.flatMap(({ cluster, guest }) => (guest ? [`${cluster}/${guest.id}`] : []))
    if (keys.length === 0 || dependents.includes(service)) return
    const rank = Math.max(lowestRank, LOWEST_RANKS[service.kind] ?? 0, ...keys.map((key) => ranks.get(key) ?? 0))
    for (const key of keys) ranks.set(key, rank)
    for (const need of listNeeds(map, service)) raise(need, rank + 1, [...dependents, service])
  }
  for (const service of map.services) raise(service, service.kind === 'watchdog' ? 0 : 1, [])
  return ranks
})

/**
 * Groups guests, and returns the groups in shutdown order. A guest that provides a service follows those that need it.
 * Otherwise, as in Proxmox, guests without an `order` setting come first, followed by the others in descending order.
 * Guests are started in the reverse order.
 */
export function groupByShutdownOrder<
  G extends { readonly cluster: string; readonly guest: string; readonly order?: number },
>(dependencies: DependencyMap, guests: readonly G[]): readonly (readonly G[])[] {
  const ranks = rankGuests(dependencies)
  const sortedGroups = (items: readonly G[], getKey: (guest: G) => number) =>
    [...Map.groupBy(items, getKey)].sort(([a], [b]) => a - b).map(([, group]) => group)
  return sortedGroups(guests, ({ cluster, guest }) => ranks.get(`${cluster}/${guest}`) ?? 0).flatMap((group) =>
    sortedGroups(group, ({ order = Number.POSITIVE_INFINITY }) => -order),
  )
}
