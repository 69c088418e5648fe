/**
 * Returns a row with its timestamps shifted after a wall clock jump. Timestamps that came from an external alert source
 * are left unchanged.
 */
export function withShiftedTimestamps<Row extends object>(row: Row, sinceMs: number, byMs: number): Row {
  const isExternal = 'source' in row && !['own', 'deadman', 'drill', 'test'].includes(String(row.source))
  const shiftedRow = Object.fromEntries(
    Object.entries(row).map(([name, value]) => {
      if (typeof value === 'object' && value !== null && (name === 'muted' || name === 'acknowledged')) {
        return [name, withShiftedTimestamps(value, sinceMs, byMs)]
      }
      const isLocalTimestamp = name.endsWith('Ms') && !(isExternal && (name === 'startsMs' || name === 'endsMs'))
      return [name, isLocalTimestamp && typeof value === 'number' && value >= sinceMs ? value + byMs : value]
    }),
  )
  return shiftedRow as Row
}
