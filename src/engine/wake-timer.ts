import type { At } from '../core/time.ts'
import type { Clock } from '../ports/clock.ts'

/** The longest delay that a Node timer supports, rounded down. A longer sleep is split into parts. */
const MAX_MS = 2_000_000_000

/** A timer with a single deadline. Setting a new deadline replaces the old one. */
export class WakeTimer {
  readonly #clock: Clock
  readonly #onWake: () => void
  #sleep: AbortController | undefined

  constructor(clock: Clock, onWake: () => void) {
    this.#clock = clock
    this.#onWake = onWake
  }

  set(at: At | undefined): void {
    if (at === undefined) return this.cancel()
    this.in(Math.max(0, at.monoMs - this.#clock.now().monoMs))
  }

  in(ms: number): void {
    this.cancel()
    const sleep = new AbortController()
    this.#sleep = sleep
    void this.#clock.sleep(Math.min(ms, MAX_MS), sleep.signal).then(() => {
      if (sleep.signal.aborted) return
      this.#sleep = undefined
      this.#onWake()
    })
  }

  cancel(): void {
    this.#sleep?.abort()
    this.#sleep = undefined
  }
}
