import { setTimeout } from 'node:timers/promises'

const MIN_PAUSE_MS = 20
const MAX_PAUSE_MS = 250
/** Much longer than any step takes on the slowest and busiest machine. Only a failing test waits this long. */
export const PATIENCE_MS = 240_000

/**
 * Resolves to true as soon as the condition holds, or to false after `withinMs`. An asynchronous condition usually
 * queries another process, which costs several milliseconds of CPU time, so the pauses grow with the time waited.
 * `progress` must be cheap to call. A change of its value ends the current pause.
 */
export async function until(
  isSo: () => boolean | Promise<boolean>,
  withinMs = PATIENCE_MS,
  progress?: () => unknown,
): Promise<boolean> {
  const begunMs = performance.now()
  for (;;) {
    const before = progress?.()
    const answer = isSo()
    if (await answer) return true
    const waitedMs = performance.now() - begunMs
    if (waitedMs > withinMs) return false
    const nextMs = performance.now() + (answer instanceof Promise ? Math.min(MAX_PAUSE_MS, waitedMs / 4) : 0)
    do await setTimeout(MIN_PAUSE_MS)
    while (performance.now() < nextMs && progress?.() === before)
  }
}
