import { type PollLane, SECTION_TABLE } from '../../../core/cluster/sections.ts'
import type { ApiFailure, Section } from '../../../core/cluster/types.ts'

/**
 * The retry delay for forbidden or unsupported requests. It is long because these requests keep failing until an
 * operator fixes the cause.
 */
const SLOW_RETRY_MS = 600_000
const SLOW_RETRY_CODES: ReadonlySet<ApiFailure> = new Set(['forbidden', 'not-supported'])

/** A failed request is retried after at most this many poll intervals, unless its error is in `SLOW_RETRY_CODES`. */
const MAX_RETRY_DELAY_POLLS = 4
const STAGGER_MS = 60_000

export function getSectionLane(section: Section): PollLane {
  return SECTION_TABLE[section].lane
}

export function isClusterWide(section: Section): boolean {
  return SECTION_TABLE[section].isPolledOnOneNode === true
}

/** Returns the delay before the first poll of a section. `random` is between 0 and 1. */
export function initialDelayMs(section: Section, random: number): number {
  return SECTION_TABLE[section].isFirstPollStaggered === true ? random * STAGGER_MS : 0
}

/** Returns the milliseconds until the next poll of a section. */
export function sectionIntervalMs(section: Section, pollMs: number, failure?: ApiFailure): number {
  const { interval } = SECTION_TABLE[section]
  const normalMs = 'polls' in interval ? interval.polls * pollMs : Math.max(interval.minutes * 60_000, pollMs)
  if (failure === undefined) return normalMs
  // After a `forbidden` or `not-supported` error, the cluster status is still polled at the normal interval, so that
  // restored access is detected quickly.
  if (SLOW_RETRY_CODES.has(failure)) return section === 'status' ? normalMs : Math.max(normalMs, SLOW_RETRY_MS)
  return Math.min(normalMs, MAX_RETRY_DELAY_POLLS * pollMs)
}
