import { readFileSync } from 'node:fs'
import type { Instant } from '../core/time.ts'
import type { Clock } from '../ports/clock.ts'

/** Returns the kernel's boot ID. If there is none, it returns an ID that is unique to this process. */
function readBootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  } catch {
    return `process-${process.pid}-${Date.now()}`
  }
}

/**
 * Reads the wall clock and CLOCK_MONOTONIC. All processes see the same monotonic time until the machine reboots. Times
 * are whole milliseconds, so that sums and differences are exact.
 */
export class SystemClock implements Clock {
  readonly pace: number = 1
  readonly #bootId = readBootId()

  now(): Instant {
    return { wallMs: Date.now(), bootId: this.#bootId, monoMs: Number(process.hrtime.bigint() / 1_000_000n) }
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal?.aborted === true) return resolve()
      const done = () => {
        clearTimeout(timer)
        signal?.removeEventListener('abort', done)
        resolve()
      }
      const timer = setTimeout(done, ms)
      signal?.addEventListener('abort', done, { once: true })
    })
  }
}

/** A clock that runs `pace` times as fast as real time, so that minutes pass in seconds in the lab. */
export class PacedClock implements Clock {
  readonly pace: number
  readonly #base: SystemClock
  readonly #origin: Instant

  constructor(pace: number, base = new SystemClock()) {
    this.pace = pace
    this.#base = base
    this.#origin = base.now()
  }

  now(): Instant {
    const real = this.#base.now()
    const elapsedMs = (real.monoMs - this.#origin.monoMs) * this.pace
    return {
      wallMs: this.#origin.wallMs + Math.floor(elapsedMs),
      bootId: real.bootId,
      // Scale the machine's uptime, so that the accelerated clock does not reset when the simulation restarts.
      monoMs: Math.floor(real.monoMs * this.pace),
    }
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return this.#base.sleep(ms / this.pace, signal)
  }
}
