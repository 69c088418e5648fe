import { elapsedMs, type Instant } from '../time.ts'
import { getRoundState } from './initial.ts'
import type { State } from './types.ts'

/**
 * Returns the milliseconds since `at`. Within a boot it uses the monotonic clock. Across boots it uses the wall clock,
 * but returns at least the age of this process, so that a clock that was set back cannot prolong anything forever.
 */
export function elapsedSinceMs(state: State, at: Instant, now: Instant): number {
  if (at.bootId === now.bootId) return elapsedMs(at, now)
  return Math.max(elapsedMs(at, now), processUptimeMs(state, now))
}

export function processUptimeMs(state: State, now: Instant): number {
  return elapsedMs(getRoundState(state).startedAt, now)
}
