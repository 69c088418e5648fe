import { createHmac, hash, randomBytes, scrypt } from 'node:crypto'
import { constantTimeEquals } from '../io/constant-time.ts'

/** The prefix distinguishes API tokens from bearer tokens that proxies add, and lets secret scanners detect them. */
export const TOKEN_PREFIX = 'pmwd_'

export const randomSecret = (bytes = 32): string => randomBytes(bytes).toString('base64url')

/** Hashes a random secret. A fast hash is sufficient because such a secret cannot be guessed. */
export const digest = (secret: string): string => hash('sha256', secret, 'base64url')

/** Derives a separate secret for each `purpose`, using an HMAC. The result does not reveal `secret`. */
export function deriveSecret(secret: string, purpose: string): string {
  return createHmac('sha256', secret).update(purpose).digest('base64url')
}

/**
 * These parameters make scrypt use 32 MiB. That is large enough for glibc to return the memory to the operating system
 * afterwards. A smaller block would stay allocated to the process.
 */
const SCRYPT_COST = { N: 2 ** 15, r: 8, p: 3 }
const HASH_SCHEME_PREFIX = `scrypt:${SCRYPT_COST.N}:${SCRYPT_COST.r}:${SCRYPT_COST.p}`

/** Hashes a password off the main thread. The result has the form `scrypt:N:r:p$SALT$KEY`. */
export function hashPassword(password: string, salt = randomSecret(16)): Promise<string> {
  return new Promise((resolve, reject) => {
    // The password is normalized because keyboards compose accented letters in different ways.
    scrypt(password.normalize('NFKC'), salt, 32, { ...SCRYPT_COST, maxmem: 2 ** 26 }, (error, key) =>
      error === null ? resolve([HASH_SCHEME_PREFIX, salt, key.toString('base64url')].join('$')) : reject(error),
    )
  })
}

/**
 * Verifies a password against `storedHash`. The check takes just as long if there is no stored hash, so that response
 * times do not reveal which users exist.
 */
export async function verifyPassword(password: string, storedHash = ''): Promise<boolean> {
  return constantTimeEquals(await hashPassword(password, storedHash.split('$')[1]), storedHash)
}
