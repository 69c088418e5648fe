import { SystemClock } from '../../../src/app/system-clock.ts'
import type { Instant } from '../../../src/core/time.ts'

const TICK_MS = 100
/** The clock is read at every tick, so a longer gap between two readings is a stall. */
const MAX_STEP_MS = 2 * TICK_MS

/**
 * Real time without the stalls of this process. A sped-up lab would turn a stall of seconds into minutes, in which
 * timeouts expire and states pass unseen. Use it as the base of a `PacedClock`, and give `nowMs` to the lab as `realNowMs`.
 */
export class SteadyClock extends SystemClock {
  readonly #origin = super.now()
  #elapsedMs = 0
  #readAtMs = performance.now()
  #speed = 1
  #speedChange = new AbortController()

  constructor() {
    super()
    setInterval(this.nowMs, TICK_MS).unref()
  }

  /** Returns the milliseconds that have passed on this clock. */
  readonly nowMs = (): number => {
    const realMs = performance.now()
    this.#elapsedMs += Math.min(realMs - this.#readAtMs, MAX_STEP_MS) * this.#speed
    this.#readAtMs = realMs
    return this.#elapsedMs
  }

  /** The speed relative to real time. It must not exceed 1, because the lab sets its timers for that speed. */
  get speed(): number {
    return this.#speed
  }

  set speed(speed: number) {
    this.nowMs()
    this.#speed = speed
    this.#speedChange.abort()
    this.#speedChange = new AbortController()
  }

  override now(): Instant {
    const { wallMs, bootId, monoMs } = this.#origin
    const elapsedMs = this.nowMs()
    return { wallMs: wallMs + elapsedMs, bootId, monoMs: monoMs + elapsedMs }
  }

  override async sleep(ms: number, signal = new AbortController().signal): Promise<void> {
    const dueMs = this.nowMs() + ms
    do {
      const realMs = Math.max(0, dueMs - this.nowMs()) / this.#speed
      await super.sleep(realMs, AbortSignal.any([signal, this.#speedChange.signal]))
    } while (!signal.aborted && this.nowMs() < dueMs)
  }
}
