import { closeSync, openSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync, type SQLInputValue } from 'node:sqlite'
import type { Account, AccountKind, AccountStore, StoredSession } from '../ports/account-store.ts'
import { type StoreResult, toStoreFailure } from './failure.ts'
import { checkSchemaSupported, type Migration, migrate, readSchemaVersion } from './migrate.ts'
import { ensureDirectory } from './state-directory.ts'

export const MAX_SESSIONS_PER_USER = 20

// The tables are created with `if not exists`, because two concurrent processes may both find the database empty.
const MIGRATIONS: readonly Migration[] = [
  {
    version: 1,
    name: 'accounts',
    sql: `
      create table if not exists account (
        kind text not null check (kind in ('user', 'token')),
        name text not null collate nocase,
        role text not null check (role in ('viewer', 'operator')),
        hash text not null unique,
        created_ms integer not null,
        primary key (kind, name)
      ) strict;
      create table if not exists session (
        hash text primary key,
        name text not null,
        via text not null check (via in ('password', 'openid')),
        basis text not null,
        expires_ms integer not null
      ) strict;`,
  },
  { version: 2, name: 'token expiry', sql: 'alter table account add column expires_ms integer' },
]

/**
 * The migrations that are applied when the database is opened. Schema version 2 is deferred until the first token with
 * an expiry is added. This lets users log in after an upgrade even if the disk is too full for a migration.
 */
const INITIAL_MIGRATIONS = MIGRATIONS.slice(0, 1)

type AccountRow = Omit<Account, 'createdMs' | 'expiresMs'> & { created_ms: number; expires_ms?: number | null }

/**
 * Stores accounts in `accounts.sqlite` in the state directory. The running watchdog locks the state database
 * exclusively, so a separate file lets other processes change accounts. It also lets users log in if the state database
 * is damaged.
 */
export class SqliteAccountStore implements AccountStore {
  readonly #directory: string
  readonly #file: string
  readonly #busyTimeoutMs: number
  #connection: { readonly database: DatabaseSync; readonly inode: number } | undefined

  /** `busyTimeoutMs` is how long a call may block while another process is writing to the database. */
  constructor(directory: string, busyTimeoutMs: number) {
    this.#directory = directory
    this.#file = join(directory, 'accounts.sqlite')
    this.#busyTimeoutMs = busyTimeoutMs
  }

  list(kind: AccountKind) {
    return this.#queryAccounts('kind = ? order by name', kind)
  }

  user(name: string) {
    return firstRow(this.#queryAccounts("kind = 'user' and name = ?", name))
  }

  token(hash: string) {
    return firstRow(this.#queryAccounts("kind = 'token' and hash = ?", hash))
  }

  add({ kind, name, role, hash, createdMs, expiresMs }: Account) {
    const values = [kind, name, role, hash, createdMs]
    const insert = 'insert into account (kind, name, role, hash, created_ms'
    if (expiresMs === undefined) return this.#write(`${insert}) values (?, ?, ?, ?, ?) on conflict do nothing`, values)
    const sql = `${insert}, expires_ms) values (?, ?, ?, ?, ?, ?) on conflict do nothing`
    return this.#write(sql, [...values, expiresMs], MIGRATIONS)
  }

  setPassword(name: string, hash: string) {
    return this.#write("update account set hash = ? where kind = 'user' and name = ?", [hash, name])
  }

  remove(kind: AccountKind, name: string) {
    return this.#write('delete from account where kind = ? and name = ?', [kind, name])
  }

  session(hash: string) {
    const sql = 'select hash, name, via, basis, expires_ms as expiresMs from session where hash = ?'
    return firstRow(this.#queryRows<StoredSession>(sql, hash))
  }

  addSession({ hash, name, via, basis, expiresMs }: StoredSession, nowMs: number) {
    const pruneSql = `delete from session where expires_ms <= ? or rowid in
      (select rowid from session where name = ? and via = ? order by rowid desc limit -1 offset ?)`
    const pruned = this.#write(pruneSql, [nowMs, name, via, MAX_SESSIONS_PER_USER - 1])
    if (!pruned.ok) return pruned
    return this.#write('insert into session values (?, ?, ?, ?, ?)', [hash, name, via, basis, expiresMs])
  }

  removeSession(hash: string) {
    return this.#write('delete from session where hash = ?', [hash])
  }

  close(): void {
    this.#connection?.database.close()
    this.#connection = undefined
  }

  #queryAccounts(where: string, key: string): StoreResult<{ value: Account[] }> {
    const found = this.#queryRows<AccountRow>(`select * from account where ${where}`, key)
    if (!found.ok) return found
    const value = found.value.map(({ created_ms, expires_ms, ...account }) => ({
      ...account,
      createdMs: created_ms,
      expiresMs: expires_ms ?? undefined,
    }))
    return { ok: true, value }
  }

  #queryRows<Row>(sql: string, key: string): StoreResult<{ value: Row[] }> {
    try {
      if (statSync(this.#file, { throwIfNoEntry: false }) === undefined) return { ok: true, value: [] }
      const connection = this.#connect()
      return connection.ok ? { ok: true, value: connection.database.prepare(sql).all(key) as Row[] } : connection
    } catch (error) {
      return this.#closeAndReportError(error, 'read')
    }
  }

  /** Applies any missing `requiredMigrations`, runs `sql`, and returns whether a row was changed. */
  #write(
    sql: string,
    values: SQLInputValue[],
    requiredMigrations: readonly Migration[] = [],
  ): StoreResult<{ value: boolean }> {
    try {
      ensureDirectory(this.#directory)
      // Create the file with mode 0600 first, because SQLite would create it world-readable.
      closeSync(openSync(this.#file, 'a', 0o600))
      const connection = this.#connect()
      if (!connection.ok) return connection
      const migration = migrate(connection.database, requiredMigrations)
      return migration.ok ? { ok: true, value: connection.database.prepare(sql).run(...values).changes > 0 } : migration
    } catch (error) {
      return this.#closeAndReportError(error, 'write')
    }
  }

  /** Returns the connection, and reopens the file if it was replaced, for example by a restore. */
  #connect(): StoreResult<{ database: DatabaseSync }> {
    const inode = statSync(this.#file).ino
    if (this.#connection?.inode === inode) return { ok: true, database: this.#connection.database }
    this.close()
    // Open the file directly first to get a useful error. SQLite's error does not say why a file could not be opened.
    closeSync(openSync(this.#file, 'r'))
    const database = new DatabaseSync(this.#file, { timeout: this.#busyTimeoutMs })
    this.#connection = { database, inode }
    const found = readSchemaVersion(database)
    const schemaCheck = found.version === 0 ? undefined : checkSchemaSupported(this.#file, found, MIGRATIONS.length)
    const migration = schemaCheck?.ok === false ? schemaCheck : migrate(database, INITIAL_MIGRATIONS)
    if (migration.ok) return { ok: true, database }
    this.close()
    return migration
  }

  #closeAndReportError(error: unknown, failedAction: 'read' | 'write') {
    this.close()
    const storeFailure = toStoreFailure(error, `Could not ${failedAction} the accounts file ${this.#file}`)
    if (storeFailure.code !== 'corrupt') return storeFailure
    return {
      ...storeFailure,
      sentence: `${storeFailure.sentence} Restore it from a backup, or move it aside and add the accounts again.`,
    }
  }
}

function firstRow<Row>(found: StoreResult<{ value: Row[] }>): StoreResult<{ value: Row | undefined }> {
  return found.ok ? { ok: true, value: found.value[0] } : found
}
