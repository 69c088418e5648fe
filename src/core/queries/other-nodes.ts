import { getMeta } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'

/** Returns the other nodes of the host's cluster, or undefined unless every node is known and is a configured host. */
export function listOtherNodes(state: State, { name, cluster }: HostPolicy): readonly HostPolicy[] | undefined {
  const { clusterSizes, clusterNodes } = getMeta(state)
  const names = clusterNodes?.[cluster]
  if (names === undefined || !names.includes(name)) return undefined
  const index = getPolicyIndex(state.policy)
  const others = names.flatMap((other) => (other === name ? [] : (index.host(other) ?? [])))
  return others.length + 1 === clusterSizes?.[cluster] ? others : undefined
}
