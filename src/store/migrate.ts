import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { failure } from '../core/result.ts'
import { type StoreResult, toStoreFailure } from './failure.ts'

/** One numbered SQL file. For example, `0001-state.sql` brings the schema to version 1. */
export type Migration = { readonly version: number; readonly name: string; readonly sql: string }

/** The ASCII bytes of `pmwd`, which distinguish the state file from other programs' databases. */
export const APPLICATION_ID = 0x70_6d_77_64

/** Returns the migrations that ship with the program, in version order. */
export function loadBundledMigrations(): Migration[] {
  const folder = join(import.meta.dirname, 'migrations')
  const names = readdirSync(folder).filter((name) => /^\d{4}-.+\.sql$/.test(name))
  return names.sort().map((name) => ({
    version: Number(name.slice(0, 4)),
    name,
    sql: readFileSync(join(folder, name), 'utf8'),
  }))
}

export type SchemaVersion = { readonly applicationId: number; readonly version: number }

/** Reads the application ID and schema version of a database. Throws SQLite errors. */
export function readSchemaVersion(database: DatabaseSync): SchemaVersion {
  const { application_id: applicationId } = database.prepare('pragma application_id').get() as {
    application_id: number
  }
  const { user_version: version } = database.prepare('pragma user_version').get() as { user_version: number }
  return { applicationId, version }
}

/** Checks that the file belongs to this program and that its schema is not newer than the supported one. */
export function checkSchemaSupported(file: string, found: SchemaVersion, latestVersion: number): StoreResult {
  if (found.applicationId !== APPLICATION_ID) {
    return failure('foreign', `${file} belongs to another program and was not modified.`)
  }
  if (found.version > latestVersion) {
    const sentence = `The state in ${file} was written by a newer version of this program (schema ${found.version}; this version supports up to ${latestVersion}). Run that version, or restore a backup of the older state.`
    return failure('newer-schema', sentence)
  }
  return { ok: true }
}

/**
 * Brings the schema up to date. Each migration runs in its own transaction, so an interrupted migration is rolled back
 * completely.
 */
export function migrate(database: DatabaseSync, migrations: readonly Migration[]): StoreResult {
  for (const { version, name, sql } of migrations) {
    try {
      if (readSchemaVersion(database).version >= version) continue
      database.exec('begin immediate')
      database.exec(sql)
      database.exec(`pragma application_id = ${APPLICATION_ID}; pragma user_version = ${version}`)
      database.exec('commit')
    } catch (error) {
      if (database.isTransaction) database.exec('rollback')
      const cause = toStoreFailure(error, `The state could not be migrated to schema ${version} (${name})`)
      return cause.code === 'io' ? failure('migration', cause.sentence) : cause
    }
  }
  return { ok: true }
}
