/** These retry limits match those of other Kasa clients. */
export const MAX_TRIES = 3
export const BACKOFF_AFTER_TIMEOUT_MS = 1000

/** Returns the maximum duration of a call: reading, switching and reading back, each with all its retries. */
export const callBudgetMs = (settings: { readonly timeout: number }): number =>
  3 * (MAX_TRIES * settings.timeout + (MAX_TRIES - 1) * BACKOFF_AFTER_TIMEOUT_MS)
