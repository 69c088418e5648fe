import type { IncomingMessage } from 'node:http'

/** Headers that ordinary HTTP clients send but that the device's embedded server cannot handle. */
const UNSUPPORTED_HEADERS = [
  'accept-language',
  'upgrade',
  'expect',
  'transfer-encoding',
  'origin',
  'referer',
  'http2-settings',
]

/** Returns the reason why the device would reject a request with 400, or undefined if it would accept it. */
export function httpRejectionReason(request: IncomingMessage): string | undefined {
  if (request.method !== 'POST') return `method ${request.method}`
  for (const name of Object.keys(request.headers)) {
    if (UNSUPPORTED_HEADERS.includes(name) || name.startsWith('sec-fetch-')) return `header ${name}`
  }
  if (!/^\d+$/.test(request.headers['content-length'] ?? '')) return 'no content-length'
  const connection = request.headers.connection?.toLowerCase() ?? 'keep-alive'
  return connection === 'keep-alive' || connection === 'close' ? undefined : `connection ${connection}`
}

/**
 * Returns the session ID from the request's cookie. Returns `none` if there is no cookie, and `unclean` if the cookie
 * is anything other than `TP_SESSIONID=<id>`.
 */
export function readRequestSessionCookie(request: IncomingMessage): { readonly id: string } | 'none' | 'unclean' {
  const { cookie } = request.headers
  if (cookie === undefined) return 'none'
  const id = /^TP_SESSIONID=([0-9A-F]{32})$/.exec(cookie)?.[1]
  return id === undefined ? 'unclean' : { id }
}

/** Returns the signed 32-bit sequence number in `/app/request?seq=N`, or undefined if it is invalid. */
export function parseSequenceNumber(url: URL): number | undefined {
  const text = url.searchParams.get('seq') ?? ''
  const value = Number(text)
  return /^-?\d{1,10}$/.test(text) && value === (value | 0) && [...url.searchParams].length === 1 ? value : undefined
}
