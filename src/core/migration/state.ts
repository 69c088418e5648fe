import { isRecord } from '../json.ts'
import { finishState } from './finish.ts'
import { renameCollection, renameFields } from './names.ts'
import { upgradeRow } from './rows/upgrade.ts'

// This folder converts whatever a release up to 0.10.0 has stored. No other code knows those shapes. Its types describe
// them, and must not follow today's.

/** Converts a row from the database, etcd or the reserve, without validating it. An undefined value stays undefined. */
export function convertRow(oldCollection: string, oldValue: unknown): { collection: string; value: unknown } {
  const collection = renameCollection(oldCollection)
  return { collection, value: upgradeRow(collection, renameFields(collection, oldValue)) }
}

/** Converts the state of an export. */
export function convertState(oldState: unknown): unknown {
  if (!isRecord(oldState)) return oldState
  const renamed = Object.entries(oldState).map(([oldName, rows]) => {
    const collection = renameCollection(oldName)
    return [collection, mapRows(rows, (row) => renameFields(collection, row))]
  })
  return upgradeState(Object.fromEntries(renamed))
}

/** Converts a state that has today's names, and completes it with its own policy. */
export function upgradeState(state: unknown): unknown {
  if (!isRecord(state)) return state
  const upgraded = Object.fromEntries(
    Object.entries(state).map(([collection, rows]) => [
      collection,
      mapRows(rows, (row) => upgradeRow(collection, row)),
    ]),
  )
  if (!isRecord(state.policy)) return upgraded
  try {
    return finishState(upgraded as never, state.policy.hosts as never)
  } catch {
    // The reader of the file reports a malformed state.
    return upgraded
  }
}

function mapRows(rows: unknown, convert: (row: unknown) => unknown): unknown {
  return isRecord(rows) ? Object.fromEntries(Object.entries(rows).map(([key, row]) => [key, convert(row)])) : rows
}
