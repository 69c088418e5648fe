import { parseJsonObject } from '../../../core/json.ts'
import { optional, row } from '../../../core/loose.ts'
import type { JournalExcerpt } from '../../../ports/cluster.ts'

const CURSOR = /^s=[0-9a-f]+;i=[0-9a-f]+;b=([0-9a-f]+);/

/**
 * Parses `GET /nodes/{node}/journal`, which returns `{ data: [cursor, line, ..., cursor] }`, nested in a second `data`
 * in some versions. If the start of the response was dropped, parsing begins at the first complete line.
 */
export function readJournal(answer: string, droppedBytes: number): JournalExcerpt | undefined {
  const items = droppedBytes === 0 ? parseCompleteList(answer) : parseTruncatedList(answer)
  if (items === undefined) return undefined
  const startCursor = items[0] !== undefined && CURSOR.test(items[0]) ? items[0] : undefined
  const last = items.length > 1 ? items.at(-1) : undefined
  const endCursor = last !== undefined && CURSOR.test(last) ? last : undefined
  const lines = items.slice(startCursor === undefined ? 0 : 1, endCursor === undefined ? undefined : -1)
  return {
    lines,
    truncated: droppedBytes > 0,
    ...optional('startCursor', startCursor),
    ...optional('endCursor', endCursor),
    ...optional('bootId', CURSOR.exec(endCursor ?? startCursor ?? '')?.[1]),
  }
}

function parseCompleteList(answer: string): readonly string[] | undefined {
  const data = parseJsonObject(answer)?.data
  return stringItems(Array.isArray(data) ? data : row(data)?.data)
}

/** Parses a truncated JSON list from its first element separator, which is a `","` whose first quote is not escaped. */
function parseTruncatedList(answer: string): readonly string[] | undefined {
  const end = answer.lastIndexOf('"]')
  for (const border of answer.matchAll(/"\s*,\s*(?=")/g)) {
    if (isEscaped(answer, border.index)) continue
    try {
      return stringItems(JSON.parse(`[${answer.slice(border.index + border[0].length, end + 1)}]`))
    } catch {
      // The response was cut between a backslash and its quote, so the next separator is tried.
    }
  }
  return []
}

function isEscaped(text: string, at: number): boolean {
  let slashes = 0
  while (text[at - 1 - slashes] === '\\') slashes += 1
  return slashes % 2 === 1
}

function stringItems(value: unknown): readonly string[] | undefined {
  return Array.isArray(value) ? value.filter((each): each is string => typeof each === 'string') : undefined
}
