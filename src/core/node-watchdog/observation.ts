import { detectHaTransition } from '../cluster/ha-transition.ts'
import type { ClusterModel } from '../cluster/model-types.ts'
import { clusterWideMargin } from '../cluster/quorum-margin.ts'
import type { Instant } from '../time.ts'
import { nodesHoldingWatchdog } from './lrm.ts'
import type { DisarmObservation, NodeInspection } from './types.ts'

export type DisarmObservationInput = {
  readonly node: string
  readonly now: Instant
  readonly isReachable: boolean
  readonly inside?: NodeInspection
  readonly owners: DisarmObservation['owners']
  /** The node that runs the cluster's QDevice, itself or in a guest. */
  readonly qdeviceNode?: string
}

/** Returns the parts of the cluster model that are needed to arm or disarm one node's watchdog. */
export function buildDisarmObservation(
  model: ClusterModel | undefined,
  input: DisarmObservationInput,
): DisarmObservation {
  const { node, now, isReachable, owners, inside } = input
  const base = { now, isReachable, owners, inside }
  if (model === undefined) return { ...UNKNOWN_CLUSTER_OBSERVATION, ...base }
  const ha = model.ha?.fresh === true ? model.ha.value : undefined
  const nodeModel = model.nodes.find(({ name }) => name === node)
  const onlineNodes = model.nodes.filter((member) => member.online === true).map(({ name }) => name)
  const isSingleNode = model.nodes.length === 1
  const takesQuorumAlong = clusterWideMargin(model, input.qdeviceNode)?.isQuorumCritical[node] === true
  const costsQuorum = isSingleNode ? false : takesQuorumAlong || nodeModel?.costsQuorum
  const { busy } = detectHaTransition(model)
  // HA activity is expected while HA is being disarmed, so it is not reported as a reason to wait.
  const haActivity = ha?.armed === 'disarming' ? undefined : busy
  // HA may still report `disarmed` while it is being re-armed. Treat HA as busy during that time. Otherwise, a new
  // disarm request would see the stale status and assume that it had succeeded.
  const rearmingOwner = owners.find(({ isUndoing }) => isUndoing)
  return {
    ...base,
    trusted: model.trusted && ha !== undefined,
    armedState: ha?.armed ?? 'unknown',
    services: (ha?.services ?? []).filter(({ state }) => state !== 'ignored').map(({ sid }) => sid),
    nodesHoldingWatchdog: nodesHoldingWatchdog(model),
    isClusterMember: nodeModel !== undefined,
    online: onlineNodes.includes(node),
    haActivity: rearmingOwner === undefined ? haActivity : `HA is being re-armed after ${rearmingOwner.reason}.`,
    costsQuorum,
  }
}

const UNKNOWN_CLUSTER_OBSERVATION = {
  trusted: false,
  armedState: 'unknown',
  services: [],
  nodesHoldingWatchdog: [],
  isClusterMember: false,
  online: false,
} as const satisfies Partial<DisarmObservation>
