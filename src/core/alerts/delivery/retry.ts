const FIRST_MS = 5_000
const MAX_MS = 600_000
/** A service may ask for more patience than our own schedule has, but not for ever. */
const MAX_ASKED_MS = 3_600_000
const MIN_ASKED_MS = 250
const JITTER = 0.25

/**
 * How long to leave a channel alone after so many failures in a row (1 for the first): 5 s, doubled each time up to
 * 10 min, a quarter more or less by `random` (from 0 up to 1). Where the service said how long, that long and a little
 * more, up to an hour; one that always asks for nothing is asked less and less often all the same.
 */
export function waitMs(failures: number, random: number, retryAfterMs?: number): number {
  const doublings = Math.min(20, Math.max(0, failures - 1))
  if (retryAfterMs !== undefined) {
    const leastMs = Math.min(MAX_MS, MIN_ASKED_MS * 2 ** doublings)
    return Math.min(MAX_ASKED_MS, Math.max(leastMs, retryAfterMs)) + Math.round(random * MIN_ASKED_MS)
  }
  const baseMs = Math.min(MAX_MS, FIRST_MS * 2 ** doublings)
  return Math.round(baseMs * (1 - JITTER + random * 2 * JITTER))
}

/** The furthest that anything of a delivery is ever put off. */
export const MAX_WAIT_MS = MAX_ASKED_MS + MIN_ASKED_MS
