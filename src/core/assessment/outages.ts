import type { GuestOutages } from '../state/features/guests.ts'
import { DAY_MS, MINUTE_MS } from '../time.ts'
import type { ApplicationFailure, GuestAssessment } from './types.ts'

// This file remembers since when a guest has not worked, and how often it has failed.

/** The owner is needed at this many failures in a day, even if each of them is repaired. */
export const REPEATED_FAILURE_COUNT = 3
/** A guest that keeps failing costs no more space than this. */
const MAX_STARTS = 20

/**
 * Adds the start of the present failure. One that a stop or a boot has only interrupted is not counted again. `relapsedMs`
 * is a further failure within the same outage.
 */
export function listFailureStarts(
  outages: GuestOutages | undefined,
  sinceMs: number,
  nowMs: number,
  relapsedMs?: number,
): readonly number[] {
  const recent = (outages?.startsMs ?? []).filter((ms) => Math.abs(nowMs - ms) < DAY_MS)
  const lastMs = recent.at(-1)
  const startMs = relapsedMs ?? sinceMs
  const isSameOutage = outages?.isOpen && relapsedMs === undefined
  const isKnown = lastMs !== undefined && (isSameOutage || startMs - lastMs < MINUTE_MS)
  return isKnown ? recent : [...recent, Math.round(startMs)].slice(-MAX_STARTS)
}

/** Returns when a guest that had briefly worked failed again. The short failures of a restart loop are all one. */
export function findRelapseMs(applications: readonly ApplicationFailure[]): number | undefined {
  const relapses = applications.filter(({ rings }) => rings).map(({ application }) => application.relapse)
  const times = relapses.flatMap((relapse) => (relapse?.isLasting ? relapse.sinceMs : []))
  return times.length > 0 && times.length === relapses.length ? Math.min(...times) : undefined
}

/** Returns `before` itself if nothing has changed. `isAnyFailing` says whether an application has yet to answer. */
export function followOutages(
  before: GuestOutages | undefined,
  { condition, failureCount, sinceMs, isLeftOff, applications }: GuestAssessment,
  isAnyFailing: boolean,
  nowMs: number,
): GuestOutages | undefined {
  if (before?.isOpen) {
    const hasEnded = isLeftOff || (condition === 'working' && failureCount === undefined && !isAnyFailing)
    if (hasEnded) return { startsMs: before.startsMs }
  }
  if (failureCount === undefined) return before
  const startsMs = listFailureStarts(before, sinceMs ?? nowMs, nowMs, findRelapseMs(applications))
  return before?.isOpen && startsMs.at(-1) === before.startsMs.at(-1) ? before : { startsMs, isOpen: true }
}
