import { addMs, elapsedMs, type Instant } from '../time.ts'
import { SECTION_TABLE, SECTIONS } from './sections.ts'
import type { ClusterViews, Section, TimedReading } from './types.ts'

/** The default poll interval for the most frequently polled cluster data. */
export const DEFAULT_POLL_MS = 15_000

/**
 * Frequently polled cluster data becomes stale at this age. The limit is higher if the poll interval is long (see
 * `maxSectionAgeMs`). The safety guards' `MAX_CLUSTER_VIEW_AGE_MS` has the same value.
 */
export const MAX_VIEW_AGE_MS = 60_000

/** Returns the age in milliseconds at which the polled data for `section` becomes stale. */
export function maxSectionAgeMs(section: Section, pollMs = DEFAULT_POLL_MS): number {
  const limit = SECTION_TABLE[section].maxAge
  return 'minutes' in limit ? limit.minutes * 60_000 : Math.max(MAX_VIEW_AGE_MS, limit.polls * pollMs)
}

/** Returns when the next of the fresh readings will be stale, unless it is renewed. */
export function findStaleAt({ views, relayed = {} }: ClusterViews, now: Instant, pollMs?: number): Instant | undefined {
  let soonestMs = Number.POSITIVE_INFINITY
  for (const view of [...Object.values(views), ...Object.values(relayed)] as Partial<ClusterViews['views'][string]>[]) {
    for (const section of SECTIONS) {
      const at = view[section === 'node' ? 'own' : section]?.at
      const leftMs = at === undefined ? -1 : maxSectionAgeMs(section, pollMs) - elapsedMs(at, now)
      if (leftMs >= 0) soonestMs = Math.min(soonestMs, leftMs)
    }
  }
  return Number.isFinite(soonestMs) ? addMs(now, soonestMs + 1) : undefined
}

export function isFresh(
  section: Section,
  reading: TimedReading<unknown> | undefined,
  now: Instant,
  pollMs = DEFAULT_POLL_MS,
): boolean {
  return reading !== undefined && elapsedMs(reading.at, now) <= maxSectionAgeMs(section, pollMs)
}
