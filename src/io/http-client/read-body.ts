import type { IncomingMessage } from 'node:http'
import type { Readable } from 'node:stream'
import { createGunzip, gunzipSync } from 'node:zlib'

export type BodyOptions = {
  /** The maximum size of the response body after decompression. The exchange fails if the body is larger. */
  readonly maxBytes: number
  /** If set, a larger body is no failure, and ends after `maxBytes`. */
  readonly truncates?: boolean
  /** If set, only the end of the body is kept: at least this many bytes, rounded up to whole chunks. */
  readonly maxTailBytes?: number
  readonly acceptsGzip?: boolean
}

export type ResponseBody = {
  readonly text: string
  /** The number of bytes that were dropped from the start of the body because of the `maxTailBytes` option. */
  readonly droppedBytes: number
}

type BodyListener = {
  readonly onEnd: (body: ResponseBody) => void
  readonly onTooLarge: () => void
  readonly onError: (error: unknown) => void
}

/**
 * A compressed body up to this size is unpacked in one step. A stream and its trips to the thread pool would cost
 * several times as much as the unpacking itself.
 */
const MAX_SMALL_BODY_BYTES = 64 * 1024
/** This limits the time for which unpacking in one step can block the event loop. */
const MAX_UNPACKED_AT_ONCE_BYTES = 1024 * 1024

export function readBody(incoming: IncomingMessage, options: BodyOptions, listener: BodyListener): void {
  const { headers } = incoming
  const isCompressed = options.acceptsGzip === true && /^(?:x-)?gzip$/i.test(headers['content-encoding'] ?? '')
  if (!isCompressed) return readStream(incoming, options, listener)
  incoming.on('error', listener.onError)
  const isSmall = Number(headers['content-length']) <= MAX_SMALL_BODY_BYTES
  if (!isSmall) return readStream(incoming.pipe(createGunzip()), options, listener)
  const chunks: Buffer[] = []
  incoming.on('data', (chunk: Buffer) => chunks.push(chunk))
  incoming.on('end', () => {
    const compressed = Buffer.concat(chunks)
    const text = unpackAtOnce(compressed, options)
    if (text === undefined) readStream(createGunzip().end(compressed), options, listener)
    else listener.onEnd({ text, droppedBytes: 0 })
  })
}

/** Returns undefined if the body is damaged or reaches a limit. Both cases are left to `readStream`. */
function unpackAtOnce(compressed: Buffer, { maxBytes, maxTailBytes = maxBytes }: BodyOptions): string | undefined {
  const maxOutputLength = Math.min(maxBytes, maxTailBytes, MAX_UNPACKED_AT_ONCE_BYTES)
  try {
    return gunzipSync(compressed, { maxOutputLength }).toString()
  } catch {
    return undefined
  }
}

function readStream(body: Readable, options: BodyOptions, listener: BodyListener): void {
  const { maxBytes, maxTailBytes = Number.POSITIVE_INFINITY } = options
  const chunks: Buffer[] = []
  let bytes = 0
  let droppedBytes = 0
  body.on('error', listener.onError)
  body.on('data', (chunk: Buffer) => {
    bytes += chunk.length
    if (bytes > maxBytes && !options.truncates) return listener.onTooLarge()
    chunks.push(chunk)
    if (bytes > maxBytes) return listener.onEnd({ text: Buffer.concat(chunks, maxBytes).toString(), droppedBytes })
    while (bytes - droppedBytes - (chunks[0] as Buffer).length >= maxTailBytes) {
      droppedBytes += (chunks.shift() as Buffer).length
    }
  })
  body.on('end', () => listener.onEnd({ text: Buffer.concat(chunks).toString(), droppedBytes }))
}
