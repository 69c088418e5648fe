import type { FutureTime, PastTime } from '../../api/values.ts'
import { elapsedMs, type Instant } from '../../core/time.ts'

/**
 * The largest time that a Date can represent. Times are clamped to it, so that a broken clock cannot make a response
 * fail.
 */
const MAX_WALL_MS = 8.64e15

export function toIsoTimestamp(wallMs: number): string {
  const clampedMs = Number.isFinite(wallMs) ? Math.min(Math.max(wallMs, -MAX_WALL_MS), MAX_WALL_MS) : 0
  // `toISOString` prefixes years outside 0-9999 with a sign, which the API schemas reject. Use the Unix epoch for
  // those.
  const text = new Date(clampedMs).toISOString()
  return /^\d{4}-/.test(text) ? text : '1970-01-01T00:00:00.000Z'
}

export function toPastTime(at: Instant, now: Instant): PastTime {
  return { at: toIsoTimestamp(at.wallMs), agoMs: Math.max(0, elapsedMs(at, now)) }
}

/**
 * Returns the milliseconds until `due`, or a negative number if `due` has passed. Uses the monotonic clock if both
 * instants are from the same boot, and the wall clock otherwise.
 */
export function msUntilDue(due: Instant, now: Instant): number {
  return due.bootId === now.bootId ? due.monoMs - now.monoMs : due.wallMs - now.wallMs
}

export function toFutureTime(due: Instant, now: Instant): FutureTime {
  return { at: toIsoTimestamp(due.wallMs), inMs: msUntilDue(due, now) }
}

/**
 * Converts a past wall clock time to a `PastTime`. Use it for times that have no monotonic clock reading, such as those
 * exchanged with other machines.
 */
export function pastTimeFromWallMs(wallMs: number, now: Instant): PastTime {
  return { at: toIsoTimestamp(wallMs), agoMs: Math.max(0, now.wallMs - wallMs) }
}

export function futureTimeFromWallMs(wallMs: number, now: Instant): FutureTime {
  return { at: toIsoTimestamp(wallMs), inMs: wallMs - now.wallMs }
}

/** Applies `make` to an optional value, and passes undefined through. */
export function mapDefined<From, To>(value: From | undefined, make: (value: From) => To): To | undefined {
  return value === undefined ? undefined : make(value)
}
