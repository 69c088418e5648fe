import type { Hold } from '../codes.ts'
import {
  describeProvider,
  describeService,
  findHostSubnet,
  isAt,
  listNeeds,
  listServices,
} from '../dependencies/queries.ts'
import { ROUTED } from '../dependencies/subnets.ts'
import type { Provider, Service } from '../state/features/dependencies.ts'
import type { Placement } from '../state/features/updates.ts'
import type { State } from '../state/types.ts'
import { formatGuestList } from '../ups/guests/progress.ts'
import type { HostContext } from './host-context.ts'

type Moves = readonly Pick<Placement, 'guest' | 'handling'>[]
type LostService = { readonly service: Service; readonly provider: Provider }

/**
 * Returns the reasons why the rest of the site cannot spare a node for a reboot or a power cut. `moves` says what
 * happens to the node's guests. The node's own vote is checked by `clusterBlockers`.
 */
export function downtimeBlockers(state: State, context: HostContext, moves: Moves): Hold[] {
  return [
    ...cephBlockers(context),
    ...listLostServices(context, moves).flatMap((lost) => {
      if (lost.service.kind === 'storage') return storageBlockers(context, lost, listStoppedIds(moves))
      if (lost.service.kind === 'qdevice') return qdeviceBlockers(context, lost)
      return lost.service.kind === 'gateway' ? gatewayBlockers(state, context, lost, moves) : []
    }),
  ]
}

/** Returns the reasons why a power device could not turn the host on again, because it would stop with the host. */
export function powerDeviceBlockers(context: HostContext, devices: readonly string[], moves: Moves): Hold[] {
  const { dependencies } = context.clusterState
  const needs = listServices(dependencies, 'power-device')
    .filter(({ name }) => devices.includes(name))
    .flatMap((device) => [device, ...listNeeds(dependencies, device).filter(({ kind }) => kind !== 'name-server')])
  return listLostServices(context, moves)
    .filter(({ service }) => needs.includes(service))
    .map((lost) => refuse('needed', lost, `so nothing could turn ${context.host} on again`))
}

function listStoppedIds(moves: Moves): readonly string[] {
  return moves.flatMap(({ guest, handling }) => (handling === 'ha' || handling === 'migrate' ? [] : [guest]))
}

/** Returns the services that stop with a node, because it or one of the guests that do not migrate provides them. */
export function listLostServices({ clusterState, host }: HostContext, moves: Moves): readonly LostService[] {
  const stoppedIds = listStoppedIds(moves)
  const { cluster, dependencies } = clusterState
  const isLost = (provider: Provider) =>
    provider.guest === undefined
      ? isAt(provider, { host })
      : stoppedIds.some((guest) => isAt(provider, { cluster, guest }))
  return dependencies.services.flatMap((service) => {
    const [provider] = service.providers
    return provider !== undefined && service.providers.every(isLost) ? [{ service, provider }] : []
  })
}

function refuse(code: string, { service, provider }: LostService, consequence: string): Hold {
  const remedy = provider.guest === undefined ? 'Move it to another machine' : 'Make that guest able to migrate'
  const sentence = `${describeProvider(provider)} runs ${describeService(service)} and would stop, ${consequence}. ${remedy}, or do this by hand.`
  return { code, sentence: sentence.replace(/^guest/, 'Guest'), lasting: true }
}

function cephBlockers({ clusterState: { ceph, nodes }, node: { node } }: HostContext): Hold[] {
  const need = ceph?.neededNodes?.find((candidate) => candidate.node === node)
  // An unhealthy Ceph is reported by `clusterBlockers`.
  if (need === undefined || nodes.length === 1 || ceph?.failingChecks.length !== 0) return []
  const remedy = need.isLasting
    ? ' Add copies or monitors on other nodes, or shut down the guests that use Ceph and reboot the node yourself.'
    : ''
  const sentence = `Ceph may stop accepting writes while ${node} is down: ${need.reason}.${remedy}`
  return [{ code: 'ceph', sentence, lasting: need.isLasting }]
}

function storageBlockers({ clusterState }: HostContext, lost: LostService, stoppedIds: readonly string[]): Hold[] {
  const { name, cluster } = lost.service
  if (cluster !== clusterState.cluster) return []
  // A guest whose configuration has not been read may use any storage.
  const users = clusterState.guests.filter(
    ({ guest, running, storages }) =>
      running !== false && !stoppedIds.includes(guest) && storages?.includes(name) !== false,
  )
  return users.length === 0 ? [] : [refuse('serves-storage', lost, `so ${formatGuestList(users)} would hang`)]
}

function qdeviceBlockers({ clusterState: { cluster, margin } }: HostContext, lost: LostService): Hold[] {
  // Once its guest has been shut down, the QDevice is no longer among the present votes.
  const qdeviceVotes = margin.qdevice === 'connected' ? margin.qdeviceVotes : 0
  const keepsQuorum = margin.presentVotes - 1 - qdeviceVotes >= margin.neededVotes
  // A QDevice that runs directly on the node is refused by `clusterBlockers`.
  if (lost.service.cluster !== cluster || lost.provider.guest === undefined || keepsQuorum) return []
  return [refuse('quorum-cost', lost, 'so the cluster would lose quorum')]
}

/** A gateway that the update shuts down can be started again only if the watchdog reaches the host without it. */
function gatewayBlockers(state: State, context: HostContext, lost: LostService, moves: Moves): Hold[] {
  const host = state.policy.hosts.find(({ name }) => name === context.host)
  const isRouted = host !== undefined && findHostSubnet(context.clusterState.dependencies, host) === ROUTED
  const isShutDown = moves.some(({ guest, handling }) => guest === lost.provider.guest?.id && handling === 'shut-down')
  return isRouted && isShutDown ? [refuse('needed', lost, `so the watchdog could no longer reach ${context.host}`)] : []
}
