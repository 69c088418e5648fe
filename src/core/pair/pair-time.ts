import { isRecord } from '../json.ts'
import { type At, elapsedMs, later } from '../time.ts'
import type { Head } from './records.ts'

// One machine's instants mean nothing on another: the monotonic clocks are unrelated, and the wall clocks may differ by
// hours. Rows in etcd therefore hold pair time, which each leader continues from the last by its own monotonic clock.

/** Pair time was `pairMs` at the local instant `at`. */
export type Anchor = {
  readonly pairMs: number
  readonly at: At
  /** Derived from a wall clock, since no leader was heard in this boot. */
  readonly isGuess: boolean
}

const BEFORE_THIS_BOOT = 'before-this-boot'

export function pairMsAt({ pairMs, at }: Anchor, now: At): number {
  return pairMs + elapsedMs(at, now)
}

/**
 * The anchor once `head` was read; the same object where it still fits. `maxAgeMs`: how long ago the head was written at
 * most, where that is known. The result errs towards less time having passed, so that no hold or grace is cut short.
 */
export function anchored(known: Anchor | undefined, head: Head, now: At, maxAgeMs: number | undefined): Anchor {
  const measured = { pairMs: head.pairMs, at: now, isGuess: false }
  if (known === undefined || known.at.bootId !== now.bootId) {
    if (maxAgeMs !== undefined) return measured
    const guessMs = known === undefined ? head.pairMs + now.wallMs - head.wallMs : pairMsAt(known, now)
    return { pairMs: Math.max(head.pairMs, guessMs), at: now, isGuess: true }
  }
  const ageMs = pairMsAt(known, now) - head.pairMs
  if (maxAgeMs !== undefined && (known.isGuess || ageMs > maxAgeMs)) return measured
  // Nothing is read before it is written: this clock is slow, or stood still.
  return ageMs < -TOLERANCE_MS ? { ...measured, isGuess: known.isGuess } : known
}

/** A new anchor rewrites every local row, which a smaller error is not worth. */
const TOLERANCE_MS = 1_000

/** A row as it is kept in etcd. */
export function encodeRow(row: unknown, anchor: Anchor, now: At): string {
  const nowMs = pairMsAt(anchor, now)
  return JSON.stringify(row, (_field, value: unknown) => {
    if (!isInstant(value)) return value
    const inMs = value.bootId === now.bootId ? value.monoMs - now.monoMs : value.wallMs - now.wallMs
    return { $pairMs: nowMs + inMs }
  })
}

/** A row of etcd with local instants; undefined where it is not JSON. */
export function decodeRow(text: string, anchor: Anchor, now: At): unknown {
  try {
    return JSON.parse(text, (_field, value: unknown) =>
      isRecord(value) && typeof value.$pairMs === 'number' ? localInstant(value.$pairMs, anchor, now) : value,
    )
  } catch {
    return undefined
  }
}

/** What this boot has not measured counts as from an earlier one, to which the core applies its rules for reboots. */
export function localInstant(pairMs: number, anchor: Anchor, now: At): At {
  const at = later(now, pairMs - pairMsAt(anchor, now))
  return anchor.isGuess || at.monoMs < 0 ? { ...at, bootId: BEFORE_THIS_BOOT, monoMs: pairMs } : at
}

export function isInstant(value: unknown): value is At {
  if (!isRecord(value)) return false
  return typeof value.wallMs === 'number' && typeof value.bootId === 'string' && typeof value.monoMs === 'number'
}
