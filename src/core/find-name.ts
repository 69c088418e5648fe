/**
 * Returns the known name that equals `given`, or else the only one that matches it case-insensitively. Returns
 * undefined if none or several match.
 */
export function findName(known: Iterable<string>, given: string): string | undefined {
  const names = new Set(known)
  if (names.has(given)) return given
  const alike = [...names].filter((name) => name.toLowerCase() === given.toLowerCase())
  return alike.length === 1 ? alike[0] : undefined
}
