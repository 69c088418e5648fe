import type { Instant } from '../core/time.ts'
import type { Clock } from '../ports/clock.ts'

/**
 * The longest delay that a Node.js timer supports, rounded down. Longer delays are capped at this value, so the timer
 * fires early.
 */
const MAX_TIMER_DELAY_MS = 2_000_000_000

/** A timer with a single deadline. Setting a new deadline replaces the old one. */
export class WakeTimer {
  readonly #clock: Clock
  readonly #onWake: () => void
  #sleepAbort: AbortController | undefined

  constructor(clock: Clock, onWake: () => void) {
    this.#clock = clock
    this.#onWake = onWake
  }

  set(at: Instant | undefined): void {
    if (at === undefined) return this.cancel()
    this.scheduleIn(Math.max(0, at.monoMs - this.#clock.now().monoMs))
  }

  scheduleIn(ms: number): void {
    this.cancel()
    const sleep = new AbortController()
    this.#sleepAbort = sleep
    void this.#clock.sleep(Math.min(ms, MAX_TIMER_DELAY_MS), sleep.signal).then(() => {
      if (sleep.signal.aborted) return
      this.#sleepAbort = undefined
      this.#onWake()
    })
  }

  cancel(): void {
    // Pass an abort reason, because Node.js otherwise creates an exception with a stack trace on every call.
    this.#sleepAbort?.abort('cancelled')
    this.#sleepAbort = undefined
  }
}
