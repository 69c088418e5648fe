import { elapsedMs, type Instant } from '../time.ts'
import { SECTION_TABLE } from './sections.ts'
import type { Section, TimedReading } from './types.ts'

/** The default interval for polling the cluster data that is read most frequently. */
export const DEFAULT_POLL_MS = 15_000

/**
 * The age beyond which frequently polled cluster data is stale, unless a long poll interval extends the limit (see
 * `maxSectionAgeMs`). The safety guards use the same value, `MAX_CLUSTER_VIEW_AGE_MS`.
 */
export const MAX_VIEW_AGE_MS = 60_000

/** Returns the age in milliseconds up to which a reading of `section` is fresh. */
export function maxSectionAgeMs(section: Section, pollMs = DEFAULT_POLL_MS): number {
  const limit = SECTION_TABLE[section].maxAge
  return 'minutes' in limit ? limit.minutes * 60_000 : Math.max(MAX_VIEW_AGE_MS, limit.polls * pollMs)
}

export function isFresh(
  section: Section,
  reading: TimedReading<unknown> | undefined,
  now: Instant,
  pollMs = DEFAULT_POLL_MS,
): boolean {
  return reading !== undefined && elapsedMs(reading.at, now) <= maxSectionAgeMs(section, pollMs)
}
