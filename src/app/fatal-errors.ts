import type { Log } from './log.ts'

/**
 * The exit code for internal errors in the daemon and the CLI (EX_SOFTWARE from sysexits(3)). A supervisor restarts the
 * daemon when it exits with this code.
 */
export const EXIT_SOFTWARE = 70

/**
 * Installs a handler that exits immediately on an uncaught exception, because the state in memory can no longer be
 * trusted. Outlets that the watchdog turned off are recorded on disk, so the next process turns them on. Only the stack
 * trace is logged, because other properties of an error may contain secrets. Returns a function that removes the
 * handler.
 */
export function exitOnInternalError(log: Pick<Log, 'fatal'>): () => void {
  const onInternalError = (error: unknown) => {
    const trace = error instanceof Error ? (error.stack ?? error.message) : String(error)
    try {
      log.fatal(
        { trace },
        'Internal error: the watchdog is exiting. After a restart, it will restore power to any outlets that it left off.',
      )
    } finally {
      process.exit(EXIT_SOFTWARE)
    }
  }
  process.on('uncaughtException', onInternalError)
  return () => process.off('uncaughtException', onInternalError)
}

/** Forces the process to exit if it is still alive after `ms` milliseconds, so that a shutdown cannot hang. */
export function forceExitAfter(ms: number): NodeJS.Timeout {
  return setTimeout(() => process.exit(process.exitCode ?? EXIT_SOFTWARE), ms).unref()
}

/** Ignores write errors on stdout and stderr, so that the watchdog keeps running if the reader of its log exits. */
export function ignoreOutputErrors(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error')
    stream.on('error', () => {})
  }
}
