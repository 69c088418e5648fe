/**
 * Repeated signals are ignored for this long after the first signal. Under `npm start`, Ctrl-C arrives twice: once from
 * the terminal and once from npm. The duplicate must not abort a graceful stop.
 */
const SIGNAL_DEBOUNCE_MS = 1_000

/**
 * Calls `onFirstSignal` on the first signal, and `onRepeatedSignal` on each signal that arrives more than a second
 * later. Returns a function that removes the handlers.
 */
export function onStopSignals(
  onFirstSignal: (signal: NodeJS.Signals) => void,
  onRepeatedSignal: () => void,
  signals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM'],
): () => void {
  let firstSignalMs: number | undefined
  const handleSignal = (signal: NodeJS.Signals) => {
    if (firstSignalMs === undefined) {
      firstSignalMs = performance.now()
      onFirstSignal(signal)
    } else if (performance.now() - firstSignalMs > SIGNAL_DEBOUNCE_MS) onRepeatedSignal()
  }
  for (const signal of signals) process.on(signal, handleSignal)
  return () => {
    for (const signal of signals) process.off(signal, handleSignal)
  }
}
