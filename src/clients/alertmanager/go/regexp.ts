import type { Result } from '../../../core/result.ts'
import {
  escapeCodePoint,
  InvalidRegExpError,
  isClassEscape,
  translateCharacterClass,
  translateEscape,
} from './regexp-class.ts'

/**
 * A translated Go regular expression. `test` is undefined if Go accepts the expression but it cannot be translated.
 * `minVersion` is the first Alertmanager version that accepts it.
 */
export type GoRegExp = Result<{ test?: (text: string) => boolean; minVersion?: string }>

const MAX_REPEAT = 1_000
const MAX_DEPTH = 1_000
/** These anchors match at the ends of the whole text, like Go's `^` and `$` without the `m` flag. */
const TEXT_START = '(?<![\\s\\S])'
const TEXT_END = '(?![\\s\\S])'

/**
 * Compiles a Go regular expression. Like Alertmanager (`labels.NewMatcher`), it anchors the expression by enclosing the
 * source in `^(?:` and `)$`, so even `a)|(?:b` is valid.
 *
 * JavaScript accepts syntax that Go rejects, such as look-ahead. The source is therefore parsed with Go's grammar and
 * translated term by term. See regexp/syntax/parse.go in Go 1.22, with the flags `syntax.Perl`.
 */
export function compileGoRegExp(source: string): GoRegExp {
  const parser = new GoRegExpParser(`^(?:${source})$`)
  try {
    const body = parser.parse()
    const expression = parser.unsupported ? undefined : tryCompile(body)
    return { ok: true, minVersion: parser.minVersion, test: expression && ((text) => expression.test(text)) }
  } catch (error) {
    if (error instanceof InvalidRegExpError) return { ok: false, sentence: error.message }
    if (error instanceof RangeError) return { ok: false, sentence: 'it is nested too deeply' }
    throw error
  }
}

function tryCompile(body: string): RegExp | undefined {
  try {
    return new RegExp(body, 'v')
  } catch {
    return undefined
  }
}

type Flags = { readonly i: boolean; readonly m: boolean; readonly s: boolean }
/**
 * A translated subexpression. `repeatCount` is the product of its nested repetition counts, for example 6 for
 * `(a{2}){3}`.
 */
type RegExpTerm = { readonly text: string; readonly repeatCount: number }

class GoRegExpParser {
  /** The first Alertmanager version that accepts the whole expression. */
  minVersion: string | undefined
  /** Whether the expression uses syntax that Go accepts but this parser does not translate. */
  unsupported = false
  readonly #source: string
  readonly #groupNames = new Set<string>()
  #position = 0
  #depth = 0

  constructor(source: string) {
    this.#source = source
  }

  parse(): string {
    const { text } = this.#parseAlternatives({ i: false, m: false, s: false })
    if (this.#position < this.#source.length) throw new InvalidRegExpError('it has an unmatched closing parenthesis')
    return text
  }

  /** Parses alternatives up to the end of the source or the closing parenthesis. */
  #parseAlternatives(initialFlags: Flags): RegExpTerm {
    if (++this.#depth > MAX_DEPTH) throw new InvalidRegExpError('it is nested too deeply')
    let flags = initialFlags
    const alternatives: RegExpTerm[][] = [[]]
    let followsRepetition = false
    while (this.#position < this.#source.length && !this.#peek(')')) {
      const pieces = alternatives.at(-1) as RegExpTerm[]
      if (this.#consume('|')) {
        alternatives.push([])
        followsRepetition = false
        continue
      }
      const repetition = this.#parseRepetition()
      if (repetition !== undefined) {
        if (followsRepetition) throw new InvalidRegExpError('it has two repetition operators in a row')
        pieces.push(this.#applyRepetition(pieces.pop(), repetition))
        followsRepetition = true
        continue
      }
      followsRepetition = false
      const newFlags = this.#parseFlagGroup(flags)
      if (newFlags === undefined) pieces.push(...this.#parseTerms(flags))
      else {
        flags = newFlags
        // In Go, a repetition operator after a flag group such as `(?i)` applies to the expression before that group.
        // This parser does not translate that case.
        if (/^(?:[*+?]|\{\d+(?:,\d*)?\})/.test(this.#remainingSource())) this.unsupported = true
      }
    }
    this.#depth -= 1
    const repeatCount = Math.max(1, ...alternatives.flat().map((piece) => piece.repeatCount))
    return { text: alternatives.map((pieces) => pieces.map(({ text }) => text).join('')).join('|'), repeatCount }
  }

  #parseRepetition(): { readonly text: string; readonly maxRepetitions: number } | undefined {
    const found = /^(?:[*+?]|\{(0|[1-9]\d*)(?:(,)(0|[1-9]\d*)?)?\})/.exec(this.#remainingSource())
    if (found === null) return undefined
    const [text, from, comma, to] = found
    this.#position += text.length
    const lazy = this.#consume('?') ? '?' : ''
    if (from === undefined) return { text: text + lazy, maxRepetitions: 1 }
    const [min, max] = [Number(from), comma === undefined ? Number(from) : Number(to ?? from)]
    if (min > MAX_REPEAT || max > MAX_REPEAT || min > max)
      throw new InvalidRegExpError(`${text} is not a valid repetition`)
    return { text: text + lazy, maxRepetitions: Math.max(1, max) }
  }

  #applyRepetition(
    piece: RegExpTerm | undefined,
    { text, maxRepetitions }: { readonly text: string; readonly maxRepetitions: number },
  ): RegExpTerm {
    if (piece === undefined) throw new InvalidRegExpError(`there is nothing before ${text} to repeat`)
    const repeatCount = piece.repeatCount * maxRepetitions
    if (maxRepetitions > 1 && repeatCount > MAX_REPEAT)
      throw new InvalidRegExpError('its nested repetition counts exceed 1000')
    return { text: `(?:${piece.text})${text}`, repeatCount }
  }

  /** Parses a bare flag group such as `(?i)`, which applies to the rest of the enclosing group. */
  #parseFlagGroup(flags: Flags): Flags | undefined {
    const found = /^\(\?([imsU]*)(?:(-)([imsU]+))?\)/.exec(this.#remainingSource())
    if (found === null) return undefined
    this.#position += found[0].length
    return applyFlags(flags, found[1], found[3])
  }

  #parseTerms(flags: Flags): RegExpTerm[] {
    if (this.#peek('(')) return [this.#parseGroup(flags)]
    const toTerms = (text: string) => [{ text: flags.i ? `(?i:${text})` : text, repeatCount: 1 }]
    const next = this.#next()
    if (next === '.') return toTerms(flags.s ? '[\\s\\S]' : '[^\\n]')
    if (next === '^') return toTerms(flags.m ? '(?<![^\\n])' : TEXT_START)
    if (next === '$') return toTerms(flags.m ? '(?![^\\n])' : TEXT_END)
    if (next === '[') {
      const { text, length } = translateCharacterClass(this.#remainingSource())
      this.#position += length
      return toTerms(text)
    }
    if (next !== '\\') return toTerms(escapeCodePoint(next.codePointAt(0) as number))
    return this.#parseEscape(toTerms)
  }

  #parseEscape(toTerms: (text: string) => RegExpTerm[]): RegExpTerm[] {
    if (this.#consume('A')) return toTerms(TEXT_START)
    if (this.#consume('z')) return toTerms(TEXT_END)
    // Do not pass word boundaries to `toTerms`, which may make them case-insensitive. JavaScript would then treat some
    // non-ASCII letters as word characters, which Go never does.
    if (this.#consume('b')) return [{ text: '\\b', repeatCount: 1 }]
    if (this.#consume('B')) return [{ text: '\\B', repeatCount: 1 }]
    if (this.#consume('Q')) {
      const end = this.#source.indexOf('\\E', this.#position)
      const literal = this.#source.slice(this.#position, end < 0 ? undefined : end)
      this.#position = end < 0 ? this.#source.length : end + 2
      return [...literal].flatMap((character) => toTerms(escapeCodePoint(character.codePointAt(0) as number)))
    }
    const { text, length } = translateEscape(this.#remainingSource())
    this.#position += length
    return toTerms(isClassEscape(text) ? `[${text}]` : text)
  }

  #parseGroup(flags: Flags): RegExpTerm {
    const opening = /^\((?:\?(?:(P)?<([^>]*)>|([imsU]*)(?:(-)([imsU]+))?:))?/.exec(this.#remainingSource()) ?? ['(']
    const [text, isPythonSyntax, name, on, , off] = opening
    if (text === '(' && this.#remainingSource().startsWith('(?'))
      throw new InvalidRegExpError(`${describeGroupOperator(this.#remainingSource())} is not supported`)
    this.#position += text.length
    if (name !== undefined) this.#registerGroupName(name, isPythonSyntax !== undefined)
    const inner = this.#parseAlternatives(applyFlags(flags, on, off))
    if (!this.#consume(')')) throw new InvalidRegExpError('a closing parenthesis is missing')
    return { text: `(?:${inner.text})`, repeatCount: inner.repeatCount }
  }

  #registerGroupName(name: string, isPythonSyntax: boolean): void {
    if (!/^\w+$/.test(name)) throw new InvalidRegExpError('a capture group has an invalid name')
    if (this.#groupNames.has(name)) throw new InvalidRegExpError('two capture groups have the same name')
    this.#groupNames.add(name)
    // The `(?<name>...)` syntax requires Go 1.22, and Alertmanager 0.28 is the first release built with that version.
    if (!isPythonSyntax) this.minVersion = '0.28'
  }

  #remainingSource(): string {
    return this.#source.slice(this.#position)
  }

  #peek(character: string): boolean {
    return this.#source.startsWith(character, this.#position)
  }

  #consume(character: string): boolean {
    if (!this.#peek(character)) return false
    this.#position += character.length
    return true
  }

  #next(): string {
    const character = String.fromCodePoint(this.#source.codePointAt(this.#position) as number)
    this.#position += character.length
    return character
  }
}

function applyFlags(flags: Flags, on = '', off = ''): Flags {
  const isEnabled = (flag: keyof Flags) => (flags[flag] || on.includes(flag)) && !off.includes(flag)
  return { i: isEnabled('i'), m: isEnabled('m'), s: isEnabled('s') }
}

/** Returns the common name of an unsupported group operator, for use in an error message. */
function describeGroupOperator(rest: string): string {
  const [lookaround, behind] = /^\(\?(<?)[=!]/.exec(rest) ?? []
  if (lookaround !== undefined) return `${behind === '' ? 'look-ahead' : 'look-behind'}, ${lookaround}...),`
  return [...rest].slice(0, 3).join('')
}
