import { statSync } from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import { failure } from '../core/result.ts'
import { type StoreFailure, type StoreResult, toStoreFailure } from './failure.ts'
import type { PendingMigration } from './migration/pending.ts'

export type WriteResult<T> = StoreResult<{ value: T }>

/**
 * The only writer of the state database. It runs one transaction at a time, and refuses to write if the file was
 * deleted or replaced. Writes are synchronous and not queued, so they can reach the disk before rows that `GroupCommit`
 * has buffered earlier.
 */
export class Writer {
  readonly database: DatabaseSync
  readonly #file: string
  /**
   * The identities of the database file and its WAL file, as `device:inode`. `#walFileId` is set after the first write,
   * because the WAL file may not exist before then.
   */
  readonly #fileId: string | undefined
  #walFileId: string | undefined
  #closed = false
  #writing = false
  #pendingMigration: PendingMigration | undefined

  constructor(database: DatabaseSync, file: string, pendingMigration?: PendingMigration) {
    this.#pendingMigration = pendingMigration
    this.database = database
    this.#file = file
    this.#fileId = readFileId(file)
  }

  get closed(): boolean {
    return this.#closed
  }

  /** The migration that must reach the disk before anything else can. */
  get pendingMigration(): PendingMigration | undefined {
    return this.#pendingMigration
  }

  /**
   * Runs `work` in one transaction, which is on disk when the call returns. `context` is the prefix of the failure
   * message, such as `Could not save the state`. SQLite errors are returned as failures. Any other error is rethrown
   * after the rollback.
   */
  write<T>(context: string, work: () => T): WriteResult<T> {
    if (this.#writing) throw new Error('State transactions cannot be nested.')
    const writable = this.checkWritable(context)
    if (!writable.ok) return writable
    const migrated = this.#pendingMigration?.commit()
    if (migrated?.ok === false) return this.#readWhileStaged(context, work, migrated)
    this.#pendingMigration = undefined
    this.#writing = true
    try {
      this.database.exec('begin immediate')
      const value = work()
      if (value instanceof Promise) throw new Error('A state transaction must be synchronous.')
      this.database.exec('commit')
      this.#walFileId ??= readFileId(`${this.#file}-wal`)
      return { ok: true, value }
    } catch (error) {
      this.#rollback()
      if (!isSqliteError(error)) throw error
      return toStoreFailure(error, context)
    } finally {
      this.#writing = false
    }
  }

  /** A transaction that changes nothing succeeds on a full disk, so it also does while a migration waits for room. */
  #readWhileStaged<T>(context: string, work: () => T, cause: StoreFailure): WriteResult<T> {
    const { database } = this
    if (!database.isTransaction) return cause
    const countChanges = () => database.prepare('select total_changes() as count').get()?.count
    this.#writing = true
    try {
      database.exec('savepoint work')
      const before = countChanges()
      const value = work()
      return countChanges() === before ? { ok: true, value } : cause
    } catch (error) {
      if (!isSqliteError(error)) throw error
      return toStoreFailure(error, context)
    } finally {
      this.#writing = false
      if (database.isTransaction) database.exec('rollback to work; release work')
      else this.#pendingMigration?.stage()
    }
  }

  /**
   * Checks that the database is open and that its file has not been deleted or replaced. Writes to a deleted file would
   * succeed, but the data would be lost.
   */
  checkWritable(context: string): StoreResult {
    if (this.#closed) return failure('closed', `${context}: the database is closed.`)
    if (!this.#writing && this.#pendingMigration === undefined) this.#rollback()
    const replacedFile = this.#fileId !== readFileId(this.#file) ? this.#file : this.#replacedWalFile()
    if (replacedFile === undefined) return { ok: true }
    return failure('io', `${context}: ${replacedFile} was removed or replaced while in use. Restart the watchdog.`)
  }

  #replacedWalFile(): string | undefined {
    const walFile = `${this.#file}-wal`
    return this.#walFileId === undefined || this.#walFileId === readFileId(walFile) ? undefined : walFile
  }

  /** Rolls back the transaction, unless SQLite has already done so after an error. */
  #rollback(): void {
    try {
      if (this.database.isTransaction) this.database.exec('rollback')
    } catch {
      // The rollback is retried before the next transaction.
    }
  }

  /**
   * Closes the database. A running backup still completes, because SQLite defers the close until the backup has
   * finished.
   */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    try {
      this.database.close()
    } catch {
      // The error is harmless, because all commits are on disk and SQLite recovers them from the WAL on the next start.
    }
  }
}

const isSqliteError = (error: unknown) => error instanceof Error && 'errcode' in error

function readFileId(file: string): string | undefined {
  try {
    const { dev, ino } = statSync(file)
    return `${dev}:${ino}`
  } catch {
    return undefined
  }
}
