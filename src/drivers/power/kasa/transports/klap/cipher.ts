import { createCipheriv, createDecipheriv, timingSafeEqual } from 'node:crypto'
import { sha256 } from './hash.ts'

const SEQ_MAX = 0x7fffffff
const SEQ_MIN = -0x80000000
const SIGNATURE_BYTES = 32
const BLOCK_BYTES = 16

/**
 * The keys of one session. Sequence numbers are signed 32-bit integers, because that is how the device parses them from
 * the query string.
 */
export type KlapKeys = {
  readonly key: Buffer
  readonly iv: Buffer
  readonly signature: Buffer
  readonly firstSeq: number
}

/** Derives the session keys from the client's seed, the device's seed and the hash of the credentials. */
export function deriveKeys(localSeed: Uint8Array, remoteSeed: Uint8Array, auth: Uint8Array): KlapKeys {
  const ivAndSeq = sha256('iv', localSeed, remoteSeed, auth)
  return {
    key: sha256('lsk', localSeed, remoteSeed, auth).subarray(0, 16),
    iv: ivAndSeq.subarray(0, 12),
    signature: sha256('ldk', localSeed, remoteSeed, auth).subarray(0, 28),
    firstSeq: ivAndSeq.readInt32BE(28),
  }
}

/** Returns the next sequence number, which wraps from 2^31 - 1 to -2^31 like the device's counter. */
export const nextSeq = (seq: number): number => (seq === SEQ_MAX ? SEQ_MIN : seq + 1)

const encodeSeq = (seq: number): Buffer => {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(seq)
  return bytes
}

const sign = (keys: KlapKeys, seq: number, ciphertext: Uint8Array): Buffer =>
  sha256(keys.signature, encodeSeq(seq), ciphertext)

/**
 * Encrypts a request with AES-128-CBC and PKCS#7 padding. The body is `sha256(sig || seq || ciphertext) || ciphertext`.
 */
export function encrypt(keys: KlapKeys, seq: number, plaintext: string): Buffer {
  const cipher = createCipheriv('aes-128-cbc', keys.key, Buffer.concat([keys.iv, encodeSeq(seq)]))
  const ciphertext = Buffer.concat([cipher.update(plaintext, 'utf8'), cipher.final()])
  return Buffer.concat([sign(keys, seq, ciphertext), ciphertext])
}

export type KlapDecryptResult =
  { readonly ok: true; readonly text: string } | { readonly ok: false; readonly reason: string }

/** Verifies the signature of a reply and decrypts it, or returns why that failed. */
export function decrypt(keys: KlapKeys, seq: number, body: Buffer): KlapDecryptResult {
  const ciphertext = body.subarray(SIGNATURE_BYTES)
  if (body.length < SIGNATURE_BYTES + BLOCK_BYTES || ciphertext.length % BLOCK_BYTES !== 0) {
    return { ok: false, reason: `the response has an invalid length for an encrypted message (${body.length} bytes)` }
  }
  if (!timingSafeEqual(body.subarray(0, SIGNATURE_BYTES), sign(keys, seq, ciphertext))) {
    return { ok: false, reason: 'the response has an invalid signature' }
  }
  try {
    const decipher = createDecipheriv('aes-128-cbc', keys.key, Buffer.concat([keys.iv, encodeSeq(seq)]))
    return { ok: true, text: Buffer.concat([decipher.update(ciphertext), decipher.final()]).toString('utf8') }
  } catch {
    return { ok: false, reason: 'could not decrypt the response' }
  }
}
