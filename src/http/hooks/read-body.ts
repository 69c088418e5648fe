import type { IncomingMessage } from 'node:http'
import { createUnzip } from 'node:zlib'
import { JsonTruncator } from './json-truncator.ts'

/**
 * A request body. `kind` describes how much of it `bytes` holds:
 * - `whole`: the complete body.
 * - `too-large`: the body exceeded the size limit and was truncated.
 * - `gone`: the client disconnected or timed out, and only the start of the body is kept.
 */
export type Body = {
  readonly kind: 'whole' | 'too-large' | 'gone'
  readonly bytes: Buffer
  /** The total number of bytes that were read, including those that were dropped. */
  readonly size: number
  /** The number of alerts that were dropped because of the size limit. It is undefined if they cannot be counted. */
  readonly skippedCount?: number
}

/**
 * The maximum number of bytes to read from an oversized body. Reading continues past the normal size limit, because a
 * client does not see the error response until it has finished sending.
 */
export const MAX_READ_BYTES = 128 * 1024 * 1024
/** If a request is interrupted, this many bytes of its body are kept for the alert that reports the failure. */
const PREFIX_BYTES = 16 * 1024
const COMPRESSED_ENCODING = /gzip|deflate/i

/** Reads and decompresses the body of a request, keeping at most `maxBytes` of it. */
export async function readBody(incoming: IncomingMessage, maxBytes: number): Promise<Body> {
  const body = await receiveBody(incoming, maxBytes)
  const { kind, bytes, size } = body
  // Trust the Content-Encoding header only if the first byte indicates gzip (0x1f) or zlib (0x78) data.
  const isCompressed =
    COMPRESSED_ENCODING.test(incoming.headers['content-encoding'] ?? '') && (bytes[0] === 0x1f || bytes[0] === 0x78)
  if (!isCompressed) return body
  return kind === 'too-large' ? { kind, bytes: Buffer.alloc(0), size } : decompressBody(body, maxBytes)
}

function receiveBody(incoming: IncomingMessage, maxBytes: number): Promise<Body> {
  return new Promise((resolve) => {
    const buffer = new BodyBuffer(maxBytes)
    let ended = false
    const end = (isDisconnected: boolean) => {
      if (ended) return
      ended = true
      const body = buffer.body()
      const copyPrefix = () => Buffer.from(body.bytes.subarray(0, PREFIX_BYTES))
      resolve(isDisconnected ? { kind: 'gone', bytes: copyPrefix(), size: body.size } : body)
    }
    incoming.on('data', (chunk: Buffer) => {
      if (!ended) buffer.add(chunk)
      if (buffer.exceedsReadLimit) end(false)
    })
    incoming.on('end', () => end(false))
    incoming.on('error', () => end(true))
    incoming.on('close', () => end(true))
  })
}

/**
 * Decompresses a body and truncates the output to `maxBytes`, because compressed data can expand to thousands of times
 * its size.
 */
async function decompressBody(compressedBody: Body, maxBytes: number): Promise<Body> {
  const buffer = new BodyBuffer(maxBytes)
  const unzip = createUnzip()
  unzip.end(compressedBody.bytes)
  try {
    for await (const chunk of unzip) {
      buffer.add(chunk as Buffer)
      if (buffer.exceedsReadLimit) break
    }
  } catch {
    if (buffer.size === 0) return compressedBody
  }
  return compressedBody.kind === 'gone' ? { ...buffer.body(), kind: 'gone' } : buffer.body()
}

/** Collects the chunks of a request body. Once the body exceeds `maxBytes`, `JsonTruncator` shrinks it to fit. */
class BodyBuffer {
  size = 0
  readonly #maxBytes: number
  readonly #chunks: Buffer[] = []
  #truncator: JsonTruncator | undefined

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  get exceedsReadLimit(): boolean {
    return this.size > MAX_READ_BYTES
  }

  add(chunk: Buffer): void {
    this.size += chunk.length
    this.#chunks.push(chunk)
    if (this.size <= this.#maxBytes) return
    this.#truncator ??= new JsonTruncator(this.#maxBytes)
    for (const bufferedChunk of this.#chunks.splice(0)) this.#truncator.add(bufferedChunk)
  }

  body(): Body {
    const { size } = this
    if (this.#truncator !== undefined) {
      const bytes = this.#truncator.end()
      return {
        kind: 'too-large',
        bytes,
        size,
        skippedCount: this.#truncator.skippedCount + (this.exceedsReadLimit ? 1 : 0),
      }
    }
    const bytes = this.#chunks.length === 1 ? (this.#chunks[0] as Buffer) : Buffer.concat(this.#chunks)
    return { kind: 'whole', bytes, size }
  }
}
