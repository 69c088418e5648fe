import { MissingSecretError } from '../../config/secret.ts'
import { duration } from '../../config/values.ts'
import type { HttpCall, HttpFailure, HttpResponse } from '../../io/http-client/call.ts'
import { tlsSchema } from '../../io/tls/pinning.ts'
import type { HeartbeatOutcome } from '../../ports/heartbeat.ts'

/** Returns the HTTP settings that all heartbeat types share. */
export const httpSettings = () => ({
  timeout: duration(100, 60_000).prefault('10s').describe('The timeout for one request.'),
  tls: tlsSchema().optional(),
})

/** Parses an http or https URL from a secret, or returns undefined. The URL is secret and must never be printed. */
export function parseSecretUrl(secret: string): URL | undefined {
  const url = URL.parse(secret.trim())
  return url !== null && (url.protocol === 'https:' || url.protocol === 'http:') ? url : undefined
}

export const INVALID_URL_MESSAGE = 'the configured URL is invalid: expected an http:// or https:// URL'

/** Returns a copy of the URL with escaped segments appended to its path. The query is kept. */
export function appendPath(url: URL, ...segments: readonly string[]): URL {
  const result = new URL(url)
  const path = result.pathname.replace(/\/+$/, '')
  result.pathname = [path, ...segments.map(encodeURIComponent)].join('/')
  return result
}

export type HttpCaller = (call: HttpCall) => Promise<HttpResponse | HttpFailure>

/** Imports the HTTP client on demand, so that TLS is loaded only if a heartbeat is configured. */
export async function loadHttpClient(): Promise<HttpCaller> {
  const { httpCall } = await import('../../io/http-client/call.ts')
  return httpCall
}

/** The stable codes for a failed heartbeat. They are also used as metric labels. */
export const HEARTBEAT_FAILURE_CODES = [
  'unreachable',
  'timeout',
  'tls',
  'malformed-answer',
  'aborted',
  'secret-missing',
  'bad-address',
  'not-found',
  'ambiguous',
  'credentials-refused',
  'rate-limited',
  'rejected',
  'server-error',
] as const
export type HeartbeatFailureCode = (typeof HEARTBEAT_FAILURE_CODES)[number]

type HeartbeatFailure = Extract<HeartbeatOutcome, { ok: false }>

export const HEARTBEAT_ACCEPTED: HeartbeatOutcome = { ok: true }

export function heartbeatFailure(
  code: HeartbeatFailureCode,
  sentence: string,
  retryAfterMs?: number,
): HeartbeatFailure {
  return { ok: false, code, sentence, retryAfterMs }
}

/** Returns the outcome of a request that got no response. */
export function noResponseFailure({ code, sentence }: HttpFailure): HeartbeatFailure {
  return heartbeatFailure(code, sentence)
}

/**
 * Maps an HTTP status to an outcome. This is the fallback for statuses that have no service-specific meaning. The
 * outcome omits the response body, which may echo the secret URL. A redirect is reported as a misconfigured URL,
 * because redirects are not followed.
 */
export function outcomeFromStatus({ status, retryAfterMs }: HttpResponse): HeartbeatOutcome {
  if (status >= 200 && status < 300) return HEARTBEAT_ACCEPTED
  const message = `the server returned HTTP ${status}`
  if (status >= 300 && status < 400) {
    return heartbeatFailure('rejected', `${message}; redirects are not followed, so configure the final URL`)
  }
  if (status === 401 || status === 403) return heartbeatFailure('credentials-refused', `${message}: access was denied`)
  if (status === 404 || status === 410) return heartbeatFailure('not-found', `${message}: the URL was not found`)
  if (status === 429) return heartbeatFailure('rate-limited', `${message}: too many requests`, retryAfterMs)
  if (status >= 500) return heartbeatFailure('server-error', message, retryAfterMs)
  return heartbeatFailure('rejected', message)
}

/**
 * Runs `call`. If a secret cannot be read, it returns a failed outcome instead of throwing. The failure message does
 * not reveal the secret.
 */
export async function catchMissingSecret(call: () => Promise<HeartbeatOutcome>): Promise<HeartbeatOutcome> {
  try {
    return await call()
  } catch (error) {
    if (error instanceof MissingSecretError) return heartbeatFailure('secret-missing', error.message)
    throw error
  }
}
