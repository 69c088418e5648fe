import type { GuestOutages } from '../state/features/guests.ts'
import { DAY_MS } from '../time.ts'
import type { GuestAssessment } from './types.ts'

// This file remembers since when a guest has not worked, and how often it has failed.

/** The owner is needed at this many failures in a day, even if each of them is repaired. */
export const REPEATED_FAILURE_COUNT = 3
/** A guest that keeps failing costs no more space than this. */
const MAX_STARTS = 20

const listRecent = (outages: GuestOutages | undefined, nowMs: number) =>
  (outages?.startsMs ?? []).filter((ms) => Math.abs(nowMs - ms) < DAY_MS)

/** Counts the failures of the last day for a guest that is failing now. */
export function countFailures(outages: GuestOutages | undefined, nowMs: number): number {
  return Math.max(1, listRecent(outages, nowMs).length + (outages?.isOpen ? 0 : 1))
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
  return { startsMs: [...listRecent(before, nowMs), Math.round(sinceMs ?? nowMs)].slice(-MAX_STARTS), isOpen: true }
}
