export type BucketOptions = {
  /** The number of calls allowed per window. */
  readonly calls: number
  readonly windowMs: number
  /** Returns the current time in milliseconds, from any clock. */
  readonly now?: () => number
}

export type BucketState = { readonly taken: boolean; readonly remaining: number; readonly resetAfterMs: number }

/** A fixed-window rate limiter. Each window starts with its first call. */
export class RateLimitBucket {
  readonly calls: number
  readonly #windowMs: number
  readonly #now: () => number
  #callsInWindow = 0
  #resetAt = 0

  constructor({ calls, windowMs, now = () => performance.now() }: BucketOptions) {
    this.calls = calls
    this.#windowMs = windowMs
    this.#now = now
  }

  take(): BucketState {
    const now = this.#now()
    if (now >= this.#resetAt) {
      this.#callsInWindow = 0
      this.#resetAt = now + this.#windowMs
    }
    const taken = this.#callsInWindow < this.calls
    if (taken) this.#callsInWindow += 1
    return { taken, remaining: this.calls - this.#callsInWindow, resetAfterMs: this.#resetAt - now }
  }
}
