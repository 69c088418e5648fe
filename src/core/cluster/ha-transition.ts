import { formatDurationText, formatList } from '../format.ts'
import type { ClusterModel } from './model-types.ts'
import type { HaService, HaStatus } from './types.ts'

export type HaTransition = {
  /**
   * The reason why cutting power now could interfere with HA. Undefined if HA is known to be idle, or if this Proxmox
   * version has no HA API.
   */
  readonly busy?: string
  /**
   * The offline nodes that HA is fencing or moving services away from. Cutting power to these nodes does not interfere
   * with HA.
   */
  readonly fencedNodes: readonly string[]
}

/**
 * The pve-ha-manager states of a service that is being moved to another node. A service in `error`, `freeze` or
 * `ignored` stays where it is.
 */
export const MOVING_SERVICE_STATES = new Set(['fence', 'recovery', 'migrate', 'relocate'])
const FAILOVER_SERVICE_STATES = new Set(['fence', 'recovery'])
/** The states of a service that HA does not recover from an offline node (PVE/HA/Manager.pm). */
const RESTING_SERVICE_STATES = new Set(['freeze', 'error', 'ignored', 'disabled'])
/** The HA states of a node that has stopped reporting to the HA manager, or that is being fenced. */
const LOST_NODE_STATES = new Set(['unknown', 'fence'])

export function detectHaTransition(model: ClusterModel): HaTransition {
  const { ha } = model
  // If this Proxmox version has no HA API, there is no HA activity that a power cycle could interfere with.
  const isHaUnsupported = model.nodes.some(({ errors }) => errors.ha?.code === 'not-supported')
  if (ha === undefined)
    return isHaUnsupported ? { fencedNodes: [] } : { busy: 'The HA status has not been read yet.', fencedNodes: [] }
  if (!ha.fresh) {
    return { busy: `The HA status was last read ${formatDurationText(ha.ageMs)} ago.`, fencedNodes: [] }
  }
  return haTransitionFromStatus(ha.value, (node) =>
    model.nodes.some(({ name, online }) => name === node && online === true),
  )
}

/**
 * Reports whether HA will count as busy until a person acts: its status cannot be read, or a service waits in `recovery`
 * because no node can take it.
 */
export function isHaStuck({ ha, nodes }: ClusterModel): boolean {
  if (ha?.fresh === true) return ha.value.services.some(({ state }) => state === 'recovery')
  return nodes.some(
    ({ online, errors }) => online === true && errors.ha !== undefined && errors.ha.code !== 'not-supported',
  )
}

function haTransitionFromStatus(ha: HaStatus, isOnline: (node: string) => boolean): HaTransition {
  const movingServices = ha.services.filter(({ state }) => MOVING_SERVICE_STATES.has(state))
  const lostNodes = Object.keys(ha.nodeStates).filter((node) => LOST_NODE_STATES.has(ha.nodeStates[node] ?? ''))
  // A node that is off stays `unknown` for as long as it is off. HA fences it only to recover a service from it.
  const mayBeFenced = (node: string) =>
    ha.services.some(
      (service) =>
        ha.nodeStates[node] === 'fence' || (service.node === node && !RESTING_SERVICE_STATES.has(service.state)),
    )
  const isMasterLost = ha.services.length > 0 && ha.master !== undefined && !isOnline(ha.master.node)
  const activities = [
    ...movingServices.slice(0, 4).map(describeMove),
    ...(movingServices.length > 4
      ? [`${movingServices.length - 4} more ${movingServices.length === 5 ? 'service is' : 'services are'} being moved`]
      : []),
    ...lostNodes.filter(mayBeFenced).map((node) => `${node} is not responding or is about to be fenced`),
    ...(isMasterLost ? [`the HA manager on ${ha.master?.node} is offline and no other node has taken over`] : []),
    ...(ha.armed === 'disarming' ? ['disarming is in progress'] : []),
  ]
  const failoverNodes = [
    ...movingServices.filter(({ state }) => FAILOVER_SERVICE_STATES.has(state)).map(({ node }) => node),
    ...lostNodes,
    ...(isMasterLost ? [ha.master?.node ?? ''] : []),
  ]
  return {
    busy: activities.length === 0 ? undefined : `HA is busy: ${formatList(activities)}.`,
    fencedNodes: [...new Set(failoverNodes)].filter((node) => !isOnline(node)).sort(),
  }
}

function describeMove({ sid, state, node }: HaService): string {
  return state === 'fence' ? `${sid} is waiting for ${node} to be fenced` : `${sid} on ${node} is in state ${state}`
}
