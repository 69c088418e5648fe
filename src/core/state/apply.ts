import { invalidateCollectionCache } from './memoize.ts'
import {
  type Change,
  type CollectionName,
  DURABLE_COLLECTION_NAMES,
  mapDurableCollections,
  type Snapshot,
  type State,
} from './types.ts'

/**
 * Applies changes one by one without modifying the original state. Each collection is copied on its first change, and
 * later changes modify the copy in place. This avoids repeated copying when one decision changes thousands of rows.
 */
export class ChangeApplier {
  state: State
  readonly #originalState: State

  constructor(state: State) {
    this.state = state
    this.#originalState = state
  }

  put(change: Change): void {
    const { collection, key, value } = change
    if (this.state === this.#originalState) this.state = { ...this.#originalState }
    const collections = this.state as { [C in CollectionName]: Record<string, unknown> }
    if (collections[collection] === this.#originalState[collection])
      collections[collection] = copyRows(collections[collection])
    const rows = collections[collection]
    if (value === undefined) delete rows[key]
    else rows[key] = value
    invalidateCollectionCache(rows)
  }
}

/** With thousands of rows, this is twice as fast as the spread syntax. */
function copyRows(rows: Record<string, unknown>): Record<string, unknown> {
  const copy: Record<string, unknown> = {}
  for (const key of Object.keys(rows)) copy[key] = rows[key]
  return copy
}

const durableCollectionNames = new Set<string>(DURABLE_COLLECTION_NAMES)

export function isDurable(change: Change): boolean {
  return durableCollectionNames.has(change.collection)
}

/** Returns the durable part of a state, which the journal stores. */
export function toDurableSnapshot(state: State): Snapshot {
  return mapDurableCollections((name) => state[name]) as Snapshot
}
