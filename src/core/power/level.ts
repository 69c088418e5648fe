import type { RequestPurpose } from '../state/features/power.ts'
import { AUTOMATIC_PURPOSES } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { findOutletConflict, type OutletConflict } from './outlet-conflicts.ts'

/**
 * Returns the indexes of the reachable entries in `host.levels`, starting at `from`. Each level is a set of outlets
 * that can power-cycle the host. Level 0 is the primary set, and higher levels are fallbacks. A level is reachable if
 * all its power devices responded to their last poll.
 */
export function listReachableOutletLevels(state: State, host: HostPolicy, from: number): number[] {
  const levels: number[] = []
  for (let level = from; level < host.levels.length; level += 1) {
    if (host.levels[level]?.every(({ device }) => state.liveDevices[device]?.reachable === true)) levels.push(level)
  }
  return levels
}

/**
 * Selects the set of outlets to switch and returns its index in `host.levels`. It picks the first set, starting at
 * `from`, that is reachable and has no outlet conflict. Returns undefined if no set qualifies.
 */
export function firstUsableDeviceLevel(
  state: State,
  host: HostPolicy,
  from: number,
  purpose: RequestPurpose,
): number | undefined {
  return listReachableOutletLevels(state, host, from).find(
    (level) => findOutletConflictAtLevel(state, host, level, purpose) === undefined,
  )
}

/**
 * Returns a conflict that prevents switching the outlets in `host.levels[level]`, if there is one. A missing outlet
 * blocks every request. A mismatched outlet name blocks only automatic requests, because an operator may have checked
 * the cabling.
 */
export function findOutletConflictAtLevel(
  state: State,
  host: HostPolicy,
  level: number,
  purpose: RequestPurpose,
): OutletConflict | undefined {
  for (const ref of host.levels[level] ?? []) {
    const conflict = findOutletConflict(state, host, ref)
    if (conflict?.code === 'outlet-missing' || (conflict !== undefined && AUTOMATIC_PURPOSES.includes(purpose)))
      return conflict
  }
  return undefined
}
