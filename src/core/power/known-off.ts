import { outletKey } from '../state/features/power.ts'
import { getClusterFeeds } from '../state/initial.ts'
import { memoizeByCollection } from '../state/memoize.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { intentionallyOffPredicate } from './outlets.ts'

/**
 * Returns a predicate for hosts that are known to be off: on request, by hand, or after a clean shutdown. The outlets
 * are scanned once, so it is cheap to call for many hosts.
 */
export function knownOffPredicate(state: State): (host: HostPolicy) => boolean {
  const isOffOnPurpose = intentionallyOffPredicate(state)
  const { peers } = getClusterFeeds(state)
  return (host) =>
    isOffOnPurpose(host) ||
    isTurnedOffManually(state, host) ||
    peers[host.cluster]?.cleanStops[host.name]?.kind === 'shut-down'
}

/** All of the host's outlets must be off, because it can run on any one of them. */
function isTurnedOffManually(state: State, { levels: [primaryOutlets = []] }: HostPolicy): boolean {
  const offKeys = outletsTurnedOffManually(state.outlets)
  return offKeys.size > 0 && primaryOutlets.length > 0 && primaryOutlets.every((ref) => offKeys.has(outletKey(ref)))
}

const outletsTurnedOffManually = memoizeByCollection(
  (outlets: State['outlets']) =>
    new Set(Object.keys(outlets).filter((key) => outlets[key]?.manuallyOffSince !== undefined)),
)
