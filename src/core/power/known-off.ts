import { cachedPerCollection } from '../state/derived.ts'
import { outletKey } from '../state/features/power.ts'
import { feedsOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { offOnPurposePredicate } from './outlets.ts'

/**
 * Returns a predicate for hosts that are known to be off: on request, by hand, or after a clean shutdown. The outlets
 * are scanned once, so it is cheap to call for many hosts.
 */
export function knownOffPredicate(state: State): (host: HostPolicy) => boolean {
  const isOffOnPurpose = offOnPurposePredicate(state)
  const { peers } = feedsOf(state)
  return (host) =>
    isOffOnPurpose(host) ||
    isTurnedOffByHand(state, host) ||
    peers[host.cluster]?.cleanStops[host.name]?.kind === 'shut-down'
}

/** All of the host's outlets must be off, because it can run on any one of them. */
function isTurnedOffByHand(state: State, { levels: [supplies = []] }: HostPolicy): boolean {
  const off = outletsTurnedOffByHand(state.outlets)
  return off.size > 0 && supplies.length > 0 && supplies.every((ref) => off.has(outletKey(ref)))
}

const outletsTurnedOffByHand = cachedPerCollection(
  (outlets: State['outlets']) =>
    new Set(Object.keys(outlets).filter((key) => outlets[key]?.manuallyOffSince !== undefined)),
)
