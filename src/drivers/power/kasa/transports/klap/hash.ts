import { createHash, timingSafeEqual } from 'node:crypto'
import type { KasaCredentials } from '../account.ts'

export type KlapVersion = 'v1' | 'v2'

const digest = (algorithm: 'md5' | 'sha1' | 'sha256', ...parts: readonly (Uint8Array | string)[]): Buffer => {
  const hash = createHash(algorithm)
  for (const part of parts) hash.update(part)
  return hash.digest()
}

export const sha256 = (...parts: readonly (Uint8Array | string)[]): Buffer => digest('sha256', ...parts)

/**
 * Returns the KLAP hash of an account, which is case-sensitive. It is `md5(md5(user) || md5(password))` in v1 and
 * `sha256(sha1(user) || sha1(password))` in v2.
 */
export function authHash(version: KlapVersion, { username, password }: KasaCredentials): Buffer {
  if (version === 'v1') return digest('md5', digest('md5', username), digest('md5', password))
  return sha256(digest('sha1', username), digest('sha1', password))
}

/** Returns the proof that the device sends in its reply to handshake1. */
export function serverProof(
  version: KlapVersion,
  localSeed: Uint8Array,
  remoteSeed: Uint8Array,
  auth: Uint8Array,
): Buffer {
  return version === 'v1' ? sha256(localSeed, auth) : sha256(localSeed, remoteSeed, auth)
}

/** Returns the proof that the client sends as the body of handshake2. */
export function clientProof(
  version: KlapVersion,
  localSeed: Uint8Array,
  remoteSeed: Uint8Array,
  auth: Uint8Array,
): Buffer {
  return version === 'v1' ? sha256(remoteSeed, auth) : sha256(remoteSeed, localSeed, auth)
}

/**
 * Finds the credentials and hash version that match the device's proof. The comparison is local, so trying another
 * candidate does not need another handshake.
 */
export function matchProof(
  proof: Uint8Array,
  localSeed: Uint8Array,
  remoteSeed: Uint8Array,
  candidates: Iterable<KasaCredentials>,
): { version: KlapVersion; authHash: Buffer; credentials: KasaCredentials } | undefined {
  for (const credentials of candidates) {
    for (const version of ['v2', 'v1'] as const) {
      const auth = authHash(version, credentials)
      const expected = serverProof(version, localSeed, remoteSeed, auth)
      if (proof.length === expected.length && timingSafeEqual(proof, expected))
        return { version, authHash: auth, credentials }
    }
  }
  return undefined
}
