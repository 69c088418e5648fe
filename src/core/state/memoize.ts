/** The cached results, keyed by collection and then by the `compute` function. */
const derivedValueCache = new WeakMap<object, Map<unknown, unknown>>()

/**
 * Returns a memoized version of `compute`, which takes a state collection such as the outlets. The result is cached
 * until the collection changes. Without the cache, each per-host lookup would scan the whole collection.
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

/**
 * Caches the result of `compute`, using its argument's object identity as the key. The argument must be immutable, like
 * a policy or a row.
 */
export function memoizeByIdentity<Key extends object, Result extends object | string>(
  compute: (key: Key) => Result,
): (key: Key) => Result {
  const cache = new WeakMap<Key, Result>()
  return (key) => {
    const cached = cache.get(key)
    if (cached !== undefined) return cached
    const result = compute(key)
    cache.set(key, result)
    return result
  }
}
