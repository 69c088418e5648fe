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
export function cacheSlowRender(render: () => Promise<string>, nowMs: () => number): () => Promise<string> {
  let cached: Promise<string> | undefined
  let expiresMs = 0
  const renderAndKeep = async () => {
    const startedMs = nowMs()
    // Requests that arrive during the render share its result.
    expiresMs = Number.POSITIVE_INFINITY
    try {
      return await render()
    } finally {
      const renderMs = nowMs() - startedMs
      const ttlMs = renderMs < SLOW_RENDER_THRESHOLD_MS ? 0 : Math.min(MAX_CACHE_MS, CACHE_TTL_MULTIPLIER * renderMs)
      expiresMs = nowMs() + ttlMs
      // Release the text when it expires, because it may be many megabytes.
      const kept = cached
      setTimeout(() => {
        if (cached === kept) cached = undefined
      }, ttlMs).unref()
    }
  }
  return () => {
    if (cached === undefined || nowMs() >= expiresMs) cached = renderAndKeep()
    return cached
  }
}
