export type BucketOptions = {
  /** The number of calls allowed per window. */
  readonly maxCalls: number
  readonly windowMs: number
  /** Returns the current time in milliseconds. Only differences are used, so the clock's epoch does not matter. */
  readonly now?: () => number
}

export type BucketState = { readonly isAllowed: boolean; readonly remaining: number; readonly resetAfterMs: number }

/** A fixed-window rate limiter. A new window starts with the first call after the previous window has expired. */
export class RateLimitBucket {
  readonly maxCalls: number
  readonly #windowMs: number
  readonly #now: () => number
  #callsInWindow = 0
  #resetAt = 0

  constructor({ maxCalls, windowMs, now = () => performance.now() }: BucketOptions) {
    this.maxCalls = maxCalls
    this.#windowMs = windowMs
    this.#now = now
  }

  consume(): BucketState {
    const now = this.#now()
    if (now >= this.#resetAt) {
      this.#callsInWindow = 0
      this.#resetAt = now + this.#windowMs
    }
    const isAllowed = this.#callsInWindow < this.maxCalls
    if (isAllowed) this.#callsInWindow += 1
    return { isAllowed, remaining: this.maxCalls - this.#callsInWindow, resetAfterMs: this.#resetAt - now }
  }
}
