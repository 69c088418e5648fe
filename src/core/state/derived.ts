/** What was worked out of each collection, in the places of those that did so: one look-up serves all of them. */
const known = new WeakMap<object, unknown[]>()
let places = 0
const NOTHING = Symbol('nothing')

/**
 * Works something out of one collection of a state once, however many ask, for as long as the collection stays as it is: a
 * question for each of many hosts must not go through all requests, operations or outlets each time.
 */
export function derived<Rows extends object, Result>(work: (rows: Rows) => Result): (rows: Rows) => Result {
  const place = places
  places += 1
  const lookUp = (rows: Rows): Result => {
    let results = known.get(rows)
    if (results === undefined) {
      results = []
      known.set(rows, results)
    }
    const found = results[place]
    if (found !== undefined) return (found === NOTHING ? undefined : found) as Result
    const result = work(rows)
    results[place] = result === undefined ? NOTHING : result
    return result
  }
  let last: { readonly rows: Rows; readonly result: Result } | undefined
  return (rows) => {
    if (last?.rows !== rows) last = { rows, result: lookUp(rows) }
    return last.result
  }
}

/** Whether something that was worked out of these rows may be asked for again: whoever changes them changes a copy. */
export function isLookedThrough(rows: object): boolean {
  return known.has(rows)
}
