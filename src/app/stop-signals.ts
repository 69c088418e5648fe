/**
 * Under `npm start`, Ctrl-C arrives twice: once from the terminal and once from npm. A signal within this time of the
 * first counts as the same request, so that it does not abort a graceful stop.
 */
const SIGNAL_DEBOUNCE_MS = 1_000

/**
 * Calls `first` on the first signal, and `again` on each signal that arrives more than a second later. Returns a
 * function that removes the handlers.
 */
export function onStopSignals(
  first: (signal: NodeJS.Signals) => void,
  again: () => void,
  signals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM'],
): () => void {
  let firstMs: number | undefined
  const heard = (signal: NodeJS.Signals) => {
    if (firstMs === undefined) {
      firstMs = performance.now()
      first(signal)
    } else if (performance.now() - firstMs > SIGNAL_DEBOUNCE_MS) again()
  }
  for (const signal of signals) process.on(signal, heard)
  return () => {
    for (const signal of signals) process.off(signal, heard)
  }
}
