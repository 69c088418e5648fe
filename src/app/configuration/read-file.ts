import { CST, Lexer } from 'yaml'
import { type DecodedText, decodeTextStrictly } from '../../config/text-encoding.ts'
import { MAX_FILE_BYTES, tooLargeMessage } from '../../config/yaml/document.ts'
import { formatDurationText } from '../../core/format.ts'
import type { Result } from '../../core/result.ts'
import { readFileBounded } from '../../io/process/read-bounded.ts'

/** The timeout for reading from a pipe, as in `--config <(sops -d ...)`. */
const PIPE_READ_TIMEOUT_MS = 30_000

const READ_ERROR_MESSAGES: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EACCES: 'this user is not allowed to read it (it contains no secrets, so root can run `chmod a+r` on it)',
  EISDIR: 'it is a folder',
  ENOTDIR: 'part of its path is not a folder',
  ELOOP: 'it is a symbolic link to itself',
  ETIMEDOUT: `it is a pipe, and reading from it timed out after ${formatDurationText(PIPE_READ_TIMEOUT_MS)}`,
}

/** Reads and decodes a configuration file. Bytes that are not UTF-8 are an error, except in a comment. */
export function readConfigurationFile(file: string): DecodedText {
  const result = readConfigurationBytes(file)
  return result.ok ? decodeTextStrictly(result.bytes, removeComments) : result
}

/** Reads a configuration file of at most `MAX_FILE_BYTES`. Errors are returned rather than thrown. */
export function readConfigurationBytes(file: string): Result<{ bytes: Buffer }> {
  try {
    return { ok: true, bytes: readFileBounded(file, MAX_FILE_BYTES, PIPE_READ_TIMEOUT_MS) }
  } catch (error) {
    const { code = '', bytes } = error as NodeJS.ErrnoException & { readonly bytes?: number }
    const sentence = code === 'EFBIG' ? tooLargeMessage(bytes) : READ_ERROR_MESSAGES[code]
    return { ok: false, sentence: sentence ?? `reading it failed (${code || String(error)})` }
  }
}

/** The lexer emits these markers between the pieces of the text. */
const LEXER_MARKERS: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]

function removeComments(yaml: string): string {
  let text = ''
  let previous = ''
  for (const lexeme of new Lexer().lex(yaml)) {
    const isComment = lexeme.startsWith('#') && previous !== CST.SCALAR
    if (!isComment && !LEXER_MARKERS.includes(lexeme)) text += lexeme
    previous = lexeme
  }
  return text
}
