import type { IncomingMessage } from 'node:http'
import { createUnzip } from 'node:zlib'
import { LongBody } from './long-body.ts'

/**
 * `too-large`: what fits of it. `gone`: the caller went away, or was too slow for the server's own time limit; with what
 * had come by then.
 */
export type Body = {
  readonly kind: 'whole' | 'too-large' | 'gone'
  readonly bytes: Buffer
  /** Of the whole body, as far as it was read. */
  readonly size: number
  /** Alerts that had no room; missing where they cannot be counted. */
  readonly skipped?: number
}

/** So much of a body that is too large is still read: a caller that writes on hears no answer. */
export const MAX_READ_BYTES = 128 * 1024 * 1024
/** What is kept of one that breaks off, for people. */
const BEGINNING_BYTES = 16 * 1024
const PACKED = /gzip|deflate/i

/** Reads the body of a request, unpacked, and keeps never more than `maxBytes` of it. */
export async function readBody(incoming: IncomingMessage, maxBytes: number): Promise<Body> {
  const body = await received(incoming, maxBytes)
  const { kind, bytes, size } = body
  // What is declared counts only where the bytes bear it out.
  const isPacked = PACKED.test(incoming.headers['content-encoding'] ?? '') && (bytes[0] === 0x1f || bytes[0] === 0x78)
  if (!isPacked) return body
  return kind === 'too-large' ? { kind, bytes: Buffer.alloc(0), size } : unpacked(body, maxBytes)
}

function received(incoming: IncomingMessage, maxBytes: number): Promise<Body> {
  return new Promise((resolve) => {
    const room = new Room(maxBytes)
    let ended = false
    const end = (isGone: boolean) => {
      if (ended) return
      ended = true
      const body = room.body()
      const beginning = () => Buffer.from(body.bytes.subarray(0, BEGINNING_BYTES))
      resolve(isGone ? { kind: 'gone', bytes: beginning(), size: body.size } : body)
    }
    incoming.on('data', (chunk: Buffer) => {
      if (!ended) room.add(chunk)
      if (room.isOver) end(false)
    })
    incoming.on('end', () => end(false))
    incoming.on('error', () => end(true))
    incoming.on('close', () => end(true))
  })
}

/** A few bytes may unpack to thousands of times as many. */
async function unpacked(packed: Body, maxBytes: number): Promise<Body> {
  const room = new Room(maxBytes)
  const unzip = createUnzip()
  unzip.end(packed.bytes)
  try {
    for await (const chunk of unzip) {
      room.add(chunk as Buffer)
      if (room.isOver) break
    }
  } catch {
    if (room.size === 0) return packed
  }
  return packed.kind === 'gone' ? { ...room.body(), kind: 'gone' } : room.body()
}

/** Keeps a body as it is, and from the limit on what fits of it. */
class Room {
  size = 0
  readonly #maxBytes: number
  readonly #chunks: Buffer[] = []
  #long: LongBody | undefined

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  get isOver(): boolean {
    return this.size > MAX_READ_BYTES
  }

  add(chunk: Buffer): void {
    this.size += chunk.length
    this.#chunks.push(chunk)
    if (this.size <= this.#maxBytes) return
    this.#long ??= new LongBody(this.#maxBytes)
    for (const each of this.#chunks.splice(0)) this.#long.add(each)
  }

  body(): Body {
    const { size } = this
    if (this.#long !== undefined) {
      const bytes = this.#long.end()
      return { kind: 'too-large', bytes, size, skipped: this.#long.skipped + (this.isOver ? 1 : 0) }
    }
    const bytes = this.#chunks.length === 1 ? (this.#chunks[0] as Buffer) : Buffer.concat(this.#chunks)
    return { kind: 'whole', bytes, size }
  }
}
