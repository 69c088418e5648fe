import { hash, timingSafeEqual } from 'node:crypto'
import type { AlertingConfiguration, HooksConfiguration } from '../../config/alerting.ts'
import { type Revealable, SecretMissing } from '../../config/secret.ts'
import type { WebhookAuth } from '../../ports/alerting.ts'

const DEFAULT_MAX_BODY_BYTES = 4 * 1024 * 1024

/**
 * Returns the authentication checks for incoming alerts. Secrets are read on each request, so that a rotated file takes
 * effect, and an unreadable secret rejects every request. All comparisons run in constant time.
 */
export function createWebhookAuth({ hooks, relay, expectations }: AlertingConfiguration): WebhookAuth {
  const own = new Map(expectations.flatMap(({ name, token }) => (token === undefined ? [] : [[name, token] as const])))
  const general = hooks === undefined ? undefined : credentialCheck(hooks)
  const some = general !== undefined || own.size > 0
  const checkHeartbeat: WebhookAuth['checkHeartbeat'] = (name, header, query) => {
    const token = own.get(name)
    if (token !== undefined) return matchesBearerToken(header, token) || matchesSecret(query, token)
    return general?.(header, query) ?? false
  }
  return {
    maxBodyBytes: hooks?.maxBodyBytes ?? DEFAULT_MAX_BODY_BYTES,
    check: general,
    relayCheck: relay && ((header) => matchesBearerToken(header, relay.token)),
    checkHeartbeat: some ? checkHeartbeat : undefined,
  }
}

function credentialCheck({ token, username, password }: HooksConfiguration): NonNullable<WebhookAuth['check']> {
  return (header, query) => {
    if (token !== undefined && (matchesBearerToken(header, token) || matchesSecret(query, token))) return true
    return username !== undefined && password !== undefined && matchesBasicAuth(header, username, password)
  }
}

function matchesBearerToken(header: string | undefined, token: Revealable): boolean {
  const shown = /^Bearer +(\S+)$/i.exec(header ?? '')?.[1]
  return matchesSecret(shown, token)
}

function matchesBasicAuth(header: string | undefined, username: string, password: Revealable): boolean {
  const encoded = /^Basic +(\S+)$/i.exec(header ?? '')?.[1]
  if (encoded === undefined) return false
  const shown = Buffer.from(encoded, 'base64').toString('utf8')
  const colon = shown.indexOf(':')
  if (colon < 0) return false
  const right = matchesSecret(shown.slice(colon + 1), password)
  return constantTimeEqual(shown.slice(0, colon), username) && right
}

function matchesSecret(shown: string | undefined, secret: Revealable): boolean {
  if (shown === undefined) return false
  try {
    const wanted = secret.reveal()
    return wanted !== '' && constantTimeEqual(shown, wanted)
  } catch (error) {
    if (error instanceof SecretMissing) return false
    throw error
  }
}

/** Compares the digests of two strings, because `timingSafeEqual` requires inputs of equal length. */
function constantTimeEqual(shown: string, wanted: string): boolean {
  return timingSafeEqual(digest(shown), digest(wanted))
}

const digest = (text: string) => hash('sha256', text, 'buffer')
