import { parseJsonObject } from '../../../core/json.ts'
import { asRow, optional } from '../../../core/lenient-parse.ts'
import type { JournalExcerpt } from '../../../ports/cluster.ts'

const CURSOR_PATTERN = /^s=[0-9a-f]+;i=[0-9a-f]+;b=([0-9a-f]+);/

/**
 * Parses `GET /nodes/{node}/journal`, which returns `{ data: [cursor, line, ..., cursor] }`. Some versions wrap the
 * list in a second `data` field. If the start of the response was dropped, parsing begins at the first complete line.
 */
export function readJournal(body: string, droppedBytes: number): JournalExcerpt | undefined {
  const items = droppedBytes === 0 ? parseCompleteList(body) : parseTruncatedList(body)
  if (items === undefined) return undefined
  const startCursor = items[0] !== undefined && CURSOR_PATTERN.test(items[0]) ? items[0] : undefined
  const last = items.length > 1 ? items.at(-1) : undefined
  const endCursor = last !== undefined && CURSOR_PATTERN.test(last) ? last : undefined
  const lines = items.slice(startCursor === undefined ? 0 : 1, endCursor === undefined ? undefined : -1)
  return {
    lines,
    truncated: droppedBytes > 0,
    ...optional('startCursor', startCursor),
    ...optional('endCursor', endCursor),
    ...optional('bootId', CURSOR_PATTERN.exec(endCursor ?? startCursor ?? '')?.[1]),
  }
}

function parseCompleteList(body: string): readonly string[] | undefined {
  const data = parseJsonObject(body)?.data
  return filterStrings(Array.isArray(data) ? data : asRow(data)?.data)
}

/**
 * Parses a JSON list of strings whose beginning was cut off. Everything up to the first unescaped `","` separator is
 * skipped.
 */
function parseTruncatedList(body: string): readonly string[] | undefined {
  const end = body.lastIndexOf('"]')
  for (const separator of body.matchAll(/"\s*,\s*(?=")/g)) {
    if (isEscaped(body, separator.index)) continue
    try {
      return filterStrings(JSON.parse(`[${body.slice(separator.index + separator[0].length, end + 1)}]`))
    } catch {
      // The match was an escaped quote whose backslash was cut off, not a separator. Try the next match.
    }
  }
  return []
}

function isEscaped(text: string, index: number): boolean {
  let slashes = 0
  while (text[index - 1 - slashes] === '\\') slashes += 1
  return slashes % 2 === 1
}

function filterStrings(value: unknown): readonly string[] | undefined {
  return Array.isArray(value) ? value.filter((item): item is string => typeof item === 'string') : undefined
}
