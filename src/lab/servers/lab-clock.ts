/** The lab's clock, which runs `scale` times as fast as real time. `realMs` is a monotonic clock in milliseconds. */
export class LabClock {
  readonly scale: number
  readonly #realMs: () => number
  readonly #startMs: number
  readonly #realStartMs: number

  constructor(scale: number, startMs: number, realMs: () => number) {
    this.scale = scale
    this.#realMs = realMs
    this.#startMs = startMs
    this.#realStartMs = realMs()
  }

  /** Returns the simulated time in whole milliseconds. */
  nowMs(): number {
    return this.#startMs + Math.floor((this.#realMs() - this.#realStartMs) * this.scale)
  }

  /** Returns the real time in milliseconds until the simulated time `atMs`, or 0 if it has passed. */
  realMsUntil(atMs: number): number {
    return Math.max(0, (atMs - this.nowMs()) / this.scale)
  }
}
