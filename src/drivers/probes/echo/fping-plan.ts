/** Describes how many echo requests each address gets and how fast they are sent. */
export type FpingPlan = {
  /** The delay between two packets. */
  readonly intervalMs: number
  /** The time that each attempt waits for a reply. */
  readonly attemptTimeoutMs: number
  readonly tries: number
  /**
   * The number of addresses that can be pinged in the probe round. It is lower than requested if even the fastest send
   * rate is too slow for all of them.
   */
  readonly capacity: number
}

/**
 * The time that this process and fping spend on each packet, in addition to the send interval. It was measured at 0.08
 * ms.
 */
const PACKET_OVERHEAD_MS = 0.1
/** The time reserved for starting both fping runs, reading their final output, and killing one that hangs. */
const PROCESS_OVERHEAD_MS = 500
/**
 * The preferred time for sending one packet to every address. The resulting interval is clamped to between 1 ms and 10
 * ms, a rate that switches and old hosts can handle.
 */
const SEND_WINDOW_MS = 1_000
const SLOWEST_INTERVAL_MS = 10
const DEFAULT_INTERVAL_MS = 1
/** At a shorter interval, replies overflow the socket buffers and healthy hosts would appear not to respond. */
const FASTEST_INTERVAL_MS = 0.3
/**
 * The fractions of the configured timeout to try, in order of preference. With less than half of the timeout, a missing
 * reply would not be good evidence that a host is down.
 */
const TIMEOUT_FRACTIONS = [1, 0.75, 0.5]

/**
 * Plans how to ping `count` addresses within `budgetMs`, even if none replies, with `minTries` to `maxTries` echo
 * requests each. `timeoutMs` covers all attempts for one address. If the budget is too small, the plan first raises the
 * send rate, then reduces the number of attempts, then shortens the timeout by up to half, and finally skips addresses.
 * Returns undefined if the budget does not allow even half of the timeout.
 */
export function planFping(
  count: number,
  timeoutMs: number,
  [minTries, maxTries]: readonly [number, number],
  budgetMs: number,
): FpingPlan | undefined {
  const preferredIntervalMs = Math.min(
    SLOWEST_INTERVAL_MS,
    Math.max(DEFAULT_INTERVAL_MS, SEND_WINDOW_MS / Math.max(1, count)),
  )
  const availableMs = budgetMs - PROCESS_OVERHEAD_MS
  for (const fraction of TIMEOUT_FRACTIONS) {
    for (let tries = maxTries; tries >= minTries; tries -= 1) {
      const maxIntervalMs = (availableMs - timeoutMs * fraction) / (count * tries) - PACKET_OVERHEAD_MS
      if (maxIntervalMs < FASTEST_INTERVAL_MS) continue
      const intervalMs = Math.min(preferredIntervalMs, maxIntervalMs)
      const waitMs = Math.min(timeoutMs, availableMs - count * tries * (intervalMs + PACKET_OVERHEAD_MS))
      return { intervalMs, attemptTimeoutMs: waitMs / tries, tries, capacity: count }
    }
  }
  const sendBudgetMs = availableMs - timeoutMs / 2
  const capacity = Math.floor(sendBudgetMs / (FASTEST_INTERVAL_MS + PACKET_OVERHEAD_MS) / minTries)
  if (capacity < 1) return undefined
  return { intervalMs: FASTEST_INTERVAL_MS, attemptTimeoutMs: timeoutMs / 2 / minTries, tries: minTries, capacity }
}
