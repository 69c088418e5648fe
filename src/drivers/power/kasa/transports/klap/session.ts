import { COMPATIBILITY_HINT } from '../exchange.ts'
import { type Endpoint, post } from '../http.ts'
import {
  type Handshake,
  handshakeFailure,
  parseSessionCookie,
  requestFailure,
  type Session,
  type TransportContext,
} from '../session.ts'
import { decrypt, deriveKeys, encrypt, type KlapKeys, nextSeq } from './cipher.ts'
import { clientProof, type KlapVersion, matchProof } from './hash.ts'

const SEED_BYTES = 16
const PROOF_BYTES = 32

/**
 * Implements KLAP ("SHIP 2.0"): a two-step HTTP handshake in which the device authenticates first, then encrypted
 * requests.
 */
export function klapHandshake({ endpoint, account, runtime }: TransportContext): Handshake {
  return async (signal) => {
    const local = runtime.randomBytes(SEED_BYTES)
    const first = await post(endpoint, '/app/handshake1', local, {}, signal)
    if (!first.ok) return handshakeFailure(first.cause, first.what)
    if (first.status !== 200 || first.body.length !== SEED_BYTES + PROOF_BYTES) {
      const answered = first.status === 200 ? `${first.body.length} bytes` : first.status
      // A 5xx status indicates an overloaded device rather than unsupported firmware.
      const cause = first.status >= 500 ? 'garbage' : 'foreign'
      return handshakeFailure(
        cause,
        `the device returned ${answered} in response to a KLAP handshake on port ${endpoint.port}`,
      )
    }
    const given = parseSessionCookie(first.setCookie)
    if (given === undefined) return handshakeFailure('foreign', 'the KLAP handshake response has no session cookie')
    const remote = first.body.subarray(0, SEED_BYTES)
    const match = matchProof(first.body.subarray(SEED_BYTES), local, remote, account.candidates())
    if (match === undefined)
      return handshakeFailure(
        'mismatch',
        `${account.refusal()} (if the credentials are correct, ${COMPATIBILITY_HINT})`,
      )
    account.rememberAccepted(match.credentials)
    const proof = clientProof(match.version, local, remote, match.auth)
    const second = await post(endpoint, '/app/handshake2', proof, { Cookie: given.cookie }, signal)
    if (!second.ok) return handshakeFailure(second.cause, second.what)
    if (second.status !== 200) {
      return handshakeFailure('session-lost', `the device returned HTTP ${second.status} for the second handshake`)
    }
    const request = createRequestSender(endpoint, given.cookie, deriveKeys(local, remote, match.auth), match.version)
    return { ok: true, value: { timeoutSeconds: given.timeoutSeconds, request } }
  }
}

function createRequestSender(
  endpoint: Endpoint,
  cookie: string,
  keys: KlapKeys,
  version: KlapVersion,
): Session['request'] {
  let seq = keys.firstSeq
  return async (question, signal, mayLeave) => {
    seq = nextSeq(seq)
    const body = encrypt(keys, seq, question)
    const reply = await post(endpoint, `/app/request?seq=${seq}`, body, { Cookie: cookie }, signal, mayLeave)
    if (!reply.ok) return requestFailure(reply.cause, reply.what, reply.connected)
    if (reply.status !== 200) {
      const cause = reply.status === 403 ? 'session-lost' : 'garbage'
      return requestFailure(cause, `the device returned HTTP ${reply.status} for a request in an open session`)
    }
    const plain = decrypt(keys, seq, reply.body)
    return plain.ok ? { ok: true, text: plain.text, via: `klap-${version}` } : requestFailure('garbage', plain.odd)
  }
}
