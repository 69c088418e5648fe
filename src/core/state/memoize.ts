/** The cached results for each collection, by the function that computed them. */
const derivedValueCache = new WeakMap<object, Map<unknown, unknown>>()

/**
 * Memoizes `compute`, a function of one state collection, until that collection changes. This keeps per-host queries
 * from scanning all requests, operations or outlets.
 */
export function memoizeByCollection<Rows extends object, Result>(
  compute: (rows: Rows) => Result,
): (rows: Rows) => Result {
  return (rows) => {
    const cache = derivedValueCache.get(rows) ?? new Map<unknown, unknown>()
    if (!cache.has(compute)) {
      derivedValueCache.set(rows, cache)
      cache.set(compute, compute(rows))
    }
    return cache.get(compute) as Result
  }
}

/** Drops the cached results for a collection that was edited in place. */
export function invalidateCollectionCache(rows: object): void {
  derivedValueCache.delete(rows)
}

/** Memoizes `compute` by the identity of its argument, which must be immutable, such as a policy or a row. */
export function memoizeByIdentity<Key extends object, Result extends object>(
  compute: (key: Key) => Result,
): (key: Key) => Result {
  const cache = new WeakMap<Key, Result>()
  return (key) => {
    if (!cache.has(key)) cache.set(key, compute(key))
    return cache.get(key) as Result
  }
}
