import {
  describeProvider,
  describeService,
  findCircles,
  findLostAlertPath,
  getDependencies,
  listLostServices,
  listServices,
} from '../dependencies/queries.ts'
import { formatList } from '../format.ts'
import type { DependencyMap, Provider } from '../state/features/dependencies.ts'
import { getClusterFeeds } from '../state/initial.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { listEssentialRisks } from '../ups/risks.ts'

/** Something that would go wrong because the site depends on its own hosts. `sentence` ends with the way out. */
export type DependencyRisk = {
  readonly code: 'no-alert-path' | 'circular-dependency' | 'plan-cannot-finish'
  readonly hosts: readonly string[]
  readonly sentence: string
}

export const ALERT_PATH_REMEDY =
  'Add a heartbeat to an external service, which alerts you when the watchdog falls silent, or a channel that does not need that host.'

/** Lists the risks of all hosts from the stored state alone. It assumes that HA restarts its guests if quorum holds. */
export function listDependencyRisks(state: State): readonly DependencyRisk[] {
  const map = getDependencies(state)
  const providingHosts = new Set(map.services.flatMap(({ providers }) => providers.map(({ host }) => host)))
  const hostRisks = state.policy.hosts.flatMap((host): DependencyRisk[] => {
    if (!providingHosts.has(host.name)) return []
    const isHere = (provider: Provider) => provider.host === host.name
    const keepsQuorum = hasQuorumWithout(state, host)
    const lost = listLostServices(
      map,
      (provider) => isHere(provider) && !(keepsQuorum && provider.guest?.isManagedByHa),
    )
    const outsideMonitors = [...listServices(map, 'heartbeat'), ...listServices(map, 'relay')]
    const cause = outsideMonitors.every(({ providers }) => providers.some(isHere)) && findLostAlertPath(map, lost)
    if (!cause) return []
    const sentence = `If ${host.name} fails, no alert can leave, because every channel needs ${describeProvider(cause)}. ${ALERT_PATH_REMEDY}`
    return [{ code: 'no-alert-path', hosts: [host.name], sentence }]
  })
  return [
    ...hostRisks,
    ...listCircleRisks(map),
    ...listPlanObstacles(state)
      .filter(({ grave }) => grave)
      .map(({ subject, sentence }) => ({ code: 'plan-cannot-finish', hosts: [subject], sentence }) as const),
  ]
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

export const listPlanObstacles = memoizeByIdentity((state: State) =>
  state.policy.ups === undefined ? [] : listEssentialRisks(state, state.policy.ups),
)

export function listCircleRisks(map: DependencyMap): readonly DependencyRisk[] {
  return findCircles(map).map((circle) => {
    const members = circle.map(
      (service) => `${describeService(service)} (${formatList(service.providers.map(describeProvider))})`,
    )
    const sentence = `After a power failure, ${formatList(members)} cannot start, because ${circle.length === 1 ? 'it needs itself' : 'they need each other'}. Move the disks and CD images of such a guest to local storage.`
    return {
      code: 'circular-dependency',
      hosts: circle.flatMap(({ providers }) => providers.flatMap(({ host }) => host ?? [])),
      sentence,
    }
  })
}
