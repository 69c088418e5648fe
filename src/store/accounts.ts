import { closeSync, openSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync, type SQLInputValue } from 'node:sqlite'
import type { Account, AccountKind, AccountStore, StoredSession } from '../ports/account-store.ts'
import { failureOf, type StoreResult } from './failure.ts'
import { acceptSchema, type Migration, migrate, schemaVersion } from './migrate.ts'
import { ensureDirectory } from './state-directory.ts'

export const MAX_SESSIONS_PER_USER = 20

// The tables are created with `if not exists`, because two commands may both find the file empty.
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
 * A file stays at schema 1 until a token with an expiry is added. Logins therefore need no write after an upgrade,
 * which would fail on a full disk. Older versions can also read the file until then.
 */
const INITIAL_MIGRATIONS = MIGRATIONS.slice(0, 1)

type AccountRow = Omit<Account, 'createdMs' | 'expiresMs'> & { created_ms: number; expires_ms?: number | null }

/**
 * Stores accounts in `accounts.sqlite` in the state directory. The file is separate from the state, which one process
 * locks exclusively. Accounts can therefore be changed while the watchdog runs, and users can still log in if the state
 * is damaged.
 */
export class AccountFile implements AccountStore {
  readonly #directory: string
  readonly #file: string
  readonly #busyTimeoutMs: number
  #connection: { readonly database: DatabaseSync; readonly inode: number } | undefined

  /** `waitMs` is how long the thread may block while another process writes. */
  constructor(directory: string, waitMs: number) {
    this.#directory = directory
    this.#file = join(directory, 'accounts.sqlite')
    this.#busyTimeoutMs = waitMs
  }

  list(kind: AccountKind) {
    return this.#accounts('kind = ? order by name', kind)
  }

  user(name: string) {
    return firstRowOf(this.#accounts("kind = 'user' and name = ?", name))
  }

  token(hash: string) {
    return firstRowOf(this.#accounts("kind = 'token' and hash = ?", hash))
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
    return firstRowOf(this.#rows<StoredSession>(sql, hash))
  }

  addSession({ hash, name, via, basis, expiresMs }: StoredSession, nowMs: number) {
    const prune = `delete from session where expires_ms <= ? or rowid in
      (select rowid from session where name = ? and via = ? order by rowid desc limit -1 offset ?)`
    const pruned = this.#write(prune, [nowMs, name, via, MAX_SESSIONS_PER_USER - 1])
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

  #accounts(where: string, key: string): StoreResult<{ value: Account[] }> {
    const found = this.#rows<AccountRow>(`select * from account where ${where}`, key)
    if (!found.ok) return found
    const value = found.value.map(({ created_ms, expires_ms, ...account }) => ({
      ...account,
      createdMs: created_ms,
      expiresMs: expires_ms ?? undefined,
    }))
    return { ok: true, value }
  }

  #rows<Row>(sql: string, key: string): StoreResult<{ value: Row[] }> {
    try {
      if (statSync(this.#file, { throwIfNoEntry: false }) === undefined) return { ok: true, value: [] }
      const opened = this.#connect()
      return opened.ok ? { ok: true, value: opened.database.prepare(sql).all(key) as Row[] } : opened
    } catch (error) {
      return this.#closeAndReportError(error, 'read')
    }
  }

  /** Returns whether a row was changed. `needs` lists the migrations without which `sql` cannot run. */
  #write(sql: string, values: SQLInputValue[], needs: readonly Migration[] = []): StoreResult<{ value: boolean }> {
    try {
      ensureDirectory(this.#directory)
      // The file is created here, because SQLite would make it world-readable.
      closeSync(openSync(this.#file, 'a', 0o600))
      const opened = this.#connect()
      if (!opened.ok) return opened
      const ready = migrate(opened.database, needs)
      return ready.ok ? { ok: true, value: opened.database.prepare(sql).run(...values).changes > 0 } : ready
    } catch (error) {
      return this.#closeAndReportError(error, 'write')
    }
  }

  /** Returns the connection, and reopens the file if it was replaced, for example by a restore. */
  #connect(): StoreResult<{ database: DatabaseSync }> {
    const inode = statSync(this.#file).ino
    if (this.#connection?.inode === inode) return { ok: true, database: this.#connection.database }
    this.close()
    // The file is opened directly first, because the system error explains a failure and SQLite's does not.
    closeSync(openSync(this.#file, 'r'))
    const database = new DatabaseSync(this.#file, { timeout: this.#busyTimeoutMs })
    this.#connection = { database, inode }
    const found = schemaVersion(database)
    const accepted = found.version === 0 ? undefined : acceptSchema(this.#file, found, MIGRATIONS.length)
    const ready = accepted?.ok === false ? accepted : migrate(database, INITIAL_MIGRATIONS)
    if (ready.ok) return { ok: true, database }
    this.close()
    return ready
  }

  #closeAndReportError(error: unknown, how: 'read' | 'write') {
    this.close()
    const why = failureOf(error, `Could not ${how} the accounts file ${this.#file}`)
    if (why.code !== 'corrupt') return why
    return {
      ...why,
      sentence: `${why.sentence} Restore it from a backup, or move it aside and add the accounts again.`,
    }
  }
}

function firstRowOf<Row>(found: StoreResult<{ value: Row[] }>): StoreResult<{ value: Row | undefined }> {
  return found.ok ? { ok: true, value: found.value[0] } : found
}
