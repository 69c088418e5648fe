import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { failure } from '../core/result.ts'
import { type StoreResult, toStoreFailure } from './failure.ts'
import { type Edit, runEdits } from './migration/edit.ts'
import { planSchema5 } from './migration/schema-5.ts'

/** One numbered SQL file. For example, `0001-state.sql` brings the schema to version 1. */
export type Migration = {
  readonly version: number
  readonly name: string
  readonly sql: string
  /** Lists the edits that SQL cannot express. It sees the database after `sql`. */
  readonly plan?: (database: DatabaseSync) => readonly Edit[]
}

const PLANS: Readonly<Record<number, Migration['plan']>> = { 5: planSchema5 }

/** The ASCII bytes of `pmwd`, which distinguish the state file from other programs' databases. */
export const APPLICATION_ID = 0x70_6d_77_64

/** Returns the migrations that ship with the program, in version order. */
export function loadBundledMigrations(): Migration[] {
  const folder = join(import.meta.dirname, 'migrations')
  const names = readdirSync(folder).filter((name) => /^\d{4}-.+\.sql$/.test(name))
  return names.sort().map((name) => {
    const version = Number(name.slice(0, 4))
    return { version, name, sql: readFileSync(join(folder, name), 'utf8'), plan: PLANS[version] }
  })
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

/** Brings the schema up to date in one transaction. */
export function migrate(database: DatabaseSync, migrations: readonly Migration[]): StoreResult {
  try {
    if (migrations.every(({ version }) => readSchemaVersion(database).version >= version)) return { ok: true }
    database.exec('begin immediate')
    const applied = applyMigrations(database, migrations)
    if (applied.ok) database.exec('commit')
    return applied
  } catch (error) {
    return toStoreFailure(error, 'The database could not be migrated')
  } finally {
    if (database.isTransaction) database.exec('rollback')
  }
}

/**
 * Brings the schema up to date inside the caller's transaction, so that an interruption leaves the old schema or the
 * newest. `plans` remembers the edits of each version, for a caller that repeats this on the same data.
 */
export function applyMigrations(
  database: DatabaseSync,
  migrations: readonly Migration[],
  plans = new Map<number, readonly Edit[]>(),
): StoreResult {
  for (const { version, name, sql, plan } of migrations) {
    try {
      if (readSchemaVersion(database).version >= version) continue
      database.exec(sql)
      const edits = plans.getOrInsertComputed(version, () => plan?.(database) ?? [])
      runEdits(database, edits)
      database.exec(`pragma application_id = ${APPLICATION_ID}; pragma user_version = ${version}`)
    } catch (error) {
      const cause = toStoreFailure(error, `The state could not be migrated to schema ${version} (${name})`)
      return cause.code === 'io' ? failure('migration', cause.sentence) : cause
    }
  }
  return { ok: true }
}
