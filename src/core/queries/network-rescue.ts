import { type HostPolicy, NOT_A_NODE } from '../state/policy.ts'
import type { State } from '../state/types.ts'

/**
 * Returns how long a host that is down may need to repair its own network. A node that could not be asked is given the
 * time, because a needless wait costs minutes, whereas a needless power cycle crashes its running guests.
 */
export function getRescueWaitMs(state: State, { name, node, rescueWaitMs = 0 }: HostPolicy): number {
  return node === NOT_A_NODE || state.hosts[name]?.lacksNetworkRescue ? 0 : rescueWaitMs
}
