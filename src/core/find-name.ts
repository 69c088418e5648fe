/**
 * Looks up `query` in `knownNames`. An exact match is preferred over a case-insensitive one. Returns undefined if there
 * is no match or the case-insensitive match is ambiguous.
 */
export function findName(knownNames: Iterable<string>, query: string): string | undefined {
  const names = new Set(knownNames)
  if (names.has(query)) return query
  const matches = [...names].filter((name) => name.toLowerCase() === query.toLowerCase())
  return matches.length === 1 ? matches[0] : undefined
}
