/**
 * Heartbeats that arrive within this time of each other are treated as one. Such duplicates come from retries or from
 * replicas of the sender.
 */
export const BURST_WINDOW_MS = 5_000
/** The number of recent intervals that are kept. */
export const MAX_STORED_INTERVALS = 20

/**
 * The maximum delay between copies of one heartbeat from a replicated sender. For example, each Alertmanager replica
 * sends 15 s after the previous one, so three replicas send their copies over 30 s.
 */
const MAX_REPLICA_DELAY_MS = 45_000
/**
 * The maximum delay between copies of one heartbeat, as a fraction of the typical interval. For example, with a 60 s
 * interval, a heartbeat is a duplicate if it arrives within 24 s of the previous one.
 */
const MAX_REPLICA_DELAY_FRACTION = 0.4
/**
 * How long heartbeats must be observed before the sender's interval is estimated. A few heartbeats in quick succession
 * may come from a user who is testing the URL.
 */
const MIN_LEARNING_SPAN_MS = 90_000
/**
 * The maximum ratio between the first two heartbeat intervals. If they differ by more, the watchdog waits for another
 * heartbeat before it estimates the sender's period.
 */
const MAX_INTERVAL_RATIO = 2

/**
 * Estimates a sender's heartbeat period in milliseconds. `intervalsMs` holds the observed intervals, oldest first.
 * Returns undefined until there are at least three heartbeats that span 90 s.
 *
 * A replicated sender sends several copies of each heartbeat, which causes very short intervals. Each short interval is
 * therefore added to the next one. The result is the median, because lost heartbeats and outages make some intervals
 * too long. If there are two middle values, the smaller one is used.
 *
 * The actual period can be longer than the sender's configuration suggests. For example, Alertmanager repeats a
 * notification only at multiples of `group_interval`. If `repeat_interval` equals `group_interval`, the period is twice
 * that value.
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

/** Appends an interval, keeping only the newest `MAX_STORED_INTERVALS` intervals. */
export function appendInterval(intervalsMs: readonly number[], ms: number): readonly number[] {
  return [...intervalsMs, ms].slice(-MAX_STORED_INTERVALS)
}

/**
 * Updates the stored intervals when a sender's heartbeats resume after a gap of `ms`. The gap may have been an outage,
 * but it may also be the sender's new period. Intervals shorter than `ms / 2` are dropped, so that the estimate adapts
 * quickly. Otherwise, a sender that has slowed down would repeatedly be reported as missing.
 */
export function recordIntervalAfterOutage(intervalsMs: readonly number[], ms: number): readonly number[] {
  return appendInterval(
    intervalsMs.filter((intervalMs) => intervalMs >= ms / 2),
    ms,
  )
}
