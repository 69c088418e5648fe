import { type ClientRequest, request as plainRequest, type RequestOptions } from 'node:http'
import { request as tlsRequest } from 'node:https'
import { connect, isIP, type Socket } from 'node:net'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import type { Failure } from '../core/result.ts'
import { loadPin, type Pin, type Pinning } from '../tls/pinning.ts'

export type HttpCall = {
  readonly url: string
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE' | 'HEAD'
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | Uint8Array
  /** From the call to the last byte of the answer. */
  readonly timeoutMs: number
  readonly signal?: AbortSignal
  /** Whom to believe; without it the usual authorities. Only for https. */
  readonly tls?: Pinning
  /** Of the answer; more is a failure. 256 KiB by default. */
  readonly maxAnswerBytes?: number
  /**
   * For a request that must not arrive late. It is asked once the connection stands, and nothing is sent if it says no.
   * If the call fails, the connection is reset, so that the kernel does not go on retransmitting the request.
   */
  readonly mayLeave?: () => boolean
}

/**
 * Why there is no answer. `mayHaveArrived`: the request had left when it failed. The sentence never holds the address,
 * a header or the body, since each may be or hold a secret.
 */
export type HttpFailure = Failure<{
  code: 'unreachable' | 'timeout' | 'tls' | 'malformed-answer' | 'aborted'
  mayHaveArrived: boolean
}>

/** Any status is an answer, a redirect too: it is never followed, since a followed POST becomes an empty GET. */
export type HttpAnswer = {
  readonly ok: true
  readonly status: number
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>
  readonly text: string
  /** Of the body that it answers; missing where there was none. */
  readonly sentBytes?: number
  /** Of the `Retry-After` header, where there is one. */
  readonly retryAfterMs?: number
}

const MAX_ANSWER_BYTES = 256 * 1024
const NOT_SENT = new Set(['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN', 'EHOSTUNREACH', 'ENETUNREACH', 'EADDRNOTAVAIL'])

/** Makes one HTTP call on a connection of its own. Never throws for what a network, a server or an address can do. */
export function httpCall(call: HttpCall): Promise<HttpAnswer | HttpFailure> {
  let url: URL
  try {
    url = new URL(call.url)
  } catch {
    return Promise.resolve(failed('unreachable', 'its address is not a URL', false))
  }
  if (url.protocol !== 'https:' && url.protocol !== 'http:') {
    return Promise.resolve(failed('unreachable', 'its address is neither http nor https', false))
  }
  const pin = call.tls === undefined || url.protocol === 'http:' ? undefined : loadPin(call.tls)
  if (pin?.ok === false) return Promise.resolve(failed('tls', pin.sentence, false))
  if (call.signal?.aborted === true) return Promise.resolve(failed('aborted', 'the call was cancelled', false))
  return new Promise((resolve) => run(call, url, pin?.pin, resolve))
}

function run(call: HttpCall, url: URL, pin: Pin | undefined, resolve: (end: HttpAnswer | HttpFailure) => void): void {
  let sent = false
  let outgoing: ClientRequest
  let tcp: Socket | undefined
  const finish = (end: HttpAnswer | HttpFailure) => {
    clearTimeout(clock)
    call.signal?.removeEventListener('abort', abort)
    // Not from within Node's own handler: a reset beneath TLS closes at once, Node 24 then frees its HTTP parser twice,
    // and a later call crashes the process.
    queueMicrotask(() => {
      if (!end.ok && sent && tcp?.readyState === 'open') tcp.resetAndDestroy()
      outgoing?.destroy()
    })
    resolve(end)
  }
  const abort = () => finish(failed('aborted', 'the call was cancelled', sent))
  const clock = setTimeout(
    () => finish(failed('timeout', `no complete answer in ${call.timeoutMs} ms`, sent)),
    call.timeoutMs,
  )
  call.signal?.addEventListener('abort', abort, { once: true })
  try {
    outgoing = begin(call, url, pin, (socket) => {
      tcp = socket
    })
  } catch (error) {
    // A header or a path that HTTP cannot carry.
    finish(failed('unreachable', `the request cannot be made (${codeOf(error)})`, false))
    return
  }
  outgoing.on('error', (error: NodeJS.ErrnoException) => finish(failureOf(error, sent)))
  outgoing.on('response', (incoming) => {
    const limit = call.maxAnswerBytes ?? MAX_ANSWER_BYTES
    const chunks: Buffer[] = []
    let bytes = 0
    incoming.on('data', (chunk: Buffer) => {
      bytes += chunk.length
      if (bytes > limit) finish(failed('malformed-answer', `its answer is larger than ${limit} bytes`, true))
      else chunks.push(chunk)
    })
    incoming.on('error', (error: NodeJS.ErrnoException) => finish(failureOf(error, true)))
    incoming.on('end', () => {
      const wait = retryAfterMs(incoming.headers['retry-after'], Date.now())
      finish({
        ok: true,
        status: incoming.statusCode ?? 0,
        headers: incoming.headers,
        text: Buffer.concat(chunks).toString('utf8'),
        ...(call.body === undefined ? {} : { sentBytes: Buffer.byteLength(call.body) }),
        retryAfterMs: wait,
      })
    })
  })
  const send = () => {
    if (call.mayLeave?.() === false) return finish(failed('timeout', 'the request could not be sent in time', false))
    sent = true
    outgoing.end(call.body)
  }
  if (pin !== undefined) return whenTrusted(outgoing, pin, send, (sentence) => finish(failed('tls', sentence, false)))
  if (call.mayLeave === undefined) return send()
  outgoing.on('socket', (socket) => socket.once(url.protocol === 'https:' ? 'secureConnect' : 'connect', send))
}

function begin(call: HttpCall, url: URL, pin: Pin | undefined, onTcp: (socket: Socket) => void): ClientRequest {
  const options: RequestOptions & { rejectUnauthorized?: boolean; secureContext?: unknown } = {
    method: call.method ?? (call.body === undefined ? 'GET' : 'POST'),
    ...(call.mayLeave === undefined ? { agent: false } : ownConnection(url, pin, onTcp)),
    headers: {
      ...(call.body === undefined ? {} : { 'content-length': Buffer.byteLength(call.body) }),
      ...call.headers,
    },
    ...(pin === undefined ? {} : { rejectUnauthorized: false, secureContext: pin.context }),
  }
  return url.protocol === 'https:' ? tlsRequest(url, options) : plainRequest(url, options)
}

/** Only a TCP socket can be reset, and an agent does not hand out the one beneath TLS. */
function ownConnection(url: URL, pin: Pin | undefined, onTcp: (socket: Socket) => void): RequestOptions {
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const defaultPort = url.protocol === 'https:' ? 443 : 80
  const createConnection = () => {
    const socket = connect({ host, port: Number(url.port) || defaultPort })
    onTcp(socket)
    if (url.protocol === 'http:') return socket
    const servername = isIP(host) === 0 ? host : undefined
    return connectTls({ socket, host, servername, rejectUnauthorized: pin === undefined, secureContext: pin?.context })
  }
  return { defaultPort, createConnection }
}

/** Nothing is sent to a server whose certificate is not the pinned one. */
function whenTrusted(outgoing: ClientRequest, pin: Pin, send: () => void, refuse: (sentence: string) => void): void {
  outgoing.on('socket', (socket) => {
    socket.once('secureConnect', () => {
      const refusal = pin.refusal(socket as TLSSocket)
      if (refusal === undefined) send()
      else refuse(refusal)
    })
  })
}

function failureOf(error: NodeJS.ErrnoException, sent: boolean): HttpFailure {
  const code = codeOf(error)
  if (/^(?:ERR_TLS|CERT_|UNABLE_TO|DEPTH_ZERO|SELF_SIGNED|ERR_SSL|EPROTO)/.test(code)) {
    return failed('tls', `the secure connection was refused (${code})`, false)
  }
  if (code.startsWith('HPE_')) return failed('malformed-answer', `it does not answer in HTTP (${code})`, true)
  return failed('unreachable', `the connection failed (${code})`, sent && !NOT_SENT.has(code))
}

function codeOf(error: unknown): string {
  const { code, name } = error as NodeJS.ErrnoException
  return code ?? name ?? 'UNKNOWN'
}

function failed(code: HttpFailure['code'], sentence: string, mayHaveArrived: boolean): HttpFailure {
  return { ok: false, code, sentence, mayHaveArrived }
}

/** Longer than this nobody means; it is taken for this. */
const MAX_MS = 24 * 3_600_000

/** Milliseconds of a `Retry-After` header (RFC 9110: seconds, or a date); undefined where it says nothing usable. */
export function retryAfterMs(header: string | undefined, nowMs: number): number | undefined {
  if (header === undefined) return undefined
  const text = header.trim()
  // Some services send fractions of a second.
  const ms = /^\d+(?:\.\d+)?$/.test(text) ? Number(text) * 1000 : Date.parse(text) - nowMs
  if (Number.isNaN(ms)) return undefined
  return Math.min(Math.max(0, Math.ceil(ms)), MAX_MS)
}
