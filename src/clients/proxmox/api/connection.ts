import type { ClientRequest } from 'node:http'
import { Agent, type RequestOptions, request } from 'node:https'
import { urlToHttpOptions } from 'node:url'
import type { ApiFailure, ApiService } from '../../../core/cluster/types.ts'
import type { Failure } from '../../../core/result.ts'
import { fitAddressAttempts } from '../../../io/address-attempts.ts'
import { lookup } from '../../../io/dns/address-book.ts'
import { type ExchangeError, type ExchangeResponse, exchange as send } from '../../../io/http-client/exchange.ts'
import { loadPin, type Pin, type TlsSettings } from '../../../io/tls/pinning.ts'

export type OutgoingRequest = {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  readonly target: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string
  readonly limit: BodyLimit
  /** True if the request changes nothing, so that it may be sent twice. */
  readonly isRepeatable: boolean
  /** Aborts the request immediately. The caller decides whether to report the abort as a timeout or a cancellation. */
  readonly signal: AbortSignal
}

type BodyLimit = {
  /** The maximum size of the body after decompression. */
  readonly maxBytes: number
  /**
   * How to handle a body that exceeds `maxBytes`. `fail` returns an error. `keep-end` reads up to 16 times the limit
   * and keeps only the end of the body.
   */
  readonly onOverflow: 'fail' | 'keep-end'
}

export type RawResponse = {
  readonly ok: true
  readonly status: number
  readonly reason: string
  readonly contentType: string
  /** The `Date` header, which gives the server's clock in whole seconds. */
  readonly date?: string
  readonly text: string
  readonly wireBytes: number
  readonly droppedBytes: number
}

/** A failed request. Callers prefix its message with the endpoint's name. The message contains no secrets. */
export type ExchangeFailure = Failure<{
  code: ApiFailure
  /** Whether the request was sent before the failure. */
  mayHaveArrived: boolean
  deadService?: ApiService
}>

/**
 * How long an idle connection is kept open. This is shorter than pveproxy's idle timeout of 5 s, so that the client
 * never reuses a connection that the server is closing.
 */
const IDLE_TIMEOUT_MS = 4_500
const READ_LIMIT_FACTOR = 16
const SELF_SIGNED_ERRORS = /^(?:SELF_SIGNED|DEPTH_ZERO|UNABLE_TO_VERIFY|UNABLE_TO_GET_ISSUER)/

/**
 * An HTTPS client for one endpoint. Each new connection is checked against the pinned certificate before any header is
 * sent.
 *
 * Reads reuse connections, but writes always open a new one. The server may close an idle connection just as it is
 * reused. The client then cannot tell whether the request arrived, and a write is not safe to repeat.
 */
export class Connection {
  readonly #address: Pick<RequestOptions, 'hostname' | 'port'>
  readonly #tls: TlsSettings | undefined
  readonly #timeoutMs: number
  // TLS sessions are not cached, so the server presents its certificate on each connection.
  #agent = createAgent()
  #pin: Pin | undefined

  /** The caller enforces `timeoutMs`. Here it only limits how long each address of a name is tried. */
  constructor(base: URL, tls: TlsSettings | undefined, timeoutMs = Number.POSITIVE_INFINITY) {
    this.#address = urlToHttpOptions(base)
    this.#tls = tls
    this.#timeoutMs = timeoutMs
  }

  close(): void {
    this.#agent.destroy()
  }

  async exchange(exchange: OutgoingRequest): Promise<RawResponse | ExchangeFailure> {
    if (this.#tls !== undefined && this.#pin === undefined) {
      const loaded = loadPin(this.#tls)
      if (!loaded.ok) return failure('tls', `could not be verified: ${loaded.sentence}`, false)
      this.#pin = loaded.pin
    }
    const first = await this.#sendOnce(exchange, exchange.isRepeatable)
    // If the server had already closed the reused connection, the request is retried once on a new one.
    const result = !first.ok && first.isStaleConnection ? await this.#sendOnce(exchange, false) : first
    if (result.ok) return toRawResponse(result)
    const exchangeFailure = toExchangeFailure(result, exchange.limit, this.#tls)
    // The trusted certificate is reloaded for the next request, because the CA file may have been replaced.
    if (exchangeFailure.code === 'tls') this.#pin = undefined
    return exchangeFailure
  }

  #sendOnce(exchange: OutgoingRequest, reuseConnection: boolean): Promise<ExchangeResponse | ExchangeError> {
    const { body, signal, limit } = exchange
    const open = () => {
      const outgoing = request(this.#buildRequestOptions(exchange, reuseConnection))
      return reuseConnection ? followLastConnectionHeader(outgoing) : outgoing
    }
    const maxTailBytes = limit.onOverflow === 'keep-end' ? limit.maxBytes : undefined
    return send(open, { body, signal, pin: this.#pin, acceptsGzip: true, maxBytes: getReadLimit(limit), maxTailBytes })
  }

  #buildRequestOptions(exchange: OutgoingRequest, reuseConnection: boolean): RequestOptions {
    return {
      host: this.#address.hostname,
      port: this.#address.port,
      path: exchange.target,
      method: exchange.method,
      agent: reuseConnection ? this.#agent : false,
      lookup,
      ...fitAddressAttempts(this.#timeoutMs),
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
}

/**
 * pveproxy passes on the `Connection: close` of pvedaemon, adds its own `Connection: Keep-Alive`, and keeps the
 * connection open (`response` in PVE/APIServer/AnyEvent.pm). Node would obey the first header.
 */
function followLastConnectionHeader(outgoing: ClientRequest): ClientRequest {
  return outgoing.once('response', ({ headersDistinct }) => {
    if (headersDistinct.connection?.at(-1)?.toLowerCase() === 'keep-alive') outgoing.shouldKeepAlive = true
  })
}

function getReadLimit({ maxBytes, onOverflow }: BodyLimit): number {
  return onOverflow === 'fail' ? maxBytes : maxBytes * READ_LIMIT_FACTOR
}

function toRawResponse({ incoming, ...body }: ExchangeResponse): RawResponse {
  const { statusCode = 0, statusMessage = '', headers } = incoming
  const contentType = headers['content-type'] ?? ''
  return { ...body, status: statusCode, reason: statusMessage, contentType, date: headers.date }
}

/** The agent does not limit its sockets, because a forwarded call that hangs must not hold up the others. */
function createAgent(): Agent {
  return new Agent({
    keepAlive: true,
    maxFreeSockets: 2,
    maxCachedSessions: 0,
    timeout: IDLE_TIMEOUT_MS,
  })
}

function toExchangeFailure(error: ExchangeError, limit: BodyLimit, tls: TlsSettings | undefined): ExchangeFailure {
  const { cause, detail, wasSent, wireBytes } = error
  if (cause === 'aborted') return failure('aborted', 'did not respond before the request was cancelled', wasSent)
  if (cause === 'invalid')
    return failure('rejected', `was not contacted because the request is not valid HTTP (${detail})`, false)
  if (cause === 'truncated')
    return failure('malformed-answer', `closed the connection mid-response after ${wireBytes} bytes`, true)
  if (cause === 'too-large') return failure('too-large', `returned more than ${getReadLimit(limit)} bytes`, true)
  if (cause === 'untrusted') {
    return failure(
      tls !== undefined && 'fingerprint' in tls ? 'fingerprint-mismatch' : 'tls',
      `is not trusted: ${detail}`,
      false,
    )
  }
  if (SELF_SIGNED_ERRORS.test(detail)) {
    const advice =
      'Proxmox uses self-signed certificates, so specify the cluster CA or the certificate fingerprint in the tls setting'
    return failure(
      'tls',
      `is not trusted: its certificate is signed by an unknown authority (${detail}); ${advice}`,
      false,
    )
  }
  if (/^(?:ERR_TLS|CERT_|ERR_SSL|EPROTO)/.test(detail)) {
    return failure('tls', `failed the TLS handshake (${detail})`, false)
  }
  if (detail.startsWith('HPE_'))
    return failure('malformed-answer', `returned an invalid HTTP response (${detail})`, true)
  const unreachable = failure('unreachable', `cannot be reached (${detail})`, wasSent)
  return detail === 'ECONNREFUSED' ? { ...unreachable, deadService: 'pveproxy' } : unreachable
}

function failure(code: ApiFailure, sentence: string, mayHaveArrived: boolean): ExchangeFailure {
  return { ok: false, code, sentence, mayHaveArrived }
}
