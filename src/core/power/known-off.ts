import { outletKey } from '../state/features/power.ts'
import { getClusterFeeds } from '../state/initial.ts'
import { memoizeByCollection } from '../state/memoize.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { createIntentionallyOffPredicate } from './outlets.ts'

/**
 * Returns a function that reports whether a host is known to be off. This covers hosts that were turned off by a
 * power-off request, switched off by hand, or shut down cleanly.
 */
export function createPoweredOffPredicate(state: State): (host: HostPolicy) => boolean {
  const isOffOnPurpose = createIntentionallyOffPredicate(state)
  const { peers } = getClusterFeeds(state)
  return (host) =>
    isOffOnPurpose(host) ||
    isTurnedOffManually(state, host) ||
    peers[host.cluster]?.cleanStops[host.name]?.kind === 'shut-down'
}

/**
 * Reports whether all of the host's primary outlets were turned off manually. All must be off, because one powered
 * outlet keeps the host running.
 */
function isTurnedOffManually(state: State, { levels: [primaryOutlets = []] }: HostPolicy): boolean {
  const offKeys = outletsTurnedOffManually(state.outlets)
  return offKeys.size > 0 && primaryOutlets.length > 0 && primaryOutlets.every((ref) => offKeys.has(outletKey(ref)))
}

const outletsTurnedOffManually = memoizeByCollection(
  (outlets: State['outlets']) =>
    new Set(Object.keys(outlets).filter((key) => outlets[key]?.manuallyOffSince !== undefined)),
)
