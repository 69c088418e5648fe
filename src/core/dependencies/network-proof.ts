import type { Service } from '../state/features/dependencies.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { findHostSubnet, getDependencies, listServices, runsWatchdog } from './queries.ts'
import { findSubnet, ROUTED } from './subnets.ts'

/** Returns the host that every reference target is known to run on, if there is one. */
export function findReferenceCarrier(state: State): HostPolicy | undefined {
  const services = listServices(getDependencies(state), 'reference')
  const hosts = state.policy.references.flatMap(({ name }) => {
    const providers = services.find((service) => service.name === name)?.providers ?? []
    return providers.length === 0 ? [undefined] : providers.map(({ host }) => host)
  })
  const [first] = hosts
  return first !== undefined && hosts.every((host) => host === first)
    ? getPolicyIndex(state.policy).host(first)
    : undefined
}

/** The targets that still reply after a host has failed. `peers` is true if nodes with quorum report that they have lost it. */
export type Survivors = {
  readonly peers: boolean
  readonly host: (host: HostPolicy) => boolean
  readonly device: (device: Service) => boolean
}

/** Reports whether `survivors` prove, without a reference target, that the watchdog would hear `host` if it were alive. */
export function provesOwnNetwork(state: State, host: HostPolicy, survivors: Survivors): boolean {
  const map = getDependencies(state)
  const subnet = findHostSubnet(map, host)
  if (subnet === undefined || subnet === ROUTED) {
    // If only the router's VM has crashed, a healthy host behind it is just as silent.
    const mayCarryGateway = listServices(map, 'gateway').some(
      ({ providers, unknownHosts }) =>
        unknownHosts.includes(host.name) || providers.some((place) => place.host === host.name),
    )
    return survivors.peers && !mayCarryGateway
  }
  // The watchdog's own machine, and whatever runs on it, replies even if its network cable is pulled.
  const isElsewhere = (name: string | undefined) => name === undefined || runsWatchdog(state, name) === 'no'
  const own = ['127.0.0.1', ...listServices(map, 'watchdog').flatMap(({ addresses }) => addresses)]
  const isNeighbour = ({ addresses, providers }: Service) =>
    findSubnet(map, addresses) === subnet &&
    !addresses.some((address) => own.includes(address)) &&
    providers.every((place) => isElsewhere(place.host))
  // A host that is itself a guest may share the watchdog's node.
  const isMachine = ({ name }: HostPolicy) => getClusterFeeds(state).peers[host.cluster]?.nodes.includes(name) === true
  return (
    survivors.peers ||
    listServices(map, 'power-device').some((device) => survivors.device(device) && isNeighbour(device)) ||
    state.policy.hosts.some(
      (other) =>
        survivors.host(other) && isMachine(other) && findHostSubnet(map, other) === subnet && isElsewhere(other.name),
    )
  )
}
