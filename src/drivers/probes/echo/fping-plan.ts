/** Describes how many echo requests each address gets and how fast they are sent. */
export type FpingPlan = {
  /** The delay between two packets. */
  readonly intervalMs: number
  /** The time that each attempt waits for a reply. */
  readonly attemptTimeoutMs: number
  readonly tries: number
  /** The number of addresses that fit in the round. It is lower than requested if even the fastest rate is too slow. */
  readonly capacity: number
}

/** The processing time per packet in this process and fping, on top of the interval. It was measured at 0.08 ms. */
const PACKET_OVERHEAD_MS = 0.1
/** The time reserved for starting both fping runs, reading their final output, and killing one that hangs. */
const PROCESS_OVERHEAD_MS = 500
/**
 * With a hundred or more addresses, the packets are spread over one second, but by default at most one is sent per
 * millisecond. Switches and old hosts can handle that rate.
 */
const SEND_WINDOW_MS = 1_000
const SLOWEST_INTERVAL_MS = 10
const DEFAULT_INTERVAL_MS = 1
/** At a shorter interval, replies overflow the socket buffers and healthy hosts would appear not to respond. */
const FASTEST_INTERVAL_MS = 0.3
/**
 * The fractions of the configured timeout to try, in order of preference. With less than half of the timeout, a missing
 * reply would be meaningless.
 */
const TIMEOUT_FRACTIONS = [1, 0.75, 0.5]

/**
 * Plans how to ping `count` addresses within `budgetMs`, even if none replies, with `minTries` to `maxTries` echo
 * requests each. `timeoutMs` covers all attempts for one address. If time is short, the plan first raises the rate,
 * then drops attempts, then shortens the timeout by up to half, and finally drops addresses. Returns undefined if not
 * even half of the timeout fits.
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
