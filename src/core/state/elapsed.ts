import { elapsedMs, type Instant } from '../time.ts'
import { getRoundState } from './initial.ts'
import type { State } from './types.ts'

/**
 * Returns the milliseconds elapsed since `at`. It uses the monotonic clock if `at` is from the current boot, and the
 * wall clock otherwise. In the second case, the result is at least the uptime of this process. This ensures that
 * timeouts expire even if the wall clock was set back.
 */
export function elapsedSinceMs(state: State, at: Instant, now: Instant): number {
  if (at.bootId === now.bootId) return elapsedMs(at, now)
  return Math.max(elapsedMs(at, now), processUptimeMs(state, now))
}

export function processUptimeMs(state: State, now: Instant): number {
  return elapsedMs(getRoundState(state).startedAt, now)
}
