import { createHmac, hash, randomBytes, scrypt, timingSafeEqual } from 'node:crypto'

/** Tells our API tokens from the bearer tokens that proxies add, and lets secret scanners find them. */
export const TOKEN_PREFIX = 'pmwd_'

export const randomSecret = (bytes = 32): string => randomBytes(bytes).toString('base64url')

/** Enough for random secrets, which cannot be guessed however fast the hash is. */
export const digest = (secret: string): string => hash('sha256', secret, 'base64url')

/** A value for one purpose that does not reveal `secret`. */
export function derive(secret: string, purpose: string): string {
  return createHmac('sha256', secret).update(purpose).digest('base64url')
}

export function isSame(shown: string, wanted: string): boolean {
  return timingSafeEqual(Buffer.from(digest(shown)), Buffer.from(digest(wanted)))
}

/** 32 MiB while it runs. glibc returns a block of that size to the system, and would keep a smaller one. */
const COST = { N: 2 ** 15, r: 8, p: 3 }
const SCHEME = `scrypt:${COST.N}:${COST.r}:${COST.p}`

/** `scrypt:N:r:p$SALT$KEY`, computed off the main thread. */
export function hashPassword(password: string, salt = randomSecret(16)): Promise<string> {
  return new Promise((resolve, reject) => {
    // Keyboards differ in how they compose an accented letter.
    scrypt(password.normalize('NFKC'), salt, 32, { ...COST, maxmem: 2 ** 26 }, (error, key) =>
      error === null ? resolve([SCHEME, salt, key.toString('base64url')].join('$')) : reject(error),
    )
  })
}

/** Takes as long without a stored hash, so that the time does not show which users exist. */
export async function isPassword(password: string, stored = ''): Promise<boolean> {
  return isSame(await hashPassword(password, stored.split('$')[1]), stored)
}
