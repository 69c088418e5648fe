import { type CodedFailure, failure, type Result } from '../core/result.ts'

/** upsd takes at most 32 words of 512 characters in a line (NUT network protocol, section Basics). */
const MAX_WORDS = 32
const MAX_CHARACTERS = 512

/** A command as upsd reads it: what is not a plain word is quoted, `"` and `\` are escaped. */
export function lineOf(words: readonly string[]): string {
  return `${words.map(quoted).join(' ')}\n`
}

function quoted(word: string): string {
  return /^[\w.@:+-]+$/.test(word) ? word : `"${word.replaceAll(/["\\]/g, '\\$&')}"`
}

/** The words of an answer; undefined where it is not the protocol's: a quote that does not end, or too much of it. */
export function wordsOf(line: string): readonly string[] | undefined {
  const words: string[] = []
  let at = 0
  while (at < line.length) {
    if (line[at] === ' ' || line[at] === '\t') {
      at += 1
      continue
    }
    const word = line[at] === '"' ? quotedWord(line, at + 1) : plainWord(line, at)
    if (word === undefined || word.text.length > MAX_CHARACTERS || words.length === MAX_WORDS) return undefined
    words.push(word.text)
    at = word.end
  }
  return words
}

type Word = { readonly text: string; readonly end: number }

function plainWord(line: string, from: number): Word {
  let text = ''
  let at = from
  for (; at < line.length && line[at] !== ' ' && line[at] !== '\t'; at += 1) {
    if (line[at] === '\\' && at + 1 < line.length) at += 1
    text += line[at]
  }
  return { text, end: at }
}

function quotedWord(line: string, from: number): Word | undefined {
  let text = ''
  for (let at = from; at < line.length; at += 1) {
    if (line[at] === '"') return { text, end: at + 1 }
    if (line[at] === '\\') at += 1
    if (at < line.length) text += line[at]
  }
  return undefined
}

/** Longer than any line of upsd; more is no upsd. */
const MAX_LINE_CHARACTERS = 64 * 1024

/** Lines out of chunks that begin and end anywhere. Answers `undefined` for what can be no upsd. */
export class Lines {
  #rest = ''

  take(chunk: string): readonly string[] | undefined {
    const lines = `${this.#rest}${chunk}`.split('\n')
    this.#rest = lines.pop() ?? ''
    if (this.#rest.length > MAX_LINE_CHARACTERS || lines.some(({ length }) => length > MAX_LINE_CHARACTERS))
      return undefined
    return lines.map((line) => (line.endsWith('\r') ? line.slice(0, -1) : line))
  }
}

/** Why upsd did not do what was asked. `unreachable`, `timeout`, `tls` and `broken` end the connection. */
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

const BY_WORD: Readonly<Record<string, readonly [NutFailure, string]>> = {
  'ACCESS-DENIED': ['access-denied', 'refuses the user or the password, or the user lacks permission'],
  'USERNAME-REQUIRED': ['access-denied', 'requires a user'],
  'PASSWORD-REQUIRED': ['access-denied', 'requires a password'],
  'INVALID-USERNAME': ['access-denied', 'rejects this user'],
  'INVALID-PASSWORD': ['access-denied', 'rejects this password'],
  'UNKNOWN-UPS': ['unknown-ups', 'has no UPS of this name'],
  'DATA-STALE': ['data-stale', 'has stale data: its driver gets no updates from the UPS'],
  'DRIVER-NOT-CONNECTED': ['driver-not-connected', 'has no driver for the UPS'],
  'FEATURE-NOT-CONFIGURED': ['not-supported', 'has no certificate, so TLS is not available'],
  'FEATURE-NOT-SUPPORTED': ['not-supported', 'was built without encryption'],
  'CMD-NOT-SUPPORTED': ['not-supported', 'does not support this UPS command'],
  'VAR-NOT-SUPPORTED': ['not-supported', 'does not support this UPS variable'],
  'UNKNOWN-COMMAND': ['not-supported', 'does not know the command'],
  READONLY: ['refused', 'reports that the variable is read-only'],
}

/** Of `ERR ACCESS-DENIED` and the like. */
export function errorOf(server: string, words: readonly string[]): NutOutcome<never> {
  const word = words[1] ?? 'UNKNOWN'
  const [code, what] = BY_WORD[word] ?? (['refused', `says ${word.slice(0, 60)}`] as const)
  return failure(code, `upsd at ${server} ${what}.`)
}
