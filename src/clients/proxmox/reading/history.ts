import { asRows, maybeNumber } from '../../../core/lenient-parse.ts'
import type { HistoryPoint } from '../../../ports/cluster.ts'

/** Parses `GET .../rrddata` into points sorted by time. Values that are missing or null are skipped. */
export function readHistory(data: unknown): readonly HistoryPoint[] | undefined {
  const points = asRows(data)?.flatMap(({ time, ...rest }) => {
    const timeS = maybeNumber(time)
    if (timeS === undefined) return []
    const values = Object.entries(rest).flatMap(([name, value]) => {
      const number = maybeNumber(value)
      return number === undefined ? [] : [[name, number] as const]
    })
    return [{ timeS, values: Object.fromEntries(values) }]
  })
  return points?.sort((a, b) => a.timeS - b.timeS)
}
