import { replaceTables } from './markdown.ts'

/** Gives the events of docs/codes.md one table for each severity. */
export function condenseCodes(page: string): string {
  return replaceTables(page, ['code', 'severity', 'meaning'], (rows) => {
    const tables = [...Map.groupBy(rows, ([, severity]) => severity)].map(([severity, events]) => {
      const lines = events.map(([code, , meaning]) => `| ${code} | ${meaning} |`)
      return [`### Severity ${severity}`, '', '| code | meaning |', '|---|---|', ...lines].join('\n')
    })
    return tables.join('\n\n')
  })
}
