import type { Operator, RawMatcher } from './matcher-types.ts'

const TOKEN = /\s*(?:([{},])|(=~|!=|!~|=)|("(?:[^"\\\n]|\\.)*")|([^\s{}!=~,\\"'`]+))/y
/** Matches the escape sequences of Go's `strconv.Unquote`. */
const ESCAPE = /\\(?:([abfnrtv\\"])|x([\da-fA-F]{2})|([0-3][0-7]{2})|u([\da-fA-F]{4})|U([\da-fA-F]{8})|([\s\S]?))/g
const ESCAPE_LETTERS: Readonly<Record<string, string>> = {
  ...{ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' },
  ...{ '\\': '\\', '"': '"' },
}

/**
 * Parses matchers with arbitrary label names, such as `"dotted.name"="x"` (matcher/parse in Alertmanager 0.27). Returns
 * undefined if the text is invalid.
 */
export function parseUtf8Matchers(text: string): readonly RawMatcher[] | undefined {
  const tokens = tokenize(text)
  if (tokens === undefined) return undefined
  const inBraces = tokens[0] === '{'
  if (inBraces !== (tokens.length > 1 && tokens.at(-1) === '}')) return undefined
  const innerTokens = inBraces ? tokens.slice(1, -1) : tokens
  const matchers: RawMatcher[] = []
  for (let index = 0; index < innerTokens.length; index += 4) {
    const [name, operator, value, comma = ','] = innerTokens.slice(index, index + 4)
    if (
      !isTextToken(name) ||
      !isTextToken(value) ||
      comma !== ',' ||
      typeof operator !== 'object' ||
      !('operator' in operator)
    )
      return undefined
    matchers.push({ name: name.text, operator: operator.operator, value: value.text })
  }
  return matchers
}

type Token = string | { readonly text: string } | { readonly operator: Operator }

function isTextToken(token: Token | undefined): token is { readonly text: string } {
  return typeof token === 'object' && 'text' in token
}

function tokenize(source: string): Token[] | undefined {
  const text = source.trimEnd()
  const tokens: Token[] = []
  TOKEN.lastIndex = 0
  while (TOKEN.lastIndex < text.length) {
    const found = TOKEN.exec(text)
    if (found === null) return undefined
    const [, punctuation, operator, quoted, unquoted] = found
    const value = quoted === undefined ? unquoted : unescapeGoString(quoted.slice(1, -1))
    if (punctuation !== undefined) tokens.push(punctuation)
    else if (operator !== undefined) tokens.push({ operator: operator as Operator })
    else if (value !== undefined) tokens.push({ text: value })
    else return undefined
  }
  return tokens
}

function unescapeGoString(text: string): string | undefined {
  let isValid = true
  const value = text.replace(ESCAPE, (_, letter, hex, octal, short, long) => {
    if (letter !== undefined) return ESCAPE_LETTERS[letter] as string
    const code = Number.parseInt(octal ?? hex ?? short ?? long ?? '', octal === undefined ? 16 : 8)
    if (code <= 0x10ffff) return String.fromCodePoint(code)
    isValid = false
    return ''
  })
  return isValid ? value : undefined
}
