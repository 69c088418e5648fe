import { getUnmatchedReason, hasLeftCluster } from '../../cluster/host-matching.ts'
import { processUptimeMs } from '../../state/elapsed.ts'
import { getClusterFeeds } from '../../state/initial.ts'
import type { Condition } from './condition.ts'

/** How long to wait after startup for the list of configured Proxmox clusters before assuming that there are none. */
const CLUSTER_REGISTRATION_TIMEOUT_MS = 60_000

export const unmatchedHostCondition: Condition = {
  hasInputChanged: (before, after) => before.feeds !== after.feeds || getClusterFeeds(after).peersAsked === undefined,
  evaluate(context, host) {
    const { state, now } = context
    const policy = context.host(host)
    if (policy === undefined) return 'ended'
    // `PveNodeLeft` reports such a host.
    if (hasLeftCluster(state, policy)) return 'over'
    if (getUnmatchedReason(state, host) !== undefined) return 'holds'
    // After a restart the alert must not resolve merely because the clusters have not been read yet.
    const { peers, peersConfigured, peersAsked } = getClusterFeeds(state)
    const isEarly = peersAsked === undefined && processUptimeMs(state, now) < CLUSTER_REGISTRATION_TIMEOUT_MS
    return isEarly || peersConfigured.some((cluster) => peers[cluster] === undefined) ? 'unsure' : 'over'
  },
  summary: (_context, host) => `${host} is not matched to a Proxmox node`,
  describe: ({ state }, host) =>
    `${getUnmatchedReason(state, host)} Until then, the host will not be power-cycled automatically.`,
  describeResolution({ state }, host) {
    const isNode = Object.values(getClusterFeeds(state).peers).some(({ nodes }) => nodes?.includes(host))
    return isNode
      ? `${host} is now matched to its Proxmox node.`
      : `${host} is no longer treated as a possible Proxmox node.`
  },
}
