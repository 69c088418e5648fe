import { accessSync, constants, statSync } from 'node:fs'
import { DatabaseSync } from 'node:sqlite'
import { pathToFileURL } from 'node:url'
import { failure } from '../core/result.ts'
import type { Snapshot } from '../core/state/types.ts'
import { type BackupOutcome, backUpDatabase } from './backup.ts'
import { readSnapshot } from './entities.ts'
import { type EventQuery, readEventHosts, readEvents } from './event-history.ts'
import { type StoreFailure, type StoreResult, toStoreFailure } from './failure.ts'
import { checkSchemaSupported, loadBundledMigrations, type Migration, readSchemaVersion } from './migrate.ts'
import { overlaySchema5 } from './migration/schema-5.ts'
import { stateFilePath } from './state-directory.ts'
import type { EventsOutcome } from './store.ts'

/** Read-only access to the state database while the daemon is not running, for inspection and backups. */
export type OfflineState = {
  load(): StoreResult<{ snapshot: Snapshot }>
  events(query: EventQuery): EventsOutcome
  /** Returns the names of the hosts that have events. */
  eventHosts(): StoreResult<{ hosts: readonly string[] }>
  backup(file: string): Promise<BackupOutcome>
  close(): void
}

/**
 * The oldest schema version that can be read without a migration. Older schemas were never released. For this schema
 * version, `load` returns empty `disarms` and `guestRecords` collections.
 */
const OLDEST_READABLE_SCHEMA = 3

export type OpenOfflineResult = StoreResult<{ state: OfflineState }>

/**
 * Opens the state database in `directory` read-only. Fails with `in-use` if the daemon is running, in which case the
 * caller must query the daemon's socket instead. A damaged file is rejected and left in place.
 */
export function openOffline(directory: string, migrations = loadBundledMigrations()): OpenOfflineResult {
  const file = stateFilePath(directory)
  const context = `Could not read the state file ${file}`
  let database: DatabaseSync | undefined
  try {
    const stat = statSync(file)
    if (stat.size === 0) return failure('corrupt', `${context}: it is empty.`)
    database = connect(file)
    const check = checkDatabase(database, file, migrations)
    if (check.ok) return { ok: true, state: createOfflineState(database, context) }
    database.close()
    return check
  } catch (error) {
    if (database?.isOpen) database.close()
    const cause = toStoreFailure(error, context)
    return cause.code === 'in-use'
      ? failure('in-use', `${context}: it is in use. Query the running watchdog instead.`)
      : cause
  }
}

/**
 * Opens the database read-only. SQLite normally creates a shared-memory file next to a WAL database, which fails in a
 * read-only file system snapshot. If the database is not writable and its WAL is empty, it is therefore opened as
 * immutable. Immutable mode needs no shared-memory file.
 */
function connect(file: string): DatabaseSync {
  const options = { readOnly: true, timeout: 1_000 }
  if (isWritable(file) || (statSync(`${file}-wal`, { throwIfNoEntry: false })?.size ?? 0) > 0) {
    return new DatabaseSync(file, options)
  }
  const url = pathToFileURL(file)
  url.searchParams.set('immutable', '1')
  return new DatabaseSync(url, options)
}

function isWritable(file: string): boolean {
  try {
    accessSync(file, constants.W_OK)
    return true
  } catch {
    return false
  }
}

function checkDatabase(database: DatabaseSync, file: string, migrations: readonly Migration[]): StoreResult {
  const latestVersion = migrations.at(-1)?.version ?? 0
  const found = readSchemaVersion(database)
  const schemaCheck = checkSchemaSupported(file, found, latestVersion)
  if (!schemaCheck.ok) return schemaCheck
  if (found.version < OLDEST_READABLE_SCHEMA) {
    return failure(
      'older-schema',
      `The state in ${file} is from an older version. Start the watchdog once to migrate it.`,
    )
  }
  const integrity = database.prepare('pragma quick_check(1)').get()?.quick_check
  if (integrity !== 'ok') return failure('corrupt', `The state file ${file} is damaged: ${integrity}.`)
  if (found.version < 5) overlaySchema5(database)
  return { ok: true }
}

function createOfflineState(database: DatabaseSync, context: string): OfflineState {
  const tryRead = <T>(read: () => T): T | StoreFailure => {
    try {
      return read()
    } catch (error) {
      return toStoreFailure(error, context)
    }
  }
  return {
    load: () => tryRead(() => ({ ok: true, snapshot: readSnapshot(database).snapshot })),
    events: (query) => tryRead(() => ({ ok: true, events: readEvents(database, query) })),
    eventHosts: () => tryRead(() => ({ ok: true, hosts: readEventHosts(database) })),
    backup: (target) => backUpDatabase(database, target),
    close: () => database.close(),
  }
}
