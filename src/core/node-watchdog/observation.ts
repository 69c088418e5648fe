import { haTransition } from '../cluster/ha-transition.ts'
import type { ClusterModel } from '../cluster/model-types.ts'
import type { At } from '../time.ts'
import { nodesHoldingWatchdog } from './holding.ts'
import type { DisarmObservation, NodeInspection } from './types.ts'

export type DisarmObservationParts = {
  readonly node: string
  readonly now: At
  readonly reached: boolean
  readonly inside?: NodeInspection
  readonly owners: DisarmObservation['owners']
}

/** Extracts from the cluster model the facts needed to arm or disarm one node. */
export function observeForDisarm(model: ClusterModel | undefined, parts: DisarmObservationParts): DisarmObservation {
  const { node, now, reached, owners, inside } = parts
  const rest = { now, reached, owners, inside }
  if (model === undefined) return { ...UNKNOWN_CLUSTER, ...rest }
  const ha = model.ha?.fresh === true ? model.ha.value : undefined
  const here = model.nodes.find(({ name }) => name === node)
  const online = model.nodes.filter((each) => each.online === true).map(({ name }) => name)
  const alone = model.nodes.length === 1
  const cost = alone ? false : here?.costsQuorum
  const { busy } = haTransition(model)
  // While HA is being disarmed, its activity is expected and does not count as HA being busy.
  const moving = ha?.armed === 'disarming' ? undefined : busy
  // While HA is being rearmed, its status may still read `disarmed`, which a new disarm request would mistake for
  // success.
  const arming = owners.find(({ isUndoing }) => isUndoing)
  return {
    ...rest,
    trusted: model.trusted && ha !== undefined,
    armed: ha?.armed ?? 'unknown',
    services: (ha?.services ?? []).filter(({ state }) => state !== 'ignored').map(({ sid }) => sid),
    holding: nodesHoldingWatchdog(model),
    known: here !== undefined,
    online: online.includes(node),
    busy: arming === undefined ? moving : `HA is being armed again after ${arming.reason}.`,
    costsQuorum: cost,
  }
}

const UNKNOWN_CLUSTER = {
  trusted: false,
  armed: 'unknown',
  services: [],
  holding: [],
  known: false,
  online: false,
} as const satisfies Partial<DisarmObservation>
