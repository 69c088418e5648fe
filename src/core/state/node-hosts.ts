import { getClusterFeeds } from './initial.ts'
import { getPolicyIndex } from './policy-index.ts'
import type { State } from './types.ts'

export function nodeToHostName(state: State, cluster: string | undefined, node: string): string {
  const names = getClusterFeeds(state).peers[cluster ?? '']?.nodeNames ?? {}
  return Object.keys(names).find((host) => names[host] === node) ?? node
}

/** Returns the host under which a node's events are stored. A host of the same name in another cluster does not count. */
export function findEventHost(state: State, cluster: string | undefined, node: string): string | undefined {
  const name = nodeToHostName(state, cluster, node)
  return (getPolicyIndex(state.policy).host(name)?.cluster ?? cluster) === cluster ? name : undefined
}
