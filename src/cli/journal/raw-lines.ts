import { createReadStream } from 'node:fs'
import { createGunzip } from 'node:zlib'
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { decodeText } from '../../config/text-encoding.ts'

/** Thrown if a file is not text. The message says what the file is and how to convert it. */
export class BinaryFileError extends Error {}

const CHUNK_BYTES = 256 * 1024
/** Lines longer than this are truncated, because a single JSON entry may contain a whole core dump. */
const MAX_LINE_LENGTH = 1024 * 1024

/** Binary formats, identified by their magic bytes. */
const BINARY_FORMATS: readonly (readonly [RegExp, (file: string) => string])[] = [
  [/^LPKSHHRH/, (file) => `is a binary journal file; convert it with journalctl --file ${file} -o short-iso-precise`],
  [/^\u00fd7zXZ/, (file) => `is compressed; unpack it with xz -dc ${file}`],
  [/^\(\u00b5\/\u00fd/, (file) => `is compressed; unpack it with zstd -dc ${file}`],
  [/^BZh/, (file) => `is compressed; unpack it with bzip2 -dc ${file}`],
  [/^(?:[^\0]\0){4}/, (file) => `is UTF-16 without a byte order mark; convert it with iconv -f UTF-16LE ${file}`],
  [/^(?:\0[^\0]){4}/, (file) => `is UTF-16 without a byte order mark; convert it with iconv -f UTF-16BE ${file}`],
]

/**
 * Streams the lines of a file (`-` for standard input) in batches, using bounded memory. The lines are not decoded:
 * each character represents one byte, so pass them to `decodeLine` to get text. `onEnd` is called at the end with the
 * text after the last newline. Throws if the file is not text or cannot be read.
 */
export async function* readRawLines(
  file: string,
  onEnd: (partialLine: string) => void,
): AsyncGenerator<readonly string[]> {
  const input = file === '-' ? process.stdin : createReadStream(file, { highWaterMark: CHUNK_BYTES })
  let rest = ''
  for await (const chunk of readTextChunks(input, file)) {
    const text = chunk.toString('latin1')
    // Skip the rest of a line that is already too long.
    const from = rest.length < MAX_LINE_LENGTH ? 0 : text.indexOf('\n')
    if (from < 0) continue
    const lines = `${rest}${text.slice(from)}`.split('\n')
    rest = (lines.pop() ?? '').slice(0, MAX_LINE_LENGTH)
    yield lines
  }
  if (rest !== '') yield [rest]
  onEnd(rest)
}

async function* readTextChunks(input: AsyncIterable<Buffer>, file: string): AsyncGenerator<Buffer> {
  const chunks = input[Symbol.asyncIterator]()
  let first = Buffer.alloc(0)
  // Collect enough bytes to detect the file format. This may take several reads if the input is a pipe.
  while (first.length < 8) {
    const next = await chunks.next()
    if (next.done === true) break
    first = Buffer.concat([first, next.value])
  }
  const header = first.toString('latin1', 0, 8)
  const found = BINARY_FORMATS.find(([magic]) => magic.test(header))
  if (found !== undefined) throw new BinaryFileError(found[1](file === '-' ? 'FILE' : file))
  async function* allChunks(): AsyncGenerator<Buffer> {
    if (first.length > 0) yield first
    for (let next = await chunks.next(); next.done !== true; next = await chunks.next()) yield next.value
  }
  if (header.startsWith('\u001f\u008b')) {
    const { Readable } = await import('node:stream')
    const unpacked = Readable.from(allChunks()).compose(createGunzip()) as unknown as AsyncIterable<Buffer>
    yield* unpacked
    return
  }
  // PowerShell writes redirected output as UTF-16. `decodeText` would need the whole file at once.
  const encoding = getBOMEncoding(first) ?? 'utf-8'
  if (encoding === 'utf-8') yield* allChunks()
  else {
    const decoder = new TextDecoder(encoding)
    for await (const chunk of allChunks()) yield Buffer.from(decoder.decode(chunk, { stream: true }))
  }
}

const NON_ASCII = /[\u0080-\u00ff]/

/** Decodes a line of raw bytes. Bytes that are not UTF-8 become U+FFFD. */
export function decodeLine(line: string): string {
  return NON_ASCII.test(line) ? decodeText(Buffer.from(line, 'latin1')) : line
}
