type Slot = { rows: object | undefined; result: unknown }

/** One for each `derived`. A WeakMap of collections, which most decisions replace, keeps the garbage collector busy. */
const slots: Slot[] = []
/** The collections of a large site are worth one all the same, in case several states are asked about in turn. */
const largeLookedThrough = new WeakSet<object>()
/** As `apply.ts` makes them. */
const isOfLargeSite = (rows: object) => Object.getPrototypeOf(rows) === null

/**
 * Works something out of one collection of a state once, however many ask, for as long as the collection stays as it is: a
 * question for each of many hosts must not go through all requests, operations or outlets each time.
 * Call it at the top of a module: its slot is never freed.
 */
export function derived<Rows extends object, Result>(work: (rows: Rows) => Result): (rows: Rows) => Result {
  const slot: Slot = { rows: undefined, result: undefined }
  slots.push(slot)
  const kept = memoized((rows: Rows) => {
    largeLookedThrough.add(rows)
    return { result: work(rows) }
  })
  return (rows) => {
    if (slot.rows !== rows) {
      slot.result = isOfLargeSite(rows) ? kept(rows).result : work(rows)
      slot.rows = rows
    }
    return slot.result as Result
  }
}

/** Whether something that was worked out of these rows may be asked for again: whoever changes them changes a copy. */
export function isLookedThrough(rows: object): boolean {
  if (isOfLargeSite(rows)) return largeLookedThrough.has(rows)
  for (const slot of slots) if (slot.rows === rows) return true
  return false
}

/** The same as `derived` for what is never changed in place, such as a policy or a row: one result for each, while it lives. */
export function memoized<Key extends object, Result extends object>(work: (key: Key) => Result): (key: Key) => Result {
  const known = new WeakMap<Key, Result>()
  let last: { readonly key: Key; readonly result: Result } | undefined
  return (key) => {
    if (last?.key === key) return last.result
    let result = known.get(key)
    if (result === undefined) {
      result = work(key)
      known.set(key, result)
    }
    last = { key, result }
    return result
  }
}
