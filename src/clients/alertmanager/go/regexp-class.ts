/** Thrown for a regular expression that is not valid in Go. The message gives the reason. */
export class InvalidRegExpError extends Error {}

/**
 * A fragment of a JavaScript regular expression. `length` is the length of the Go source that it was translated from.
 */
export type RegExpFragment = { readonly text: string; readonly length: number }

/** In Go, `\s` excludes the vertical tab, and `\w` and `\d` match only ASCII. */
const PERL_CLASSES: Readonly<Record<string, string>> = { d: '0-9', s: '\\t\\n\\f\\r\\x20', w: '0-9A-Za-z_' }
const POSIX_CLASSES: Readonly<Record<string, string>> = {
  alnum: '0-9A-Za-z',
  alpha: 'A-Za-z',
  ascii: '\\x00-\\x7F',
  blank: '\\t\\x20',
  cntrl: '\\x00-\\x1F\\x7F',
  digit: '0-9',
  graph: '\\x21-\\x7E',
  lower: 'a-z',
  print: '\\x20-\\x7E',
  punct: '\\x21-\\x2F\\x3A-\\x40\\x5B-\\x60\\x7B-\\x7E',
  space: '\\t\\n\\v\\f\\r\\x20',
  upper: 'A-Z',
  word: '0-9A-Za-z_',
  xdigit: '0-9A-Fa-f',
}
const CONTROL_ESCAPES: Readonly<Record<string, number>> = { a: 7, f: 12, n: 10, r: 13, t: 9, v: 11 }

/** Escapes a literal character so that it is valid both inside and outside a character class. */
export function escapeCodePoint(codePoint: number): string {
  return `\\u{${codePoint.toString(16)}}`
}

export function isClassEscape(text: string): boolean {
  return !text.startsWith('\\u{')
}

/** Translates a character class. `source` starts after the `[`, and the length includes the closing bracket. */
export function translateCharacterClass(source: string): RegExpFragment {
  const negated = source.startsWith('^')
  let position = negated ? 1 : 0
  let text = ''
  const first = position
  while (!(source.startsWith(']', position) && position > first)) {
    if (position >= source.length) throw new InvalidRegExpError('a closing bracket is missing')
    const rest = source.slice(position)
    const namedClass =
      translatePosixClass(rest) ?? (/^\\[dDsSwWpP]/.test(rest) ? translateEscape(rest.slice(1), 1) : undefined)
    if (namedClass !== undefined) {
      text += `[${namedClass.text}]`
      position += namedClass.length
      continue
    }
    const from = parseClassCharacter(rest)
    position += from.length
    const isRange = source.startsWith('-', position) && source.length > position + 1 && source[position + 1] !== ']'
    const to = isRange ? parseClassCharacter(source.slice(position + 1)) : from
    if (isRange) position += 1 + to.length
    if (to.codePoint < from.codePoint) throw new InvalidRegExpError('a character range is reversed')
    text += `${escapeCodePoint(from.codePoint)}-${escapeCodePoint(to.codePoint)}`
  }
  return { text: `[${negated ? '^' : ''}${text}]`, length: position + 1 }
}

function translatePosixClass(rest: string): RegExpFragment | undefined {
  const end = rest.startsWith('[:') ? rest.indexOf(':]', 2) : -1
  if (end < 0) return undefined
  const name = rest.slice(2, end)
  const characters = POSIX_CLASSES[name.replace(/^\^/, '')]
  if (characters === undefined)
    throw new InvalidRegExpError('a POSIX character class (such as [:alpha:]) has an unknown name')
  return { text: name.startsWith('^') ? `^${characters}` : characters, length: end + 2 }
}

function parseClassCharacter(rest: string): { readonly codePoint: number; readonly length: number } {
  if (rest === '') throw new InvalidRegExpError('a closing bracket is missing')
  if (rest.startsWith('\\')) {
    const { codePoint, length } = parseEscapedCharacter(rest.slice(1))
    return { codePoint, length: length + 1 }
  }
  const codePoint = rest.codePointAt(0) as number
  return { codePoint, length: codePoint > 0xffff ? 2 : 1 }
}

/**
 * Translates a Go escape sequence to JavaScript. `rest` is the text after the backslash. The result is either a single
 * character or a character class without its brackets. Set `prefixLength` to 1 to include the backslash in the returned
 * length.
 */
export function translateEscape(rest: string, prefixLength = 0): RegExpFragment {
  const letter = rest[0] ?? ''
  const perlClass = /^[dsw]$/i.test(letter) ? PERL_CLASSES[letter.toLowerCase()] : undefined
  if (perlClass !== undefined) {
    return { text: letter === letter.toLowerCase() ? perlClass : `^${perlClass}`, length: 1 + prefixLength }
  }
  if (letter === 'p' || letter === 'P') {
    const { text, length } = translateUnicodeClass(rest)
    return { text, length: length + prefixLength }
  }
  const { codePoint, length } = parseEscapedCharacter(rest)
  return { text: escapeCodePoint(codePoint), length: length + prefixLength }
}

/** Translates a general category (one or two letters) or a script, such as `pL`, `p{Greek}` or `P{^Lu}`. */
function translateUnicodeClass(rest: string): RegExpFragment {
  const found = /^[pP](?:\{(\^?)([^}]*)\}|([^{]))/u.exec(rest)
  const name = found?.[2] ?? found?.[3] ?? ''
  const negated = (rest[0] === 'P') !== (found?.[1] === '^')
  const length = found?.[0].length ?? 0
  if (name === 'Any') return { text: negated ? '^\\u{0}-\\u{10ffff}' : '\\u{0}-\\u{10ffff}', length }
  const property = name.length <= 2 ? `gc=${name}` : `sc=${name}`
  if (!/^\w+$/.test(name) || !isUnicodeProperty(property)) {
    throw new InvalidRegExpError('a Unicode character class (such as \\p{Greek}) has an unknown name')
  }
  return { text: `\\${negated ? 'P' : 'p'}{${property}}`, length }
}

function isUnicodeProperty(property: string): boolean {
  try {
    return new RegExp(`\\p{${property}}`, 'v') !== undefined
  } catch {
    return false
  }
}

/**
 * Parses the text after a backslash, such as `x41`, `x{1F525}`, `012`, `n` or `.`, into a code point. A single digit
 * from 1 to 9 is rejected, because it would be a backreference, which Go does not support.
 */
function parseEscapedCharacter(rest: string): { readonly codePoint: number; readonly length: number } {
  if (rest === '') throw new InvalidRegExpError('it ends with a backslash')
  const octal = /^(?:0[0-7]{0,2}|[1-7][0-7]{1,2})/.exec(rest)?.[0]
  if (octal !== undefined) return { codePoint: Number.parseInt(octal, 8), length: octal.length }
  const [hex, inBraces, pair] = /^x(?:\{([0-9A-Fa-f]+)\}|([0-9A-Fa-f]{2}))/.exec(rest) ?? []
  if (hex !== undefined) {
    const codePoint = Number.parseInt(inBraces ?? pair ?? '', 16)
    if (codePoint <= 0x10ffff) return { codePoint, length: hex.length }
  }
  const letter = rest[0] as string
  const control = CONTROL_ESCAPES[letter]
  if (control !== undefined) return { codePoint: control, length: 1 }
  if (letter > '\x7f' || /[0-9A-Za-z]/.test(letter)) throw new InvalidRegExpError(`\\${letter} is not supported`)
  return { codePoint: letter.charCodeAt(0), length: 1 }
}
