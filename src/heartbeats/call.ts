import { SecretMissing } from '../config/secret.ts'
import { duration } from '../config/values.ts'
import type { HttpAnswer, HttpCall, HttpFailure } from '../http-client/call.ts'
import type { BeatOutcome } from '../ports/heartbeat.ts'
import { pinning } from '../tls/pinning.ts'

/** The keys that every heartbeat has for its HTTP call. */
export const callKeys = () => ({
  timeout: duration(100, 60_000).prefault('10s').describe('How long one call may take.'),
  tls: pinning().optional(),
})

/** An address that came out of a secret; undefined where it is no http or https URL. Never say it: it is the secret. */
export function addressOf(secret: string): URL | undefined {
  const url = URL.parse(secret.trim())
  return url !== null && (url.protocol === 'https:' || url.protocol === 'http:') ? url : undefined
}

export const NO_ADDRESS = 'the secret holds no address that begins with https:// or http://'

/** The same address with more parts behind its path; each part is escaped. The query stays. */
export function below(url: URL, ...parts: readonly string[]): URL {
  const longer = new URL(url)
  const path = longer.pathname.replace(/\/+$/, '')
  longer.pathname = [path, ...parts.map(encodeURIComponent)].join('/')
  return longer
}

export type Call = (call: HttpCall) => Promise<HttpAnswer | HttpFailure>

/** The HTTP client brings TLS with it, so it is imported only for a heartbeat that is configured. */
export async function loadHttpCall(): Promise<Call> {
  const { httpCall } = await import('../http-client/call.ts')
  return httpCall
}

/** Why a heartbeat was not taken: stable codes, also metric labels. */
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

/** No answer at all. */
export function unanswered({ code, sentence }: HttpFailure): Missed {
  return missed(code, sentence)
}

/**
 * What a status means where the service's documentation says nothing else. Its words are left out: they may repeat the
 * address, which is a secret. A redirect is a wrong address: it was not followed, and nothing arrived.
 */
export function outcomeOf({ status, retryAfterMs }: HttpAnswer): BeatOutcome {
  if (status >= 200 && status < 300) return TAKEN
  const said = `it answered ${status}`
  if (status >= 300 && status < 400) {
    return missed('rejected', `${said}, a redirect, which is not followed: give the final address`)
  }
  if (status === 401 || status === 403) return missed('credentials-refused', `${said}: access was denied`)
  if (status === 404 || status === 410) return missed('not-found', `${said}: the address was not found`)
  if (status === 429) return missed('rate-limited', `${said}: it was called too often`, retryAfterMs)
  if (status >= 500) return missed('server-error', said, retryAfterMs)
  return missed('rejected', said)
}

/** Runs a call; a secret that cannot be read is a failure with its reason, which names no secret. */
export async function withSecrets(call: () => Promise<BeatOutcome>): Promise<BeatOutcome> {
  try {
    return await call()
  } catch (error) {
    if (error instanceof SecretMissing) return missed('secret-missing', error.message)
    throw error
  }
}
