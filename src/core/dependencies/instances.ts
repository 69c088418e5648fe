import type { InstancePlace } from '../state/features/pair.ts'
import { getRoundState } from '../state/initial.ts'
import type { State } from '../state/types.ts'
import { getDependencies, listGuestStorages, listServices, runsWatchdog } from './queries.ts'

/** Returns where this instance runs, for the other instances. The list is empty if it is on no known host. */
export function listOwnPlaces(state: State): readonly InstancePlace[] {
  const map = getDependencies(state)
  return (listServices(map, 'watchdog')[0]?.providers ?? []).flatMap((provider) => {
    const { host, cluster, guest } = provider
    if (host === undefined || guest?.isStopped) return []
    const needsHostedStorage = listGuestStorages(map, provider).some(({ providers }) => providers.length > 0)
    return { host, cluster, guest: guest?.id, needsHostedStorage }
  })
}

/**
 * Returns the places of the other instances that the power failure plan keeps for last, so that they can take over.
 *
 * It keeps none if its hosts are on different UPSes. A host that goes last has to outlast all others, so a spare
 * instance on a small UPS would bring the whole site down early.
 *
 * If the plan may stop the leader too, it keeps only the instances in the last stage. Any other would use up the battery
 * on which the leader waits for mains power.
 */
export function listKeptInstances(state: State): readonly InstancePlace[] {
  const { ups } = state.policy
  const places = getRoundState(state).pair?.otherPlaces ?? []
  if (ups === undefined || places.length === 0) return []
  const stagedHosts = new Set(ups.stages.flatMap(({ hosts }) => hosts))
  const supplies = ups.hosts.filter(({ host }) => stagedHosts.has(host)).map(({ units }) => units.toSorted().join())
  if (new Set(supplies).size > 1) return []
  const mayStopLeader = [...stagedHosts].some((host) => runsWatchdog(state, host) !== 'no')
  const lastHosts = ups.stages.findLast(({ hosts }) => hosts.length > 0)?.hosts ?? []
  return places.filter(({ host }) => (mayStopLeader ? lastHosts.includes(host) : stagedHosts.has(host)))
}

export function runsKeptInstance(state: State, host: string): boolean {
  return listKeptInstances(state).some((place) => place.host === host)
}

/** Returns the kept instances that run for as long as their hosts. The others have to stop before their storage. */
export function listInstancesLeftToHosts(state: State): readonly InstancePlace[] {
  return listKeptInstances(state).filter(({ needsHostedStorage }) => !needsHostedStorage)
}
