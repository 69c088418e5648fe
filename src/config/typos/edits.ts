/** A replacement for one line, with a description of the mistake that it fixes. */
export type Edit = { readonly index: number; readonly line: string; readonly description: string }

/** The message for a leftover Markdown code fence. */
export const CODE_FENCE_MESSAGE = 'this line is a Markdown code fence; delete it'

export const MISSING_DASH_MESSAGE = 'this list entry is missing its leading dash'
export const UNBALANCED_DELIMITERS_MESSAGE = 'the quotes or brackets are not balanced'
const KEY_PATTERN = /^(?:- +)*["']?[\w.-]+["']?\s*:(?:\s|$)/
const BRACKETS = { '[': ']', '{': '}' } as const

/** Returns candidate corrections for the line at `index`, most likely first. Each fixes one common YAML mistake. */
export function candidateEdits(lines: readonly string[], index: number): Edit[] {
  const line = lines[index] ?? ''
  const [, indent = '', rest = ''] = /^([ \t]*)(.*)$/.exec(line) ?? []
  if (rest === '' || rest.startsWith('#')) return []
  const edits: Edit[] = []
  const addEdit = (editedLine: string, indentMessage: string) => {
    if (editedLine !== line) edits.push({ index, line: editedLine, description: indentMessage })
  }
  if (/^(?:```|~~~)/.test(rest)) addEdit('', CODE_FENCE_MESSAGE)
  for (const editedLine of insertMissingSpaces(rest)) addEdit(indent + editedLine, 'a space is missing')
  const indentMessage = indent.includes('\t')
    ? 'the line is indented with a tab, but YAML allows only spaces'
    : 'the indentation does not match the surrounding lines'
  // Do not re-indent an empty section. It is valid YAML at any indentation, so the edit would wrongly look like a fix.
  const isEmpty = /:$/.test(rest) && !lines[index + 1]?.startsWith(`${indent} `)
  for (const width of isEmpty ? [] : nearbyIndents(lines, index)) addEdit(' '.repeat(width) + rest, indentMessage)
  for (const width of candidateDashIndents(lines, index, indent)) {
    addEdit(`${' '.repeat(width)}- ${rest}`, MISSING_DASH_MESSAGE)
  }
  addEdit(indent + insertMissingColon(rest), 'a colon is missing')
  addEdit(
    line.replaceAll(/(:\s+\d+),(\d{1,2}\s*[a-z]*)(?=\s*(?:[,}#]|$))/gi, '$1.$2'),
    'numbers must use a decimal point, not a comma',
  )
  addEdit(line.replace(/(:\s+)#(?=\w)/, '$1'), 'everything after ` #` is a comment')
  const next = nearbyLines(lines, index, 1)[0]?.trim() ?? ''
  if (/^["{[]/.test(next) && /["\]}\w]$/.test(rest)) addEdit(`${line},`, 'a comma is missing')
  const balancedText = closeBrackets(rest)
  addEdit(indent + balancedText, UNBALANCED_DELIMITERS_MESSAGE)
  for (const width of balancedText === rest ? [] : nearbyIndents(lines, index))
    addEdit(' '.repeat(width) + balancedText, UNBALANCED_DELIMITERS_MESSAGE)
  addEdit(line.replaceAll(/\[\s*(\w+: [^[\]{}]*?)\s*\]/g, '[{ $1 }]'), 'an entry’s settings must be enclosed in { }')
  addEdit(line.replaceAll(/(?<=[{,;]\s*\w+: [^\s,;{}]+)(?:\s*;\s*|\s+)(?=\w+: )/g, ', '), 'a comma is missing')
  addEdit(indent + wrapValueInBraces(rest), 'a nested setting must be in { } or on its own line')
  addEdit(indent + quoteValue(rest), 'this value contains special characters and must be quoted')
  addEdit(indent + straightenQuotes(rest), 'this line uses curly quotes instead of straight quotes')
  return edits
}

/** Inserts the missing space in `name:pve1` and `-name: pve1`. */
function insertMissingSpaces(rest: string): string[] {
  const afterDash = rest.replace(/^-(?=[\w"'{[])/, '- ')
  const afterColon = (text: string) => text.replace(/^((?:- +)*[A-Za-z]\w*):(?=[^\s/])/, '$1: ')
  const insideBraces = afterDash.replaceAll(/([{,]\s*[A-Za-z]\w*):(?=[^\s/])/g, '$1: ')
  return [afterDash, afterColon(rest), afterColon(afterDash), insideBraces]
}

/**
 * Returns the indentation widths to try for a line, based on the lines around it. A nearby list entry adds two widths:
 * the column of its dash and the column of its first key.
 */
function nearbyIndents(lines: readonly string[], index: number): number[] {
  const neighbors = [...nearbyLines(lines, index, -1), ...nearbyLines(lines, index, 1).slice(0, 2)]
  const found = neighbors.flatMap((line) => {
    const [, spaces = '', dash = ''] = /^( *)((?:- +)*)/.exec(line) ?? []
    return dash === '' ? [spaces.length] : [spaces.length + dash.length, spaces.length]
  })
  const previousLine = nearbyLines(lines, index, -1)[0] ?? ''
  const nestedIndents = /:\s*(?:#.*)?$/.test(previousLine) ? [(/^ */.exec(previousLine)?.[0].length ?? 0) + 2] : []
  // A line that starts with a key may be a top-level section, so also try it without indentation.
  const topLevelIndents = /^\w+:/.test((lines[index] as string).trim()) ? [0] : []
  return [...new Set([...nestedIndents, ...found, ...topLevelIndents])]
}

/** Returns the nearest lines in one direction that are neither blank nor comments. */
function nearbyLines(lines: readonly string[], index: number, step: 1 | -1): string[] {
  const found: string[] = []
  for (
    let lineIndex = index + step;
    lineIndex >= 0 && lineIndex < lines.length && found.length < 6;
    lineIndex += step
  ) {
    const line = lines[lineIndex] as string
    if (/^\s*[^\s#]/.test(line)) found.push(line)
  }
  return found
}

function candidateDashIndents(lines: readonly string[], index: number, indent: string): number[] {
  if ((lines[index] as string).trim().startsWith('- ')) return []
  const siblings = [...nearbyLines(lines, index, 1), ...nearbyLines(lines, index, -1)]
  const dashes = siblings.flatMap((line) => /^( *)- /.exec(line)?.[1]?.length ?? [])
  return [...new Set([...(indent.length >= 2 ? [indent.length - 2] : []), ...dashes.slice(0, 2)])]
}

/** Inserts the missing colon in `mode = act`, `mode act` or a lone `hosts`. */
function insertMissingColon(rest: string): string {
  return rest
    .replace(/^((?:- +)*[A-Za-z]\w*)\s*[=\uff1a]\s*(?=\S)/, '$1: ')
    .replace(/^((?:- +)*[A-Za-z]\w*)(?: +(?=[\w"'[{]))/, (match, key: string) =>
      KEY_PATTERN.test(rest) ? match : `${key}: `,
    )
    .replace(/^([A-Za-z]\w*)$/, '$1:')
}

/** Returns the line with any missing closing quote or brackets added. */
export function closeBrackets(line: string): string {
  const [, code = '', comment = ''] = /^(.*?)(\s+#.*|\s*)$/.exec(line) ?? []
  let pendingClosers = ''
  let quote = ''
  let quoteStart = 0
  let text = ''
  for (const character of code) {
    if (quote !== '') {
      if (character === quote) quote = ''
    } else if ((character === '"' || character === "'") && /[\s[{,:]$/.test(text)) {
      quote = character
      quoteStart = text.length
    } else if (character === '[' || character === '{') pendingClosers = BRACKETS[character] + pendingClosers
    else if (character === ']' || character === '}') {
      const depth = pendingClosers.indexOf(character)
      if (depth < 0) continue
      text += pendingClosers.slice(0, depth)
      pendingClosers = pendingClosers.slice(depth + 1)
    }
    text += character
  }
  const closers = /\{ /.test(text) && !/\s$/.test(text) ? pendingClosers.replaceAll('}', ' }') : pendingClosers
  if (quote === '' || pendingClosers === '') return text + quote + closers + comment
  // Inside brackets, the missing closing quote most likely belongs before the next comma or closing bracket.
  const rest = text.slice(quoteStart).replace(/(?=[,\]}])|$/, quote)
  return closeBrackets(text.slice(0, quoteStart) + rest + comment)
}

/** Turns `http: port: 8000` into `http: { port: 8000 }`. */
function wrapValueInBraces(rest: string): string {
  return rest.replace(/^((?:- +)*[A-Za-z]\w*:) +([A-Za-z]\w*: +\S.*?)\s*$/, '$1 { $2 }')
}

/** Quotes the value on a line. This fixes values that contain `: ` or begin with a special character. */
function quoteValue(rest: string): string {
  const [, key, value] = /^((?:- +)*["']?[\w.-]+["']?\s*:\s+)(\S.*?)\s*$/.exec(rest) ?? []
  if (key === undefined || value === undefined) return rest
  const unquotedValue = value.replaceAll(/^["'`]+|["'`]+$/g, '')
  return unquotedValue.includes('"')
    ? `${key}'${unquotedValue.replaceAll("'", "''")}'`
    : `${key}"${unquotedValue.replaceAll('\\', '\\\\')}"`
}

function straightenQuotes(rest: string): string {
  return rest.replaceAll(/[“”„‟«»]/g, '"').replaceAll(/[‘’‚‛‹›]/g, "'")
}
