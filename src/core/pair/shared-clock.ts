import { isRecord } from '../json.ts'
import { addMs, elapsedMs, type Instant } from '../time.ts'
import type { HeadRecord } from './records.ts'

// Timestamps cannot be compared across machines, because monotonic clocks are unrelated and wall clocks may differ by
// hours. Rows in etcd therefore use a shared clock ("pair time"). Each leader starts from the previous leader's value
// and advances it with its own monotonic clock.

/**
 * Maps the shared clock (pair time) to the local clock. `pairMs` is the shared time and `at` is the local time of the
 * same moment.
 */
export type SharedClockMapping = {
  readonly pairMs: number
  readonly at: Instant
  /**
   * Whether the mapping was estimated from the wall clock. This is the case after a reboot, until the instance sees a
   * leader.
   */
  readonly isGuess: boolean
}

const EARLIER_BOOT_ID = 'before-this-boot'

export function toSharedClockMs({ pairMs, at }: SharedClockMapping, now: Instant): number {
  return pairMs + elapsedMs(at, now)
}

/**
 * Updates the mapping from shared to local time, using the leader's latest write (`head`). `maxAgeMs` is an upper bound
 * on the age of that write. Returns `current` if it is still accurate.
 *
 * When in doubt, the mapping underestimates elapsed time, so that outlet off times and grace periods are never cut
 * short.
 */
export function updateClockMapping(
  current: SharedClockMapping | undefined,
  head: HeadRecord,
  now: Instant,
  maxAgeMs: number | undefined,
): SharedClockMapping {
  const measured = { pairMs: head.pairMs, at: now, isGuess: false }
  if (current === undefined || current.at.bootId !== now.bootId) {
    if (maxAgeMs !== undefined) return measured
    const estimateMs = current === undefined ? head.pairMs + now.wallMs - head.wallMs : toSharedClockMs(current, now)
    return { pairMs: Math.max(head.pairMs, estimateMs), at: now, isGuess: true }
  }
  const ageMs = toSharedClockMs(current, now) - head.pairMs
  if (maxAgeMs !== undefined && (current.isGuess || ageMs > maxAgeMs)) return measured
  // If the leader's write appears to be in the future, the local clock runs slow or was paused.
  return ageMs < -CLOCK_TOLERANCE_MS ? { ...measured, isGuess: current.isGuess } : current
}

/**
 * Clock errors below this threshold are ignored, because every correction rewrites the timestamps in all local rows.
 */
const CLOCK_TOLERANCE_MS = 1_000

/** Serializes a row for etcd, converting its timestamps to the clock that the instances share. */
export function encodeRow(row: unknown, mapping: SharedClockMapping, now: Instant): string {
  const nowMs = toSharedClockMs(mapping, now)
  return JSON.stringify(row, (_field, value: unknown) => {
    if (!isInstant(value)) return value
    const offsetMs = value.bootId === now.bootId ? value.monoMs - now.monoMs : value.wallMs - now.wallMs
    return { $pairMs: nowMs + offsetMs }
  })
}

/** Parses a row from etcd, converting its timestamps to local time. Returns undefined if it is not JSON. */
export function decodeRow(text: string, mapping: SharedClockMapping, now: Instant): unknown {
  try {
    return JSON.parse(text, (_field, value: unknown) =>
      isRecord(value) && typeof value.$pairMs === 'number' ? toLocalInstant(value.$pairMs, mapping, now) : value,
    )
  } catch {
    return undefined
  }
}

/**
 * Converts a time on the shared clock to local time.
 *
 * The local monotonic clock cannot represent the time if it predates this machine's boot, or if the mapping is only an
 * estimate. In these cases the result gets a placeholder boot ID, so callers treat it as a timestamp from before a
 * reboot.
 */
export function toLocalInstant(pairMs: number, mapping: SharedClockMapping, now: Instant): Instant {
  const at = addMs(now, pairMs - toSharedClockMs(mapping, now))
  return mapping.isGuess || at.monoMs < 0 ? { ...at, bootId: EARLIER_BOOT_ID, monoMs: pairMs } : at
}

export function isInstant(value: unknown): value is Instant {
  if (!isRecord(value)) return false
  return typeof value.wallMs === 'number' && typeof value.bootId === 'string' && typeof value.monoMs === 'number'
}
