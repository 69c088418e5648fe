import { COMPATIBILITY_HINT } from '../exchange.ts'
import { type Endpoint, post } from '../http.ts'
import {
  type Handshake,
  handshakeFailure,
  type KasaSession,
  parseSessionCookie,
  requestFailure,
  type TransportContext,
} from '../session.ts'
import { decrypt, deriveKeys, encrypt, type KlapKeys, nextSeq } from './cipher.ts'
import { clientProof, type KlapVersion, matchProof } from './hash.ts'

const SEED_BYTES = 16
const PROOF_BYTES = 32

/**
 * Implements KLAP ("SHIP 2.0"). A session starts with a two-step HTTP handshake in which the device authenticates
 * first. All later requests are encrypted.
 */
export function klapHandshake({ endpoint, account, runtime }: TransportContext): Handshake {
  return async (signal) => {
    const localSeed = runtime.randomBytes(SEED_BYTES)
    const handshake1 = await post(endpoint, '/app/handshake1', localSeed, {}, signal)
    if (!handshake1.ok) return handshakeFailure(handshake1.cause, handshake1.description)
    if (handshake1.status !== 200 || handshake1.body.length !== SEED_BYTES + PROOF_BYTES) {
      const responseSummary = handshake1.status === 200 ? `${handshake1.body.length} bytes` : handshake1.status
      // A 5xx status indicates an overloaded device rather than unsupported firmware.
      const cause = handshake1.status >= 500 ? 'garbage' : 'foreign'
      return handshakeFailure(
        cause,
        `the device returned ${responseSummary} in response to a KLAP handshake on port ${endpoint.port}`,
      )
    }
    const sessionCookie = parseSessionCookie(handshake1.setCookie)
    if (sessionCookie === undefined)
      return handshakeFailure('foreign', 'the KLAP handshake response has no session cookie')
    const remoteSeed = handshake1.body.subarray(0, SEED_BYTES)
    const match = matchProof(handshake1.body.subarray(SEED_BYTES), localSeed, remoteSeed, account.candidates())
    if (match === undefined)
      return handshakeFailure(
        'mismatch',
        `${account.describeRejection()} (if the credentials are correct, ${COMPATIBILITY_HINT})`,
      )
    account.recordAcceptedCredentials(match.credentials)
    const proof = clientProof(match.version, localSeed, remoteSeed, match.authHash)
    const handshake2 = await post(endpoint, '/app/handshake2', proof, { Cookie: sessionCookie.cookie }, signal)
    if (!handshake2.ok) return handshakeFailure(handshake2.cause, handshake2.description)
    if (handshake2.status !== 200) {
      return handshakeFailure('session-lost', `the device returned HTTP ${handshake2.status} for the second handshake`)
    }
    const request = createRequestSender(
      endpoint,
      sessionCookie.cookie,
      deriveKeys(localSeed, remoteSeed, match.authHash),
      match.version,
    )
    return { ok: true, value: { timeoutSeconds: sessionCookie.timeoutSeconds, request } }
  }
}

function createRequestSender(
  endpoint: Endpoint,
  cookie: string,
  keys: KlapKeys,
  version: KlapVersion,
): KasaSession['request'] {
  let seq = keys.firstSeq
  return async (payload, signal, canSend) => {
    seq = nextSeq(seq)
    const body = encrypt(keys, seq, payload)
    const reply = await post(endpoint, `/app/request?seq=${seq}`, body, { Cookie: cookie }, signal, canSend)
    if (!reply.ok) return requestFailure(reply.cause, reply.description, reply.connected)
    if (reply.status !== 200) {
      const cause = reply.status === 403 ? 'session-lost' : 'garbage'
      return requestFailure(cause, `the device returned HTTP ${reply.status} for a request in an open session`)
    }
    const decrypted = decrypt(keys, seq, reply.body)
    return decrypted.ok
      ? { ok: true, text: decrypted.text, transport: `klap-${version}` }
      : requestFailure('garbage', decrypted.reason)
  }
}
