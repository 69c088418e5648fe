/** Output that renders faster than this is not cached. */
const SLOW_RENDER_THRESHOLD_MS = 20
/** The cache lifetime, as a multiple of the render time. */
const CACHE_TTL_MULTIPLIER = 4
/**
 * The maximum cache lifetime. The measured render time can be arbitrarily long if the process was suspended while
 * rendering.
 */
const MAX_CACHE_MS = 5_000

/**
 * Caches the result of a slow render function, so that frequent scrapes cannot starve the probe loop on the same
 * thread. At most a fifth of the time is spent rendering.
 */
export function cacheSlowRender(render: () => string, nowMs: () => number): () => string {
  let cachedText: string | undefined
  let expiresMs = 0
  return () => {
    const startedMs = nowMs()
    if (cachedText !== undefined && startedMs < expiresMs) return cachedText
    const text = render()
    const endedMs = nowMs()
    const renderMs = endedMs - startedMs
    cachedText = undefined
    if (renderMs < SLOW_RENDER_THRESHOLD_MS) return text
    const ttlMs = Math.min(MAX_CACHE_MS, CACHE_TTL_MULTIPLIER * renderMs)
    cachedText = text
    expiresMs = endedMs + ttlMs
    // Release the text when it expires, because it may be many megabytes.
    setTimeout(() => {
      if (cachedText === text) cachedText = undefined
    }, ttlMs).unref()
    return text
  }
}
