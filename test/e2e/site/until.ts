import { setTimeout } from 'node:timers/promises'

const MIN_PAUSE_MS = 20
const MAX_PAUSE_MS = 250
/** Far longer than any one step takes on the slowest and busiest machine; only what fails waits for so long. */
export const PATIENCE_MS = 240_000

/**
 * Resolves true as soon as it is so, false when `withinMs` have passed first.
 *
 * An asynchronous condition usually asks another process, which costs several milliseconds of CPU time, so its pauses
 * grow with the time waited. `progress` is cheap to read, and a change of its value ends such a pause.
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
