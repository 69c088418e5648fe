// `push(...list)` and `Math.max(...list)` pass each entry as an argument, and throw above about 120,000 entries. Use
// the functions in this file for lists of unbounded length.

export function append<T>(list: T[], items: Iterable<T>): void {
  for (const item of items) list.push(item)
}

/** Returns the largest of the numbers, or `minimum` if that is larger. */
export function maxValue(numbers: readonly number[], minimum = 0): number {
  return numbers.reduce((max, value) => Math.max(max, value), minimum)
}
