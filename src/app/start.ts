import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { SOCKET_NAME } from '../api/socket-name.ts'
import type { Configuration } from '../config/configuration.ts'
import type { LoadResult } from '../config/load.ts'
import { DEFAULT_STATE_DIRECTORY } from '../config/locate.ts'
import type { ConfigurationProblem } from '../config/problem.ts'
import { formatDurationText } from '../core/format.ts'
import type { HttpServers } from '../http/serve.ts'
import type { Clock } from '../ports/clock.ts'
import type { ContainerKind } from '../ports/daemon.ts'
import { type BreadcrumbFolder, openBreadcrumbFolder } from '../store/breadcrumbs.ts'
import type { StoreFailure } from '../store/failure.ts'
import { acquireLock, acquireReadOnlyLock, type StateLock } from '../store/lock.ts'
import { openStore } from '../store/open.ts'
import { RecordingFolder } from '../store/recordings.ts'
import { stateFilePath } from '../store/state-directory.ts'
import type { Store } from '../store/store.ts'
import { createUnavailableStore } from '../store/unavailable.ts'
import { VERSION } from '../version.ts'
import { createAccess } from './access/access.ts'
import { createComponents } from './assemble.ts'
import { ConfigurationChanges } from './configuration/changes.ts'
import { type ReloadedConfiguration, summarizeProblems } from './configuration/read-in-child.ts'
import { type ReloadedComponents, RunningDaemon } from './daemon.ts'
import { type Log, logEvent } from './log.ts'
import { forgetMistakenNames, logMigration } from './migration.ts'
import type { ClusterClientsDeps } from './proxmox/clients.ts'
import type { GuestAccess } from './proxmox/deps.ts'
import { Recorder } from './support/recorder.ts'
import { SystemClock } from './system-clock.ts'

export type StartOptions = {
  readonly load: () => LoadResult
  /**
   * Rereads the configuration in the background. If this function is not provided, a reload uses `load`, which blocks
   * the event loop.
   */
  readonly reloadConfiguration?: (signal: AbortSignal) => Promise<ReloadedConfiguration>
  readonly clock: Clock
  readonly log: Log
  /** Overrides how nodes are accessed. The lab passes its simulated nodes here, so that the watchdog never runs ssh. */
  readonly nodeAccess?: ClusterClientsDeps['nodeAccess']
  readonly guestAccess?: GuestAccess
  readonly container?: ContainerKind
  readonly onFatal: (sentence: string) => void
}

/** The reason why the daemon cannot start. An operator must fix either the configuration or the state directory. */
export type StartupFailure = {
  readonly ok: false
  readonly code: 'configuration' | 'state'
  readonly messages: readonly string[]
  readonly problems?: readonly ConfigurationProblem[]
}

export type StartedDaemon = {
  readonly ok: true
  readonly daemon: RunningDaemon
  readonly http: HttpServers
  stop(signal: AbortSignal): Promise<void>
}

/** The interval between attempts to bind a port that was in use. */
const HTTP_RETRY_MS = 15_000

/** Starts the watchdog. If it cannot start, it releases everything that it opened and returns the reason. */
export async function startDaemon(options: StartOptions): Promise<StartedDaemon | StartupFailure> {
  const loaded = options.load()
  if (!loaded.ok) return { ok: false, code: 'configuration', messages: [], problems: loaded.problems }
  const { configuration } = loaded
  // An empty configuration is an error. However, if a previous run left outlets off, start anyway to turn them back on.
  if (hasNothingToMonitor(configuration) && !openBreadcrumbFolder(configuration.stateDirectory).hasOutletsLeftOff()) {
    const sentence = 'No hosts are configured, so there is nothing to monitor. Add `hosts:` to the file or set HOSTS.'
    return { ok: false, code: 'configuration', messages: [sentence] }
  }
  for (const warning of loaded.warnings) options.log.warn({ code: warning.code }, warning.sentence)
  const writeLock = acquireLock(configuration.stateDirectory)
  const isReadOnly = !writeLock.ok && mustRunReadOnly(writeLock, configuration)
  const lockResult = isReadOnly ? acquireReadOnlyLock(configuration.stateDirectory) : writeLock
  if (!lockResult.ok) return stateDirectoryFailure(lockResult, configuration)
  const { lock } = lockResult
  const opened = !writeLock.ok
    ? writeLock
    : openStore({
        directory: configuration.stateDirectory,
        retentionMs: configuration.history.keepMs,
        now: () => options.clock.now(),
        onMigrated: (report) => logMigration(options.log, report),
        onUnreadableAlert: ({ table, id, reason }) =>
          options.log.error(`A stored alert record is invalid and was set aside: ${table}/${id} (${reason}).`),
      })
  const breadcrumbs = openBreadcrumbFolder(configuration.stateDirectory)
  if (!opened.ok && !mustRunWithoutStore(opened, breadcrumbs) && !mustRunReadOnly(opened, configuration)) {
    lock.release()
    return { ok: false, code: 'state', messages: [opened.sentence] }
  }
  const store = opened.ok ? opened.store : createUnavailableStore(configuration.stateDirectory, withRemedy(opened))
  const openReport = opened.ok ? opened.found : toOpenReport(opened)
  for (const row of openReport.unreadable) {
    options.log.error(
      `A record in the state database is invalid and was set aside: ${row.collection}/${row.key} (${row.reason}).`,
    )
  }
  if (opened.ok && opened.found.isOld) forgetMistakenNames(configuration)
  const daemon = await createDaemon(options, configuration, store, breadcrumbs)
  daemon.subscribe((event) => logEvent(options.log, event))
  daemon.start(describeStateLoss(openReport, breadcrumbs, configuration))
  return startServerAndProbes(options, configuration, daemon, store, lock)
}

/**
 * Reports whether the configuration gives the watchdog nothing to do. Receiving heartbeats or relaying alerts counts as
 * work even without hosts.
 */
function hasNothingToMonitor({ hosts, alerting }: Configuration): boolean {
  return hosts.length === 0 && alerting.expectations.length === 0 && alerting.hooks === undefined
}

const UNUSABLE_DIRECTORY_CODES: readonly StoreFailure['code'][] = ['permission', 'read-only', 'not-a-directory']

/**
 * Returns the startup failure for an unusable state directory.
 *
 * If the directory contains no state, the path is probably wrong. This is a configuration error, which a restart cannot
 * fix. If it does contain state, the disk is probably at fault, so the supervisor should restart the daemon.
 */
function stateDirectoryFailure({ code, sentence }: StoreFailure, configuration: Configuration): StartupFailure {
  const { stateDirectory } = configuration
  if (!UNUSABLE_DIRECTORY_CODES.includes(code)) return { ok: false, code: 'state', messages: [sentence] }
  const isVolume = code === 'read-only' && stateDirectory === DEFAULT_STATE_DIRECTORY
  const remedy = isVolume ? 'Mount the state directory read-write.' : stateDirectoryHint(configuration)
  const hasOutletsLeftOff = openBreadcrumbFolder(stateDirectory).hasOutletsLeftOff()
  const hasState = hasOutletsLeftOff || existsSync(stateFilePath(stateDirectory))
  return { ok: false, code: hasState ? 'state' : 'configuration', messages: [`${sentence} ${remedy}`] }
}

function stateDirectoryHint({ file, stateDirectory }: Configuration): string {
  if (stateDirectory !== DEFAULT_STATE_DIRECTORY && file !== undefined) {
    return `Remove \`stateDirectory\` from ${file} so that the service keeps its state in ${DEFAULT_STATE_DIRECTORY}, or choose a directory that this user can write to.`
  }
  const owner = getOwnerUid(stateDirectory)
  const processUid = process.getuid?.()
  const localRunHint = 'To try the watchdog as an ordinary user, add `--state-directory ./state`.'
  if (owner === undefined || owner === processUid) return localRunHint
  return `The directory belongs to user ${owner}, but the watchdog runs as user ${processUid}. If it is a container volume, run \`chown -R ${processUid}:${process.getgid?.()}\` on it. ${localRunHint}`
}

function getOwnerUid(path: string): number | undefined {
  try {
    return statSync(path).uid
  } catch {
    return undefined
  }
}

type StoreOpenReport = {
  readonly created?: boolean
  readonly recovered?: 'corrupt'
  readonly sentence?: string
  readonly unreadable: readonly unknown[]
}

/** A read-only disk has lost nothing, and its failed commits raise an alert of their own. */
function toOpenReport({ code, sentence }: StoreFailure): StoreOpenReport & { readonly unreadable: readonly [] } {
  return code === 'read-only' ? { unreadable: [] } : { unreadable: [], recovered: 'corrupt', sentence }
}

/** The database is opened only at the start, so repairing the disk is not enough. */
function withRemedy(failure: StoreFailure): StoreFailure {
  if (failure.code !== 'read-only') return failure
  return { ...failure, sentence: `${failure.sentence} Repair or replace the disk, and then restart the watchdog.` }
}

/**
 * Returns a message for the operator if any stored state was lost. This happens in three cases:
 * - The database was corrupt.
 * - The database is new, but breadcrumb files show that outlets were left off. The unfinished power operations
 *   are lost.
 * - Some rows are unreadable. They may have held power cycle counts or pinned device identities.
 */
function describeStateLoss(
  openReport: StoreOpenReport,
  breadcrumbs: BreadcrumbFolder,
  { stateDirectory }: Configuration,
): string | undefined {
  if (openReport.recovered !== undefined)
    return `${openReport.sentence ?? 'The state database was corrupt.'} Nothing was deleted.`
  if (openReport.created === true && breadcrumbs.names().length > 0) {
    return `The state database in ${stateDirectory} was lost, so a new one was created. Only the outlet recovery files remain; they record which outlets the watchdog turned off.`
  }
  if (openReport.unreadable.length === 0) return undefined
  if (openReport.unreadable.length === 1)
    return `1 record in the state database in ${stateDirectory} is invalid and was set aside.`
  return `${openReport.unreadable.length} records in the state database in ${stateDirectory} are invalid and were set aside.`
}

/**
 * Reports whether the daemon must start even though its database cannot be opened. This is the case if the disk is full
 * or failing, or if an earlier process left outlets off.
 */
function mustRunWithoutStore(failure: StoreFailure, breadcrumbs: BreadcrumbFolder): boolean {
  if (failure.code === 'full' || failure.code === 'io') return true
  return breadcrumbs.hasOutletsLeftOff()
}

/**
 * Reports whether the daemon must start on a disk that has become read-only, as it may after a blackout. Nothing else
 * would tell the owner, or shut the hosts down in the next power failure. In a pair, another instance does both.
 */
function mustRunReadOnly({ code }: StoreFailure, { pair, stateDirectory }: Configuration): boolean {
  return code === 'read-only' && pair === undefined && existsSync(stateFilePath(stateDirectory))
}

async function createDaemon(
  options: StartOptions,
  configuration: Configuration,
  store: Store,
  breadcrumbs: BreadcrumbFolder,
): Promise<RunningDaemon> {
  const { clock, onFatal } = options
  const { reloadConfiguration = async () => toReloadResult(options.load()) } = options
  const changes = new ConfigurationChanges(configuration)
  return new RunningDaemon({
    info: {
      version: VERSION,
      startedAt: clock.now(),
      pid: process.pid,
      configuration: configuration.file ?? 'environment',
      stateDirectory: configuration.stateDirectory,
      container: options.container,
    },
    clock,
    store,
    breadcrumbs,
    nodeAccess: options.nodeAccess,
    guestAccess: options.guestAccess,
    recorder: new Recorder({
      folder: new RecordingFolder(configuration.stateDirectory),
      warn: (sentence) => options.log.warn(sentence),
    }),
    components: await createComponents(configuration, clock),
    PairService: configuration.pair && (await import('./pair/pair-service.ts')).PairService,
    reloadComponents: async (signal) => rebuildComponents(await reloadConfiguration(signal), changes, clock),
    onFatal,
    log: (level, sentence) => options.log[level](sentence),
  })
}

function toReloadResult(loaded: LoadResult): ReloadedConfiguration {
  return loaded.ok ? loaded : { ok: false, sentence: summarizeProblems(loaded.problems) }
}

async function rebuildComponents(
  loaded: ReloadedConfiguration,
  changes: ConfigurationChanges,
  clock: Clock,
): Promise<ReloadedComponents> {
  if (!loaded.ok) return loaded
  const { configuration } = loaded
  if (hasNothingToMonitor(configuration)) return { ok: false, sentence: 'No hosts are configured.' }
  const components = await createComponents(changes.computeEffectiveConfiguration(configuration), clock)
  return { ok: true, components, markConfigurationApplied: () => changes.record(configuration) }
}

/**
 * Starts the HTTP server and the probe rounds. If the port cannot be bound, the error is reported and binding is
 * retried while monitoring continues.
 */
async function startServerAndProbes(
  options: StartOptions,
  configuration: Configuration,
  daemon: RunningDaemon,
  store: Store,
  lock: StateLock,
): Promise<StartedDaemon> {
  const { listen, port, tls } = configuration.http
  await daemon.loaded
  const { serveHttp } = await import('../http/serve.ts')
  daemon.watch()
  const access = createAccess({
    stateDirectory: configuration.stateDirectory,
    // Logins use real time, even when the lab's clock is accelerated.
    clock: new SystemClock(),
    settings: () => daemon.httpSettings(),
    record: (sentence) => daemon.reportEvent('operator-asked', sentence),
    log: (level, sentence) => options.log[level](sentence),
  })
  const http = await serveHttp({
    daemon,
    access,
    tls,
    socketPath: join(configuration.stateDirectory, SOCKET_NAME),
    port,
    host: listen,
    getWebhookAuth: () => daemon.webhookAuth(),
    onInternalError: (error) => options.log.error({ err: error }, 'Internal error while handling an HTTP request.'),
    onNotice: (sentence) => options.log.warn(sentence),
  })
  if (!http.socket.ok) daemon.reportEvent('http-unavailable', http.socket.sentence)
  const tcp = http.tcp()
  if (!tcp.ok)
    daemon.reportEvent(
      'http-unavailable',
      `${tcp.sentence} The watchdog retries every ${formatDurationText(HTTP_RETRY_MS)}.`,
    )
  const retryTimer = setInterval(async () => {
    if (http.tcp().ok) return
    const retryResult = await http.retryTcpListen()
    if (retryResult.ok)
      daemon.reportEvent('http-available', `The HTTP server is now listening on port ${retryResult.port}.`)
  }, HTTP_RETRY_MS)
  const stop = async (signal: AbortSignal) => {
    clearInterval(retryTimer)
    await daemon.stop(signal)
    await http.close()
    access.close()
    store.close()
    lock.release()
  }
  return { ok: true, daemon, http, stop }
}
