import type { ClientRequest, IncomingMessage } from 'node:http'
import { Agent, type RequestOptions, request } from 'node:https'
import type { Readable } from 'node:stream'
import type { TLSSocket } from 'node:tls'
import { createGunzip } from 'node:zlib'
import type { ApiFailure } from '../../core/cluster/types.ts'
import type { CodedFailure, Failure, Result } from '../../core/result.ts'
import { loadPin, type Pin, type Pinning } from '../../tls/pinning.ts'

export type Exchange = {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  readonly target: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
  readonly limit: BodyLimit
  /** Ends the exchange at once; what is reported of it is up to whoever aborts. */
  readonly signal: AbortSignal
}

export type RawAnswer = {
  readonly ok: true
  readonly status: number
  readonly reason: string
  readonly contentType: string
  /** The server's own clock, in whole seconds. */
  readonly date?: string
  readonly text: string
  readonly wireBytes: number
  readonly droppedBytes: number
}

/** The sentence goes on from the name of the endpoint and holds no secret. */
export type ExchangeFailure = Failure<{
  code: ApiFailure
  /** The request had left. */
  mayHaveArrived: boolean
}>

/** pveproxy closes a connection that was idle for 5 s: ours are given up before, so that none is used while it closes. */
const IDLE_MS = 4_000
const MAX_SOCKETS = 8
const SELF_MADE = /^(?:SELF_SIGNED|DEPTH_ZERO|UNABLE_TO_VERIFY|UNABLE_TO_GET_ISSUER)/

/**
 * HTTPS to one endpoint over connections that are kept for the next call. Each new one is checked against the pinning
 * before a header is sent. Writes have a connection of their own: on a kept one that just closed it would be open
 * whether they arrived.
 */
export class Connection {
  readonly #base: URL
  readonly #tls: Pinning | undefined
  // No cached sessions: each connection shows its certificate again.
  #agent = newAgent()
  #pin: Pin | undefined

  constructor(base: URL, tls: Pinning | undefined) {
    this.#base = base
    this.#tls = tls
  }

  close(): void {
    this.#agent.destroy()
  }

  async exchange(exchange: Exchange): Promise<RawAnswer | ExchangeFailure> {
    if (this.#tls !== undefined && this.#pin === undefined) {
      const loaded = loadPin(this.#tls)
      if (!loaded.ok) return failure('tls', `cannot be checked: ${loaded.sentence}`, false)
      this.#pin = loaded.pin
    }
    const kept = exchange.method === 'GET'
    const first = await this.#once(exchange, kept)
    // A kept connection that the server had closed meanwhile: once more, on a new one.
    const end = first === 'stale' ? await this.#once(exchange, false) : first
    if (end === 'stale') return failure('unreachable', 'closed the connection without an answer', true)
    // A CA file may have been replaced.
    if (!end.ok && end.code === 'tls') this.#pin = undefined
    return end
  }

  #once(exchange: Exchange, kept: boolean): Promise<RawAnswer | ExchangeFailure | 'stale'> {
    return new Promise((resolve) => {
      let sent = false
      let outgoing: ClientRequest | undefined
      const finish = (end: RawAnswer | ExchangeFailure | 'stale', broken: boolean) => {
        exchange.signal.removeEventListener('abort', abort)
        resolve(end)
        // A connection whose answer was read to its end goes back to the agent by itself.
        if (broken) outgoing?.destroy()
      }
      const abort = () => finish(failure('aborted', 'had not replied when the call was cancelled', sent), true)
      if (exchange.signal.aborted) return abort()
      exchange.signal.addEventListener('abort', abort, { once: true })
      try {
        outgoing = request(new URL(exchange.target, this.#base), this.#options(exchange, kept))
      } catch (error) {
        return finish(
          failure('rejected', `cannot be asked: HTTP cannot carry the request (${codeOf(error)})`, false),
          true,
        )
      }
      const running = outgoing
      running.on('error', (error: NodeJS.ErrnoException) => {
        const stale = kept && running.reusedSocket && /^(?:ECONNRESET|EPIPE)$/.test(codeOf(error))
        finish(stale ? 'stale' : failureOf(error, sent), true)
      })
      running.on('response', (incoming) => void answered(incoming, exchange.limit).then((end) => finish(end, !end.ok)))
      const send = () => {
        sent = true
        running.end(exchange.body)
      }
      if (this.#pin === undefined) return send()
      this.#whenTrusted(running, this.#pin, send, (end) => finish(end, true))
    })
  }

  #options(exchange: Exchange, kept: boolean): RequestOptions {
    return {
      method: exchange.method,
      agent: kept ? this.#agent : false,
      headers: {
        accept: 'application/json',
        'accept-encoding': 'gzip',
        ...(exchange.body === undefined
          ? {}
          : {
              'content-type': 'application/x-www-form-urlencoded',
              'content-length': String(Buffer.byteLength(exchange.body)),
            }),
        ...exchange.headers,
      },
      ...(this.#pin === undefined ? {} : { rejectUnauthorized: false, secureContext: this.#pin.context }),
    }
  }

  /** Nothing is sent to a server whose certificate is not the pinned one. */
  #whenTrusted(outgoing: ClientRequest, pin: Pin, send: () => void, refuse: (end: ExchangeFailure) => void): void {
    outgoing.on('socket', (socket) => {
      if (outgoing.reusedSocket) return send()
      socket.once('secureConnect', () => {
        const refusal = pin.refusal(socket as TLSSocket)
        if (refusal === undefined) return send()
        const code = this.#tls !== undefined && 'fingerprint' in this.#tls ? 'fingerprint-mismatch' : 'tls'
        refuse(failure(code, `is not trusted: ${refusal}`, false))
      })
    })
  }
}

async function answered(incoming: IncomingMessage, limit: BodyLimit): Promise<RawAnswer | ExchangeFailure> {
  const body = await readBody(incoming, limit)
  if (!body.ok) return { ...body, mayHaveArrived: true }
  return {
    ok: true,
    status: incoming.statusCode ?? 0,
    reason: incoming.statusMessage ?? '',
    contentType: incoming.headers['content-type'] ?? '',
    date: incoming.headers.date,
    text: body.text,
    wireBytes: body.wireBytes,
    droppedBytes: body.droppedBytes,
  }
}

function newAgent(): Agent {
  return new Agent({
    keepAlive: true,
    maxSockets: MAX_SOCKETS,
    maxFreeSockets: 2,
    maxCachedSessions: 0,
    timeout: IDLE_MS,
  })
}

function failureOf(error: NodeJS.ErrnoException, sent: boolean): ExchangeFailure {
  const code = codeOf(error)
  if (SELF_MADE.test(code)) {
    const advice = 'Proxmox signs its own certificates, so pin its CA or its fingerprint with tls'
    return failure('tls', `is not trusted: no known authority signed its certificate (${code}); ${advice}`, false)
  }
  if (/^(?:ERR_TLS|CERT_|ERR_SSL|EPROTO)/.test(code)) {
    return failure('tls', `could not be connected to securely (${code})`, false)
  }
  if (code.startsWith('HPE_')) return failure('malformed-answer', `does not answer in HTTP (${code})`, true)
  return failure('unreachable', `cannot be reached (${code})`, sent)
}

function codeOf(error: unknown): string {
  const { code, name } = error as NodeJS.ErrnoException
  return code ?? name ?? 'UNKNOWN'
}

function failure(code: ApiFailure, sentence: string, mayHaveArrived: boolean): ExchangeFailure {
  return { ok: false, code, sentence, mayHaveArrived }
}

type BodyLimit = {
  /** Of the text, after unpacking. */
  readonly maxBytes: number
  /** More than that: a failure, or only the end is kept and the rest counted (up to `READS_TIMES` as much). */
  readonly beyond: 'fail' | 'keep-end'
}

export type Body = Result<
  {
    text: string
    /** As they came over the wire. */
    wireBytes: number
    /** Left out before `text`. */
    droppedBytes: number
  },
  CodedFailure<'too-large' | 'malformed-answer'>
>

/** So many times the limit is read of an answer whose end is wanted. */
const READS_TIMES = 16

/** Reads a body to its end, unpacked, within a limit. The sentence goes on from `it`. */
function readBody(incoming: IncomingMessage, limit: BodyLimit): Promise<Body> {
  return new Promise((resolve) => {
    const kept: Buffer[] = []
    let wireBytes = 0
    let bytes = 0
    let droppedBytes = 0
    const stream = unpacked(incoming)
    const finish = (body: Body) => {
      // First: `destroy` emits `aborted` at once, which would be taken for the reason.
      resolve(body)
      if (!body.ok) incoming.destroy()
    }
    const cut = () =>
      finish({ ok: false, code: 'malformed-answer', sentence: `broke off its reply after ${wireBytes} bytes` })
    incoming.on('data', (chunk: Buffer) => {
      wireBytes += chunk.length
    })
    incoming.on('aborted', cut)
    incoming.on('error', cut)
    stream.on('error', cut)
    stream.on('data', (chunk: Buffer) => {
      kept.push(chunk)
      bytes += chunk.length
      if (limit.beyond === 'keep-end') {
        while (bytes - (kept[0]?.length ?? bytes) >= limit.maxBytes) {
          const first = kept.shift() as Buffer
          bytes -= first.length
          droppedBytes += first.length
        }
      }
      const max = limit.beyond === 'fail' ? limit.maxBytes : limit.maxBytes * READS_TIMES
      if (bytes + droppedBytes > max) {
        finish({ ok: false, code: 'too-large', sentence: `answers with more than ${max} bytes` })
      }
    })
    stream.on('end', () => {
      finish({ ok: true, text: Buffer.concat(kept).toString('utf8'), wireBytes, droppedBytes })
    })
  })
}

function unpacked(incoming: IncomingMessage): Readable {
  return /^(?:x-)?gzip$/i.test(incoming.headers['content-encoding'] ?? '') ? incoming.pipe(createGunzip()) : incoming
}
