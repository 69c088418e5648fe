/** Output that renders faster than this is not cached. */
const MIN_RENDER_MS = 20
/** The cache lifetime, as a multiple of the render time. */
const CACHE_FACTOR = 4
/** The cache time is capped, because the process may have been suspended while it was rendering. */
const MAX_CACHE_MS = 5_000

/**
 * Caches the result of a slow render function, so that frequent scrapes cannot starve the probe loop on the same
 * thread. At most a fifth of the time is spent rendering.
 */
export function cacheSlowRender(make: () => string, nowMs: () => number): () => string {
  let kept: string | undefined
  let untilMs = 0
  return () => {
    const begunMs = nowMs()
    if (kept !== undefined && begunMs < untilMs) return kept
    const text = make()
    const endedMs = nowMs()
    const tookMs = endedMs - begunMs
    kept = undefined
    if (tookMs < MIN_RENDER_MS) return text
    const forMs = Math.min(MAX_CACHE_MS, CACHE_FACTOR * tookMs)
    kept = text
    untilMs = endedMs + forMs
    // Release the text when it expires, because it may be many megabytes.
    setTimeout(() => {
      if (kept === text) kept = undefined
    }, forMs).unref()
    return text
  }
}
