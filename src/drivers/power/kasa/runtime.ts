import { randomBytes } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'

/** The clock and the source of random bytes. Tests replace them to avoid waiting and to replay known responses. */
export type KasaRuntime = {
  /** Returns the monotonic time in milliseconds. */
  monoMs(): number
  /** Resolves after `ms` milliseconds, or immediately when `signal` aborts. It never rejects. */
  sleep(ms: number, signal: AbortSignal): Promise<void>
  randomBytes(size: number): Buffer
}

export const realRuntime: KasaRuntime = {
  monoMs: () => performance.now(),
  sleep: (ms, signal) => delay(ms, undefined, { signal }).catch(() => {}),
  randomBytes: (size) => randomBytes(size),
}
