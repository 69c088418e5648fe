import { formatDurationText } from '../format.ts'
import { createUnresponsiveHostLookup, describeStorm, stormLimit } from '../guards/storm.ts'
import type { Draft } from '../state/draft.ts'
import { getRoundState } from '../state/initial.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import { elapsedMs, type Instant } from '../time.ts'

/**
 * Tracks mass outages (storms) and emits an event when one starts or ends. In a mass outage, too many hosts of a
 * cluster are unresponsive at once.
 */
export function trackStorms(draft: Draft, unresponsive = createUnresponsiveHostLookup(draft.state)): void {
  const round = getRoundState(draft.state)
  // Do not detect mass outages during the start-up grace period, because some hosts may not have been probed yet.
  if (elapsedMs(round.graceFrom, draft.now) < draft.state.policy.startupGraceMs) return
  const storms: Record<string, Instant> = {}
  let changed = false
  for (const cluster of getPolicyIndex(draft.state.policy).clusters.keys()) {
    const limit = stormLimit(draft.state, cluster)
    const since = round.storms[cluster]
    const names = unresponsive(cluster)[since === undefined ? 'probed' : 'names']
    if (names.length > limit) {
      // Hosts that all answer ping while they boot are coming back. The guard still counts them until they are up.
      if (since === undefined && names.every((name) => draft.state.liveHosts[name]?.bootingSince !== undefined))
        continue
      storms[cluster] = since ?? draft.now
      if (since !== undefined) continue
      changed = true
      draft.report('storm', describeStorm(names, limit, draft.state.policy.stormCanaryAfterMs))
    } else if (since !== undefined) {
      changed = true
      draft.report(
        'storm-over',
        `The number of failed hosts is within the limit again after ${formatDurationText(elapsedMs(since, draft.now))}, so recovery has resumed.`,
      )
    }
  }
  if (changed)
    draft.updateProbeRound({ storms, ...(Object.keys(storms).length === 0 ? { stormCanary: undefined } : {}) })
}
