import { type IncomingMessage, maxHeaderSize, type Server, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { ApiError } from '../api/errors.ts'

/**
 * The hard limit on open connections. It is far above normal usage, but keeps a connection flood from using up the file
 * descriptors that probes need. Eviction of idle connections starts earlier, at `SOFT_CONNECTION_LIMIT`.
 */
export const MAX_CONNECTIONS = 512
const SOFT_CONNECTION_LIMIT = 256
/** A new connection gets this long to send its first request before it can be closed as idle. */
const FIRST_REQUEST_GRACE_MS = 1_000
/**
 * A request that takes longer than this is assumed to be stalled: its body is not arriving, or its response is not
 * being read.
 */
const STALLED_REQUEST_MS = 10_000
const WARNING_INTERVAL_MS = 60_000

export type ConnectionLimiterOptions = {
  /** Called with a warning to log, at most once a minute. */
  readonly onNotice?: ((sentence: string) => void) | undefined
  /**
   * Classifies a request, to decide which connection to close when all connections are busy:
   * - `reads`: an ordinary request. Stalled requests of this kind are dropped first.
   * - `brings`: a webhook request. Stalled requests of this kind are dropped next.
   * - `takes-its-time`: a long-running request, which is never dropped.
   */
  readonly classifyRequest: (incoming: IncomingMessage) => 'reads' | 'brings' | 'takes-its-time'
  readonly nowMs?: () => number
}

/**
 * Limits the number of open connections by closing the one that has been idle longest. If new connections were simply
 * refused at the limit, a few hundred idle ones could block health checks and incoming alerts.
 */
export class ConnectionLimiter {
  readonly #options: ConnectionLimiterOptions
  readonly #nowMs: () => number
  /** The time at which each idle connection started waiting for a request, oldest first. */
  readonly #idleSince = new Map<Socket, number>()
  /** The time at which the request on each busy connection arrived, oldest first. */
  readonly #busySince = { reads: new Map<Socket, number>(), brings: new Map<Socket, number>() }
  /** All open connections, with the responses in flight on each. */
  readonly #openConnections = new Map<Socket, Set<ServerResponse>>()
  #evictedCount = 0
  #lastWarningMs = Number.NEGATIVE_INFINITY

  constructor(server: Server, options: ConnectionLimiterOptions) {
    this.#options = options
    this.#nowMs = options.nowMs ?? (() => performance.now())
    server.on('connection', (socket) => this.#onConnection(socket))
    server.on('secureConnection', (socket: Socket) => this.#onSecureConnection(socket))
    server.on('request', (incoming, outgoing) => this.#onRequest(incoming, outgoing))
    server.on('error', (error: NodeJS.ErrnoException) => this.#onError(error))
  }

  /**
   * Reports whether an error response can be written to the socket without corrupting a response that is already being
   * sent.
   */
  canSendError(socket: Socket): boolean {
    const responses = this.#openConnections.get(socket)
    return responses !== undefined && [...responses].every(({ headersSent }) => !headersSent)
  }

  /** Closes every connection. Node's `closeAllConnections` misses those that have not finished a TLS handshake. */
  closeAll(): void {
    for (const socket of this.#openConnections.keys()) socket.destroy()
  }

  /**
   * Tracks the TLS socket in place of its underlying TCP socket, because requests arrive on the TLS socket after the
   * handshake.
   */
  #onSecureConnection(socket: Socket): void {
    const addressFields = ['remotePort', 'remoteAddress', 'localAddress'] as const
    const tcpSocket = [...this.#idleSince.keys()].find((candidate) =>
      addressFields.every((field) => candidate[field] === socket[field]),
    )
    if (tcpSocket !== undefined) this.#untrack(tcpSocket)
    this.#onConnection(socket)
  }

  #onConnection(socket: Socket): void {
    const nowMs = this.#nowMs()
    while (
      this.#openConnections.size >= SOFT_CONNECTION_LIMIT &&
      this.#evictOldest(this.#idleSince, nowMs - FIRST_REQUEST_GRACE_MS)
    ) {}
    if (this.#openConnections.size >= MAX_CONNECTIONS && !this.#makeRoom(nowMs)) {
      this.#evict(socket)
    } else {
      this.#openConnections.set(socket, new Set())
      this.#idleSince.set(socket, nowMs)
      socket.once('close', () => this.#untrack(socket))
    }
    this.#warnAboutEvictions(nowMs)
  }

  #onRequest(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { socket } = incoming
    const responses = this.#openConnections.get(socket)
    if (responses === undefined) return
    responses.add(outgoing)
    this.#idleSince.delete(socket)
    const kind = this.#options.classifyRequest(incoming)
    if (kind !== 'takes-its-time') this.#busySince[kind].set(socket, this.#nowMs())
    outgoing.once('close', () => {
      responses.delete(outgoing)
      if (responses.size > 0 || !this.#openConnections.has(socket)) return
      this.#busySince.reads.delete(socket)
      this.#busySince.brings.delete(socket)
      this.#idleSince.set(socket, this.#nowMs())
    })
  }

  #makeRoom(nowMs: number): boolean {
    const { reads, brings } = this.#busySince
    return (
      this.#evictOldest(this.#idleSince, nowMs) ||
      this.#evictOldest(reads, nowMs - STALLED_REQUEST_MS) ||
      this.#evictOldest(brings, nowMs - STALLED_REQUEST_MS)
    )
  }

  /**
   * Closes the oldest connection in `from`, unless its timestamp is later than `sinceMs`. Returns true if a connection
   * was closed.
   */
  #evictOldest(from: ReadonlyMap<Socket, number>, sinceMs: number): boolean {
    const [oldest] = from
    if (oldest === undefined || oldest[1] > sinceMs) return false
    this.#untrack(oldest[0])
    this.#evict(oldest[0])
    return true
  }

  #untrack(socket: Socket): void {
    this.#openConnections.delete(socket)
    this.#idleSince.delete(socket)
    this.#busySince.reads.delete(socket)
    this.#busySince.brings.delete(socket)
  }

  #evict(socket: Socket): void {
    this.#evictedCount += 1
    socket.destroy()
  }

  #warnAboutEvictions(nowMs: number): void {
    if (this.#evictedCount === 0 || nowMs - this.#lastWarningMs < WARNING_INTERVAL_MS) return
    const [from, connectionCount] = this.#busiestClient()
    this.#options.onNotice?.(
      `${this.#openConnections.size} connections are open at once, ${connectionCount} of them from ${from}; the limit is ${MAX_CONNECTIONS}. ` +
        `The connections that have been idle longest are being closed to make room (${this.#evictedCount} since the last warning). ` +
        'A client at that address is probably not closing its connections.',
    )
    this.#lastWarningMs = nowMs
    this.#evictedCount = 0
  }

  /**
   * Logs errors from accepting connections. Errors from `listen` are ignored here, because the code that starts the
   * server handles them.
   */
  #onError({ syscall, code, message }: NodeJS.ErrnoException): void {
    const nowMs = this.#nowMs()
    if (syscall !== 'accept' || nowMs - this.#lastWarningMs < WARNING_INTERVAL_MS) return
    this.#lastWarningMs = nowMs
    this.#options.onNotice?.(
      `Cannot accept new connections (${code ?? message}); ${this.#openConnections.size} currently open.`,
    )
  }

  #busiestClient(): readonly [string, number] {
    const connectionCount = new Map<string, number>()
    for (const { remoteAddress = 'local programs' } of this.#openConnections.keys()) {
      connectionCount.set(remoteAddress, (connectionCount.get(remoteAddress) ?? 0) + 1)
    }
    return [...connectionCount].sort(([, a], [, b]) => b - a)[0] ?? ['nobody', 0]
  }
}

const KIBIBYTE = 1024

/** The status line and message for a request that never reached the app, keyed by Node's error code. */
const CLIENT_ERRORS: Readonly<Record<string, readonly [string, string]>> = {
  HPE_HEADER_OVERFLOW: [
    '431 Request Header Fields Too Large',
    `The request URL and headers are larger than ${maxHeaderSize / KIBIBYTE} KiB in total.`,
  ],
  ERR_HTTP_REQUEST_TIMEOUT: ['408 Request Timeout', 'Timed out waiting for the complete request.'],
}
const DEFAULT_CLIENT_ERROR = ['400 Bad Request', 'This is not an HTTP/1.1 request.'] as const

/**
 * Responds to malformed, oversized and timed-out requests with a JSON error that explains the problem. By default,
 * Node.js sends only a status line.
 */
export function handleClientErrors(server: Server, connections: ConnectionLimiter): void {
  server.on('clientError', (error: NodeJS.ErrnoException, stream) => {
    const socket = stream as Socket
    // Close the connection without a response if the client sent nothing, or if another response is already being sent.
    if (!socket.writable || socket.bytesRead === 0 || !connections.canSendError(socket)) return socket.destroy()
    const [status, sentence] = CLIENT_ERRORS[error.code ?? ''] ?? DEFAULT_CLIENT_ERROR
    const body = JSON.stringify({ error: { code: 'bad-request', sentence } } satisfies ApiError)
    const head = [
      `HTTP/1.1 ${status}`,
      'connection: close',
      'content-type: application/json',
      `content-length: ${Buffer.byteLength(body)}`,
    ]
    socket.end(`${head.join('\r\n')}\r\n\r\n${body}`, () => socket.destroy())
  })
}
