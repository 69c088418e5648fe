import type { Purpose } from '../state/features/power.ts'
import { AUTOMATIC_PURPOSES } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { type OutletConflict, outletConflict } from './outlet-conflicts.ts'

/** Returns the levels, starting at `from`, whose devices all responded to their last poll. */
export function reachableLevels(state: State, host: HostPolicy, from: number): number[] {
  const answering: number[] = []
  for (let level = from; level < host.levels.length; level += 1) {
    if (host.levels[level]?.every(({ device }) => state.devicesNow[device]?.reachable === true)) answering.push(level)
  }
  return answering
}

/** Returns the first reachable level that has no doubtful outlet, or undefined if there is none. */
export function levelFor(state: State, host: HostPolicy, from: number, purpose: Purpose): number | undefined {
  return reachableLevels(state, host, from).find((level) => conflictOfLevel(state, host, level, purpose) === undefined)
}

/**
 * Returns a reason to distrust the outlets of a level. A name mismatch does not block an operator, who may have checked
 * the cable.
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
