import { getClusterFeeds, getMeta } from './initial.ts'
import { getPolicyIndex } from './policy-index.ts'
import type { State } from './types.ts'

/**
 * Reports whether a cluster has only one node, based on the last reported cluster size. That size is stored across
 * restarts. If Proxmox has never reported a size, the number of configured nodes is used.
 */
export function isSingleNode(state: State, cluster: string): boolean {
  const size = getMeta(state).clusterSizes?.[cluster]
  if (size !== undefined) return size === 1
  return (
    getPolicyIndex(state.policy).clusters.get(cluster)?.length === 1 &&
    getClusterFeeds(state).peersAsked?.[cluster] === 1
  )
}

/** Returns the name under which Proxmox is configured, if the whole site has only one node. */
export function findSingleNodeCluster(state: State): string | undefined {
  const [cluster, ...others] = getClusterFeeds(state).peersConfigured
  return cluster !== undefined && others.length === 0 && isSingleNode(state, cluster) ? cluster : undefined
}

/** Rewords one of our sentences for a site with one node: `in cluster NAME` is dropped, and `cluster NAME` is the node. */
export function wordForSingleNode(state: State, text: string): string {
  const cluster = findSingleNodeCluster(state)
  if (cluster === undefined) return text
  const node = getMeta(state).clusterNodes?.[cluster]?.[0] ?? 'Proxmox'
  return text.replace(/( in )?(?<![\w-])[Cc]luster ([\w.-]*\w)/g, (match, preposition, name) => {
    if (name !== cluster) return match
    return preposition === undefined ? node : ''
  })
}
