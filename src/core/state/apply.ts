import { isLookedThrough } from './derived.ts'
import { type Change, type CollectionName, DURABLE, mapDurable, type Snapshot, type State } from './types.ts'

/** The state after `changes`. The given state is left as it was. The only place that applies changes. */
export function apply(state: State, changes: readonly Change[]): State {
  const folder = new Folder(state)
  for (const change of changes) folder.put(change)
  return folder.state
}

/** Applies changes one by one, copying the state once, and a collection only when somebody else may hold it. */
export class Folder {
  state: State
  readonly #given: State

  constructor(state: State) {
    this.state = state
    this.#given = state
  }

  put(change: Change): void {
    const { collection, key, value } = change
    if (this.state === this.#given) this.state = { ...this.#given }
    const own = this.state as { [C in CollectionName]: Record<string, unknown> }
    let rows = own[collection]
    if (rows === this.#given[collection] || isLookedThrough(rows)) {
      if (isLarge(this.state)) rows = hashTableOf(rows)
      else rows = value === undefined ? without(rows, key) : { ...rows }
      own[collection] = rows
    }
    if (value === undefined) delete rows[key]
    else rows[key] = value
  }
}

/** `delete` would make a hash table of it, which is slow to copy and to go through. */
function without(rows: Readonly<Record<string, unknown>>, gone: string): Record<string, unknown> {
  const rest: Record<string, unknown> = {}
  for (const key in rows) if (key !== gone) rest[key] = rows[key]
  return rest
}

/**
 * V8 finds the keys of an ordinary object through one cache of a few thousand entries, which the names of a large site
 * overflow: each look-up then takes several times as long. An object without a prototype is a hash table instead, which
 * is slower to copy while it is small.
 */
function hashTableOf(rows: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const table = Object.create(null)
  for (const key of Object.keys(rows)) table[key] = rows[key]
  return table
}

const LARGE_FROM_HOSTS = 100
const isLarge = ({ policy }: State) => policy.hosts.length >= LARGE_FROM_HOSTS

/** The same state, with its collections in the form that suits its size. */
export function sized(state: State): State {
  if (!isLarge(state)) return state
  const { policy: _, ...collections } = state
  return {
    ...state,
    ...Object.fromEntries(Object.entries(collections).map(([name, rows]) => [name, hashTableOf(rows)])),
  }
}

const durable = new Set<string>(DURABLE)

export function isDurable(change: Change): boolean {
  return durable.has(change.collection)
}

/** The durable part of a state: what a journal holds. */
export function snapshotOf(state: State): Snapshot {
  return mapDurable((name) => state[name]) as Snapshot
}
