// `push(...list)` and `Math.max(...list)` pass each entry as an argument, and throw above about 120,000 entries. Use
// the functions in this file for lists of unbounded length.

export function append<T>(list: T[], more: Iterable<T>): void {
  for (const each of more) list.push(each)
}

/** Returns the largest of the numbers, or `atLeast` if that is larger. */
export function largest(numbers: readonly number[], atLeast = 0): number {
  return numbers.reduce((most, each) => Math.max(most, each), atLeast)
}
