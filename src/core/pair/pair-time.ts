import { isRecord } from '../json.ts'
import { type At, elapsedMs, later } from '../time.ts'
import type { HeadRecord } from './records.ts'

// Timestamps cannot be compared across machines, because monotonic clocks are unrelated and wall clocks may differ by
// hours. Rows in etcd therefore use "pair time", which each leader continues from its predecessor on its own monotonic
// clock.

/**
 * Maps the clock that the instances share (pair time) to local time. The shared clock read `pairMs` at the local
 * instant `at`.
 */
export type TimeAnchor = {
  readonly pairMs: number
  readonly at: At
  /** Whether the anchor was estimated from the wall clock, because no leader has been seen in this boot. */
  readonly isGuess: boolean
}

const BEFORE_THIS_BOOT = 'before-this-boot'

export function sharedClockMsAt({ pairMs, at }: TimeAnchor, now: At): number {
  return pairMs + elapsedMs(at, now)
}

/**
 * Returns the mapping from shared to local time after reading `head`, the leader's latest write. Returns `known` if
 * that mapping is still accurate. `maxAgeMs` is an upper bound on the age of the write. The result underestimates
 * elapsed time, so that no off time or grace period is cut short.
 */
export function updateTimeAnchor(
  known: TimeAnchor | undefined,
  head: HeadRecord,
  now: At,
  maxAgeMs: number | undefined,
): TimeAnchor {
  const measured = { pairMs: head.pairMs, at: now, isGuess: false }
  if (known === undefined || known.at.bootId !== now.bootId) {
    if (maxAgeMs !== undefined) return measured
    const guessMs = known === undefined ? head.pairMs + now.wallMs - head.wallMs : sharedClockMsAt(known, now)
    return { pairMs: Math.max(head.pairMs, guessMs), at: now, isGuess: true }
  }
  const ageMs = sharedClockMsAt(known, now) - head.pairMs
  if (maxAgeMs !== undefined && (known.isGuess || ageMs > maxAgeMs)) return measured
  // A negative age means that the local clock is slow or was stopped.
  return ageMs < -CLOCK_TOLERANCE_MS ? { ...measured, isGuess: known.isGuess } : known
}

/** Smaller clock errors are ignored, because correcting one rewrites the timestamps in every local row. */
const CLOCK_TOLERANCE_MS = 1_000

/** Serializes a row for etcd, converting its timestamps to the clock that the instances share. */
export function encodeRow(row: unknown, anchor: TimeAnchor, now: At): string {
  const nowMs = sharedClockMsAt(anchor, now)
  return JSON.stringify(row, (_field, value: unknown) => {
    if (!isInstant(value)) return value
    const inMs = value.bootId === now.bootId ? value.monoMs - now.monoMs : value.wallMs - now.wallMs
    return { $pairMs: nowMs + inMs }
  })
}

/** Parses a row from etcd, converting its timestamps to local time. Returns undefined if it is not JSON. */
export function decodeRow(text: string, anchor: TimeAnchor, now: At): unknown {
  try {
    return JSON.parse(text, (_field, value: unknown) =>
      isRecord(value) && typeof value.$pairMs === 'number' ? localInstant(value.$pairMs, anchor, now) : value,
    )
  } catch {
    return undefined
  }
}

/**
 * Converts a time on the shared clock to local time. An instant that was not measured in this boot is assigned to an
 * earlier boot, so that the rules for reboots apply.
 */
export function localInstant(pairMs: number, anchor: TimeAnchor, now: At): At {
  const at = later(now, pairMs - sharedClockMsAt(anchor, now))
  return anchor.isGuess || at.monoMs < 0 ? { ...at, bootId: BEFORE_THIS_BOOT, monoMs: pairMs } : at
}

export function isInstant(value: unknown): value is At {
  if (!isRecord(value)) return false
  return typeof value.wallMs === 'number' && typeof value.bootId === 'string' && typeof value.monoMs === 'number'
}
