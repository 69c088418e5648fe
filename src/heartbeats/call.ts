import { SecretMissing } from '../config/secret.ts'
import { duration } from '../config/values.ts'
import type { HttpAnswer, HttpCall, HttpFailure } from '../http-client/call.ts'
import type { BeatOutcome } from '../ports/heartbeat.ts'
import { pinning } from '../tls/pinning.ts'

/** Returns the HTTP settings that all heartbeat types share. */
export const callKeys = () => ({
  timeout: duration(100, 60_000).prefault('10s').describe('The timeout for one request.'),
  tls: pinning().optional(),
})

/** Parses an http or https URL from a secret, or returns undefined. The URL is secret and must never be printed. */
export function addressOf(secret: string): URL | undefined {
  const url = URL.parse(secret.trim())
  return url !== null && (url.protocol === 'https:' || url.protocol === 'http:') ? url : undefined
}

export const NO_ADDRESS = 'the secret is not a URL that begins with https:// or http://'

/** Returns a copy of the URL with escaped segments appended to its path. The query is kept. */
export function below(url: URL, ...parts: readonly string[]): URL {
  const longer = new URL(url)
  const path = longer.pathname.replace(/\/+$/, '')
  longer.pathname = [path, ...parts.map(encodeURIComponent)].join('/')
  return longer
}

export type Call = (call: HttpCall) => Promise<HttpAnswer | HttpFailure>

/** Imports the HTTP client on demand, so that TLS is loaded only if a heartbeat is configured. */
export async function loadHttpCall(): Promise<Call> {
  const { httpCall } = await import('../http-client/call.ts')
  return httpCall
}

/** The stable codes for a failed heartbeat. They are also used as metric labels. */
export const HEARTBEAT_FAILURES = [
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
export type HeartbeatFailureCode = (typeof HEARTBEAT_FAILURES)[number]

type Missed = Extract<BeatOutcome, { ok: false }>

export const TAKEN: BeatOutcome = { ok: true }

export function missed(code: HeartbeatFailureCode, sentence: string, retryAfterMs?: number): Missed {
  return { ok: false, code, sentence, retryAfterMs }
}

/** Returns the outcome of a request that got no response. */
export function unanswered({ code, sentence }: HttpFailure): Missed {
  return missed(code, sentence)
}

/**
 * Maps an HTTP status to an outcome, for statuses that the service does not document specifically. The response body is
 * omitted because it may echo the secret URL. A redirect is not followed, so it counts as a wrong URL.
 */
export function outcomeOf({ status, retryAfterMs }: HttpAnswer): BeatOutcome {
  if (status >= 200 && status < 300) return TAKEN
  const said = `the server returned HTTP ${status}`
  if (status >= 300 && status < 400) {
    return missed('rejected', `${said}, a redirect, which is not followed: give the final address`)
  }
  if (status === 401 || status === 403) return missed('credentials-refused', `${said}: access was denied`)
  if (status === 404 || status === 410) return missed('not-found', `${said}: the address was not found`)
  if (status === 429) return missed('rate-limited', `${said}: too many requests`, retryAfterMs)
  if (status >= 500) return missed('server-error', said, retryAfterMs)
  return missed('rejected', said)
}

/** Runs `call` and turns an unreadable secret into a failed outcome whose message does not reveal the secret. */
export async function withSecrets(call: () => Promise<BeatOutcome>): Promise<BeatOutcome> {
  try {
    return await call()
  } catch (error) {
    if (error instanceof SecretMissing) return missed('secret-missing', error.message)
    throw error
  }
}
