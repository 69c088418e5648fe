import type { Instant } from '../core/time.ts'

/** How long the wall clock must run without a jump before age-based retention may remove rows. */
const MIN_STABLE_CLOCK_MS = 600_000
/**
 * The wall clock has jumped if it drifts from the monotonic clock by more than this. The tolerance allows for gradual
 * NTP adjustments.
 */
const CLOCK_TOLERANCE_MS = 60_000

/**
 * Decides whether the wall clock is reliable enough to compute the age of a row. The clock is reliable once it has run
 * for ten minutes without a jump.
 */
export class ClockStabilityTracker {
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
