import { type IncomingMessage, maxHeaderSize, type Server, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { ApiError } from '../api/errors.ts'

/**
 * Far more than scrapers and people need, and few enough that a flood leaves the loop its file descriptors. From
 * `COMFORTABLE` on whoever says nothing has to go; `MAX_CONNECTIONS` are never exceeded.
 */
export const MAX_CONNECTIONS = 512
const COMFORTABLE = 256
/** Whoever has just come may still be about to speak. */
const FIRST_WORD_MS = 1_000
/** A call that takes longer is one whose answer nobody reads, or whose body does not come. */
const CALL_MS = 10_000
const REPORT_MS = 60_000

export type ConnectionRules = {
  /** Called with a sentence for the log, at most once a minute. */
  readonly onNotice?: ((sentence: string) => void) | undefined
  /**
   * Which calls are given up where everybody is busy: those that only read before those that bring something, and none that
   * may take as long as it likes.
   */
  readonly kindOf: (incoming: IncomingMessage) => 'reads' | 'brings' | 'takes-its-time'
  readonly nowMs?: () => number
}

/**
 * Makes room for who comes next: the connection that has been idle for longest is closed, whoever holds it. A limit alone
 * would let a few hundred that never speak shut out health checks and alerts.
 */
export class Connections {
  readonly #rules: ConnectionRules
  readonly #nowMs: () => number
  /** Since when each waits for a request, the longest first. */
  readonly #idle = new Map<Socket, number>()
  /** Since when each waits for its answer, the longest first. */
  readonly #busy = { reads: new Map<Socket, number>(), brings: new Map<Socket, number>() }
  /** With the answers that are under way on each. */
  readonly #open = new Map<Socket, Set<ServerResponse>>()
  #turnedOut = 0
  #reportedMs = Number.NEGATIVE_INFINITY

  constructor(server: Server, rules: ConnectionRules) {
    this.#rules = rules
    this.#nowMs = rules.nowMs ?? (() => performance.now())
    server.on('connection', (socket) => this.#come(socket))
    server.on('secureConnection', (socket: Socket) => this.#secured(socket))
    server.on('request', (incoming, outgoing) => this.#ask(incoming, outgoing))
    server.on('error', (error: NodeJS.ErrnoException) => this.#fail(error))
  }

  /** Whether nothing was begun on it that a further answer would garble. */
  mayBeAnswered(socket: Socket): boolean {
    const answers = this.#open.get(socket)
    return answers !== undefined && [...answers].every(({ headersSent }) => !headersSent)
  }

  /** Node's own `closeAllConnections` misses those that have not finished a TLS handshake. */
  closeAll(): void {
    for (const socket of this.#open.keys()) socket.destroy()
  }

  /** After a TLS handshake requests arrive on a new socket, which takes the place of the one below it. */
  #secured(socket: Socket): void {
    const ends = ['remotePort', 'remoteAddress', 'localAddress'] as const
    const below = [...this.#idle.keys()].find((each) => ends.every((end) => each[end] === socket[end]))
    if (below !== undefined) this.#forget(below)
    this.#come(socket)
  }

  #come(socket: Socket): void {
    const nowMs = this.#nowMs()
    while (this.#open.size >= COMFORTABLE && this.#letGo(this.#idle, nowMs - FIRST_WORD_MS)) {}
    if (this.#open.size >= MAX_CONNECTIONS && !this.#makeRoom(nowMs)) {
      this.#turnOut(socket)
    } else {
      this.#open.set(socket, new Set())
      this.#idle.set(socket, nowMs)
      socket.once('close', () => this.#forget(socket))
    }
    this.#report(nowMs)
  }

  #ask(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const { socket } = incoming
    const answers = this.#open.get(socket)
    if (answers === undefined) return
    answers.add(outgoing)
    this.#idle.delete(socket)
    const kind = this.#rules.kindOf(incoming)
    if (kind !== 'takes-its-time') this.#busy[kind].set(socket, this.#nowMs())
    outgoing.once('close', () => {
      answers.delete(outgoing)
      if (answers.size > 0 || !this.#open.has(socket)) return
      this.#busy.reads.delete(socket)
      this.#busy.brings.delete(socket)
      this.#idle.set(socket, this.#nowMs())
    })
  }

  #makeRoom(nowMs: number): boolean {
    const { reads, brings } = this.#busy
    return this.#letGo(this.#idle, nowMs) || this.#letGo(reads, nowMs - CALL_MS) || this.#letGo(brings, nowMs - CALL_MS)
  }

  /** Closes the first of them if it has been there since `sinceMs` or longer. */
  #letGo(from: ReadonlyMap<Socket, number>, sinceMs: number): boolean {
    const [longest] = from
    if (longest === undefined || longest[1] > sinceMs) return false
    this.#forget(longest[0])
    this.#turnOut(longest[0])
    return true
  }

  #forget(socket: Socket): void {
    this.#open.delete(socket)
    this.#idle.delete(socket)
    this.#busy.reads.delete(socket)
    this.#busy.brings.delete(socket)
  }

  #turnOut(socket: Socket): void {
    this.#turnedOut += 1
    socket.destroy()
  }

  #report(nowMs: number): void {
    if (this.#turnedOut === 0 || nowMs - this.#reportedMs < REPORT_MS) return
    const [from, held] = this.#holdsMost()
    this.#rules.onNotice?.(
      `${this.#open.size} connections are open at once, ${held} of them from ${from}; at most ${MAX_CONNECTIONS} are held. ` +
        `Those that are idle for longest are closed to make room: ${this.#turnedOut} since the last such line. ` +
        'Something there opens connections and does not close them.',
    )
    this.#reportedMs = nowMs
    this.#turnedOut = 0
  }

  /** What keeps it from listening at all is reported to whoever started it. */
  #fail({ syscall, code, message }: NodeJS.ErrnoException): void {
    const nowMs = this.#nowMs()
    if (syscall !== 'accept' || nowMs - this.#reportedMs < REPORT_MS) return
    this.#reportedMs = nowMs
    this.#rules.onNotice?.(`New connections cannot be accepted (${code ?? message}), with ${this.#open.size} open.`)
  }

  #holdsMost(): readonly [string, number] {
    const held = new Map<string, number>()
    for (const { remoteAddress = 'programs of this machine' } of this.#open.keys()) {
      held.set(remoteAddress, (held.get(remoteAddress) ?? 0) + 1)
    }
    return [...held].sort(([, one], [, other]) => other - one)[0] ?? ['nobody', 0]
  }
}

const KIBIBYTE = 1024

/** What was wrong with a request that never reached the app, as Node names it: its status, and a sentence. */
const ANSWERS: Readonly<Record<string, readonly [string, string]>> = {
  HPE_HEADER_OVERFLOW: [
    '431 Request Header Fields Too Large',
    `The address and the headers of the request are larger than ${maxHeaderSize / KIBIBYTE} KiB together.`,
  ],
  ERR_HTTP_REQUEST_TIMEOUT: ['408 Request Timeout', 'The request did not arrive completely in time.'],
}
const OTHER = ['400 Bad Request', 'This is not an HTTP/1.1 request.'] as const

/** Node would answer with a bare status, from which nobody learns what was too large. */
export function answerClientErrors(server: Server, connections: Connections): void {
  server.on('clientError', (error: NodeJS.ErrnoException, stream) => {
    const socket = stream as Socket
    // A client that sent nothing gets no answer, and in the middle of an answer nothing can be said.
    if (!socket.writable || socket.bytesRead === 0 || !connections.mayBeAnswered(socket)) return socket.destroy()
    const [status, sentence] = ANSWERS[error.code ?? ''] ?? OTHER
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
