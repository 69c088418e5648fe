import { HOOK_ROUTES, MAX_RELAY_KEYS, relayResponse } from '../../api/hooks.ts'
import { MissingSecretError, type Revealable } from '../../config/secret.ts'
import { parseJson } from '../../core/json.ts'
import { failure } from '../../core/result.ts'
import { type HttpResponse, httpCall } from '../../io/http-client/call.ts'
import type { TlsSettings } from '../../io/tls/pinning.ts'
import type { EventDeliveryState, RelayPeer, RelayResponse } from '../../ports/relay-peer.ts'

export type RelaySettings = {
  /** The base URL of the other relay, such as `http://10.0.0.8:8000`. */
  readonly peer: string
  /** The secret that both relays share. */
  readonly token: Revealable
  readonly tls?: TlsSettings
  /** The timeout for one request. */
  readonly timeoutMs?: number
}

const TIMEOUT_MS = 5_000

/**
 * Returns a client that queries the other relay with `POST /relay/states`. A query returns a failure if the relay is
 * unreachable or its response is invalid.
 */
export function createRelayPeer(settings: RelaySettings): RelayPeer {
  return { queryDeliveredKeys: (keys, signal) => queryInBatches(settings, [...new Set(keys)], signal) }
}

async function queryInBatches(
  settings: RelaySettings,
  keys: readonly string[],
  signal: AbortSignal,
): Promise<RelayResponse> {
  const states: [string, EventDeliveryState][] = []
  for (let offset = 0; offset < keys.length; offset += MAX_RELAY_KEYS) {
    const batch = keys.slice(offset, offset + MAX_RELAY_KEYS)
    const response = await queryStates(settings, batch, signal)
    if (!response.ok) return response
    states.push(...Object.entries(response.states))
  }
  return { ok: true, states: Object.fromEntries(states) }
}

async function queryStates(
  settings: RelaySettings,
  keys: readonly string[],
  signal: AbortSignal,
): Promise<RelayResponse> {
  const { peer, token, tls, timeoutMs = TIMEOUT_MS } = settings
  let authorization: string
  try {
    authorization = `Bearer ${token.reveal()}`
  } catch (error) {
    if (error instanceof MissingSecretError) return failure('secret-missing', error.message)
    throw error
  }
  const response = await httpCall({
    url: peer.replace(/\/+$/, '') + HOOK_ROUTES.relay.path,
    headers: { authorization, 'content-type': 'application/json' },
    body: JSON.stringify({ keys }),
    timeoutMs,
    signal,
    tls,
  })
  return response.ok ? parseResponse(response, keys) : failure(response.code, response.sentence)
}

function parseResponse({ status, text }: HttpResponse, keys: readonly string[]): RelayResponse {
  if (status === 401 || status === 403) {
    return failure('credentials-refused', 'the token was rejected: both relays must use the same token')
  }
  if (status === 404)
    return failure('not-found', 'the server has no relay endpoint: check the address and its relay configuration')
  if (status >= 500) return failure('server-error', `the server returned HTTP ${status}`)
  if (status !== 200) return failure('rejected', `the server returned HTTP ${status}`)
  const body = parseJson(text)
  if (body === undefined) return failure('malformed-answer', 'the response is not JSON')
  const parsed = relayResponse.safeParse(body)
  if (!parsed.success) return failure('malformed-answer', 'the response is not from a relay')
  const { states } = parsed.data
  // The response is untrusted, so only the requested keys are used. A missing key gets the state `unknown`.
  const entries = keys.map(
    (key) => [key, Object.hasOwn(states, key) ? (states[key] as EventDeliveryState) : 'unknown'] as const,
  )
  return { ok: true, states: Object.fromEntries(entries) }
}
