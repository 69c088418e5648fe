/** A replacement for one line, with a description of the mistake that it fixes. */
export type Edit = { readonly index: number; readonly line: string; readonly words: string }

/** The message for a leftover Markdown code fence. */
export const CODE_FENCE_MESSAGE = 'this line is a Markdown code fence; delete it'

export const MISSING_DASH_MESSAGE = 'this list entry is missing its leading dash'
export const UNBALANCED_MESSAGE = 'the quotes or brackets are not balanced'
const KEY_PATTERN = /^(?:- +)*["']?[\w.-]+["']?\s*:(?:\s|$)/
const BRACKETS = { '[': ']', '{': '}' } as const

/** Returns candidate corrections for the line at `index`, most likely first. Each fixes one common YAML mistake. */
export function candidateEdits(lines: readonly string[], index: number): Edit[] {
  const line = lines[index] ?? ''
  const [, margin = '', rest = ''] = /^([ \t]*)(.*)$/.exec(line) ?? []
  if (rest === '' || rest.startsWith('#')) return []
  const edits: Edit[] = []
  const put = (changed: string, words: string) => {
    if (changed !== line) edits.push({ index, line: changed, words })
  }
  if (/^(?:```|~~~)/.test(rest)) put('', CODE_FENCE_MESSAGE)
  for (const changed of insertMissingSpaces(rest)) put(margin + changed, 'a space is missing')
  const words = margin.includes('\t')
    ? 'the line is indented with a tab, but YAML allows only spaces'
    : 'the indentation does not match the surrounding lines'
  // Do not re-indent an empty section. It is valid YAML at any indentation, so the edit would wrongly look like a fix.
  const isEmpty = /:$/.test(rest) && !lines[index + 1]?.startsWith(`${margin} `)
  for (const width of isEmpty ? [] : nearbyIndents(lines, index)) put(' '.repeat(width) + rest, words)
  for (const width of candidateDashIndents(lines, index, margin)) {
    put(`${' '.repeat(width)}- ${rest}`, MISSING_DASH_MESSAGE)
  }
  put(margin + insertMissingColon(rest), 'a colon is missing')
  put(
    line.replaceAll(/(:\s+\d+),(\d{1,2}\s*[a-z]*)(?=\s*(?:[,}#]|$))/gi, '$1.$2'),
    'numbers must use a decimal point, not a comma',
  )
  put(line.replace(/(:\s+)#(?=\w)/, '$1'), 'everything after ` #` is a comment')
  const next = nearbyLines(lines, index, 1)[0]?.trim() ?? ''
  if (/^["{[]/.test(next) && /["\]}\w]$/.test(rest)) put(`${line},`, 'a comma is missing')
  const closed = closeBrackets(rest)
  put(margin + closed, UNBALANCED_MESSAGE)
  for (const width of closed === rest ? [] : nearbyIndents(lines, index))
    put(' '.repeat(width) + closed, UNBALANCED_MESSAGE)
  put(line.replaceAll(/\[\s*(\w+: [^[\]{}]*?)\s*\]/g, '[{ $1 }]'), 'an entry’s settings must be enclosed in { }')
  put(line.replaceAll(/(?<=[{,;]\s*\w+: [^\s,;{}]+)(?:\s*;\s*|\s+)(?=\w+: )/g, ', '), 'a comma is missing')
  put(margin + wrapValueInBraces(rest), 'a nested setting must be in { } or on its own line')
  put(margin + quoteValue(rest), 'this value contains special characters and must be quoted')
  put(margin + straightenQuotes(rest), 'this line uses curly quotes instead of straight quotes')
  return edits
}

/** Inserts the missing space in `name:pve1` and `-name: pve1`. */
function insertMissingSpaces(rest: string): string[] {
  const afterDash = rest.replace(/^-(?=[\w"'{[])/, '- ')
  const afterColon = (text: string) => text.replace(/^((?:- +)*[A-Za-z]\w*):(?=[^\s/])/, '$1: ')
  const within = afterDash.replaceAll(/([{,]\s*[A-Za-z]\w*):(?=[^\s/])/g, '$1: ')
  return [afterDash, afterColon(rest), afterColon(afterDash), within]
}

/**
 * Returns the indentation widths of the nearby lines, nearest first. A list entry contributes the positions of both its
 * dash and its first key.
 */
function nearbyIndents(lines: readonly string[], index: number): number[] {
  const around = [...nearbyLines(lines, index, -1), ...nearbyLines(lines, index, 1).slice(0, 2)]
  const found = around.flatMap((line) => {
    const [, blanks = '', dash = ''] = /^( *)((?:- +)*)/.exec(line) ?? []
    return dash === '' ? [blanks.length] : [blanks.length + dash.length, blanks.length]
  })
  const above = nearbyLines(lines, index, -1)[0] ?? ''
  const deeper = /:\s*(?:#.*)?$/.test(above) ? [(/^ */.exec(above)?.[0].length ?? 0) + 2] : []
  // Top-level sections are not indented.
  const edge = /^\w+:/.test((lines[index] as string).trim()) ? [0] : []
  return [...new Set([...deeper, ...found, ...edge])]
}

/** Returns the nearest lines in one direction that are neither blank nor comments. */
function nearbyLines(lines: readonly string[], index: number, step: 1 | -1): string[] {
  const found: string[] = []
  for (let at = index + step; at >= 0 && at < lines.length && found.length < 6; at += step) {
    const line = lines[at] as string
    if (/^\s*[^\s#]/.test(line)) found.push(line)
  }
  return found
}

function candidateDashIndents(lines: readonly string[], index: number, margin: string): number[] {
  if ((lines[index] as string).trim().startsWith('- ')) return []
  const siblings = [...nearbyLines(lines, index, 1), ...nearbyLines(lines, index, -1)]
  const dashes = siblings.flatMap((line) => /^( *)- /.exec(line)?.[1]?.length ?? [])
  return [...new Set([...(margin.length >= 2 ? [margin.length - 2] : []), ...dashes.slice(0, 2)])]
}

/** Inserts the missing colon in `mode = act`, `mode act` or a lone `hosts`. */
function insertMissingColon(rest: string): string {
  return rest
    .replace(/^((?:- +)*[A-Za-z]\w*)\s*[=\uff1a]\s*(?=\S)/, '$1: ')
    .replace(/^((?:- +)*[A-Za-z]\w*)(?: +(?=[\w"'[{]))/, (all, key: string) =>
      KEY_PATTERN.test(rest) ? all : `${key}: `,
    )
    .replace(/^([A-Za-z]\w*)$/, '$1:')
}

/** Returns the line with any missing closing quote or brackets added. */
export function closeBrackets(line: string): string {
  const [, code = '', comment = ''] = /^(.*?)(\s+#.*|\s*)$/.exec(line) ?? []
  let open = ''
  let quote = ''
  let quotedAt = 0
  let text = ''
  for (const character of code) {
    if (quote !== '') {
      if (character === quote) quote = ''
    } else if ((character === '"' || character === "'") && /[\s[{,:]$/.test(text)) {
      quote = character
      quotedAt = text.length
    } else if (character === '[' || character === '{') open = BRACKETS[character] + open
    else if (character === ']' || character === '}') {
      const depth = open.indexOf(character)
      if (depth < 0) continue
      text += open.slice(0, depth)
      open = open.slice(depth + 1)
    }
    text += character
  }
  const ends = /\{ /.test(text) && !/\s$/.test(text) ? open.replaceAll('}', ' }') : open
  if (quote === '' || open === '') return text + quote + ends + comment
  // Inside brackets, the quote most likely ends before the next comma or closing bracket.
  const rest = text.slice(quotedAt).replace(/(?=[,\]}])|$/, quote)
  return closeBrackets(text.slice(0, quotedAt) + rest + comment)
}

/** Turns `http: port: 8000` into `http: { port: 8000 }`. */
function wrapValueInBraces(rest: string): string {
  return rest.replace(/^((?:- +)*[A-Za-z]\w*:) +([A-Za-z]\w*: +\S.*?)\s*$/, '$1 { $2 }')
}

/** Quotes the value on a line. This fixes values that contain `: ` or begin with a special character. */
function quoteValue(rest: string): string {
  const [, key, value] = /^((?:- +)*["']?[\w.-]+["']?\s*:\s+)(\S.*?)\s*$/.exec(rest) ?? []
  if (key === undefined || value === undefined) return rest
  const bare = value.replaceAll(/^["'`]+|["'`]+$/g, '')
  return bare.includes('"') ? `${key}'${bare.replaceAll("'", "''")}'` : `${key}"${bare.replaceAll('\\', '\\\\')}"`
}

function straightenQuotes(rest: string): string {
  return rest.replaceAll(/[“”„‟«»]/g, '"').replaceAll(/[‘’‚‛‹›]/g, "'")
}
