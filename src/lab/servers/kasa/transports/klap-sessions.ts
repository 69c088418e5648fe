import type { ViolationCode } from '../violations.ts'
import {
  authHash,
  type Credentials,
  clientProof,
  deriveKlapSessionKeys,
  deviceProof,
  encryptAndSign,
  type KlapVersion,
  nextSequence,
  type SessionKeys,
  verifyAndDecrypt,
} from './klap-cipher.ts'

const SEED_BYTES = 16
const MAX_SESSIONS = 4

type Session = {
  readonly id: string
  readonly createdAtMs: number
  readonly proof: Buffer
  readonly keys: SessionKeys
  sequence: number
  open: boolean
}

export type DecryptResult =
  | { readonly ok: true; readonly text: string; encryptResponse(text: string): Buffer }
  | { readonly ok: false; readonly violation?: ViolationCode; readonly detail: string }

export type SessionSettings = {
  readonly version: KlapVersion
  readonly credentials: Credentials
  readonly timeoutSeconds: number
  readonly throttleMs: number
}

/**
 * The device's table of KLAP sessions. When it holds `MAX_SESSIONS` entries, a new session evicts the oldest one. A
 * client can therefore lose its session between two requests.
 */
export class KlapSessions {
  readonly #realMs: () => number
  readonly #randomBytes: (count: number) => Buffer
  #sessions: Session[] = []
  #lastHandshakeMs = Number.NEGATIVE_INFINITY

  constructor(realMs: () => number, randomBytes: (count: number) => Buffer) {
    this.#realMs = realMs
    this.#randomBytes = randomBytes
  }

  clear(): void {
    this.#sessions = []
  }

  drop(id: string): void {
    this.#sessions = this.#sessions.filter((session) => session.id !== id)
  }

  /**
   * Handles the first handshake request. Returns a session ID and a response body with the device's seed and proof
   * hash. Returns undefined if the client's seed has the wrong length.
   */
  begin(localSeed: Buffer, settings: SessionSettings): { readonly id: string; readonly body: Buffer } | undefined {
    if (localSeed.length !== SEED_BYTES) return undefined
    const now = this.#realMs()
    const throttled = now - this.#lastHandshakeMs < settings.throttleMs
    this.#lastHandshakeMs = now
    const remoteSeed = this.#randomBytes(SEED_BYTES)
    const auth = throttled ? this.#randomBytes(32) : authHash(settings.version, settings.credentials)
    const keys = deriveKlapSessionKeys(localSeed, remoteSeed, auth)
    const id = this.#randomBytes(16).toString('hex').toUpperCase()
    if (this.#sessions.length >= MAX_SESSIONS) this.#sessions.shift()
    const proof = clientProof(settings.version, localSeed, remoteSeed, auth)
    this.#sessions.push({ id, createdAtMs: now, proof, keys, sequence: keys.firstSequence, open: false })
    return { id, body: Buffer.concat([remoteSeed, deviceProof(settings.version, localSeed, remoteSeed, auth)]) }
  }

  /**
   * Handles the second handshake request and reports whether it succeeded. If the client's proof is wrong, the session
   * is deleted.
   */
  confirm(id: string, proof: Buffer): boolean {
    const session = this.#findSession(id, Number.POSITIVE_INFINITY)
    if (session === undefined) return false
    if (session.open || !session.proof.equals(proof)) {
      this.drop(id)
      return false
    }
    session.open = true
    return true
  }

  /**
   * Decrypts a request. The session is dropped unless the request has the next sequence number and a valid signature.
   */
  open(id: string, sequence: number, body: Buffer, timeoutSeconds: number): DecryptResult {
    const session = this.#findSession(id, timeoutSeconds * 1000)
    if (session === undefined) return { ok: false, detail: 'no such session' }
    if (!session.open)
      return this.#rejectAndDropSession(id, 'malformed-request', 'a request before the second handshake')
    const expected = nextSequence(session.sequence)
    if (sequence !== expected) {
      return this.#rejectAndDropSession(id, 'bad-sequence', `expected sequence number ${expected}, got ${sequence}`)
    }
    const text = verifyAndDecrypt(session.keys, sequence, body)
    if (text === undefined) return this.#rejectAndDropSession(id, 'bad-signature', 'a body with an invalid signature')
    session.sequence = sequence
    return { ok: true, text, encryptResponse: (plaintext) => encryptAndSign(session.keys, sequence, plaintext) }
  }

  #rejectAndDropSession(id: string, violation: ViolationCode, detail: string): DecryptResult {
    this.drop(id)
    return { ok: false, violation, detail }
  }

  #findSession(id: string, timeoutMs: number): Session | undefined {
    const session = this.#sessions.find((candidate) => candidate.id === id)
    if (session === undefined || this.#realMs() - session.createdAtMs < timeoutMs) return session
    this.drop(id)
    return undefined
  }
}
