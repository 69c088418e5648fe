import type { Log } from './log.ts'

/** EX_SOFTWARE of sysexits(3), as the command line ends after an internal error: a supervisor starts us again. */
export const EXIT_SOFTWARE = 70

/**
 * An error that nobody caught leaves the memory in doubt, so the process ends at once, to be restarted: what is off is
 * owed on disk and is taken over then. Only the trace is logged, since an error's other properties may hold anything.
 * Answers how to stop listening.
 */
export function endOnInternalError(log: Pick<Log, 'fatal'>): () => void {
  const onInternalError = (error: unknown) => {
    const trace = error instanceof Error ? (error.stack ?? error.message) : String(error)
    try {
      log.fatal({ trace }, 'Internal error: the watchdog is exiting. Once restarted, it turns on what it turned off.')
    } finally {
      process.exit(EXIT_SOFTWARE)
    }
  }
  process.on('uncaughtException', onInternalError)
  return () => process.off('uncaughtException', onInternalError)
}

/** Ends the process after `ms` milliseconds if something still keeps it alive then: an end must not hang. */
export function endAnyway(ms: number): NodeJS.Timeout {
  return setTimeout(() => process.exit(process.exitCode ?? EXIT_SOFTWARE), ms).unref()
}

/** Whoever reads our log may go away at any time. That costs the log, never the watchdog. */
export function outliveReaders(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error')
    stream.on('error', () => {})
  }
}
