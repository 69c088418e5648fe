import type { GuestOutages } from '../state/features/guests.ts'
import { DAY_MS, MINUTE_MS } from '../time.ts'
import type { GuestAssessment } from './types.ts'

// This file remembers since when a guest has not worked, and how often it has failed.

/** The owner is needed at this many failures in a day, even if each of them is repaired. */
export const REPEATED_FAILURE_COUNT = 3
/** A guest that keeps failing costs no more space than this. */
const MAX_STARTS = 20

/** Adds the start of the present failure. One that a stop or a boot has only interrupted is not counted again. */
export function listFailureStarts(
  outages: GuestOutages | undefined,
  sinceMs: number,
  nowMs: number,
): readonly number[] {
  const recent = (outages?.startsMs ?? []).filter((ms) => Math.abs(nowMs - ms) < DAY_MS)
  const lastMs = recent.at(-1)
  const isKnown = lastMs !== undefined && (outages?.isOpen || sinceMs - lastMs < MINUTE_MS)
  return isKnown ? recent : [...recent, Math.round(sinceMs)].slice(-MAX_STARTS)
}

/** Returns `before` itself if nothing has changed. `isAnyFailing` says whether an application has yet to answer. */
export function followOutages(
  before: GuestOutages | undefined,
  { condition, failureCount, sinceMs, isLeftOff }: GuestAssessment,
  isAnyFailing: boolean,
  nowMs: number,
): GuestOutages | undefined {
  if (before?.isOpen) {
    const hasEnded = isLeftOff || (condition === 'working' && failureCount === undefined && !isAnyFailing)
    return hasEnded ? { startsMs: before.startsMs } : before
  }
  if (failureCount === undefined) return before
  return { startsMs: listFailureStarts(before, sinceMs ?? nowMs, nowMs), isOpen: true }
}
