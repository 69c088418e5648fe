import type { Clock } from '../../ports/clock.ts'

/** The longest delay that a Node timer supports, rounded down. */
const MAX_TIMER_DELAY_MS = 2_000_000_000
/**
 * The abort reason for waking the sleeper. Passing a reason keeps Node from creating an expensive exception object on
 * every wake-up.
 */
const WAKE_REASON = 'awake'

/** An interruptible sleep. A wake-up between `arm` and `sleep` is not lost. */
export class Sleeper {
  readonly #clock: Clock
  #wakeController = new AbortController()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Prepares for the next `sleep`. Call it before checking for work, so that a `wake` during the check makes that
   * `sleep` return immediately.
   */
  arm(): void {
    if (this.#wakeController.signal.aborted) this.#wakeController = new AbortController()
  }

  wake(): void {
    if (!this.#wakeController.signal.aborted) this.#wakeController.abort(WAKE_REASON)
  }

  sleep(ms: number): Promise<void> {
    return this.#clock.sleep(Math.min(MAX_TIMER_DELAY_MS, Math.max(0, ms)), this.#wakeController.signal)
  }
}
