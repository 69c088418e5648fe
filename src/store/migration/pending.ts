import type { DatabaseSync } from 'node:sqlite'
import type { Instant } from '../../core/time.ts'
import { type StoreFailure, type StoreResult, toStoreFailure } from '../failure.ts'
import { applyMigrations, type Migration, readSchemaVersion } from '../migrate.ts'
import { copyOldState, removeCopy, toCopyPath } from './copy.ts'
import { type Edit, runEdits } from './edit.ts'
import { planSecretRemoval } from './secrets.ts'

/** `copy` is the file with the old state, or the reason why there is none. */
export type MigrationReport = {
  readonly fromSchema: number
  readonly toSchema: number
  readonly copy: StoreResult<{ file: string }>
}

export type MigrationOptions = {
  readonly migrations: readonly Migration[]
  readonly now: () => Instant
  /** Called once the migrated state is on disk, which is after the start if the disk was full. */
  readonly onMigrated?: (report: MigrationReport) => void
}

/** An attempt converts the state twice, so it is not repeated for every write. */
const RETRY_MS = 3_000
const WRITE_FAILED = 'Could not save the state'

/**
 * A migration that is not on disk yet. Until it is, the migration is staged: it has run in a transaction that stays open,
 * so that every read of this connection sees the new schema, although nothing has been written.
 */
export class PendingMigration {
  readonly #database: DatabaseSync
  readonly #options: MigrationOptions
  readonly #fromSchema: number
  readonly #copyFile: string
  readonly #secretRemoval: readonly Edit[]
  readonly #plans = new Map<number, readonly Edit[]>()
  #lastFailure: { readonly failure: StoreFailure; readonly atMs: number } | undefined

  /** Throws SQLite errors. */
  constructor(database: DatabaseSync, file: string, options: MigrationOptions) {
    this.#database = database
    this.#options = options
    this.#fromSchema = readSchemaVersion(database).version
    this.#copyFile = toCopyPath(file, this.#fromSchema)
    this.#secretRemoval = planSecretRemoval(database)
  }

  /** Stages the migration, unless it is staged. This needs no room on the disk. */
  stage(): StoreResult {
    const database = this.#database
    if (database.isTransaction) return { ok: true }
    try {
      database.exec('pragma cache_spill = off; pragma temp_store = memory; begin immediate')
      runEdits(database, this.#secretRemoval)
    } catch (error) {
      this.#unstage()
      return toStoreFailure(error, 'The state could not be migrated')
    }
    const applied = applyMigrations(database, this.#options.migrations, this.#plans)
    if (!applied.ok) this.#unstage()
    return applied
  }

  /** Copies the old state and writes the new one. If that fails, the migration is staged again. */
  commit(): StoreResult {
    const atMs = this.#options.now().monoMs
    if (this.#lastFailure === undefined || atMs - this.#lastFailure.atMs >= RETRY_MS) {
      const result = this.#copyAndWrite()
      if (result.ok) return result
      this.#lastFailure = { failure: result, atMs }
    }
    this.stage()
    return this.#lastFailure.failure
  }

  /** Writes the state as it is on disk to an empty file. Throws SQLite errors. */
  saveOldState(file: string): void {
    this.#unstage()
    try {
      this.#database.prepare('vacuum into ?').run(file)
    } finally {
      this.stage()
    }
  }

  #copyAndWrite(): StoreResult {
    this.#unstage()
    // A checkpoint lets the migration reuse the room that the write-ahead log already has.
    this.#run('pragma wal_checkpoint(restart)')
    // A copy can take seconds, and is of no use while not even one page can be written.
    const probed = this.#run(`pragma user_version = ${this.#fromSchema}`)
    if (!probed.ok) return probed
    let copied = copyOldState(this.#database, this.#copyFile, this.#secretRemoval)
    let written = this.#write()
    if (!written.ok && copied.ok) {
      removeCopy(this.#copyFile)
      copied = written
      written = this.#write()
    }
    if (!written.ok) return written
    this.#run('pragma cache_spill = on; pragma temp_store = default')
    if (this.#secretRemoval.length > 0) this.#run('vacuum; pragma wal_checkpoint(truncate)')
    this.#options.onMigrated?.({
      fromSchema: this.#fromSchema,
      toSchema: readSchemaVersion(this.#database).version,
      copy: copied.ok ? { ok: true, file: this.#copyFile } : copied,
    })
    return written
  }

  #write(): StoreResult {
    const staged = this.stage()
    const written = staged.ok ? this.#run('commit') : staged
    this.#unstage()
    return written
  }

  #unstage(): void {
    if (this.#database.isTransaction) this.#run('rollback')
  }

  #run(sql: string): StoreResult {
    try {
      this.#database.exec(sql)
      return { ok: true }
    } catch (error) {
      return toStoreFailure(error, WRITE_FAILED)
    }
  }
}
