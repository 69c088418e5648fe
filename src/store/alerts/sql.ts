import type { DatabaseSync, SQLInputValue, SQLOutputValue, StatementSync } from 'node:sqlite'
import { ALERT_EVENT_KINDS, type AlertEvent } from '../../core/alert-catalog/types.ts'
import { isRecord } from '../../core/json.ts'
import { append } from '../../core/large-arrays.ts'

/** An unreadable row of an alert table that was moved to the `quarantine` table. */
export type QuarantinedAlertRow = { readonly table: string; readonly id: number; readonly reason: string }

/**
 * Runs SQL statements on the alert tables and caches the prepared statements. All methods throw SQLite errors.
 *
 * Write a variable limit as `limit +?`, and an equality in a sorted or joined query as `= +?`. Without the plus sign,
 * SQLite's planner reads the value, and so compiles the statement again on every call.
 */
export class AlertSql {
  readonly #database: DatabaseSync
  readonly #wallMs: () => number
  readonly #statements = new Map<string, StatementSync>()
  #quarantined: QuarantinedAlertRow[] = []

  constructor(database: DatabaseSync, wallMs: () => number) {
    this.#database = database
    this.#wallMs = wallMs
  }

  /** Runs a statement and returns the number of changed rows. */
  run(sql: string, ...values: SQLInputValue[]): number {
    return Number(this.#prepareWrite(sql).run(...values).changes)
  }

  /** Runs an insert and returns the ID of the new row. */
  insert(sql: string, ...values: SQLInputValue[]): number {
    return Number(this.#prepareWrite(sql).run(...values).lastInsertRowid)
  }

  queryRow(sql: string, ...values: SQLInputValue[]): Row | undefined {
    return this.#prepare(sql).get(...values)
  }

  rows(sql: string, ...values: SQLInputValue[]): Row[] {
    return this.#prepare(sql).all(...values)
  }

  /** Returns the single number that a query selects, or undefined if it is null or there is no row. */
  selectNumber(sql: string, ...values: SQLInputValue[]): number | undefined {
    const row = this.queryRow(sql, ...values)
    const value = row === undefined ? undefined : Object.values(row)[0]
    return typeof value === 'number' ? value : undefined
  }

  /**
   * Runs a query on `table` and decodes each row with `read`. Unreadable rows are skipped, so that they cannot block
   * alerting. Inside a transaction, they are also moved to the `quarantine` table. The query is then repeated, so that
   * valid rows can take their place in the result.
   */
  readable<T extends object>(
    table: string,
    read: (row: Row) => T | DecodeFailure,
    sql: string,
    ...values: SQLInputValue[]
  ): T[] {
    for (;;) {
      const decodedRows: T[] = []
      const unreadableRows: QuarantinedAlertRow[] = []
      for (const row of this.rows(sql, ...values)) {
        const decoded = read(row)
        if ('unreadable' in decoded) unreadableRows.push({ table, id: Number(row.id), reason: decoded.unreadable })
        else decodedRows.push(decoded)
      }
      if (unreadableRows.length === 0 || !this.#database.isTransaction) return decodedRows
      this.#quarantine(table, unreadableRows)
    }
  }

  /** Returns the rows that were quarantined since the last call. */
  drainQuarantinedRows(): readonly QuarantinedAlertRow[] {
    const rows = this.#quarantined
    this.#quarantined = []
    return rows
  }

  #quarantine(table: string, rows: readonly QuarantinedAlertRow[]): void {
    const columns = this.rows('select name from pragma_table_info(?)', table).map(({ name }) => `'${name}', ${name}`)
    const insertSql = `insert into quarantine (collection, key, value, reason, found_wall_ms) select '${table}', id, json_object(${columns.join(', ')}), ?, ? from ${table} where id = ?`
    for (const { id, reason } of rows) this.run(insertSql, reason, this.#wallMs(), id)
    this.run(`delete from ${table} where id in (select value from json_each(?))`, encodeIds(rows.map(({ id }) => id)))
    append(this.#quarantined, rows)
  }

  /**
   * Prepares a write statement. Throws if no transaction is open, which can happen when SQLite rolls back automatically
   * after an error. Without this check, the remaining statements would be committed one by one.
   */
  #prepareWrite(sql: string): StatementSync {
    if (!this.#database.isTransaction) throw new Error('Alert rows can only be written inside a transaction.')
    return this.#prepare(sql)
  }

  #prepare(sql: string): StatementSync {
    const cachedStatement = this.#statements.get(sql)
    if (cachedStatement !== undefined) return cachedStatement
    const statement = this.#database.prepare(sql)
    this.#statements.set(sql, statement)
    return statement
  }
}

/** A row as SQLite returns it, keyed by column name. */
export type Row = Readonly<Record<string, SQLOutputValue>>

/** The reason why a row cannot be decoded. */
export type DecodeFailure = { readonly unreadable: string }

/** The maximum number of rows that a list query returns, regardless of the requested limit. */
const MAX_PAGE_SIZE = 10_000

export function clampPageSize(limit: number): number {
  return Math.max(0, Math.min(Math.trunc(limit), MAX_PAGE_SIZE))
}

/** Encodes IDs for `in (select value from json_each(?))`, so that one statement can take any number of them. */
export function encodeIds(ids: readonly number[]): string {
  return JSON.stringify(ids)
}

export function insertStatement(table: string, columns: readonly string[]): string {
  return `insert into ${table} (${columns.join(', ')}) values (${columns.map(() => '?').join(', ')})`
}

export function updateStatement(table: string, columns: readonly string[]): string {
  return `update ${table} set ${columns.map((column) => `${column} = ?`).join(', ')} where id = ?`
}

/** Returns `{ [field]: value }`, or an empty object if `value` is null or undefined. */
export function optionalField<K extends string, V>(field: K, value: V | null | undefined): { readonly [F in K]?: V } {
  return value === null || value === undefined ? {} : ({ [field]: value } as { [F in K]: V })
}

export function orNull<T extends SQLInputValue>(value: T | undefined): T | null {
  return value ?? null
}

export function toSqlBoolean(value: boolean): number {
  return value ? 1 : 0
}

/**
 * Decodes an enum column. Returns `fallback` for an unknown value, which can only result from corruption. Callers
 * should pass the least harmful value as `fallback`.
 */
export function decodeEnum<W extends string>(
  allowedValues: readonly W[],
  value: SQLOutputValue | undefined,
  fallback: W,
): W {
  return allowedValues.includes(value as W) ? (value as W) : fallback
}

/** Parses JSON that may be corrupt. */
export function parseJsonColumn(text: SQLOutputValue | undefined): { readonly value: unknown } | DecodeFailure {
  if (typeof text !== 'string') return { unreadable: 'it is not text' }
  try {
    return { value: JSON.parse(text) }
  } catch {
    return { unreadable: 'it is not JSON' }
  }
}

/** Reports whether a value is a map of strings, as labels and annotations are. */
export function isStringRecord(value: unknown): value is Readonly<Record<string, string>> {
  return isRecord(value) && Object.values(value).every((text) => typeof text === 'string')
}

/**
 * Decodes an alert event from a row of the table `held`, `notification_event` or `delivery_event`. If the `kind` column
 * is corrupt, the event is treated as `firing`, so that it is still sent.
 */
export function decodeAlertEvent(row: Row): AlertEvent {
  return {
    incident: row.incident as number,
    kind: decodeEnum(ALERT_EVENT_KINDS, row.kind, 'firing'),
    atMs: row.at_ms as number,
    key: row.key as string,
  }
}
