import { type ClientRequest, type IncomingMessage, request } from 'node:http'
import { isIPv6 } from 'node:net'
import { formatDurationText } from '../../../../core/format.ts'
import { fitAddressAttempts } from '../../../../io/address-attempts.ts'
import { lookup } from '../../../../io/dns/address-book.ts'
import {
  alwaysSend,
  classifySocketError,
  DEADLINE_PASSED_FAILURE,
  type FailureCause,
  resetConnection,
  type SendGuard,
} from './exchange.ts'

/**
 * The size limit for a response. Kasa devices send far less, so a larger response must come from another kind of
 * server.
 */
const MAX_REPLY_BYTES = 256 * 1024

export type Endpoint = { readonly address: string; readonly port: number; readonly timeoutMs: number }

export type HttpReply =
  | { readonly ok: true; readonly status: number; readonly body: Buffer; readonly setCookie: readonly string[] }
  | { readonly ok: false; readonly cause: FailureCause; readonly description: string; readonly connected: boolean }

/** Request headers. The devices' web server recognises header names only in their canonical capitalization. */
export type Headers = Readonly<Record<string, string>>

type Failure = Omit<Extract<HttpReply, { ok: false }>, 'ok' | 'connected'>

/**
 * Returns a minimal set of headers, because some firmware responds with HTTP 400 to additional headers. Connections are
 * not reused, because some firmware closes them anyway.
 */
function buildHeaders({ address, port }: Endpoint, body: Buffer, extraHeaders: Headers): Headers {
  const host = isIPv6(address) ? `[${address}]` : address
  return {
    Host: port === 80 ? host : `${host}:${port}`,
    'Content-Length': String(body.length),
    ...extraHeaders,
  }
}

/**
 * Posts `body` and reads the whole response within the endpoint's timeout. On failure, `connected` is true if any part
 * of the body may have reached the device. The returned promise never rejects.
 */
export function post(
  endpoint: Endpoint,
  path: string,
  body: Buffer,
  headers: Headers,
  signal: AbortSignal,
  canSend: SendGuard = alwaysSend,
): Promise<HttpReply> {
  const { promise, resolve } = Promise.withResolvers<HttpReply>()
  if (signal.aborted)
    return Promise.resolve({
      ok: false,
      cause: 'aborted',
      description: 'the operation was cancelled',
      connected: false,
    })
  let connected = false
  const outgoing = request({
    host: endpoint.address,
    port: endpoint.port,
    method: 'POST',
    path,
    agent: false,
    lookup,
    ...fitAddressAttempts(endpoint.timeoutMs),
    setDefaultHeaders: false,
    headers: buildHeaders(endpoint, body, headers),
  })
  const settle = (reply: HttpReply) => {
    clearTimeout(timer)
    signal.removeEventListener('abort', onAbort)
    if (!reply.ok && outgoing.socket !== null) resetConnection(outgoing.socket)
    outgoing.destroy()
    resolve(reply)
  }
  const fail = (failure: Failure) => settle({ ok: false, ...failure, connected })
  const onAbort = () => fail({ cause: 'aborted', description: 'the operation was cancelled' })
  const timer = setTimeout(() => fail(timeoutFailure(endpoint, path, connected)), endpoint.timeoutMs)
  signal.addEventListener('abort', onAbort, { once: true })
  readResponse(outgoing, endpoint.port, settle, fail)
  // Write the body only once the socket is connected. Node would buffer an earlier write and might send it after the
  // deadline.
  outgoing.on('socket', (socket) =>
    socket.once('connect', () => {
      if (!canSend()) return fail(DEADLINE_PASSED_FAILURE)
      connected = true
      outgoing.end(body)
    }),
  )
  return promise
}

function timeoutFailure(endpoint: Endpoint, path: string, connected: boolean): Failure {
  const limit = formatDurationText(endpoint.timeoutMs)
  // The path is shown without the session token, which is secret.
  const summary = connected ? `no complete response to ${path.replace(/\?.*|\/stok=[^/]*/, '')}` : 'no connection'
  return { cause: 'timeout', description: `${summary} on port ${endpoint.port} within ${limit}` }
}

function readResponse(
  outgoing: ClientRequest,
  port: number,
  settle: (reply: HttpReply) => void,
  fail: (failure: Failure) => void,
): void {
  let incoming: IncomingMessage | undefined
  const closedEarly: Failure = {
    cause: 'disconnected',
    description: `the connection to port ${port} closed before the response was complete`,
  }
  outgoing.on('response', (response) => {
    incoming = response
    const chunks: Buffer[] = []
    let bytes = 0
    response.on('data', (chunk: Buffer) => {
      bytes += chunk.length
      if (bytes > MAX_REPLY_BYTES)
        fail({ cause: 'garbage', description: `the response from port ${port} is too large` })
      else chunks.push(chunk)
    })
    response.on('end', () => {
      const setCookie = response.headers['set-cookie'] ?? []
      if (response.complete) {
        settle({ ok: true, status: response.statusCode ?? 0, body: Buffer.concat(chunks), setCookie })
      } else fail(closedEarly)
    })
    response.on('error', () => fail(closedEarly))
  })
  // Ignore errors once the response is complete. They can be caused by trailing bytes, such as a duplicate response.
  outgoing.on('error', (error) => {
    if (incoming?.complete !== true) fail(classifySocketError(error, port))
  })
  outgoing.on('close', () => {
    if (incoming?.complete !== true) fail(closedEarly)
  })
}
