import type { DatabaseSync, StatementSync } from 'node:sqlite'
import {
  type Change,
  DURABLE_COLLECTION_NAMES,
  type DurableCollectionName,
  mapDurableCollections,
  type Snapshot,
} from '../core/state/types.ts'
import { rowValidationError } from './rows.ts'

/** An unreadable row. It is omitted from the snapshot and moved to the `quarantine` table, never deleted. */
export type UnreadableRow = { readonly collection: string; readonly key: string; readonly reason: string }

export type SnapshotReadResult = { readonly snapshot: Snapshot; readonly unreadable: readonly UnreadableRow[] }

/** Reads all valid persistent rows and lists the unreadable ones. Throws SQLite errors. */
export function readSnapshot(database: DatabaseSync): SnapshotReadResult {
  const unreadable: UnreadableRow[] = []
  const rows = mapDurableCollections((): [string, unknown][] => [])
  for (const row of database.prepare('select collection, key, value from entity order by collection, key').iterate()) {
    const collection = String(row.collection)
    // Skip unknown collections, which a newer version may have written.
    if (!isDurable(collection)) continue
    const key = String(row.key)
    const parsed = parseRow(collection, row.value)
    if ('reason' in parsed) unreadable.push({ collection, key, reason: parsed.reason })
    else rows[collection].push([key, parsed.value])
  }
  return { snapshot: mapDurableCollections((name) => Object.fromEntries(rows[name])) as Snapshot, unreadable }
}

function parseRow(
  collection: DurableCollectionName,
  text: unknown,
): { readonly value: unknown } | { readonly reason: string } {
  if (typeof text !== 'string') return { reason: 'it is not text' }
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    return { reason: 'it is not JSON' }
  }
  const reason = rowValidationError(collection, value)
  return reason === undefined ? { value } : { reason }
}

function isDurable(collection: string): collection is DurableCollectionName {
  return (DURABLE_COLLECTION_NAMES as readonly string[]).includes(collection)
}

/** A row in its stored form. */
export type RowWrite = { readonly collection: string; readonly key: string; readonly json: string | undefined }

/**
 * Encodes the changes to persistent collections as rows. Returns `invalid` if a value fails validation, so that a row
 * that would be unreadable is never written.
 */
export function encodeRows(changes: readonly Change[]): { readonly rows: RowWrite[] } | { readonly invalid: string } {
  const rows: RowWrite[] = []
  for (const { collection, key, value } of changes) {
    if (!isDurable(collection)) continue
    if (value !== undefined) {
      const reason = rowValidationError(collection, value)
      if (reason !== undefined) return { invalid: `${collection} ${key}: ${reason}` }
    }
    const json = value === undefined ? undefined : JSON.stringify(value)
    rows.push({ collection, key, json })
  }
  return { rows }
}

/** Writes rows and quarantines unreadable ones inside the caller's transaction. Throws SQLite errors. */
export class EntityWriter {
  readonly #put: StatementSync
  readonly #remove: StatementSync
  readonly #quarantine: StatementSync

  constructor(database: DatabaseSync) {
    this.#put = database.prepare(
      'insert into entity (collection, key, value) values (?, ?, ?) on conflict do update set value = excluded.value',
    )
    this.#remove = database.prepare('delete from entity where collection = ? and key = ?')
    this.#quarantine = database.prepare(
      'insert into quarantine (collection, key, value, reason, found_wall_ms) select collection, key, value, ?, ? from entity where collection = ? and key = ?',
    )
  }

  write(rows: readonly RowWrite[]): void {
    for (const { collection, key, json } of rows) {
      if (json === undefined) this.#remove.run(collection, key)
      else this.#put.run(collection, key, json)
    }
  }

  quarantine(rows: readonly UnreadableRow[], wallMs: number): void {
    for (const { collection, key, reason } of rows) {
      this.#quarantine.run(reason, wallMs, collection, key)
      this.#remove.run(collection, key)
    }
  }
}
