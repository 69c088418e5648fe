import type { Instant } from '../time.ts'

/** The cached results, keyed by collection and then by the `compute` function. */
const derivedValueCache = new WeakMap<object, Map<unknown, unknown>>()
/** Counts the edits in place, which change a state without changing its identity. */
let editCount = 0

/**
 * Returns a memoized version of `compute`, which takes a state collection such as the outlets. The result is cached
 * until the collection changes. Without the cache, each per-host lookup would scan the whole collection.
 */
export function memoizeByCollection<Rows extends object, Result>(
  compute: (rows: Rows) => Result,
): (rows: Rows) => Result {
  // A loop over the hosts asks for the same collection each time, which needs no lookup.
  let last: { rows: Rows; editCount: number; result: Result } | undefined
  return (rows) => {
    if (last?.rows === rows && last.editCount === editCount) return last.result
    const cache = derivedValueCache.get(rows) ?? new Map<unknown, unknown>()
    if (!cache.has(compute)) {
      derivedValueCache.set(rows, cache)
      cache.set(compute, compute(rows))
    }
    last = { rows, editCount, result: cache.get(compute) as Result }
    return last.result
  }
}

/**
 * Caches what `compute` derives for a subject, such as a host, from the whole state and the time. All results are
 * dropped when it is called with another state or time, and when any row has changed, so none can be stale.
 */
export function memoizeByState<State extends object, Subject extends object, Result extends object>(
  compute: (state: State, subject: Subject, now: Instant) => Result,
): (state: State, subject: Subject, now: Instant) => Result {
  let cache: { state: State; now: Instant; editCount: number; results: Map<Subject, Result> } | undefined
  return (state, subject, now) => {
    if (cache?.state !== state || cache.now !== now || cache.editCount !== editCount)
      cache = { state, now, editCount, results: new Map() }
    const { results } = cache
    const cached = results.get(subject)
    if (cached !== undefined) return cached
    const result = compute(state, subject, now)
    results.set(subject, result)
    return result
  }
}

/** Drops the cached results that depend on a collection that was edited in place. */
export function invalidateCollectionCache(rows: object): void {
  derivedValueCache.delete(rows)
  editCount += 1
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
