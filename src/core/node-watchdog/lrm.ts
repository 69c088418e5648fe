import type { ClusterModel } from '../cluster/model-types.ts'

/**
 * How long an idle HA local resource manager (LRM) takes to release its lock and watchdog. Until then, the LRM's node
 * resets if it loses quorum.
 *
 * The LRM releases them after more than 60 idle iterations of its main loop, which take 10 s each. It starts counting
 * one iteration after the HA manager drops the `ignored` services. See `$max_active_idle_rounds` in PVE/HA/LRM.pm
 * (unchanged from pve-ha-manager 3.6.1 to 5.2.0).
 */
export const LRM_IDLE_MS = 640_000

/**
 * The status of an HA local resource manager (LRM) is stale after this long without an update. A stale LRM cannot be
 * holding the watchdog, because the watchdog would already have reset the node.
 */
const STALE_LRM_S = 600

/** An armed watchdog resets its node a minute after the loss of quorum, which can come a poll after the last HA status. */
const SELF_FENCE_OVER_MS = 120_000

/**
 * Returns the nodes that still run although no node has had quorum for a while. Their LRM holds no watchdog, and cannot
 * take one until quorum is back.
 */
export function listUnfencedNodes({ ha, nodes, trusted }: ClusterModel): readonly string[] {
  if (trusted || ha === undefined || ha.ageMs < SELF_FENCE_OVER_MS) return []
  return nodes.flatMap(({ name, viewQuality }) => (viewQuality === 'no-quorum' ? name : []))
}

/** Returns the online nodes whose LRM may hold the watchdog. These nodes reset themselves if they lose quorum. */
export function nodesHoldingWatchdog({ ha, nodes }: Pick<ClusterModel, 'ha' | 'nodes'>): readonly string[] {
  const { lrms = [], master } = ha?.value ?? {}
  const newestS = Math.max(master?.timestampS ?? 0, ...lrms.map(({ timestampS }) => timestampS))
  return lrms
    .filter(({ node, watchdog, timestampS }) => {
      const isOnline = nodes.some(({ name, online }) => name === node && online === true)
      return isOnline && watchdog !== 'standby' && newestS - timestampS < STALE_LRM_S
    })
    .map(({ node }) => node)
}
