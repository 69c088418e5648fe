const TABLE = /^\|.*\n\|[ |-]+\n(?:\|.*\n)+/gm

/** Returns the cells of each row of a Markdown table, without its header. */
function parseRows(table: string): string[][] {
  const [, , ...rows] = table.trimEnd().split('\n')
  return rows.map((row) =>
    row
      .split(/(?<!\\)\|/)
      .slice(1, -1)
      .map((cell) => cell.trim().replaceAll('\\|', '|')),
  )
}

/**
 * Replaces each table that has exactly these columns with what `render` returns for its rows and the heading above it.
 * Throws if there is none, so that a changed column cannot go unnoticed.
 */
export function replaceTables(
  page: string,
  columns: readonly string[],
  render: (rows: string[][], heading: string) => string,
): string {
  const header = `| ${columns.join(' | ')} |\n`
  if (!page.includes(header)) throw new Error(`The page has no table with the columns ${columns.join(', ')}.`)
  return page.replaceAll(TABLE, (table, offset: number) => {
    if (!table.startsWith(header)) return table
    const headings = page.slice(0, offset).match(/(?<=^#+ ).+/gm)
    return `${render(parseRows(table), headings?.at(-1) ?? '')}\n`
  })
}

/** Inserts a paragraph before the first occurrence of `marker`. Throws if there is none. */
export function insertBefore(page: string, marker: string, paragraph: string): string {
  if (!page.includes(marker)) throw new Error(`The page does not contain "${marker}".`)
  return page.replace(marker, () => `${paragraph}\n\n${marker}`)
}

/** Returns a link to a heading of the same page. */
export function linkToHeading(heading: string, label = heading): string {
  return `[${label}](#${heading.toLowerCase().replaceAll(/[.:]/g, '').replaceAll(' ', '-')})`
}

export const countWords = (text: string) => text.match(/\S+/g)?.length ?? 0
