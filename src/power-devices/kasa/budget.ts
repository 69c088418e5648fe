/** The usual limits of clients of these devices. */
export const MAX_TRIES = 3
export const BACKOFF_AFTER_TIMEOUT_MS = 1000

/** Looking, switching and reading back, each with all its tries: no call lasts longer. */
export const callBudgetMs = (settings: { readonly timeout: number }): number =>
  3 * (MAX_TRIES * settings.timeout + (MAX_TRIES - 1) * BACKOFF_AFTER_TIMEOUT_MS)
