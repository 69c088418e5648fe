/** Describes how many echo requests each address gets and how fast they are sent. */
export type FpingPlan = {
  /** The delay between two packets. */
  readonly intervalMs: number
  /** The time that each attempt waits for a reply. */
  readonly attemptTimeoutMs: number
  readonly tries: number
  /**
   * The number of addresses that can be pinged in this probe round. If time is too short even at the fastest send rate,
   * this is less than the number requested.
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
 * The preferred duration of one pass over all addresses. The send interval is this duration divided by the number of
 * addresses, clamped to between 1 ms and 10 ms. Switches and old hosts can handle those rates.
 */
const SEND_WINDOW_MS = 1_000
const SLOWEST_INTERVAL_MS = 10
const DEFAULT_INTERVAL_MS = 1
/**
 * The minimum delay between two packets. If packets were sent faster, the replies would overflow the socket buffers and
 * healthy hosts would appear to be down.
 */
const FASTEST_INTERVAL_MS = 0.3
/**
 * The timeouts that a plan may use, as fractions of the configured timeout, in order of preference. The minimum is one
 * half, because a missing reply after a shorter wait is not good evidence that a host is down.
 */
const TIMEOUT_FRACTIONS = [1, 0.75, 0.5]

/**
 * Plans how to ping `count` addresses within `budgetMs`, even if none of them replies. Each address gets `minTries` to
 * `maxTries` echo requests, and `timeoutMs` is the total wait for those requests. Returns undefined if `budgetMs` is
 * too short to wait for even half of `timeoutMs`.
 *
 * If time is short, the plan is adjusted in this order:
 * 1. Raise the send rate.
 * 2. Reduce the number of attempts.
 * 3. Shorten the timeout by up to half.
 * 4. Skip addresses.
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
