import type { Purpose } from '../state/features/power.ts'
import { AUTOMATIC_PURPOSES } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { type OutletConflict, outletConflict } from './outlet-conflicts.ts'

/**
 * Returns the host's fallback levels of power devices, starting at `from`, in which every device responded to its last
 * poll.
 */
export function reachableLevels(state: State, host: HostPolicy, from: number): number[] {
  const answering: number[] = []
  for (let level = from; level < host.levels.length; level += 1) {
    if (host.levels[level]?.every(({ device }) => state.devicesNow[device]?.reachable === true)) answering.push(level)
  }
  return answering
}

/**
 * Returns the first fallback level whose power devices are reachable and have no outlet conflict, or undefined if there
 * is none.
 */
export function firstUsableDeviceLevel(
  state: State,
  host: HostPolicy,
  from: number,
  purpose: Purpose,
): number | undefined {
  return reachableLevels(state, host, from).find((level) => conflictOfLevel(state, host, level, purpose) === undefined)
}

/**
 * Returns an outlet conflict on the given fallback level, if there is one. A name mismatch does not block an operator,
 * who may have checked the cable.
 */
export function conflictOfLevel(
  state: State,
  host: HostPolicy,
  level: number,
  purpose: Purpose,
): OutletConflict | undefined {
  for (const ref of host.levels[level] ?? []) {
    const doubt = outletConflict(state, host, ref)
    if (doubt?.code === 'outlet-missing' || (doubt !== undefined && AUTOMATIC_PURPOSES.includes(purpose))) return doubt
  }
  return undefined
}
