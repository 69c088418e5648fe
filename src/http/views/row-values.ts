import { compareTones, type ServerTimeMs, type Tone } from '../../api/page.ts'
import type { FutureTime, PastTime } from '../../api/values.ts'
import type { Instant } from '../../core/time.ts'

const CLOCK_CORRECTION_STEP_MS = 2_000

/**
 * Converts a time from the watchdog's API to a timestamp for the page. If the wall clock has changed since the time was
 * recorded, the timestamp is shifted to match. The shift is rounded to a multiple of `CLOCK_CORRECTION_STEP_MS`, so
 * that the result is stable between refreshes.
 */
export function toStableTimestamp(time: PastTime | FutureTime, now: Instant): ServerTimeMs {
  const measuredMs = now.wallMs + ('inMs' in time ? time.inMs : -time.agoMs)
  const recordedMs = Date.parse(time.at)
  return recordedMs + Math.round((measuredMs - recordedMs) / CLOCK_CORRECTION_STEP_MS) * CLOCK_CORRECTION_STEP_MS
}

export function compareByTone(a: { readonly tone: Tone }, b: { readonly tone: Tone }): number {
  return compareTones(a.tone, b.tone)
}

/** Returns `part / total` rounded to two decimal places. Rounding keeps tiny changes from triggering a page update. */
export function roundedRatio(part: number, total: number): number | undefined {
  return total > 0 ? Math.round((100 * part) / total) / 100 : undefined
}
