import { hash, hkdfSync } from 'node:crypto'
import type { KasaCredentials } from '../account.ts'

/** This seed is public and is the same in every device. */
const DEFAULT_SEED = 'GqY5o136oa4i6VprTlMW2DpVXxmfW8'

/** The format in which the device stores the password, from `extra_crypt` in its reply to `pake_register`. */
export type PasswordFormat = { readonly type?: string; readonly params?: Readonly<Record<string, unknown>> }

const parseMacOctets = (mac: string): string[] => mac.toUpperCase().match(/[0-9A-F]{2}/g) ?? []

/** Returns the passcode of a device that is not bound to an account. */
export function deriveDefaultPasscode(mac: string): string {
  const bytes = Buffer.from(parseMacOctets(mac).join(''), 'hex')
  const material = Buffer.concat([Buffer.from(DEFAULT_SEED), bytes.subarray(3, 6), bytes.subarray(0, 3)])
  const derived = hkdfSync('sha256', material, 'tp-kdf-salt-default-passcode', 'tp-kdf-info-default-passcode', 32)
  return Buffer.from(derived).toString('hex').toUpperCase()
}

/**
 * Derives the passcode from an account's credentials. Returns undefined for an unsupported password format, such as
 * crypt(3), instead of guessing, because the device would count a wrong guess as a failed login.
 */
export function deriveAccountPasscode(
  { username, password }: KasaCredentials,
  { type, params = {} }: PasswordFormat,
  mac: string,
): string | undefined {
  if (!type) return `${username}/${password}`
  if (type === 'password_sha_with_salt' && typeof params.sha_salt === 'string') {
    const salt = Buffer.from(params.sha_salt, 'base64').toString()
    return hash('sha256', `${Number(params.sha_name) === 0 ? 'admin' : 'user'}${salt}${password}`)
  }
  if (type !== 'password_shadow') return undefined
  switch (Number(params.passwd_id ?? 0)) {
    case 1:
    case 5:
      return undefined
    case 2:
      return hash('sha1', password)
    case 3:
      return hash('sha1', `${hash('md5', username)}_${parseMacOctets(mac).join(':')}`)
    default:
      return password
  }
}
