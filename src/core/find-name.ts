/**
 * Returns the known name that equals `query`, or else the only one that matches it case-insensitively. Returns
 * undefined if none or several match.
 */
export function findName(knownNames: Iterable<string>, query: string): string | undefined {
  const names = new Set(knownNames)
  if (names.has(query)) return query
  const matches = [...names].filter((name) => name.toLowerCase() === query.toLowerCase())
  return matches.length === 1 ? matches[0] : undefined
}
