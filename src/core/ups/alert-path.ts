import {
  describeProvider,
  findLostAlertPath,
  getDependencies,
  listGuestStorages,
  listLostServices,
  listServices,
} from '../dependencies/queries.ts'
import type { DependencyMap, Provider } from '../state/features/dependencies.ts'
import type { State } from '../state/types.ts'
import { guestKey } from './guests/progress.ts'

// A node without quorum cannot start a guest. If the plan stopped the router and the other nodes did not return, no
// alert could say so. This file finds the guests that can keep running for the alerts without keeping a host up.

/** A guest that keeps running for the alerts. It has to stop before any of the `hosts`, which run it or its storage. */
export type AlertGuest = { readonly provider: Provider; readonly hosts: ReadonlySet<string | undefined> }

export type AlertPath = {
  /** The guests by a key such as `main/qemu/110`. */
  readonly guests: ReadonlyMap<string, AlertGuest>
  /** Set if no channel works while the hosts stay up. `host` is where the cause runs. */
  readonly loss?: { readonly host: string; readonly sentence: string }
}

/** The hosts of the plan. A host that is in neither list is never shut down. */
type PlanHosts = { readonly staying: ReadonlySet<string>; readonly leaving: readonly string[] }

/** Returns what keeps running for the alerts, apart from the `ownGuests`, which remain for the watchdog itself. */
export function assessAlertPath(state: State, hosts: PlanHosts, ownGuests: ReadonlyMap<string, Provider>): AlertPath {
  const map = getDependencies(state)
  const isLost = (provider: Provider) =>
    hosts.leaving.includes(provider.host ?? '') || findLostStorage(state, hosts, provider) !== undefined
  const keptProviders = listAlertProviders(map)
    .filter((provider) => provider.guest?.isStopped === false && !isLost(provider))
    .flatMap((provider) => withStorageProviders(map, provider))
  const guests = new Map<string, AlertGuest>()
  for (const provider of keptProviders) {
    const { host = '', cluster = '', guest } = provider
    if (guest === undefined || guest.isStopped || !hosts.staying.has(host)) continue
    const key = guestKey({ cluster, guest: guest.id })
    const neededHosts = withStorageProviders(map, provider).map((needed) => needed.host)
    if (!ownGuests.has(key)) guests.set(key, { provider, hosts: new Set(neededHosts) })
  }
  const cause = findLostAlertPath(map, listLostServices(map, isLost))
  return { guests, loss: cause && { host: cause.host ?? '', sentence: describeLoss(state, hosts, cause) } }
}

/**
 * The gateway and the name servers count even if every channel is in the house, because such a server usually forwards
 * its messages. The name servers do not count if one of them is outside the site.
 */
function listAlertProviders(map: DependencyMap): readonly Provider[] {
  const channels = listServices(map, 'channel')
  if (channels.length === 0 && listServices(map, 'heartbeat').length === 0) return []
  const nameServers = listServices(map, 'name-server')
  const neededNameServers = nameServers.every(({ providers }) => providers.length > 0) ? nameServers : []
  return [...listServices(map, 'gateway'), ...neededNameServers, ...channels].flatMap(({ providers }) => providers)
}

/** Returns a provider and everything that serves its disks, also indirectly. */
function withStorageProviders(map: DependencyMap, provider: Provider): readonly Provider[] {
  const found = new Set([provider])
  for (const user of found) {
    for (const server of listGuestStorages(map, user).flatMap(({ providers }) => providers)) found.add(server)
  }
  return [...found]
}

/** Returns the name of a storage that a provider needs, and that may stop while the provider's host still runs. */
function findLostStorage(state: State, { staying, leaving }: PlanHosts, provider: Provider): string | undefined {
  const map = getDependencies(state)
  const listUnits = (name = '') => state.policy.ups?.hosts.find(({ host }) => host === name)?.units ?? []
  const staysAsLong = (host: string) =>
    staying.has(provider.host ?? '') && listUnits(provider.host).every((unit) => listUnits(host).includes(unit))
  const mayGoFirst = (host = '') => leaving.includes(host) || (staying.has(host) && !staysAsLong(host))
  const isOffline = ({ cluster = '', node }: Provider) =>
    state.powerSites[cluster]?.nodes.some((other) => other.node === node && !other.online) === true
  const storages = withStorageProviders(map, provider).flatMap((user) => listGuestStorages(map, user))
  return storages.find((storage) =>
    'spareCount' in storage
      ? storage.providers.filter((server) => mayGoFirst(server.host) || isOffline(server)).length > storage.spareCount
      : storage.providers.some(({ host }) => mayGoFirst(host)) || storage.unknownHosts.length > 0,
  )?.name
}

function describeLoss(state: State, hosts: PlanHosts, cause: Provider): string {
  const [ownHost] = hosts.staying
  const isLeaving = hosts.leaving.includes(cause.host ?? '')
  const reason = isLeaving
    ? `${cause.host} does not stay up`
    : `it needs the storage ${findLostStorage(state, hosts, cause)}, which may not stay up`
  const remedy = isLeaving ? `Run that service on ${ownHost} with local storage` : 'Move its disks to local storage'
  return `In a power failure, no alert can leave once ${describeProvider(cause)} has shut down, because every channel needs it, and ${reason}. If the other hosts then stay off, you will get no message. ${remedy}, or add a channel that does not need it.`
}
