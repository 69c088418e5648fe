import type { Instant } from '../core/time.ts'

/** The only source of time in the program, so that tests and the simulator can replace it. */
export interface Clock {
  now(): Instant
  /** The speed of this clock relative to real time. It is 1 except in the simulator. */
  readonly pace: number
  /** Resolves after `ms` milliseconds, or at once when `signal` aborts. Never rejects. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>
}
