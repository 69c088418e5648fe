import { formatList } from '../format.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import type { DependencyMap, Provider } from '../state/features/dependencies.ts'
import { getClusterFeeds } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import {
  describeProvider,
  describeService,
  findCircles,
  findLostAlertPath,
  getDependencies,
  listLostServices,
  listMonitors,
} from './queries.ts'

/** Lists the hosts without which no alert could leave. It assumes that HA restarts its guests if quorum holds. */
export function listAlertPathRisks(state: State): readonly Risk[] {
  const map = getDependencies(state)
  const providingHosts = new Set(map.services.flatMap(({ providers }) => providers.map(({ host }) => host)))
  return state.policy.hosts.flatMap((host) => {
    if (!providingHosts.has(host.name)) return []
    const isHere = (provider: Provider) => provider.host === host.name
    const keepsQuorum = hasQuorumWithout(state, host)
    const lost = listLostServices(
      map,
      (provider) => isHere(provider) && !(keepsQuorum && provider.guest?.isManagedByHa),
    )
    const cause = listMonitors(map).every(({ providers }) => providers.some(isHere)) && findLostAlertPath(map, lost)
    if (!cause) return []
    const sentence = `If ${host.name} fails, no alert can leave, because every channel needs ${describeProvider(cause)}.`
    return [createRisk('no-alert-path', sentence, { subjects: [host.name] })]
  })
}

function hasQuorumWithout(state: State, host: HostPolicy): boolean {
  const { name, cluster } = host
  const view = getClusterFeeds(state).peers[cluster]
  if (view === undefined || view.size === 1 || !view.nodes.includes(name)) return false
  return !view.costsQuorum.includes(name) && findDecidingQdevice(state, host) === undefined
}

/**
 * Returns the provider of a QDevice that fails with a node and gives it a majority. That is so with two nodes, and with
 * three, where Proxmox gives the QDevice two votes.
 */
function findDecidingQdevice(state: State, { name, cluster }: HostPolicy): Provider | undefined {
  const { size = 0, nodes = [] } = getClusterFeeds(state).peers[cluster] ?? {}
  if (size < 2 || size > 3 || !nodes.includes(name)) return undefined
  const lost = listLostServices(getDependencies(state), (provider) => provider.host === name)
  return [...lost].find(([service]) => service.kind === 'qdevice' && service.cluster === cluster)?.[1]
}

export function listCircleRisks(map: DependencyMap): readonly Risk[] {
  return findCircles(map).map((circle) => {
    const members = circle.map(
      (service) => `${describeService(service)} (${formatList(service.providers.map(describeProvider))})`,
    )
    const sentence = `After a power failure, ${formatList(members)} cannot start, because ${circle.length === 1 ? 'it needs itself' : 'they need each other'}.`
    const subjects = circle.flatMap(({ providers }) => providers.flatMap(({ host }) => host ?? []))
    return createRisk('circular-dependency', sentence, { subjects })
  })
}
