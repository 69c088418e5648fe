import { Composer, type CST, type Document, isMap, isScalar, isSeq, Lexer, type LineCounter, Parser } from 'yaml'
import { MAX_VALUES, TOO_DEEP_MESSAGE, TOO_MANY_VALUES_MESSAGE } from './plain-data.ts'

/**
 * The maximum nesting depth while parsing. A real configuration needs about ten levels, but a typo can add one level
 * per line.
 */
const MAX_PARSER_DEPTH = 100
/** Parsing stops after this many errors, since each one costs about a kilobyte of memory. */
export const MAX_SYNTAX_ERRORS = 1_000

export type YamlError = { readonly code: string; readonly offset: number }

/**
 * The result of parsing YAML, with the syntax errors in the order found. `document` is undefined if parsing stopped
 * early.
 */
export type ParsedYaml = {
  readonly document?: Document.Parsed
  readonly syntaxErrors: readonly YamlError[]
  /** The position at which parsing stopped because the text exceeded a depth or size limit. */
  readonly exceededLimit?: LimitExceeded
}

type LimitExceeded = { readonly offset: number; readonly message: string }

type ErrorPosition = number | readonly number[] | { readonly offset: number }
type ErrorReporter = (source: ErrorPosition, code: string) => void

/**
 * Parses the first YAML document in linear time and memory. The `yaml` package's own parse function is not used,
 * because it overflows the stack on deeply nested input and takes quadratic time to find duplicate keys.
 */
export function parseYaml(text: string, lineCounter: LineCounter): ParsedYaml {
  const syntaxErrors: YamlError[] = []
  const reportError: ErrorReporter = (source, code) => {
    if (syntaxErrors.length >= MAX_SYNTAX_ERRORS) throw new TooManyErrors()
    syntaxErrors.push({ code, offset: getErrorOffset(source) })
  }
  const composer = new Composer({ prettyErrors: false, schema: 'core', version: '1.2', uniqueKeys: false })
  // Replace the default error handler. It keeps a stack trace for every error, which can use 1000 times as much memory
  // as the text itself.
  Object.assign(composer, { onError: reportError })
  const tokens = new LimitedTokenizer(text, lineCounter, reportError)
  try {
    let document: Document.Parsed | undefined
    for (const found of composer.compose(tokens.read(), true, text.length)) {
      if (document !== undefined) {
        reportError(found.range, 'MULTIPLE_DOCS')
        break
      }
      document = found
    }
    const { exceededLimit } = tokens
    // The tokenizer stopped at the limit, so the parser saw truncated input. Discard errors from that offset onward,
    // because they result from the truncation.
    if (exceededLimit !== undefined)
      return { syntaxErrors: syntaxErrors.filter(({ offset }) => offset < exceededLimit.offset), exceededLimit }
    if (document === undefined) return { syntaxErrors }
    reportDuplicateKeys(document.contents, reportError)
    return { document, syntaxErrors }
  } catch (error) {
    if (error instanceof TooManyErrors) return { syntaxErrors }
    throw error
  }
}

class TooManyErrors extends Error {}

/** The lexer emits this marker before each scalar. */
const SCALAR_MARKER = '\u001F'

class LimitedTokenizer {
  readonly #text: string
  readonly #lineCounter: LineCounter
  readonly #reportError: ErrorReporter
  exceededLimit: LimitExceeded | undefined

  constructor(text: string, lineCounter: LineCounter, reportError: ErrorReporter) {
    this.#text = text
    this.#lineCounter = lineCounter
    this.#reportError = reportError
  }

  *read(): Generator<CST.Token> {
    const parser = new Parser(this.#lineCounter.addNewLine)
    this.#lineCounter.addNewLine(0)
    let scalarCount = 0
    for (const lexeme of new Lexer().lex(this.#text)) {
      yield* this.#filterErrorTokens(parser.next(lexeme))
      if (lexeme === SCALAR_MARKER) scalarCount++
      const message =
        parser.stack.length > MAX_PARSER_DEPTH
          ? TOO_DEEP_MESSAGE
          : scalarCount > MAX_VALUES
            ? TOO_MANY_VALUES_MESSAGE
            : undefined
      if (message === undefined) continue
      this.exceededLimit = { offset: parser.offset, message }
      break
    }
    yield* this.#filterErrorTokens(parser.end())
  }

  *#filterErrorTokens(tokens: Iterable<CST.Token>): Generator<CST.Token> {
    for (const token of tokens) {
      if (token.type === 'error') this.#reportError(token, 'UNEXPECTED_TOKEN')
      else yield token
    }
  }
}

/**
 * Reports duplicate map keys. Like the `yaml` package, it compares keys by value. It uses a set to run in linear time.
 */
function reportDuplicateKeys(node: unknown, reportError: ErrorReporter): void {
  if (isSeq(node)) for (const item of node.items) reportDuplicateKeys(item, reportError)
  if (!isMap(node)) return
  const seen = new Set<unknown>()
  for (const { key, value } of node.items) {
    if (isScalar(key)) {
      if (seen.has(key.value)) reportError(key.range ?? 0, 'DUPLICATE_KEY')
      seen.add(key.value)
    } else reportDuplicateKeys(key, reportError)
    reportDuplicateKeys(value, reportError)
  }
}

function getErrorOffset(source: ErrorPosition): number {
  if (typeof source === 'number') return source
  return 'offset' in source ? source.offset : (source[0] ?? 0)
}
