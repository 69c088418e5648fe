import { flushCompileCache } from 'node:module'
import { resolve } from 'node:path'
import type { Configuration } from '../config/configuration.ts'
import type { LoadResult } from '../config/load.ts'
import { DEFAULT_STATE_DIRECTORY } from '../config/locate.ts'
import { formatProblems } from '../config/problem.ts'
import { escapeInvisible } from '../core/escape.ts'
import { openBreadcrumbFolder } from '../store/breadcrumbs.ts'
import { loadConfiguration } from './configuration/load.ts'
import { detectContainer } from './configuration/machine-facts.ts'
import { readInChildProcess } from './configuration/read-in-child.ts'
import { exitOnInternalError, forceExitAfter, ignoreOutputErrors } from './fatal-errors.ts'
import { createLog, type Log } from './log.ts'
import { type StartedDaemon, startDaemon } from './start.ts'
import { onStopSignals } from './stop-signals.ts'
import { SystemClock } from './system-clock.ts'
import { readSystemdWatchdogSettings, startSystemdNotifier } from './systemd-notify.ts'

/** The reason why the daemon exited. `ok` means a graceful stop. */
export type ExitReason = 'ok' | 'configuration' | 'state' | 'late' | 'forced'

export type DaemonRunOptions = {
  readonly config?: string
  /** Overrides the state directory of the configuration. */
  readonly stateDirectory?: string
  readonly env: NodeJS.ProcessEnv
}

/**
 * A graceful shutdown waits this long for outlets to be turned back on. It must be less than TimeoutStopSec in the
 * systemd unit.
 */
const GRACEFUL_STOP_TIMEOUT_MS = 150_000
/**
 * The process is forced to exit if the shutdown takes longer than this. Outlets that are still off remain recorded on
 * disk.
 */
const FORCE_EXIT_MS = GRACEFUL_STOP_TIMEOUT_MS + 20_000
/** The process is forced to exit if it is still alive this long after everything has been closed. */
const EXIT_AFTER_CLOSE_MS = 10_000

/** The compile cache is written after this delay, so that it is saved even if the process does not exit gracefully. */
const COMPILE_CACHE_FLUSH_DELAY_MS = 20_000
/** The maximum number of outlets that are listed when startup fails. */
const MAX_LISTED_OUTLETS = 20

/** Runs the watchdog until it is asked to stop, closes everything, and returns the reason for the exit. */
export async function runDaemon(options: DaemonRunOptions): Promise<ExitReason> {
  const read = () => readConfiguration(options)
  let initialLoad: LoadResult | undefined = read()
  const log = createLog(initialLoad.ok ? initialLoad.configuration.log.level : 'info')
  // The first call to `load` reuses the configuration that was read above. It then clears `initialLoad`, so that a
  // large configuration can be garbage-collected later.
  const load = () => {
    const loaded = initialLoad ?? read()
    initialLoad = undefined
    return loaded
  }
  ignoreOutputErrors()
  const removeErrorHandler = exitOnInternalError(log)
  const exitRequest = Promise.withResolvers<ExitReason>()
  const forceStop = new AbortController()
  // Handle signals for the whole life of the process. Otherwise a signal during startup could kill the process while
  // outlets are still off. A signal just before the process exits could also change the exit code.
  onStopSignals(
    (signal) => {
      log.info(
        `${signal}: stopping. Any outlets that the watchdog turned off will be turned back on first. Send a second signal to exit immediately.`,
      )
      exitRequest.resolve('ok')
    },
    () => forceStop.abort(),
  )
  const started = await startDaemon({
    load,
    reloadConfiguration: async (signal) => {
      const reloaded = await readInChildProcess(options.config, options.env, signal)
      return reloaded.ok ? { ok: true, configuration: withStateDirectory(reloaded.configuration, options) } : reloaded
    },
    clock: new SystemClock(),
    log,
    container: detectContainer(),
    onFatal: () => exitRequest.resolve('late'),
  })
  if (!started.ok) {
    const problems = started.problems === undefined ? [] : [formatProblems(started.problems)]
    for (const sentence of [...problems, ...started.messages, ...describeOutletsLeftOff(options)]) {
      process.stderr.write(`${escapeInvisible(sentence)}\n`)
    }
    return started.code
  }
  setTimeout(flushCompileCache, COMPILE_CACHE_FLUSH_DELAY_MS).unref()
  const systemdSettings = readSystemdWatchdogSettings(options.env)
  const stopNotifying =
    systemdSettings === undefined
      ? undefined
      : startSystemdNotifier(systemdSettings, () => started.daemon.isProbingOnSchedule(), options.env)
  return runUntilStopped(started, log, exitRequest, forceStop).finally(() => {
    stopNotifying?.()
    removeErrorHandler()
  })
}

function readConfiguration(options: DaemonRunOptions): LoadResult {
  const { env, config } = options
  const loaded = loadConfiguration({ env, file: config })
  return loaded.ok ? { ...loaded, configuration: withStateDirectory(loaded.configuration, options) } : loaded
}

function withStateDirectory(configuration: Configuration, { stateDirectory }: DaemonRunOptions): Configuration {
  return stateDirectory === undefined ? configuration : { ...configuration, stateDirectory: resolve(stateDirectory) }
}

/**
 * Returns warnings about outlets that a previous run left off. If startup fails, the watchdog cannot turn these outlets
 * back on.
 */
function describeOutletsLeftOff({ env, stateDirectory }: DaemonRunOptions): string[] {
  const directory = stateDirectory ?? (env.STATE_DIRECTORY?.split(':')[0] || DEFAULT_STATE_DIRECTORY)
  const breadcrumbs = openBreadcrumbFolder(directory)
  const names = breadcrumbs.names()
  const warnings = names
    .slice(0, MAX_LISTED_OUTLETS)
    .flatMap((name) => breadcrumbs.read(name) ?? [])
    .map(
      ({ device, outlet, target }) =>
        `Outlet ${device}/${outlet} (${target}) was turned off by the watchdog and is still off. Fix the problem above and start the watchdog now, or turn the outlet on manually.`,
    )
  const omittedCount = names.length - MAX_LISTED_OUTLETS
  return omittedCount > 0
    ? [
        ...warnings,
        `... and ${omittedCount} more. For all outlets that are still off, see the files in ${breadcrumbs.folder}.`,
      ]
    : warnings
}

/**
 * Runs until `exitRequest` resolves, then stops the daemon. Meanwhile, SIGHUP reloads the configuration. Aborting
 * `forceStop` cuts the graceful shutdown short.
 */
async function runUntilStopped(
  started: StartedDaemon,
  log: Log,
  exitRequest: PromiseWithResolvers<ExitReason>,
  forceStop: AbortController,
): Promise<ExitReason> {
  const onReload = () => {
    void started.daemon.reload().then(({ ok, sentence, needsRestart = [] }) => {
      if (ok) log[needsRestart.length > 0 ? 'warn' : 'info'](sentence)
    })
  }
  process.on('SIGHUP', onReload)
  const { http } = started
  const tcp = http.tcp()
  if (tcp.ok) log.info(`Serving the web page, /metrics, /healthz and /api/v1 on port ${tcp.port}.`)
  const exitReason = await exitRequest.promise
  const forceExitTimer = forceExitAfter(FORCE_EXIT_MS)
  const deadline = setTimeout(() => forceStop.abort(), GRACEFUL_STOP_TIMEOUT_MS)
  await started.stop(forceStop.signal)
  clearTimeout(deadline)
  clearTimeout(forceExitTimer)
  forceExitAfter(EXIT_AFTER_CLOSE_MS)
  process.off('SIGHUP', onReload)
  return forceStop.signal.aborted && exitReason === 'ok' ? 'forced' : exitReason
}
