import type { Clock } from '../ports/clock.ts'
import { WakeTimer } from './wake-timer.ts'

/** The work pauses at its next step once it has run for this long in real time. */
const SLICE_MS = 20

/** Runs work that yields between its steps. Long work is spread over turns of the event loop, so that it delays no round. */
export class StepRunner {
  readonly #clock: Clock
  readonly #timer: WakeTimer
  #steps: Iterator<void, void> | undefined

  constructor(clock: Clock) {
    this.#clock = clock
    this.#timer = new WakeTimer(clock, () => this.#runFor(SLICE_MS))
  }

  /** Finishes any earlier work, and then begins `steps`. Quick work is done when this returns. */
  run(steps: Iterator<void, void>): void {
    this.finish()
    this.#steps = steps
    this.#runFor(SLICE_MS)
  }

  /** Runs the remaining steps now. */
  finish(): void {
    this.#timer.cancel()
    this.#runFor(Number.POSITIVE_INFINITY)
  }

  /** Drops the remaining steps. */
  cancel(): void {
    this.#timer.cancel()
    this.#steps = undefined
  }

  #runFor(realMs: number): void {
    const steps = this.#steps
    if (steps === undefined) return
    // A step may call back into this class, and must not find its own work waiting.
    this.#steps = undefined
    const endMs = this.#clock.now().monoMs + realMs * this.#clock.pace
    while (steps.next().done !== true) {
      if (this.#clock.now().monoMs < endMs) continue
      this.#steps = steps
      this.#timer.scheduleIn(0)
      return
    }
  }
}
