import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Readable } from 'node:stream'
import { LabError } from '../lab-error.ts'

/**
 * How the server treats the next requests.
 * - `up`: it behaves as the service documents.
 * - `ratelimit`: it returns 429 with the service's own retry hint.
 * - `error`: it returns 500.
 * - `not-found`: it returns 404.
 * - `reset`: it reads the request and resets the connection.
 * - `hang`: it never responds.
 * - `slow`: it responds after `responseDelayMs`.
 * - `garbage`: it returns 200 with a body that is not JSON.
 * - `lost`: it accepts the message and then resets the connection, so the client cannot know that it arrived.
 */
export type ChannelMode = 'up' | 'ratelimit' | 'error' | 'not-found' | 'reset' | 'hang' | 'slow' | 'garbage' | 'lost'

export type ChannelRequest = {
  readonly method: string
  readonly path: string
  readonly query: URLSearchParams
  readonly headers: Readonly<Record<string, string | undefined>>
  readonly text: string
}

export type ChannelReply = {
  readonly status: number
  readonly headers?: Readonly<Record<string, string>>
  readonly body: string
  /** If set, the response stays open after `body`, and continues with this stream. */
  readonly stream?: Readable
}

/**
 * Emulates the API of one notification service. `reply` builds its normal response, and `rateLimitReply` builds its
 * response to a rate-limited request. A reply that is a promise is held until it settles, as a long poll is. `closed`
 * aborts when the request is over, also if the client has left or the server stops.
 */
export interface ChannelEmulator {
  readonly name: string
  reply(request: ChannelRequest, closed?: AbortSignal): ChannelReply | Promise<ChannelReply>
  rateLimitReply(request: ChannelRequest): ChannelReply
}

const MAX_BODY_BYTES = 4 * 1024 * 1024

/**
 * Serves an emulated notification service on a loopback port. Set `mode` to inject failures such as rate limiting or
 * connection resets.
 */
export class ChannelServer {
  mode: ChannelMode = 'up'
  responseDelayMs = 500
  /** If set, `mode` applies to only this many requests, after which the server is `up` again. */
  modeRequestsRemaining: number | undefined
  /** Every request that was received, regardless of the response. */
  readonly requests: ChannelRequest[] = []
  readonly #emulator: ChannelEmulator
  readonly #server: Server
  readonly #watchers = new Set<() => void>()
  readonly #delayedResponseTimers = new Set<NodeJS.Timeout>()

  private constructor(emulator: ChannelEmulator) {
    this.#emulator = emulator
    this.#server = createServer((incoming, outgoing) => void this.#handleRequest(incoming, outgoing))
  }

  /** Starts a server; port 0 picks a free port. Throws `LabError` if it cannot listen. */
  static async open(emulator: ChannelEmulator, address = '127.0.0.1', port = 0): Promise<ChannelServer> {
    const server = new ChannelServer(emulator)
    await new Promise<void>((resolve, reject) => {
      server.#server.once('error', (error: NodeJS.ErrnoException) => {
        const inUse = error.code === 'EADDRINUSE'
        const sentence = `the lab cannot listen on ${address}:${port} (${error.code ?? error.message})`
        reject(new LabError(inUse ? 'address-in-use' : 'cannot-listen', sentence))
      })
      server.#server.listen(port, address, resolve)
    })
    return server
  }

  get url(): string {
    const { address, port } = this.#server.address() as AddressInfo
    return `http://${address}:${port}`
  }

  /** Calls `watcher` after each request. Returns a function that unsubscribes it. */
  watch(watcher: () => void): () => void {
    this.#watchers.add(watcher)
    return () => this.#watchers.delete(watcher)
  }

  async stop(): Promise<void> {
    for (const timer of this.#delayedResponseTimers) clearTimeout(timer)
    this.#server.closeAllConnections()
    await new Promise((resolve) => this.#server.close(resolve))
  }

  async #handleRequest(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const request = await readRequest(incoming)
    if (request === undefined) return
    this.requests.push(request)
    const mode = this.#nextMode()
    if (mode === 'reset') incoming.socket.resetAndDestroy()
    else if (mode !== 'hang') {
      const closed = new AbortController()
      outgoing.once('close', () => closed.abort())
      const reply = this.#buildReply(request, mode, closed.signal)
      const respond = () => void writeReply(outgoing, reply)
      if (mode === 'lost') incoming.socket.resetAndDestroy()
      else if (mode === 'slow') this.#respondSlowly(respond)
      else respond()
    }
    for (const watcher of [...this.#watchers]) watcher()
  }

  #nextMode(): ChannelMode {
    if (this.modeRequestsRemaining === undefined) return this.mode
    if (this.modeRequestsRemaining === 0) return 'up'
    this.modeRequestsRemaining -= 1
    return this.mode
  }

  #buildReply(request: ChannelRequest, mode: ChannelMode, closed: AbortSignal): ChannelReply | Promise<ChannelReply> {
    if (mode === 'ratelimit') return this.#emulator.rateLimitReply(request)
    if (mode === 'error') return { status: 500, body: 'Internal Server Error' }
    if (mode === 'not-found') return { status: 404, body: '{"message":"Not Found"}' }
    if (mode === 'garbage') return { status: 200, body: '<html>It works!</html>' }
    return this.#emulator.reply(request, closed)
  }

  #respondSlowly(respond: () => void): void {
    const timer = setTimeout(() => {
      this.#delayedResponseTimers.delete(timer)
      respond()
    }, this.responseDelayMs)
    this.#delayedResponseTimers.add(timer)
  }
}

async function writeReply(outgoing: ServerResponse, reply: ChannelReply | Promise<ChannelReply>): Promise<void> {
  const { status, headers, body, stream } = await reply
  outgoing.writeHead(status, headers)
  if (stream === undefined) outgoing.end(body)
  else {
    outgoing.write(body)
    stream.pipe(outgoing)
  }
}

/** Reads a request. Returns undefined if the client disconnected or the body exceeds `MAX_BODY_BYTES`. */
async function readRequest(incoming: IncomingMessage): Promise<ChannelRequest | undefined> {
  const chunks: Buffer[] = []
  let bytes = 0
  try {
    for await (const chunk of incoming as AsyncIterable<Buffer>) {
      bytes += chunk.length
      if (bytes > MAX_BODY_BYTES) {
        incoming.destroy()
        return undefined
      }
      chunks.push(chunk)
    }
  } catch {
    return undefined
  }
  const url = new URL(incoming.url ?? '/', 'http://channel')
  const headers = Object.fromEntries(
    Object.entries(incoming.headers).map(([name, value]) => [name, Array.isArray(value) ? value.join(', ') : value]),
  )
  const { method = 'GET' } = incoming
  return { method, path: url.pathname, query: url.searchParams, headers, text: Buffer.concat(chunks).toString('utf8') }
}
