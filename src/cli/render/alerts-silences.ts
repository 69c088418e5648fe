import type { Silence } from '../../api/silences.ts'
import type { Canvas } from '../text/canvas.ts'
import { until } from '../text/span.ts'
import { type Cell, table } from '../text/table.ts'
import { brief } from './alerts.ts'

const MAX_MATCHERS = 80

/** One line a silence, with the number that `alerts unsilence` takes. */
export function silencesTable(silences: readonly Silence[], canvas: Canvas): string[] {
  const columns = [
    { title: 'ID', right: true },
    { title: 'MATCHES' },
    { title: 'ENDS' },
    { title: 'BY', spare: 1 },
    { title: 'COMMENT', prose: true },
  ]
  const rows = silences.map(({ id, matchers, ends, by, comment }): Cell[] => [
    String(id),
    brief(matchers.join(', '), MAX_MATCHERS),
    until(ends.inMs),
    by,
    brief(comment, MAX_MATCHERS),
  ])
  return table(columns, rows, canvas)
}
