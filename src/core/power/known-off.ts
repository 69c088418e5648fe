import { derived } from '../state/derived.ts'
import { outletKey } from '../state/features/power.ts'
import { feedsOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { offOnPurposeIn } from './outlets.ts'

/**
 * Hosts whose silence says nothing, since it is known why: without power on request or by somebody's hand, or shut down in
 * good order. The question is for many hosts: the outlets are gone through once.
 */
export function knownOffIn(state: State): (host: HostPolicy) => boolean {
  const isOffOnPurpose = offOnPurposeIn(state)
  const { peers } = feedsOf(state)
  return (host) =>
    isOffOnPurpose(host) ||
    isOffByPerson(state, host) ||
    peers[host.cluster]?.cleanStops[host.name]?.kind === 'shut-down'
}

/** One that still has a supply may run. */
function isOffByPerson(state: State, { levels: [supplies = []] }: HostPolicy): boolean {
  const off = offByPerson(state.outlets)
  return off.size > 0 && supplies.length > 0 && supplies.every((ref) => off.has(outletKey(ref)))
}

const offByPerson = derived(
  (outlets: State['outlets']) =>
    new Set(Object.keys(outlets).filter((key) => outlets[key]?.personOffSince !== undefined)),
)
