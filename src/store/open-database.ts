import { closeSync, fsyncSync, openSync, renameSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { failure, type Result } from '../core/result.ts'
import { type StoreFailure, type StoreResult, toStoreFailure } from './failure.ts'
import { checkSchemaSupported, type Migration, migrate, readSchemaVersion } from './migrate.ts'
import { type MigrationOptions, PendingMigration } from './migration/pending.ts'
import { syncDirectory } from './state-directory.ts'

/** `migration` is set if the file has an older schema. It is staged, and the caller has to commit it. */
export type OpenDatabase = { readonly database: DatabaseSync; readonly migration?: PendingMigration }

/**
 * The result of opening the database. If the file is corrupt, `damagedDatabase` holds the connection. It is left open,
 * because closing it could modify the file. The caller must close it after moving the file aside.
 */
export type OpenDatabaseResult = Result<OpenDatabase, StoreFailure & { readonly damagedDatabase?: DatabaseSync }>

/** The tables that must exist in the newest schema. */
const REQUIRED_TABLES = [
  'entity',
  'event',
  'quarantine',
  'inbox',
  'incident',
  'timeline',
  'silence',
  'held',
  'held_group',
  'notification',
  'notification_event',
  'delivery',
  'delivery_event',
  'message',
  'message_incident',
  'kept',
]

/** How long to wait for a locked database, so that a reader such as an offline export can finish. */
const BUSY_TIMEOUT_MS = 2_000

/**
 * Opens the database in exclusive locking mode. This mode locks out other processes and needs no shared-memory file, so
 * an existing database can be opened and read on a completely full disk.
 */
function connect(file: string): DatabaseSync {
  const database = new DatabaseSync(file, { timeout: BUSY_TIMEOUT_MS })
  database.exec('pragma locking_mode = exclusive')
  return database
}

/** Opens an existing state file, checks its integrity, and stages the migration of an older schema. */
export function openDatabase(file: string, options: MigrationOptions): OpenDatabaseResult {
  const context = `Could not open the state file ${file}`
  let database: DatabaseSync | undefined
  try {
    database = connect(file)
    const check = checkAndStage(database, file, options)
    if (check.ok) return check
    return closeAfterFailure(database, check)
  } catch (error) {
    return closeAfterFailure(database, toStoreFailure(error, context))
  }
}

function closeAfterFailure(database: DatabaseSync | undefined, cause: StoreFailure): OpenDatabaseResult {
  if (database?.isOpen !== true) return cause
  if (cause.code === 'corrupt') return { ...cause, damagedDatabase: database }
  database.close()
  return cause
}

function checkAndStage(database: DatabaseSync, file: string, options: MigrationOptions): StoreResult<OpenDatabase> {
  const latestVersion = options.migrations.at(-1)?.version ?? 0
  const found = readSchemaVersion(database)
  const integrity = database
    .prepare('pragma quick_check(3)')
    .all()
    .map((row) => String(row.quick_check))
  if (integrity[0] !== 'ok') return failure('corrupt', `The state file ${file} is damaged: ${integrity.join('; ')}.`)
  const schemaCheck = checkSchemaSupported(file, found, latestVersion)
  if (!schemaCheck.ok) return schemaCheck
  const mode = database.prepare('pragma journal_mode = wal').get()?.journal_mode
  if (mode !== 'wal')
    return failure('io', `The state file ${file} cannot use write-ahead logging (its journal mode is ${mode}).`)
  database.exec('pragma synchronous = full')
  const migration = found.version < latestVersion ? new PendingMigration(database, file, options) : undefined
  const staged = migration?.stage()
  const tables = new Set(
    database
      .prepare("select name from sqlite_schema where type = 'table'")
      .all()
      .map(({ name }) => name),
  )
  // A migration fails if a table is missing, and that must count as damage. Every released schema has all of them.
  if (!REQUIRED_TABLES.every((name) => tables.has(name))) {
    return failure('corrupt', `The state file ${file} is damaged: tables are missing.`)
  }
  return staged?.ok === false ? staged : { ok: true, database, migration }
}

/**
 * Creates an empty state database. The file is built under a temporary name and then renamed, so a crash cannot leave
 * it half-created. An incomplete state file therefore always indicates data loss.
 */
export function createDatabase(file: string, migrations: readonly Migration[]): StoreResult {
  const tempFile = `${file}.new`
  const context = `Could not create the state file ${file}`
  let database: DatabaseSync | undefined
  try {
    removeTemporaryFiles(tempFile)
    // Create the file first to set its mode. SQLite uses the same mode for its auxiliary files, such as the WAL.
    closeSync(openSync(tempFile, 'wx', 0o640))
    database = connect(tempFile)
    database.exec('pragma journal_mode = wal; pragma synchronous = full')
    const migrated = migrate(database, migrations)
    database.close()
    if (!migrated.ok) {
      removeTemporaryFiles(tempFile)
      return failure(migrated.code, `${context}. ${migrated.sentence}`)
    }
    moveIntoPlace(tempFile, file)
    return { ok: true }
  } catch (error) {
    if (database?.isOpen) database.close()
    tryRemoveTemporaryFiles(tempFile)
    return toStoreFailure(error, context)
  }
}

function moveIntoPlace(tempFile: string, file: string): void {
  const fd = openSync(tempFile, 'r+')
  try {
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
  renameSync(tempFile, file)
  syncDirectory(dirname(file))
}

function removeTemporaryFiles(tempFile: string): void {
  for (const suffix of ['', '-wal', '-shm', '-journal']) rmSync(tempFile + suffix, { force: true })
}

function tryRemoveTemporaryFiles(tempFile: string): void {
  try {
    removeTemporaryFiles(tempFile)
  } catch {
    // Ignore the error. The temporary files are removed on the next startup.
  }
}
