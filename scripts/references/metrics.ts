import { replaceTables } from './markdown.ts'

/** Lists the metrics of docs/metrics.md, and gives a type only if it does not follow from the name. */
export function condenseMetrics(page: string): string {
  return replaceTables(page, ['metric', 'type', 'labels', 'meaning'], (rows) => {
    const items = rows.map(([name = '', type, labels, meaning]) => {
      const usualType = name.endsWith('_total`') ? 'counter' : 'gauge'
      return `- ${name}${labels ? ` (${labels})` : ''}: ${meaning}${type === usualType ? '' : ` It is a ${type}.`}`
    })
    const introduction =
      'A metric is a counter if its name ends in `_total`, and otherwise a gauge. Its labels are in parentheses.'
    return `${introduction}\n\n${items.join('\n')}`
  })
}
