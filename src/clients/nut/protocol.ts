import { type CodedFailure, failure, type Result } from '../../core/result.ts'

/** upsd accepts at most 32 words per line and 512 characters per word (NUT network protocol, section Basics). */
const MAX_WORDS = 32
const MAX_WORD_LENGTH = 512

/** Formats a command line for upsd. Words with special characters are quoted, and `"` and `\` are escaped. */
export function formatCommandLine(words: readonly string[]): string {
  return `${words.map(quoteWord).join(' ')}\n`
}

function quoteWord(word: string): string {
  return /^[\w.@:+-]+$/.test(word) ? word : `"${word.replaceAll(/["\\]/g, '\\$&')}"`
}

/**
 * The rows that servers built into a UPS may send against the grammar: with spaces in an unquoted name or value, or with
 * unescaped quotes in a value. Each pattern captures the words of its row.
 */
const LOOSE_ROWS: Readonly<Record<string, { readonly wordCount: number; readonly pattern: RegExp }>> = {
  VAR: { wordCount: 4, pattern: /^(VAR) +(\S.{0,99}?) +([a-z][\w-]*(?:\.[\w-]+)+)(?: +(.*))?$/ },
  CMD: { wordCount: 3, pattern: /^(CMD) +(\S.{0,99}?) +(\S+)$/ },
  UPS: { wordCount: 3, pattern: /^(UPS) +(\S.{0,99}?)(?: +(".*))?$/ },
}

/** Splits a response line into words. Returns undefined if the line cannot be understood or exceeds the limits. */
export function splitWords(line: string): readonly string[] | undefined {
  const words = splitStrictly(line)
  const row = LOOSE_ROWS[/^[A-Z]+(?= )/.exec(line)?.[0] ?? '']
  if (row === undefined || words?.length === row.wordCount) return words
  const looseWords = row.pattern.exec(line.trimEnd())?.slice(1)
  return looseWords?.map((word = '') => word.replaceAll(/^"|"$/g, '').slice(0, MAX_WORD_LENGTH)) ?? words
}

function splitStrictly(line: string): readonly string[] | undefined {
  const words: string[] = []
  let index = 0
  while (index < line.length) {
    if (line[index] === ' ' || line[index] === '\t') {
      index += 1
      continue
    }
    const word = line[index] === '"' ? parseQuotedWord(line, index + 1) : parseUnquotedWord(line, index)
    if (word === undefined || word.text.length > MAX_WORD_LENGTH || words.length === MAX_WORDS) return undefined
    words.push(word.text)
    index = word.end
  }
  return words
}

type Word = { readonly text: string; readonly end: number }

function parseUnquotedWord(line: string, from: number): Word {
  let text = ''
  let index = from
  for (; index < line.length && line[index] !== ' ' && line[index] !== '\t'; index += 1) {
    if (line[index] === '\\' && index + 1 < line.length) index += 1
    text += line[index]
  }
  return { text, end: index }
}

function parseQuotedWord(line: string, from: number): Word | undefined {
  let text = ''
  for (let index = from; index < line.length; index += 1) {
    if (line[index] === '"') return { text, end: index + 1 }
    if (line[index] === '\\') index += 1
    if (index < line.length) text += line[index]
  }
  return undefined
}

/** upsd never sends a line this long, so exceeding the limit means that the server is not upsd. */
const MAX_LINE_CHARACTERS = 64 * 1024

/** Splits a stream of chunks into lines. `push` returns undefined if a line exceeds `MAX_LINE_CHARACTERS`. */
export class LineSplitter {
  #partialLine = ''

  push(chunk: string): readonly string[] | undefined {
    const lines = `${this.#partialLine}${chunk}`.split('\n')
    this.#partialLine = lines.pop() ?? ''
    if (this.#partialLine.length > MAX_LINE_CHARACTERS || lines.some(({ length }) => length > MAX_LINE_CHARACTERS))
      return undefined
    return lines.map((line) => (line.endsWith('\r') ? line.slice(0, -1) : line))
  }
}

/**
 * The reasons why a request to upsd can fail. The connection is closed after an `unreachable`, `timeout`, `tls` or
 * `broken` failure.
 */
export type NutFailure =
  | 'unreachable'
  | 'timeout'
  | 'tls'
  | 'broken'
  | 'access-denied'
  | 'unknown-ups'
  | 'data-stale'
  | 'driver-not-connected'
  | 'not-supported'
  | 'refused'

export type NutOutcome<T> = Result<{ value: T }, CodedFailure<NutFailure>>

const FAILURES_BY_ERROR: Readonly<Record<string, readonly [NutFailure, string]>> = {
  'ACCESS-DENIED': ['access-denied', 'rejected the user name or password, or the user lacks permission'],
  'USERNAME-REQUIRED': ['access-denied', 'requires a user name'],
  'PASSWORD-REQUIRED': ['access-denied', 'requires a password'],
  'INVALID-USERNAME': ['access-denied', 'rejected the user name'],
  'INVALID-PASSWORD': ['access-denied', 'rejected the password'],
  'UNKNOWN-UPS': ['unknown-ups', 'has no UPS with this name'],
  'DATA-STALE': ['data-stale', 'has stale data: the driver is not receiving updates from the UPS'],
  'DRIVER-NOT-CONNECTED': ['driver-not-connected', 'is not connected to the UPS driver'],
  'FEATURE-NOT-CONFIGURED': ['not-supported', 'has no certificate, so TLS is not available'],
  'FEATURE-NOT-SUPPORTED': ['not-supported', 'was built without encryption'],
  'CMD-NOT-SUPPORTED': ['not-supported', 'does not support this UPS command'],
  'VAR-NOT-SUPPORTED': ['not-supported', 'does not support this UPS variable'],
  'UNKNOWN-COMMAND': ['not-supported', 'does not recognize the command'],
  READONLY: ['refused', 'reports that the variable is read-only'],
}

/** Converts an error response such as `ERR ACCESS-DENIED` to a failure. */
export function parseErrorResponse(server: string, words: readonly string[]): NutOutcome<never> {
  const errorName = words[1] ?? 'UNKNOWN'
  const [code, description] =
    FAILURES_BY_ERROR[errorName] ?? (['refused', `returned the error ${errorName.slice(0, 60)}`] as const)
  return failure(code, `upsd at ${server} ${description}.`)
}
