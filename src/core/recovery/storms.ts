import { describeStorm, stormLimit, unresponsiveHosts } from '../guards/storm.ts'
import { durationText } from '../phrase.ts'
import type { Draft } from '../state/draft.ts'
import { roundOf } from '../state/initial.ts'
import { policyIndex } from '../state/policy-index.ts'
import { type At, elapsedMs } from '../time.ts'

/**
 * Tracks how long each cluster has had too many unresponsive hosts, and reports when that starts and ends. `inDoubt` is
 * the number of hosts that may be unresponsive.
 */
export function watchStorms(
  draft: Draft,
  inDoubt = draft.state.policy.hosts.length,
  unresponsive = unresponsiveHosts(draft.state),
): void {
  const round = roundOf(draft.state)
  // During the start-up grace period, hosts may simply not have been probed yet.
  if (elapsedMs(round.graceFrom, draft.now) < draft.state.policy.startupGraceMs) return
  const storms: Record<string, At> = {}
  let changed = false
  for (const cluster of policyIndex(draft.state.policy).clusters.keys()) {
    const limit = stormLimit(draft.state, cluster)
    const since = round.storms[cluster]
    // Counting is skipped in the usual case, in which too few hosts are unhealthy to exceed the limit.
    const names = inDoubt > limit ? unresponsive(cluster).names : []
    if (names.length > limit) {
      storms[cluster] = since ?? draft.now
      if (since !== undefined) continue
      changed = true
      draft.report('storm', describeStorm(names, limit, draft.state.policy.stormCanaryAfterMs))
    } else if (since !== undefined) {
      changed = true
      draft.report(
        'storm-over',
        `Enough hosts are responding again after ${durationText(elapsedMs(since, draft.now))}, so recovery resumes.`,
      )
    }
  }
  if (changed) draft.putRound({ storms, ...(Object.keys(storms).length === 0 ? { stormCanary: undefined } : {}) })
}
