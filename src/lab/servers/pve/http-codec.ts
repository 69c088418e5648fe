import type { IncomingMessage, ServerResponse } from 'node:http'
import { gzipSync } from 'node:zlib'
import { ResultWithExtraFields } from './api-call.ts'
import type { PveFaults } from './faults.ts'
import { PveHttpError } from './http-error.ts'
import type { ApiParameters } from './parameters.ts'

const MAX_BODY_BYTES = 512 * 1024
/** Response bodies larger than this are compressed if the client accepts gzip. */
const GZIP_THRESHOLD_BYTES = 1024

/** Reads the parameters from the query string and from a form or JSON body. */
export async function readParameters(request: IncomingMessage, url: URL): Promise<ApiParameters> {
  const parameters: Record<string, string> = {}
  for (const [name, value] of url.searchParams) parameters[name] = value
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > MAX_BODY_BYTES) throw new PveHttpError(501, 'for data too large')
    chunks.push(chunk)
  }
  const body = Buffer.concat(chunks).toString('utf8')
  if (body === '') return parameters
  const type = request.headers['content-type'] ?? ''
  if (type.startsWith('application/json')) return { ...parameters, ...parseJsonParameters(body) }
  if (!type.startsWith('application/x-www-form-urlencoded'))
    throw new PveHttpError(415, `unexpected content type ${type}`)
  for (const [name, value] of new URLSearchParams(body)) parameters[name] = value
  return parameters
}

function parseJsonParameters(body: string): Record<string, string> {
  try {
    const parsed: unknown = JSON.parse(body)
    if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) throw new Error('no object')
    const toText = (value: unknown) => (typeof value === 'boolean' ? (value ? '1' : '0') : String(value))
    return Object.fromEntries(Object.entries(parsed).map(([name, value]) => [name, toText(value)]))
  } catch {
    throw new PveHttpError(400, 'unable to decode request body')
  }
}

export type Reply = {
  readonly status: number
  readonly reasonPhrase: string
  readonly body: string
  readonly type: string
}

export function toSuccessReply(data: unknown, isJournal: boolean): Reply {
  const body = data instanceof ResultWithExtraFields ? { ...data.fields, data: data.data } : { data }
  const type = isJournal ? 'application/json' : 'application/json;charset=UTF-8'
  return { status: 200, reasonPhrase: 'OK', body: JSON.stringify(body), type }
}

/**
 * Builds an error response. The error message is sent as the HTTP reason phrase, and again in the body's `message`
 * field with a trailing newline.
 */
export function toErrorReply({ status, message, errors }: PveHttpError): Reply {
  const type = 'application/json;charset=UTF-8'
  // As in Proxmox, a failure to proxy (595 or 596) has no body. A 401 response (login failed) has no `message` field.
  if (status >= 595) return { status, reasonPhrase: message, body: '', type }
  const body = status === 401 ? { data: null } : { data: null, message: `${message}\n`, ...(errors ? { errors } : {}) }
  return { status, reasonPhrase: message, body: JSON.stringify(body), type }
}

export type SendOptions = {
  /** Whether to compress the body even if the client does not accept gzip, as Proxmox does for the journal. */
  readonly compressed: boolean
  /** The time on the node that received the request, in Unix milliseconds. */
  readonly nodeTimeMs: number
  readonly isFromPvedaemon: boolean
}

/** Sends a response with the same headers and compression as pveproxy. */
export function sendReply(
  request: IncomingMessage,
  response: ServerResponse,
  reply: Reply,
  options: SendOptions,
): void {
  const acceptsGzip = /\bgzip\b/.test(`${request.headers['accept-encoding'] ?? ''}`)
  const shouldCompress = options.compressed || (acceptsGzip && reply.body.length > GZIP_THRESHOLD_BYTES)
  const body = shouldCompress ? gzipSync(reply.body) : Buffer.from(reply.body)
  const date = new Date(options.nodeTimeMs).toUTCString()
  const staysOpen = reply.status < 400 && response.shouldKeepAlive
  // pveproxy adds its own header to the one that pvedaemon has sent.
  const keepAlive = options.isFromPvedaemon ? ['close', 'Keep-Alive'] : 'Keep-Alive'
  response.writeHead(reply.status, toReasonPhrase(reply.reasonPhrase), {
    Connection: staysOpen ? keepAlive : 'close',
    Date: date,
    Expires: date,
    'Cache-Control': 'max-age=0',
    Pragma: 'no-cache',
    Server: 'pve-api-daemon/3.0',
    ...(reply.body === '' ? {} : { 'Content-Type': reply.type }),
    'Content-Length': body.length,
    ...(shouldCompress ? { 'Content-Encoding': 'gzip' } : {}),
  })
  // Node has no public way to keep a connection open once a header has said `close`.
  Object.assign(response, { _last: !staysOpen }).end(body)
}

/** Reduces text to one line of printable ASCII, so that it can be used as a reason phrase. */
function toReasonPhrase(text: string): string {
  return text.replace(/[^\x20-\x7e]/g, ' ').slice(0, 300)
}

/** Sends a malformed response for the given injected fault. */
export function sendMalformed(response: ServerResponse, kind: PveFaults['responseMode'], reply: Reply): void {
  const jsonHeaders = { 'Content-Type': 'application/json;charset=UTF-8' }
  if (kind === 'html') {
    response.writeHead(200, { 'Content-Type': 'text/html' })
    response.end('<!DOCTYPE html><html><body><h1>It works!</h1><p>Sign in to the proxy.</p></body></html>')
  } else if (kind === 'not-json') {
    response.writeHead(200, jsonHeaders).end('{"data":[{"node":"pve1",]}')
  } else {
    const body = Buffer.from(reply.body)
    response.writeHead(200, { ...jsonHeaders, 'Content-Length': body.length })
    response.write(body.subarray(0, Math.max(1, Math.floor(body.length / 2))), () => response.destroy())
  }
}
