/** The cached results for each collection, by the function that computed them. */
const derivedValueCache = new WeakMap<object, Map<unknown, unknown>>()

/**
 * Caches what `work` computes from one collection of a state, until that collection changes. This keeps per-host
 * queries from scanning all requests, operations or outlets.
 */
export function cachedPerCollection<Rows extends object, Result>(work: (rows: Rows) => Result): (rows: Rows) => Result {
  return (rows) => {
    const known = derivedValueCache.get(rows) ?? new Map<unknown, unknown>()
    if (!known.has(work)) {
      derivedValueCache.set(rows, known)
      known.set(work, work(rows))
    }
    return known.get(work) as Result
  }
}

/** Drops the cached results for a collection that was edited in place. */
export function forgetDerived(rows: object): void {
  derivedValueCache.delete(rows)
}

/** Caches what `work` computes from an object that never changes, such as a policy or a row. */
export function memoized<Key extends object, Result extends object>(work: (key: Key) => Result): (key: Key) => Result {
  const known = new WeakMap<Key, Result>()
  return (key) => {
    if (!known.has(key)) known.set(key, work(key))
    return known.get(key) as Result
  }
}
