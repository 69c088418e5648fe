import type { Instant } from '../core/time.ts'

/** The wall clock must have been stable for this long before any row is removed because of its age. */
const MIN_STABLE_CLOCK_MS = 600_000
/**
 * The largest drift between the wall clock and the monotonic clock that is not treated as a clock jump. It allows for
 * the gradual adjustments of NTP.
 */
const CLOCK_TOLERANCE_MS = 60_000

/**
 * Decides whether the wall clock can be trusted for computing ages. It must have agreed with the monotonic clock for
 * ten minutes.
 */
export class ClockStability {
  #stableSince: Instant | undefined

  /**
   * Reports whether the wall clock is stable. Call this method regularly, because it detects jumps only by comparing
   * the `now` values that it is given.
   */
  isStable(now: Instant): boolean {
    const since = this.#stableSince
    const jumped =
      since === undefined ||
      since.bootId !== now.bootId ||
      Math.abs(now.wallMs - since.wallMs - (now.monoMs - since.monoMs)) > CLOCK_TOLERANCE_MS
    if (jumped) this.#stableSince = now
    return !jumped && now.monoMs - since.monoMs >= MIN_STABLE_CLOCK_MS
  }
}
