import { Composer, type CST, type Document, isMap, isScalar, isSeq, Lexer, type LineCounter, Parser } from 'yaml'
import { MAX_VALUES, TOO_DEEP, TOO_MANY } from './plain.ts'

/** Open lists and maps that are followed. The deepest configuration has about ten; a slip in YAML can open one a line. */
const MAX_OPEN = 100
/** More than anybody reads, and each costs a kilobyte. */
export const MAX_SLIPS = 1_000

export type Slip = { readonly code: string; readonly offset: number }

/** `slips` are in the order in which they were met. There is no document where the text was not read to its end. */
export type ParsedYaml = {
  readonly document?: Document.Parsed
  readonly slips: readonly Slip[]
  /** Where reading ended because no text that is meant goes on like this. */
  readonly beyond?: Beyond
}

type Beyond = { readonly offset: number; readonly message: string }

type Source = number | readonly number[] | { readonly offset: number }
type Note = (source: Source, code: string) => void

/**
 * The first document of a text, in time and memory that grow no faster than the text. The library's own way in is not
 * used: it follows any depth to the end of its stack, and compares each key of a map with all before it.
 */
export function parseYaml(text: string, lines: LineCounter): ParsedYaml {
  const slips: Slip[] = []
  const note: Note = (source, code) => {
    if (slips.length >= MAX_SLIPS) throw new TooManySlips()
    slips.push({ code, offset: offsetOf(source) })
  }
  const composer = new Composer({ prettyErrors: false, schema: 'core', version: '1.2', uniqueKeys: false })
  // It keeps an error object with a stack for each slip; a text of nothing else takes a thousand times its size.
  Object.assign(composer, { onError: note })
  const tokens = new Tokens(text, lines, note)
  try {
    let document: Document.Parsed | undefined
    for (const found of composer.compose(tokens.read(), true, text.length)) {
      if (document !== undefined) {
        note(found.range, 'MULTIPLE_DOCS')
        break
      }
      document = found
    }
    const { beyond } = tokens
    // What is said of the place where reading ended follows from that.
    if (beyond !== undefined) return { slips: slips.filter(({ offset }) => offset < beyond.offset), beyond }
    if (document === undefined) return { slips }
    noteRepeatedKeys(document.contents, note)
    return { document, slips }
  } catch (error) {
    if (error instanceof TooManySlips) return { slips }
    throw error
  }
}

class TooManySlips extends Error {}

/** Before a scalar the lexer puts this sign. */
const SCALAR = '\u001F'

class Tokens {
  readonly #text: string
  readonly #lines: LineCounter
  readonly #note: Note
  beyond: Beyond | undefined

  constructor(text: string, lines: LineCounter, note: Note) {
    this.#text = text
    this.#lines = lines
    this.#note = note
  }

  *read(): Generator<CST.Token> {
    const parser = new Parser(this.#lines.addNewLine)
    this.#lines.addNewLine(0)
    let scalars = 0
    for (const lexeme of new Lexer().lex(this.#text)) {
      yield* this.#passed(parser.next(lexeme))
      if (lexeme === SCALAR) scalars++
      const message = parser.stack.length > MAX_OPEN ? TOO_DEEP : scalars > MAX_VALUES ? TOO_MANY : undefined
      if (message === undefined) continue
      this.beyond = { offset: parser.offset, message }
      break
    }
    yield* this.#passed(parser.end())
  }

  *#passed(tokens: Iterable<CST.Token>): Generator<CST.Token> {
    for (const token of tokens) {
      if (token.type === 'error') this.#note(token, 'UNEXPECTED_TOKEN')
      else yield token
    }
  }
}

/** By what the key says, as the library compares them, but each only with those of its own map that were seen. */
function noteRepeatedKeys(node: unknown, note: Note): void {
  if (isSeq(node)) for (const item of node.items) noteRepeatedKeys(item, note)
  if (!isMap(node)) return
  const seen = new Set<unknown>()
  for (const { key, value } of node.items) {
    if (isScalar(key)) {
      if (seen.has(key.value)) note(key.range ?? 0, 'DUPLICATE_KEY')
      seen.add(key.value)
    } else noteRepeatedKeys(key, note)
    noteRepeatedKeys(value, note)
  }
}

function offsetOf(source: Source): number {
  if (typeof source === 'number') return source
  return 'offset' in source ? source.offset : (source[0] ?? 0)
}
