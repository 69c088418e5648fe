import type { Instant } from '../../src/core/time.ts'

/** The clocks of the watchdog's machine, derived from the world's true time. */
export class MachineClock {
  #boot = 1
  #bootId = 'boot-1'
  #bootedAtMs = 0
  #suspendedMs = 0
  /** The offset of the wall clock from true time. */
  wallOffsetMs: number

  constructor(wallStartMs: number) {
    this.wallOffsetMs = wallStartMs
  }

  at(trueMs: number): Instant {
    return {
      wallMs: this.wallOffsetMs + trueMs,
      bootId: this.#bootId,
      monoMs: trueMs - this.#bootedAtMs - this.#suspendedMs,
    }
  }

  /** Converts an instant on this boot's monotonic clock to true time. */
  trueMs(at: Instant): number {
    return at.monoMs + this.#bootedAtMs + this.#suspendedMs
  }

  reboot(trueMs: number): void {
    this.#boot += 1
    this.#bootId = `boot-${this.#boot}`
    // A machine takes a while from its reset to the first process.
    this.#bootedAtMs = trueMs - 5_000
    this.#suspendedMs = 0
  }

  /** Records a suspension that the monotonic clock does not count. */
  slept(ms: number): void {
    this.#suspendedMs += ms
  }
}
