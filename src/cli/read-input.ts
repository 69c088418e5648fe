import { createReadStream } from 'node:fs'

/** This is several times the size of a support file, or of the exported state of 5,000 hosts. */
const MAX_INPUT_BYTES = 64 * 1024 * 1024

/**
 * Reads a whole file, or standard input if `file` is `-`, and waits for a slow writer. It rejects with the code EFBIG if
 * there are more than `maxBytes`, and with any system error.
 *
 * `readFileSync(0)` would fail with EAGAIN, because Node makes a pipe non-blocking as soon as `process.stdin` is used.
 */
export async function readInput(file: string, maxBytes = MAX_INPUT_BYTES): Promise<Buffer> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of file === '-' ? process.stdin : createReadStream(file)) {
    bytes += chunk.length
    if (bytes > maxBytes)
      throw Object.assign(new Error(`it is larger than ${maxBytes / 1024 / 1024} MiB`), { code: 'EFBIG' })
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

/** Returns a short reason for an error of `readInput`, such as `ENOENT`. */
export function describeInputError(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException
  return code === undefined || code === 'EFBIG' ? message : code
}
