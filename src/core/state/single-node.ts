import { getClusterFeeds, getMeta } from './initial.ts'
import { type HostPolicy, NOT_A_NODE } from './policy.ts'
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
    getPolicyIndex(state.policy)
      .clusters.get(cluster)
      ?.filter(({ node }) => node !== NOT_A_NODE).length === 1 && getClusterFeeds(state).peersAsked?.[cluster] === 1
  )
}

/**
 * Returns the only host that is configured as a node. `clusters` are those under `proxmox`. A host outside them, or one
 * with `node: none`, is a router, a NAS or the like.
 */
export function findOnlyNodeHost(
  hosts: readonly Pick<HostPolicy, 'name' | 'cluster' | 'node'>[],
  clusters: readonly string[],
): string | undefined {
  const candidates = hosts.filter(({ node }) => node !== NOT_A_NODE)
  const nodes = candidates.length === 1 ? candidates : candidates.filter(({ cluster }) => clusters.includes(cluster))
  return nodes.length === 1 ? nodes[0]?.name : undefined
}

/** Returns the name under which Proxmox is configured, if the whole site has only one node. */
export function findSingleNodeCluster(state: State): string | undefined {
  const [cluster, ...others] = getClusterFeeds(state).peersConfigured
  return cluster !== undefined && others.length === 0 && isSingleNode(state, cluster) ? cluster : undefined
}

/** Returns the name that stands for the cluster in a text, if the whole site has only one node. */
export function findOnlyNode(state: State): string | undefined {
  const cluster = findSingleNodeCluster(state)
  return cluster === undefined ? undefined : (getMeta(state).clusterNodes?.[cluster]?.[0] ?? 'Proxmox')
}

/** Rewords one of our sentences for a site with one node: `in cluster NAME` is dropped, and `cluster NAME` is the node. */
export function wordForSingleNode(state: State, text: string): string {
  const cluster = findSingleNodeCluster(state)
  const node = findOnlyNode(state)
  if (node === undefined) return text
  return text.replace(/( in )?(?<![\w-])[Cc]luster ([\w.-]*\w)/g, (match, preposition, name) => {
    if (name !== cluster) return match
    return preposition === undefined ? node : ''
  })
}
