import { type ClientRequest, request as plainRequest, type RequestOptions } from 'node:http'
import { request as tlsRequest } from 'node:https'
import { connect, isIP, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { formatDurationText } from '../../core/format.ts'
import type { Failure } from '../../core/result.ts'
import { DAY_MS } from '../../core/time.ts'
import { fitAddressAttempts } from '../address-attempts.ts'
import { lookup } from '../dns/address-book.ts'
import { loadPin, type Pin, type TlsSettings } from '../tls/pinning.ts'
import { type ExchangeError, exchange } from './exchange.ts'

export type HttpCall = {
  readonly url: string
  /** A Unix socket to connect to instead of the URL's host. It cannot be combined with `canSend`. */
  readonly socketPath?: string
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE' | 'HEAD'
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | Uint8Array
  /** The timeout for the whole request, including reading the response body. */
  readonly timeoutMs: number
  readonly signal?: AbortSignal
  /** How to verify the certificate of an https server. By default, the usual certificate authorities are trusted. */
  readonly tls?: TlsSettings
  /** The maximum size of the response body, 256 KiB by default. A larger response is a failure. */
  readonly maxResponseBytes?: number
  /** If set, a larger response is cut off instead. */
  readonly truncates?: boolean
  /**
   * Called after connecting, just before the request is sent. If it returns false, nothing is sent. Use it for requests
   * that must not arrive late. With this option, a failed request also resets the TCP connection, so that the kernel
   * stops retransmitting the request.
   */
  readonly canSend?: () => boolean
  /** Called with each chunk of the response body as it arrives. Use it to follow a response that does not end. */
  readonly onData?: (chunk: Buffer) => void
}

/**
 * A request that got no usable response. `mayHaveArrived` is true if the request had already been sent. The error
 * message never contains the URL, a header or the body, because any of them may hold a secret.
 */
export type HttpFailure = Failure<{
  code: 'unreachable' | 'timeout' | 'tls' | 'malformed-answer' | 'aborted'
  mayHaveArrived: boolean
}>

/**
 * An HTTP response with any status code. Redirects are never followed, because following one could turn a POST into a
 * GET without a body.
 */
export type HttpResponse = {
  readonly ok: true
  readonly status: number
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>
  readonly text: string
  /** The size of the request body, if the request had one. */
  readonly sentBytes?: number
  /** The delay from the `Retry-After` header, if the response has one. */
  readonly retryAfterMs?: number
}

const MAX_RESPONSE_BYTES = 256 * 1024
const CONNECT_ERROR_CODES = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'EADDRNOTAVAIL',
])

/** Sends one HTTP request over a new connection. It never throws for network errors, server errors or invalid URLs. */
export async function httpCall(call: HttpCall): Promise<HttpResponse | HttpFailure> {
  const url = URL.parse(call.url)
  if (url === null) return httpFailure('unreachable', 'the address is not a valid URL', false)
  if (url.protocol !== 'https:' && url.protocol !== 'http:') {
    return httpFailure('unreachable', 'the URL must start with http:// or https://', false)
  }
  const loaded = call.tls === undefined || url.protocol === 'http:' ? undefined : loadPin(call.tls)
  if (loaded?.ok === false) return httpFailure('tls', loaded.sentence, false)
  const { body, timeoutMs, signal, canSend, onData, truncates, maxResponseBytes: maxBytes = MAX_RESPONSE_BYTES } = call
  const pin = loaded?.pin
  let tcpSocket: Socket | undefined
  const open = () => createRequest(call, url, pin, (socket) => (tcpSocket = socket))
  const onAbandon = () => tcpSocket?.readyState === 'open' && tcpSocket.resetAndDestroy()
  const result = await exchange(open, { body, timeoutMs, signal, canSend, onData, maxBytes, truncates, pin, onAbandon })
  if (!result.ok) return toHttpFailure(result, timeoutMs, maxBytes)
  const { statusCode = 0, headers } = result.incoming
  return {
    ok: true,
    status: statusCode,
    headers,
    text: result.text,
    ...(body === undefined ? {} : { sentBytes: Buffer.byteLength(body) }),
    retryAfterMs: parseRetryAfterMs(headers['retry-after'], Date.now()),
  }
}

function createRequest(
  call: HttpCall,
  url: URL,
  pin: Pin | undefined,
  onTcpSocket: (socket: Socket) => void,
): ClientRequest {
  const options: RequestOptions & { rejectUnauthorized?: boolean; secureContext?: unknown } = {
    method: call.method ?? (call.body === undefined ? 'GET' : 'POST'),
    lookup,
    ...fitAddressAttempts(call.timeoutMs),
    socketPath: call.socketPath,
    ...(call.canSend === undefined ? { agent: false } : buildAgentlessRequestOptions(call, url, pin, onTcpSocket)),
    headers: {
      ...(call.body === undefined ? {} : { 'content-length': Buffer.byteLength(call.body) }),
      ...call.headers,
    },
    ...(pin === undefined ? {} : { rejectUnauthorized: false, secureContext: pin.context }),
  }
  return url.protocol === 'https:' ? tlsRequest(url, options) : plainRequest(url, options)
}

/**
 * Returns request options that connect without an HTTP agent and pass the TCP socket to `onTcpSocket`. The caller needs
 * that socket to reset the connection, and an agent does not expose the TCP socket beneath a TLS connection.
 */
function buildAgentlessRequestOptions(
  { timeoutMs }: HttpCall,
  url: URL,
  pin: Pin | undefined,
  onTcpSocket: (socket: Socket) => void,
): RequestOptions {
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const defaultPort = url.protocol === 'https:' ? 443 : 80
  const createConnection = () => {
    const socket = connect({ host, port: Number(url.port) || defaultPort, lookup, ...fitAddressAttempts(timeoutMs) })
    onTcpSocket(socket)
    if (url.protocol === 'http:') return socket
    const servername = isIP(host) === 0 ? host : undefined
    return connectTls({ socket, host, servername, rejectUnauthorized: pin === undefined, secureContext: pin?.context })
  }
  return { defaultPort, createConnection }
}

function toHttpFailure({ cause, detail, wasSent }: ExchangeError, timeoutMs: number, maxBytes: number): HttpFailure {
  if (cause === 'aborted') return httpFailure('aborted', 'the request was cancelled', wasSent)
  if (cause === 'timeout')
    return httpFailure('timeout', `no complete response within ${formatDurationText(timeoutMs)}`, wasSent)
  if (cause === 'late') return httpFailure('timeout', 'the request could not be sent in time', false)
  if (cause === 'invalid') return httpFailure('unreachable', `the request could not be created (${detail})`, false)
  if (cause === 'untrusted') return httpFailure('tls', detail, false)
  if (cause === 'too-large')
    return httpFailure('malformed-answer', `the response is larger than ${maxBytes} bytes`, true)
  if (/^(?:ERR_TLS|CERT_|UNABLE_TO|DEPTH_ZERO|SELF_SIGNED|ERR_SSL|EPROTO)/.test(detail)) {
    return httpFailure('tls', `the TLS connection failed (${detail})`, false)
  }
  if (detail.startsWith('HPE_'))
    return httpFailure('malformed-answer', `the response is not valid HTTP (${detail})`, true)
  const mayHaveArrived = (wasSent || cause === 'truncated') && !CONNECT_ERROR_CODES.has(detail)
  return httpFailure('unreachable', `the connection failed (${detail})`, mayHaveArrived)
}

function httpFailure(code: HttpFailure['code'], sentence: string, mayHaveArrived: boolean): HttpFailure {
  return { ok: false, code, sentence, mayHaveArrived }
}

/** Longer `Retry-After` delays are assumed to be mistakes and are capped at this value. */
const MAX_RETRY_AFTER_MS = DAY_MS

/**
 * Parses a `Retry-After` header (seconds or a date, RFC 9110) into milliseconds. Returns undefined if it is invalid.
 */
export function parseRetryAfterMs(header: string | undefined, nowMs: number): number | undefined {
  if (header === undefined) return undefined
  const text = header.trim()
  // Some services send fractions of a second.
  const ms = /^\d+(?:\.\d+)?$/.test(text) ? Number(text) * 1000 : Date.parse(text) - nowMs
  if (Number.isNaN(ms)) return undefined
  return Math.min(Math.max(0, Math.ceil(ms)), MAX_RETRY_AFTER_MS)
}
