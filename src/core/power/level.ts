import { runsWatchdog } from '../dependencies/queries.ts'
import type { DeviceRef, RequestPurpose } from '../state/features/power.ts'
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
    if (isLevelReachable(state, host, level)) levels.push(level)
  }
  return levels
}

export function isLevelReachable({ liveDevices }: State, host: HostPolicy, level: number): boolean {
  return host.levels[level]?.every(({ device }) => liveDevices[device]?.reachable === true) === true
}

/**
 * Selects the set of outlets to switch and returns its index in `host.levels`. It picks the first set, starting at
 * `from`, that is reachable and has no outlet conflict. Returns undefined if no set qualifies. The recovery of a host
 * that may carry the watchdog prefers a set that turns on again by itself, because `may-run-here` refuses any other.
 */
export function firstUsableDeviceLevel(
  state: State,
  host: HostPolicy,
  from: number,
  purpose: RequestPurpose,
): number | undefined {
  const levels = listReachableOutletLevels(state, host, from).filter(
    (level) => findOutletConflictAtLevel(state, host, level, purpose) === undefined,
  )
  if (purpose !== 'recovery' || !isSelfCutAccepted(state, host)) return levels[0]
  return levels.find((level) => host.levels[level]?.every((ref) => turnsOnByItself(state, ref))) ?? levels[0]
}

/** Reports whether the host may carry the watchdog, and the owner has accepted a cut of its power all the same. */
export function isSelfCutAccepted(state: State, host: HostPolicy): boolean {
  return state.policy.acceptSelfCut === true && runsWatchdog(state, host.name) === 'unknown'
}

/** Reports whether an outlet's timer is known to keep running after an OFF. */
export function turnsOnByItself({ liveDevices, pins }: State, { device, outlet }: DeviceRef): boolean {
  return (
    liveDevices[device]?.readings[outlet]?.timer === 'part-of-off' || pins[device]?.timerSurvivedOff?.[outlet] === true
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
