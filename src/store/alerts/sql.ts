import type { DatabaseSync, SQLInputValue, SQLOutputValue, StatementSync } from 'node:sqlite'
import { ALERT_EVENT_KINDS, type AlertEvent } from '../../core/alert-catalog/types.ts'
import { isRecord } from '../../core/json.ts'
import { append } from '../../core/long-lists.ts'

/** A row of the alert path that could not be used and was moved to the table `quarantine`. */
export type UnreadableAlert = { readonly table: string; readonly id: number; readonly reason: string }

/** The statements of the alert path, prepared once each. Everything throws SQLite's error. */
export class AlertSql {
  readonly #database: DatabaseSync
  readonly #wallMs: () => number
  readonly #statements = new Map<string, StatementSync>()
  #moved: UnreadableAlert[] = []

  constructor(database: DatabaseSync, wallMs: () => number) {
    this.#database = database
    this.#wallMs = wallMs
  }

  /** Answers how many rows changed. */
  run(sql: string, ...values: SQLInputValue[]): number {
    return Number(this.#writing(sql).run(...values).changes)
  }

  /** Answers the id of the new row. */
  insert(sql: string, ...values: SQLInputValue[]): number {
    return Number(this.#writing(sql).run(...values).lastInsertRowid)
  }

  row(sql: string, ...values: SQLInputValue[]): Row | undefined {
    return this.#prepared(sql).get(...values)
  }

  rows(sql: string, ...values: SQLInputValue[]): Row[] {
    return this.#prepared(sql).all(...values)
  }

  /** The one number that a query answers; undefined where it is null or there is no row. */
  number(sql: string, ...values: SQLInputValue[]): number | undefined {
    const row = this.row(sql, ...values)
    const value = row === undefined ? undefined : Object.values(row)[0]
    return typeof value === 'number' ? value : undefined
  }

  /**
   * The rows of `table` that a query answers, each by `read`. One that cannot be read must not stop the path: within a
   * transaction it is moved to the quarantine, and the query is asked again, so that a page is as long as it can be.
   */
  readable<T extends object>(
    table: string,
    read: (row: Row) => T | Unreadable,
    sql: string,
    ...values: SQLInputValue[]
  ): T[] {
    for (;;) {
      const good: T[] = []
      const bad: UnreadableAlert[] = []
      for (const row of this.rows(sql, ...values)) {
        const one = read(row)
        if ('unreadable' in one) bad.push({ table, id: Number(row.id), reason: one.unreadable })
        else good.push(one)
      }
      if (bad.length === 0 || !this.#database.isTransaction) return good
      this.#quarantine(table, bad)
    }
  }

  /** What was moved to the quarantine since this was last asked. */
  takeMoved(): readonly UnreadableAlert[] {
    const moved = this.#moved
    this.#moved = []
    return moved
  }

  #quarantine(table: string, rows: readonly UnreadableAlert[]): void {
    const columns = this.rows('select name from pragma_table_info(?)', table).map(({ name }) => `'${name}', ${name}`)
    const keep = `insert into quarantine (collection, key, value, reason, found_wall_ms) select '${table}', id, json_object(${columns.join(', ')}), ?, ? from ${table} where id = ?`
    for (const { id, reason } of rows) this.run(keep, reason, this.#wallMs(), id)
    this.run(`delete from ${table} where id in (select value from json_each(?))`, idList(rows.map(({ id }) => id)))
    append(this.#moved, rows)
  }

  /** After an error SQLite may have ended the transaction by itself: what followed would be written on its own. */
  #writing(sql: string): StatementSync {
    if (!this.#database.isTransaction) throw new Error('Rows of the alert path are written within a transaction only.')
    return this.#prepared(sql)
  }

  #prepared(sql: string): StatementSync {
    const known = this.#statements.get(sql)
    if (known !== undefined) return known
    const statement = this.#database.prepare(sql)
    this.#statements.set(sql, statement)
    return statement
  }
}

/** A row as SQLite answers it, by column. */
export type Row = Readonly<Record<string, SQLOutputValue>>

/** A row that cannot be used, and why. */
export type Unreadable = { readonly unreadable: string }

/** No list is longer, whatever was asked for. */
const MAX_PAGE = 10_000

export function page(limit: number): number {
  return Math.max(0, Math.min(Math.trunc(limit), MAX_PAGE))
}

/** For `in (select value from json_each(?))`: any number of ids in one statement. */
export function idList(ids: readonly number[]): string {
  return JSON.stringify(ids)
}

export function insertInto(table: string, columns: readonly string[]): string {
  return `insert into ${table} (${columns.join(', ')}) values (${columns.map(() => '?').join(', ')})`
}

export function update(table: string, columns: readonly string[]): string {
  return `update ${table} set ${columns.map((column) => `${column} = ?`).join(', ')} where id = ?`
}

/** An optional field of a record; left out where the column is null. */
export function given<K extends string, V>(field: K, value: V | null | undefined): { readonly [F in K]?: V } {
  return value === null || value === undefined ? {} : ({ [field]: value } as { [F in K]: V })
}

export function orNull<T extends SQLInputValue>(value: T | undefined): T | null {
  return value ?? null
}

export function flag(value: boolean): number {
  return value ? 1 : 0
}

/** A word of a list. One that is not on it can only be damage: `otherwise` is what does the least harm. */
export function wordOf<W extends string>(words: readonly W[], value: SQLOutputValue | undefined, otherwise: W): W {
  return words.includes(value as W) ? (value as W) : otherwise
}

/** JSON that may be damaged. */
export function parsed(text: SQLOutputValue | undefined): { readonly value: unknown } | Unreadable {
  if (typeof text !== 'string') return { unreadable: 'it is not text' }
  try {
    return { value: JSON.parse(text) }
  } catch {
    return { unreadable: 'it is not JSON' }
  }
}

/** Labels and annotations. */
export function isTextRecord(value: unknown): value is Readonly<Record<string, string>> {
  return isRecord(value) && Object.values(value).every((text) => typeof text === 'string')
}

/** An event of a row of `held`, `notification_event` or `delivery_event`. Damage must not keep it from being sent. */
export function eventOf(row: Row): AlertEvent {
  return {
    incident: row.incident as number,
    kind: wordOf(ALERT_EVENT_KINDS, row.kind, 'firing'),
    atMs: row.at_ms as number,
    key: row.key as string,
  }
}
