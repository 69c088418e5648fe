import type { Instant } from '../core/time.ts'

/**
 * Provides the current time and timers. The program uses this interface instead of the system clock, so that tests and
 * the simulator can control time.
 */
export interface Clock {
  now(): Instant
  /** The speed of this clock relative to real time. It is 1 except in the simulator. */
  readonly pace: number
  /** Resolves after `ms` milliseconds, or at once when `signal` aborts. Never rejects. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>
}
