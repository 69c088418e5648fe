import type { Purpose } from '../state/features/power.ts'
import { AUTOMATIC } from '../state/features/power.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { type OutletDoubt, outletDoubt } from './outlet-doubts.ts'

/** Returns the levels, starting at `from`, whose devices all responded to their last poll. */
export function answeringLevels(state: State, host: HostPolicy, from: number): number[] {
  const answering: number[] = []
  for (let level = from; level < host.levels.length; level += 1) {
    if (host.levels[level]?.every(({ device }) => state.devicesNow[device]?.reachable === true)) answering.push(level)
  }
  return answering
}

/** Returns the first reachable level that has no doubtful outlet, or undefined if there is none. */
export function levelFor(state: State, host: HostPolicy, from: number, purpose: Purpose): number | undefined {
  return answeringLevels(state, host, from).find((level) => doubtOfLevel(state, host, level, purpose) === undefined)
}

/**
 * Returns a reason to distrust the outlets of a level. A name mismatch does not block an operator, who may have checked
 * the cable.
 */
export function doubtOfLevel(state: State, host: HostPolicy, level: number, purpose: Purpose): OutletDoubt | undefined {
  for (const ref of host.levels[level] ?? []) {
    const doubt = outletDoubt(state, host, ref)
    if (doubt?.code === 'outlet-missing' || (doubt !== undefined && AUTOMATIC.includes(purpose))) return doubt
  }
  return undefined
}
