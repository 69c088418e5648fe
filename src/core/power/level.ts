import type { RequestPurpose } from '../state/features/power.ts'
import { AUTOMATIC_PURPOSES } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { findOutletConflict, type OutletConflict } from './outlet-conflicts.ts'

/**
 * Returns the indexes of the host's reachable outlet levels, starting at `from`. Level 0 holds the primary outlets, and
 * higher levels are fallbacks. A level is reachable if all its power devices responded to their last poll.
 */
export function listReachableOutletLevels(state: State, host: HostPolicy, from: number): number[] {
  const levels: number[] = []
  for (let level = from; level < host.levels.length; level += 1) {
    if (host.levels[level]?.every(({ device }) => state.liveDevices[device]?.reachable === true)) levels.push(level)
  }
  return levels
}

/**
 * Returns the first outlet level (primary or fallback) that is reachable and has no outlet conflict, or undefined if
 * there is none.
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
 * Returns an outlet conflict on the given fallback level, if there is one. A name mismatch blocks only automatic
 * requests, because an operator may have checked the cabling.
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
