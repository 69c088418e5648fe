import { accessSync, constants, existsSync, lstatSync, renameSync } from 'node:fs'
import { dirname } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { failure } from '../core/result.ts'
import type { Instant } from '../core/time.ts'
import type { QuarantinedAlertRow } from './alerts/sql.ts'
import { readSnapshot, type UnreadableRow } from './entities.ts'
import { type StoreResult, toStoreFailure } from './failure.ts'
import { loadBundledMigrations, type Migration } from './migrate.ts'
import type { MigrationOptions } from './migration/pending.ts'
import { createDatabase, type OpenDatabase, type OpenDatabaseResult, openDatabase } from './open-database.ts'
import { DEFAULT_RETENTION } from './retention.ts'
import { prepareDirectory, stateFilePath, syncDirectory } from './state-directory.ts'
import { SqliteStore, type Store } from './store.ts'

export type StoreOptions = {
  /**
   * The directory that contains `state.sqlite`. The directory is created with mode 0750 if necessary, and the caller
   * must have locked it with `acquireLock`.
   */
  readonly directory: string
  /** How long events are kept. The default is 90 days. */
  readonly retentionMs?: number
  /** The maximum number of events to keep. The default is 200,000. */
  readonly maxEvents?: number
  /** The maximum number of rows to keep in each alert history table. The default is 200,000. */
  readonly maxAlerts?: number
  /** Called for every unreadable alert row after it has been moved to the `quarantine` table. */
  readonly onUnreadableAlert?: (row: QuarantinedAlertRow) => void
  readonly onMigrated?: MigrationOptions['onMigrated']
  readonly now: () => Instant
  /** Replaces the shipped migrations, for migration tests. */
  readonly migrations?: readonly Migration[]
}

/** Describes what `openStore` found, such as a missing or corrupt state file. */
export type StoreOpenReport = {
  /** True if a new state file was created, either on the first start or because the previous file was lost. */
  readonly created: boolean
  /**
   * Set if the state was lost. The old file was moved to `quarantinedFilePath` and a new one was created. The caller
   * must start in dry-run mode and report the data loss.
   */
  readonly recovered?: 'corrupt'
  readonly quarantinedFilePath?: string
  /** Explains to users what was lost and why. */
  readonly sentence?: string
  /** Set if the file had an older schema. */
  readonly isOld?: true
  /** The unreadable rows, which are omitted from `load()` and moved to the `quarantine` table. */
  readonly unreadable: readonly UnreadableRow[]
}

export type OpenStoreResult = StoreResult<{ store: Store; found: StoreOpenReport }>

/**
 * Opens the state database, or creates it if it is missing. A damaged database does not prevent startup: it is renamed,
 * along with its auxiliary files, and a new one is created.
 *
 * An older schema is migrated, on a full disk as soon as there is room.
 *
 * Returns a failure if the path is unusable, the disk is too full for a new file, or a newer version wrote the
 * database. Nothing is changed in these cases. Never throws.
 */
export function openStore(options: StoreOptions): OpenStoreResult {
  const prepared = prepareDirectory(options.directory)
  if (!prepared.ok) return prepared
  const file = stateFilePath(options.directory)
  const migrations = options.migrations ?? loadBundledMigrations()
  const inspection = inspectStateFile(file)
  if (!inspection.ok) return inspection
  if (inspection.lossReason !== undefined) return replaceDamagedState(options, file, migrations, inspection.lossReason)
  if (inspection.isMissing) return createAndOpen(options, file, migrations, { created: true })
  const openResult = openDatabase(file, { ...options, migrations })
  if (openResult.ok) return buildStore(openResult, options, file, { created: false })
  if (openResult.code !== 'corrupt') return openResult
  return replaceDamagedState(options, file, migrations, openResult.sentence, openResult.damagedDatabase)
}

/** The result of inspecting the state file. If the stored data is lost, `lossReason` explains why. */
type StateFileInspection = StoreResult<{ isMissing: boolean; lossReason?: string }>

/** The minimum size of a valid database. SQLite treats a shorter file as empty and would discard its journal. */
const MIN_DATABASE_BYTES = 512

/** Inspects the state file before SQLite opens it. */
function inspectStateFile(file: string): StateFileInspection {
  const wal = `${file}-wal`
  try {
    const stat = lstatSync(file, { throwIfNoEntry: false })
    if (stat === undefined) {
      const lossReason = existsSync(wal)
        ? `The state file ${file} is missing; only its write-ahead log was found.`
        : undefined
      return { ok: true, isMissing: true, lossReason }
    }
    if (!stat.isFile()) return failure('not-a-file', `Could not open the state file ${file}: it is not a regular file.`)
    for (const name of [file, wal]) if (existsSync(name)) accessSync(name, constants.R_OK | constants.W_OK)
    const lossReason = stat.size < MIN_DATABASE_BYTES ? `The state file ${file} is empty or truncated.` : undefined
    return { ok: true, isMissing: false, lossReason }
  } catch (error) {
    return toStoreFailure(error, `Could not open the state file ${file}`)
  }
}

function replaceDamagedState(
  options: StoreOptions,
  file: string,
  migrations: readonly Migration[],
  reason: string,
  damaged?: DatabaseSync,
): OpenStoreResult {
  const moved = moveAside(file, options.now().wallMs)
  // Close the connection only after the move. SQLite then detects that the file has moved, and does not modify the file
  // or its journal.
  if (damaged?.isOpen) damaged.close()
  if (!moved.ok) return failure(moved.code, `${reason} ${moved.sentence}`)
  const sentence = `${reason} It was moved to ${moved.movedTo}, and a new state file was created.`
  return createAndOpen(options, file, migrations, {
    created: true,
    recovered: 'corrupt',
    quarantinedFilePath: moved.movedTo,
    sentence,
  })
}

function createAndOpen(
  options: StoreOptions,
  file: string,
  migrations: readonly Migration[],
  report: Omit<StoreOpenReport, 'unreadable'>,
): OpenStoreResult {
  const created = createDatabase(file, migrations)
  const openResult: OpenDatabaseResult = created.ok ? openDatabase(file, { ...options, migrations }) : created
  if (openResult.ok) return buildStore(openResult, options, file, report)
  openResult.damagedDatabase?.close()
  const prefix =
    report.quarantinedFilePath === undefined ? '' : `The previous state was moved to ${report.quarantinedFilePath}. `
  return failure(openResult.code, prefix + openResult.sentence)
}

function buildStore(
  { database, migration }: OpenDatabase,
  options: StoreOptions,
  file: string,
  report: Omit<StoreOpenReport, 'unreadable'>,
): OpenStoreResult {
  const { retentionMs = DEFAULT_RETENTION.retentionMs, maxEvents = DEFAULT_RETENTION.maxEvents } = options
  try {
    const pendingMigration = migration?.commit().ok === false ? migration : undefined
    const { unreadable } = readSnapshot(database)
    const { now, maxAlerts, onUnreadableAlert } = options
    const limits = { retentionMs, maxEvents, maxAlerts }
    const store = new SqliteStore(database, { file, ...limits, now, unreadable, onUnreadableAlert, pendingMigration })
    return { ok: true, store, found: { ...report, unreadable, ...(migration && { isOld: true }) } }
  } catch (error) {
    database.close()
    return toStoreFailure(error, `Could not read the state file ${file}`)
  }
}

/**
 * The suffixes of SQLite's auxiliary files. These files are renamed along with the database, so that the moved database
 * can still be opened.
 */
const AUXILIARY_SUFFIXES = ['-wal', '-shm', '-journal']

/**
 * Renames an unusable state file and its auxiliary files to `FILE.corrupt-TIME`. Nothing is deleted or overwritten.
 *
 * The database is renamed before its journal, because the process may be killed between the two renames. If only the
 * journal remains, it is detected and moved later. If only the database remained, it would be mistaken for a valid,
 * older state.
 */
function moveAside(file: string, wallMs: number): StoreResult<{ movedTo: string }> {
  const movedTo = findFreeQuarantinePath(file, wallMs)
  try {
    for (const suffix of ['', ...AUXILIARY_SUFFIXES]) {
      if (existsSync(file + suffix)) renameSync(file + suffix, movedTo + suffix)
    }
    syncDirectory(dirname(file))
    return { ok: true, movedTo }
  } catch (error) {
    return toStoreFailure(error, `Could not move the unusable state file ${file} aside`)
  }
}

function findFreeQuarantinePath(file: string, wallMs: number): string {
  const stamp = new Date(wallMs).toISOString().replace(/[-:]|\.\d+/g, '')
  for (let count = 1; ; count += 1) {
    const name = `${file}.corrupt-${stamp}${count === 1 ? '' : `-${count}`}`
    if (!['', ...AUXILIARY_SUFFIXES].some((suffix) => existsSync(name + suffix))) return name
  }
}
