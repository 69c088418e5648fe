import { z } from 'zod'

const INVALID_SERVER_MESSAGE = 'expected a server URL such as https://push.example.org'

/** Returns the schema of a server URL with an optional base path. Trailing slashes are removed. */
export const serverUrlSchema = () =>
  z
    .string({ error: INVALID_SERVER_MESSAGE })
    .refine(isServerAddress, INVALID_SERVER_MESSAGE)
    .transform((text) => trimTrailingSlashes(text))

/**
 * Reports whether `text` is an HTTP or HTTPS URL like `https://host/path`. URLs with credentials, a query or a fragment
 * are rejected, because those parts could contain a secret.
 */
function isServerAddress(text: string): boolean {
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text)) return false
  const { username, password, search, hash } = new URL(text)
  return `${username}${password}${search}${hash}` === ''
}

export function trimTrailingSlashes(text: string): string {
  return text.replace(/\/+$/, '')
}

/** Percent-decodes a part of a short URL. Returns undefined if the encoding is invalid. */
export function tryDecode(text: string): string | undefined {
  try {
    return decodeURIComponent(text)
  } catch {
    return undefined
  }
}
