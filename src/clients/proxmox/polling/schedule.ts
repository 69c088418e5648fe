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

/**
 * A tick is slightly shorter than the poll interval. Waits are mostly multiples of that interval, and an alert would
 * otherwise fire at the very moment of the poll that could clear it.
 */
const TICK_RATIO = 0.98

/**
 * The times at which an endpoint is polled: `firstMs` on the monotonic clock, and every `tickMs` before and after it.
 * Requests that are sent at one tick share a connection and an evaluation.
 */
export type PollGrid = { readonly firstMs: number; readonly tickMs: number }

/** `lead` is the part of a tick, from 0 to 1, by which the second poll comes early. */
export function createPollGrid(nowMs: number, pollMs: number, lead = 0): PollGrid {
  const tickMs = Math.floor(pollMs * TICK_RATIO)
  return { firstMs: nowMs - Math.floor(lead * tickMs), tickMs }
}

/** Returns the last tick within `delayMs` after `fromMs`. The delay must not be shorter than a tick. */
export function findDueMs({ firstMs, tickMs }: PollGrid, fromMs: number, delayMs: number): number {
  return firstMs + Math.floor((fromMs + delayMs - firstMs) / tickMs) * tickMs
}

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
