import { createCipheriv, createDecipheriv, createHash } from 'node:crypto'

/** `klap-v1` and `klap-v2` differ only in their handshake hashes. */
export type KlapVersion = 'klap-v1' | 'klap-v2'
export type Credentials = { readonly username: string; readonly password: string }

/** The default credentials, which a device accepts while it is not bound to an account. */
export const SETUP_CREDENTIALS: Credentials = { username: 'kasa@tp-link.net', password: 'kasaSetup' }

export const SIGNATURE_BYTES = 32
const INT32_MAX = 2 ** 31 - 1
const INT32_MIN = -(2 ** 31)

/**
 * Returns the shared secret that the client and the device derive from the account credentials. It is 16 bytes long in
 * KLAP v1 and 32 bytes in v2.
 */
export function authHash(version: KlapVersion, { username, password }: Credentials): Buffer {
  if (version === 'klap-v1') return hash('md5', hash('md5', username), hash('md5', password))
  return hash('sha256', hash('sha1', username), hash('sha1', password))
}

/**
 * Returns the device's proof of knowing the credentials. This hash follows the device's seed in the first handshake
 * response.
 */
export function deviceProof(version: KlapVersion, localSeed: Buffer, remoteSeed: Buffer, auth: Buffer): Buffer {
  return version === 'klap-v1' ? hash('sha256', localSeed, auth) : hash('sha256', localSeed, remoteSeed, auth)
}

/**
 * Returns the client's proof of knowing the credentials. The client sends this hash in the second handshake request.
 */
export function clientProof(version: KlapVersion, localSeed: Buffer, remoteSeed: Buffer, auth: Buffer): Buffer {
  return version === 'klap-v1' ? hash('sha256', remoteSeed, auth) : hash('sha256', remoteSeed, localSeed, auth)
}

export type SessionKeys = {
  readonly key: Buffer
  readonly iv: Buffer
  readonly signingKey: Buffer
  readonly firstSequence: number
}

export function deriveKlapSessionKeys(localSeed: Buffer, remoteSeed: Buffer, auth: Buffer): SessionKeys {
  const ivDigest = hash('sha256', 'iv', localSeed, remoteSeed, auth)
  return {
    key: hash('sha256', 'lsk', localSeed, remoteSeed, auth).subarray(0, 16),
    iv: ivDigest.subarray(0, 12),
    signingKey: hash('sha256', 'ldk', localSeed, remoteSeed, auth).subarray(0, 28),
    firstSequence: ivDigest.readInt32BE(28),
  }
}

/** Returns the next sequence number. Sequence numbers are signed 32-bit integers that wrap around. */
export function nextSequence(sequence: number): number {
  return sequence === INT32_MAX ? INT32_MIN : sequence + 1
}

/** Encrypts a message and returns a 32-byte signature followed by the ciphertext. */
export function encryptAndSign(keys: SessionKeys, sequence: number, plaintext: string): Buffer {
  const cipher = createCipheriv('aes-128-cbc', keys.key, ivForSequence(keys, sequence))
  const ciphertext = Buffer.concat([cipher.update(plaintext, 'utf8'), cipher.final()])
  return Buffer.concat([computeSignature(keys, sequence, ciphertext), ciphertext])
}

/** Returns the plaintext, or undefined if the signature or the padding is invalid. */
export function verifyAndDecrypt(keys: SessionKeys, sequence: number, body: Buffer): string | undefined {
  const ciphertext = body.subarray(SIGNATURE_BYTES)
  if (ciphertext.length === 0 || ciphertext.length % 16 !== 0) return undefined
  if (!computeSignature(keys, sequence, ciphertext).equals(body.subarray(0, SIGNATURE_BYTES))) return undefined
  try {
    const decipher = createDecipheriv('aes-128-cbc', keys.key, ivForSequence(keys, sequence))
    return Buffer.concat([decipher.update(ciphertext), decipher.final()]).toString('utf8')
  } catch {
    return undefined
  }
}

function computeSignature(keys: SessionKeys, sequence: number, ciphertext: Buffer): Buffer {
  return hash('sha256', keys.signingKey, encodeInt32(sequence), ciphertext)
}

function ivForSequence(keys: SessionKeys, sequence: number): Buffer {
  return Buffer.concat([keys.iv, encodeInt32(sequence)])
}

function encodeInt32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(value)
  return bytes
}

function hash(algorithm: 'md5' | 'sha1' | 'sha256', ...parts: (Buffer | string)[]): Buffer {
  const digest = createHash(algorithm)
  for (const part of parts) digest.update(part)
  return digest.digest()
}
