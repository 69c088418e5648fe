import { whyUnmatched } from '../../cluster/matching.ts'
import { feedsOf } from '../../state/initial.ts'
import { sinceStartMs } from '../../state/since.ts'
import type { Condition } from './condition.ts'

/** If no Proxmox cluster is registered within this time after startup, the watchdog assumes that none is configured. */
const CLUSTER_REGISTRATION_TIMEOUT_MS = 60_000

export const unmatchedHostCondition: Condition = {
  isTouched: (before, after) => before.feeds !== after.feeds || feedsOf(after).peersAsked === undefined,
  judge(context, host) {
    const { state, now } = context
    if (context.host(host) === undefined) return 'ended'
    if (whyUnmatched(state, host) !== undefined) return 'holds'
    // After a restart the alert must not resolve merely because the clusters have not been read yet.
    const { peers, peersConfigured, peersAsked } = feedsOf(state)
    const isEarly = peersAsked === undefined && sinceStartMs(state, now) < CLUSTER_REGISTRATION_TIMEOUT_MS
    return isEarly || peersConfigured.some((cluster) => peers[cluster] === undefined) ? 'unsure' : 'over'
  },
  summary: (_context, host) => `${host} is not matched to a Proxmox node`,
  why: ({ state }, host) => `${whyUnmatched(state, host)} Until then, the host will not be power-cycled automatically.`,
  end({ state }, host) {
    const isNode = Object.values(feedsOf(state).peers).some(({ nodes }) => nodes?.includes(host))
    return isNode
      ? `${host} is now matched to its Proxmox node.`
      : `${host} is no longer treated as a possible Proxmox node.`
  },
}
