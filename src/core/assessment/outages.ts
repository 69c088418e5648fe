import type { Relapse } from '../state/features/applications.ts'
import type { GuestOutages } from '../state/features/guests.ts'
import { DAY_MS, MINUTE_MS } from '../time.ts'
import type { ApplicationFailure, GuestAssessment } from './types.ts'

// This file remembers since when a guest has not worked, and how often it has failed.

/** The owner is needed at this many failures in a day, even if each of them is repaired. */
export const REPEATED_FAILURE_COUNT = 3
/** A guest that keeps failing costs no more space than this. */
const MAX_STARTS = 20

/**
 * Adds the start of the present failure. One that a stop or a boot has only interrupted is not counted again. A relapse
 * is, once it has lasted, so that the short failures of a restart loop are all one.
 */
export function listFailureStarts(
  outages: GuestOutages | undefined,
  sinceMs: number,
  nowMs: number,
  relapse?: Relapse,
): readonly number[] {
  const recent = (outages?.startsMs ?? []).filter((ms) => Math.abs(nowMs - ms) < DAY_MS)
  const lastMs = recent.at(-1)
  const isLast = (startMs: number) => lastMs !== undefined && startMs - lastMs < MINUTE_MS
  const isOpen = lastMs !== undefined && outages?.isOpen
  const isKnown = relapse?.isLasting ? isLast(relapse.sinceMs) : isOpen || isLast(sinceMs)
  return isKnown ? recent : [...recent, Math.round(relapse?.sinceMs ?? sinceMs)].slice(-MAX_STARTS)
}

/** A guest has worked in between only if each of its dead applications has. Returns the earliest of their relapses. */
export function findGuestRelapse(applications: readonly ApplicationFailure[]): Relapse | undefined {
  const relapses = applications.filter(({ rings }) => rings).map(({ application }) => application.relapse)
  if (!relapses.every((relapse) => relapse !== undefined)) return undefined
  return relapses.toSorted((a, b) => a.sinceMs - b.sinceMs)[0]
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
  const startsMs = listFailureStarts(before, sinceMs ?? nowMs, nowMs, findGuestRelapse(applications))
  return before?.isOpen && startsMs.at(-1) === before.startsMs.at(-1) ? before : { startsMs, isOpen: true }
}
