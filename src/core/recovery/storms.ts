import { describeStorm, stormLimit, unresponsiveHosts } from '../guards/storm.ts'
import { spell } from '../phrase.ts'
import type { Draft } from '../state/draft.ts'
import { roundOf } from '../state/initial.ts'
import { policyIndex } from '../state/policy-index.ts'
import { type At, elapsedMs } from '../time.ts'

/**
 * Remembers since when each cluster has had too many unresponsive hosts, and reports when that begins and ends. All but
 * `inDoubt` hosts are known to live.
 */
export function watchStorms(
  draft: Draft,
  inDoubt = draft.state.policy.hosts.length,
  unresponsive = unresponsiveHosts(draft.state),
): void {
  const round = roundOf(draft.state)
  // Before the grace is over nobody is known to live: that is not a storm.
  if (elapsedMs(round.graceFrom, draft.now) < draft.state.policy.startupGraceMs) return
  const storms: Record<string, At> = {}
  let changed = false
  for (const cluster of policyIndex(draft.state.policy).clusters.keys()) {
    const limit = stormLimit(draft.state, cluster)
    const since = round.storms[cluster]
    // As a rule too few are in doubt for a storm, whatever would explain them.
    const names = inDoubt > limit ? unresponsive(cluster).names : []
    if (names.length > limit) {
      storms[cluster] = since ?? draft.now
      if (since !== undefined) continue
      changed = true
      draft.report('storm', describeStorm(names, limit, draft.state.policy.stormCanaryAfterMs))
    } else if (since !== undefined) {
      changed = true
      draft.report('storm-over', `The storm is over after ${spell(elapsedMs(since, draft.now))}.`)
    }
  }
  if (changed) draft.putRound({ storms, ...(Object.keys(storms).length === 0 ? { stormCanary: undefined } : {}) })
}
