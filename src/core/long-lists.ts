// `push(...list)` and `Math.max(...list)` pass each entry as an argument, and throw from about 120,000 on.
// These are for lists that grow with a site, a file or the state.

export function append<T>(list: T[], more: Iterable<T>): void {
  for (const each of more) list.push(each)
}

/** `atLeast` where none is larger. */
export function largest(numbers: readonly number[], atLeast = 0): number {
  return numbers.reduce((most, each) => Math.max(most, each), atLeast)
}
