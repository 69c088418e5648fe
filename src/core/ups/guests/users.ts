import { isKeptForLast } from '../../dependencies/order.ts'
import { getDependencies, isAt, listServices, type Place } from '../../dependencies/queries.ts'
import type { Provider } from '../../state/features/dependencies.ts'
import type { PowerPlanCluster } from '../../state/features/ups-observation.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import type { State } from '../../state/types.ts'
import { countRemainingVotes } from '../ha/quorum.ts'
import { findRemaining, findStagedOwnHost, isLeftToNode } from '../remaining.ts'
import { type RunningGuest, runningGuestsOfHost } from './progress.ts'

export type HostedGuest = RunningGuest & { readonly host?: string }

/** A running guest with its host, and a storage that holds one of its disks. */
export type StorageUser = HostedGuest & { readonly storage: string }

type Storage = { readonly cluster?: string; readonly name: string }

function listUsers({ powerSites }: State, { cluster = '', name }: Storage): readonly StorageUser[] {
  const site = powerSites[cluster]
  return (site && indexStorageUsers(site).get(name)) ?? []
}

const indexStorageUsers = memoizeByIdentity(({ cluster, nodes, guests }: PowerPlanCluster) => {
  const hosts = new Map(nodes.map(({ node, host }) => [node, host]))
  const users = guests.flatMap((guest) =>
    (guest.running === true ? (guest.storages ?? []) : []).map(
      (storage): StorageUser => ({ cluster, guest, host: hosts.get(guest.node), storage }),
    ),
  )
  return Map.groupBy(users, ({ storage }) => storage)
})

/** Returns the running guests that have disks on a storage that `place` serves. */
export function listStorageUsers(state: State, place: Place): readonly StorageUser[] {
  return listServices(getDependencies(state), 'storage')
    .filter(({ providers }) => providers.some((provider) => isAt(provider, place)))
    .flatMap((storage) => listUsers(state, storage))
}

/** Returns the running guests whose Ceph pool would stop accepting writes without `hosts`. */
export function listCephUsers(state: State, hosts: readonly string[]): readonly StorageUser[] {
  const isLost = ({ host = '', cluster = '', node }: Provider) =>
    hosts.includes(host) || state.powerSites[cluster]?.nodes.some((other) => other.node === node && !other.online)
  return (getDependencies(state).cephStorages ?? [])
    .filter(({ providers }) => providers.some(({ host = '' }) => hosts.includes(host)))
    .filter(({ providers, spareCount }) => providers.filter(isLost).length > spareCount)
    .flatMap((storage) => listUsers(state, storage))
}

/**
 * Returns the running guests that might outlast their storage if the cluster lost quorum together with `hosts`. The
 * plan can then no longer stop guests, and each node stops its own in their startup order when it shuts down.
 */
export function listUnorderedUsers(state: State, hosts: readonly string[]): readonly StorageUser[] {
  const isStaged = ({ host = '' }: Provider) => state.policy.ups?.stages.some((stage) => stage.hosts.includes(host))
  return listServices(getDependencies(state), 'storage').flatMap((storage) => {
    const site = state.powerSites[storage.cluster ?? '']
    const provider = storage.providers.find(isStaged)
    if (site === undefined || provider === undefined) return []
    if (!losesQuorumWithout(site, hosts)) return []
    const server = site.guests.find(({ guest }) => isAt(provider, { cluster: site.cluster, guest }))
    const unset = Number.POSITIVE_INFINITY
    // The storage outlasts any other host, unless that one is kept for last.
    return listUsers(state, storage).filter(({ guest, host = '' }) =>
      host === provider.host
        ? server !== undefined && server !== guest && (guest.order ?? unset) <= (server.order ?? unset)
        : isKeptForLast(state, { host }),
    )
  })
}

/**
 * Returns the running guests on the hosts that stay up, if their cluster would lose quorum together with `hosts`.
 * After that, the cluster no longer says which of them are running or have stopped. A watchdog that outlasts the hosts
 * lets them run until their own stage, because it can still hold NUT's primary up for them.
 */
export function listStrandedGuests(state: State, hosts: readonly string[]): readonly HostedGuest[] {
  if (findStagedOwnHost(state) === undefined) return []
  const stayingHosts = [...(findRemaining(state)?.hosts ?? [])]
  const leavingHosts = hosts.filter((host) => !stayingHosts.includes(host))
  return stayingHosts.flatMap((host) => {
    const guests = runningGuestsOfHost(state, host)
    const site = state.powerSites[guests[0]?.cluster ?? '']
    return site !== undefined && losesQuorumWithout(site, leavingHosts)
      ? guests.map((guest) => ({ ...guest, host }))
      : []
  })
}

function losesQuorumWithout(site: PowerPlanCluster, hosts: readonly string[]): boolean {
  const nodes = site.nodes.flatMap(({ node, host = '' }) => (hosts.includes(host) ? [node] : []))
  const votes = countRemainingVotes(site, nodes)
  return nodes.length > 0 && votes !== undefined && votes.remaining < votes.required
}

/**
 * Returns the guests that the plan has to stop before `host`, which is one of the `leavingHosts`. They include the
 * `stranded` guests, and every guest that uses the storage of another one in the list.
 */
export function listUsersToStopBefore(
  state: State,
  host: string,
  leavingHosts: readonly string[],
  stranded: readonly HostedGuest[],
): readonly HostedGuest[] {
  const users = new Map<HostedGuest['guest'], HostedGuest>()
  const add = (found: readonly HostedGuest[]) => {
    for (const user of found) {
      const place = { cluster: user.cluster, guest: user.guest.guest }
      if (users.has(user.guest) || isLeftToNode(state, place)) continue
      users.set(user.guest, user)
      add(listStorageUsers(state, place))
    }
  }
  add([
    ...listStorageUsers(state, { host }),
    ...listCephUsers(state, leavingHosts),
    ...listUnorderedUsers(state, leavingHosts),
    ...stranded,
  ])
  return [...users.values()]
}
