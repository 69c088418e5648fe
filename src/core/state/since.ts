import { type At, elapsedMs } from '../time.ts'
import { roundOf } from './initial.ts'
import type { State } from './types.ts'

/**
 * Returns the milliseconds since `at`. Within a boot it uses the monotonic clock. Across boots it uses the wall clock,
 * but returns at least the age of this process, so that a clock that was set back cannot prolong anything forever.
 */
export function sinceMs(state: State, at: At, now: At): number {
  if (at.bootId === now.bootId) return elapsedMs(at, now)
  return Math.max(elapsedMs(at, now), sinceStartMs(state, now))
}

export function sinceStartMs(state: State, now: At): number {
  return elapsedMs(roundOf(state).startedAt, now)
}
