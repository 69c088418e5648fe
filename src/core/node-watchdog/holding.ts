import type { ClusterModel } from '../cluster/model-types.ts'

/**
 * An LRM without services lets go of its lock and watchdog after more than 60 rounds of 10 s, one after the manager has
 * dropped what is `ignored` (PVE/HA/LRM.pm, `$max_active_idle_rounds`, the same in pve-ha-manager 3.6.1 to 5.2.0). Until
 * then the loss of quorum resets its node.
 */
export const LRM_IDLE_MS = 640_000

/** An LRM that wrote nothing for as long as this, on a node that lives on, held nothing: it would have been reset. */
const STALE_LRM_S = 600

/** Nodes that are there and whose LRM holds the watchdog, or may: without quorum they reset themselves. */
export function holdingNodes({ ha, nodes }: Pick<ClusterModel, 'ha' | 'nodes'>): readonly string[] {
  const { lrms = [], master } = ha?.value ?? {}
  const newestS = Math.max(master?.timestampS ?? 0, ...lrms.map(({ timestampS }) => timestampS))
  return lrms
    .filter(({ node, watchdog, timestampS }) => {
      const isThere = nodes.some(({ name, online }) => name === node && online === true)
      return isThere && watchdog !== 'standby' && newestS - timestampS < STALE_LRM_S
    })
    .map(({ node }) => node)
}
