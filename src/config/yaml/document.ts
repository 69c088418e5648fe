import { LineCounter } from 'yaml'
import { formatPath, type Path } from '../path.ts'
import type { ConfigurationProblem } from '../problem.ts'
import { yamlErrorMessage } from './error-messages.ts'
import { MAX_SYNTAX_ERRORS, parseYaml, type YamlError } from './parse.ts'
import { type ScalarConverter, toPlainData } from './plain-data.ts'

const MEBIBYTE = 1024 * 1024
/**
 * The maximum size of a configuration file. For comparison, a file with 20,000 hosts with two power supplies each takes
 * 4 MiB.
 */
export const MAX_FILE_BYTES = 16 * MEBIBYTE
const MAX_PROBLEMS = 8

export type Position = { readonly line: number; readonly column: number }

/** A parsed YAML file that can report the position of each value. */
export type SourceDocument = {
  readonly file: string
  readonly data: unknown
  /**
   * Returns the 1-based position of the key or value at `path`. If `path` does not exist, returns the position of its
   * nearest existing ancestor.
   */
  position(path: Path, at?: 'key' | 'value'): Position | undefined
}

/**
 * The result of parsing a file. `document` is undefined if the text cannot be parsed. Duplicate keys are reported but
 * still yield a document.
 */
export type DocumentResult = { readonly document?: SourceDocument; readonly problems: readonly ConfigurationProblem[] }

/** Parses YAML text. It never throws. For an alias (`*name`), the reported position is where the anchor is defined. */
export function readDocument(text: string, file: string, convertScalar?: ScalarConverter): DocumentResult {
  const fileError = (message: string): DocumentResult => ({ problems: [{ file, path: '', message }] })
  const bytes = Buffer.byteLength(text)
  if (bytes > MAX_FILE_BYTES) return fileError(tooLargeMessage(bytes))
  const lineCounter = new LineCounter()
  const toPosition = (offset: number) => {
    const { line, col } = lineCounter.linePos(offset)
    return { line: Math.max(line, 1), column: Math.max(col, 1) }
  }
  const { document: parsed, syntaxErrors, exceededLimit } = parseYaml(text, lineCounter)
  const problems = toSyntaxProblems(syntaxErrors, text).map(({ offset, message }): ConfigurationProblem => {
    return { file, ...(offset === undefined ? {} : toPosition(offset)), path: '', message }
  })
  if (exceededLimit !== undefined && problems.length === 0) {
    return { problems: [{ file, ...toPosition(exceededLimit.offset), path: '', message: exceededLimit.message }] }
  }
  if (parsed === undefined || syntaxErrors.some(({ code }) => code !== 'DUPLICATE_KEY')) return { problems }
  if (parsed.contents === null) {
    return problems.length > 0 ? { problems } : fileError('the file is empty; it must contain at least `hosts:`')
  }
  const converted = toPlainData(parsed, convertScalar)
  for (const error of converted.errors.slice(0, MAX_PROBLEMS)) {
    problems.push({ file, ...toPosition(error.offset), path: formatPath(error.path), message: error.message })
  }
  if (converted.errors.length > MAX_PROBLEMS) {
    problems.push({ file, path: '', message: moreErrorsMessage(converted.errors.length - MAX_PROBLEMS) })
  }
  if (converted.errors.length > 0) return { problems }
  const position = (path: Path, part: 'key' | 'value' = 'value') => {
    const offset = converted.offset(path, part)
    return offset === undefined ? undefined : toPosition(offset)
  }
  return { document: { file, data: converted.data, position }, problems }
}

/** Returns the error message for a file that exceeds the size limit. The message includes the file size, if known. */
export function tooLargeMessage(bytes?: number): string {
  const size = bytes === undefined ? '' : ` (${(bytes / MEBIBYTE).toFixed(1)} MiB)`
  return `the file is too large${size}: the limit is ${MAX_FILE_BYTES / MEBIBYTE} MiB`
}

type SyntaxProblem = { readonly offset?: number; readonly message: string }

/** Reports one syntax error per line, because a single mistake often makes the parser fail several times. */
function toSyntaxProblems(errors: readonly YamlError[], text: string): SyntaxProblem[] {
  const problems = new Map<string, SyntaxProblem>()
  for (const { code, offset } of errors.toSorted((a, b) => a.offset - b.offset)) {
    const line = text.lastIndexOf('\n', offset - 1)
    const key = code === 'DUPLICATE_KEY' ? `key ${offset}` : `line ${line}`
    if (!problems.has(key)) problems.set(key, { offset, message: yamlErrorMessage(code, text, offset) })
  }
  const all = [...problems.values()]
  if (all.length <= MAX_PROBLEMS) return all
  return [
    ...all.slice(0, MAX_PROBLEMS),
    { message: moreErrorsMessage(all.length - MAX_PROBLEMS, errors.length >= MAX_SYNTAX_ERRORS) },
  ]
}

function moreErrorsMessage(count: number, isTruncated = false): string {
  return `and ${isTruncated ? 'at least ' : ''}${count} more ${count === 1 ? 'error' : 'errors'} like these`
}
