/** A quicker one is made afresh for everybody. */
const NOTICEABLE_MS = 20
/** So many times as long as it took to make, a text is given again. */
const TIMES = 4
/** Whatever held the process up while it was made. */
const MAX_MS = 5_000

/**
 * What is made on the thread that watches must not take all of it, however many ask: on a large site, whoever asks soon
 * after another gets the same text, so that at most a fifth of the time goes into making it.
 */
export function spared(make: () => string, nowMs: () => number): () => string {
  let kept: string | undefined
  let untilMs = 0
  return () => {
    const begunMs = nowMs()
    if (kept !== undefined && begunMs < untilMs) return kept
    const text = make()
    const endedMs = nowMs()
    const tookMs = endedMs - begunMs
    kept = undefined
    if (tookMs < NOTICEABLE_MS) return text
    const forMs = Math.min(MAX_MS, TIMES * tookMs)
    kept = text
    untilMs = endedMs + forMs
    // It may be many megabytes.
    setTimeout(() => {
      if (kept === text) kept = undefined
    }, forMs).unref()
    return text
  }
}
