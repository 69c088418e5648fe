/**
 * Heartbeats that arrive within this time of each other count as one, because they are duplicates from replicated
 * senders or retries.
 */
export const BURST_WINDOW_MS = 5_000
/** The number of recent intervals that are kept. */
export const MAX_STORED_INTERVALS = 20

/**
 * Each Alertmanager replica waits 15 s longer than the previous one, so the heartbeats of three replicas arrive over 30
 * s.
 */
const MAX_REPLICA_DELAY_MS = 45_000
/**
 * A heartbeat is attributed to a replica only if it follows the previous one within this fraction of the typical
 * interval.
 */
const MAX_REPLICA_DELAY_FRACTION = 0.4
/**
 * A sender's interval is not estimated until its heartbeats span this much time, because a user may just be testing the
 * heartbeat URL.
 */
const MIN_LEARNING_SPAN_MS = 90_000
/**
 * The period is learned after three heartbeats if their two intervals differ by at most this factor, and otherwise
 * after four.
 */
const MAX_INTERVAL_RATIO = 2

/**
 * Estimates a sender's period in milliseconds from the intervals between its heartbeats, oldest first. Returns
 * undefined until there are three heartbeats that span a minute and a half.
 *
 * Unusually short intervals come from replicas and are added to the next interval. The result is the lower median,
 * because lost heartbeats and outages lengthen some intervals. Note that Alertmanager repeats at multiples of
 * `group_interval`: if `repeat_interval` equals it, the period is twice as long.
 */
export function estimatePeriodMs(intervalsMs: readonly number[]): number | undefined {
  const sorted = intervalsMs.toSorted((a, b) => a - b)
  const typicalMs = sorted[Math.ceil(sorted.length * 0.75) - 1]
  if (typicalMs === undefined) return undefined
  const merged = mergeReplicaIntervals(
    intervalsMs,
    Math.min(MAX_REPLICA_DELAY_MS, typicalMs * MAX_REPLICA_DELAY_FRACTION),
  )
  if (merged.reduce((sum, ms) => sum + ms, 0) < MIN_LEARNING_SPAN_MS) return undefined
  const sortedMerged = merged.toSorted((a, b) => a - b)
  const [shortest = 0, second] = sortedMerged
  if (second === undefined || (sortedMerged.length === 2 && second > MAX_INTERVAL_RATIO * shortest)) return undefined
  return sortedMerged[Math.floor((sortedMerged.length - 1) / 2)]
}

function mergeReplicaIntervals(intervalsMs: readonly number[], thresholdMs: number): number[] {
  const merged: number[] = []
  let carriedMs = 0
  for (const ms of intervalsMs) {
    if (ms < thresholdMs) carriedMs += ms
    else {
      merged.push(ms + carriedMs)
      carriedMs = 0
    }
  }
  return merged
}

/** Appends an interval and drops the oldest ones. */
export function withInterval(intervalsMs: readonly number[], ms: number): readonly number[] {
  return [...intervalsMs, ms].slice(-MAX_STORED_INTERVALS)
}

/**
 * Updates the intervals after a heartbeat that ended a gap of `ms`. The gap was either an outage or a new, longer
 * period. Much shorter intervals are dropped, so that a longer period is learned quickly instead of being repeatedly
 * reported as an outage.
 */
export function intervalsAfterGap(intervalsMs: readonly number[], ms: number): readonly number[] {
  return withInterval(
    intervalsMs.filter((intervalMs) => intervalMs >= ms / 2),
    ms,
  )
}
