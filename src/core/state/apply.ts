import { forgetDerived } from './derived.ts'
import {
  type Change,
  type CollectionName,
  DURABLE_COLLECTION_NAMES,
  mapDurable,
  type Snapshot,
  type State,
} from './types.ts'

/** Returns a new state with `changes` applied. The given state is not modified. */
export function apply(state: State, changes: readonly Change[]): State {
  const folder = new Folder(state)
  for (const change of changes) folder.put(change)
  return folder.state
}

/**
 * Applies changes one by one, and leaves the given state as it was. The first change to a collection copies it. Later
 * changes edit that copy in place, since one decision may change thousands of rows.
 */
export class Folder {
  state: State
  readonly #originalState: State

  constructor(state: State) {
    this.state = state
    this.#originalState = state
  }

  put(change: Change): void {
    const { collection, key, value } = change
    if (this.state === this.#originalState) this.state = { ...this.#originalState }
    const own = this.state as { [C in CollectionName]: Record<string, unknown> }
    if (own[collection] === this.#originalState[collection]) own[collection] = { ...own[collection] }
    const rows = own[collection]
    if (value === undefined) delete rows[key]
    else rows[key] = value
    forgetDerived(rows)
  }
}

const durableCollectionNames = new Set<string>(DURABLE_COLLECTION_NAMES)

export function isDurable(change: Change): boolean {
  return durableCollectionNames.has(change.collection)
}

/** Returns the durable part of a state, which the journal stores. */
export function snapshotOf(state: State): Snapshot {
  return mapDurable((name) => state[name]) as Snapshot
}
