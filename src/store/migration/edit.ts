import type { DatabaseSync, SQLInputValue } from 'node:sqlite'

/** A statement of a migration. A migration that waits for room lists its edits once, and runs them many times. */
export type Edit = readonly [sql: string, ...values: SQLInputValue[]]

/** Throws SQLite errors. */
export function runEdits(database: DatabaseSync, edits: readonly Edit[]): void {
  for (const [sql, ...values] of edits) database.prepare(sql).run(...values)
}
