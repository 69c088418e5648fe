import type { AlertingConfiguration, HooksConfiguration } from '../../config/alerting.ts'
import { MissingSecretError, type Revealable } from '../../config/secret.ts'
import { constantTimeEquals } from '../../io/constant-time.ts'
import type { WebhookAuth } from '../../ports/alerting.ts'

const DEFAULT_MAX_BODY_BYTES = 4 * 1024 * 1024

/**
 * Returns the authentication checks for incoming alerts. Secrets are read on each request, so that a rotated secret
 * file takes effect immediately. If a secret cannot be read, requests that need it are rejected. All comparisons run in
 * constant time.
 */
export function createWebhookAuth({ hooks, relay, expectations }: AlertingConfiguration): WebhookAuth {
  const heartbeatTokens = new Map(
    expectations.flatMap(({ name, token }) => (token === undefined ? [] : [[name, token] as const])),
  )
  const sharedCheck = hooks === undefined ? undefined : createCredentialCheck(hooks)
  const hasCredentials = sharedCheck !== undefined || heartbeatTokens.size > 0
  const checkHeartbeat: WebhookAuth['checkHeartbeat'] = (name, header, query) => {
    const token = heartbeatTokens.get(name)
    if (token !== undefined) return matchesBearerToken(header, token) || matchesSecret(query, token)
    return sharedCheck?.(header, query) ?? false
  }
  return {
    maxBodyBytes: hooks?.maxBodyBytes ?? DEFAULT_MAX_BODY_BYTES,
    check: sharedCheck,
    checkRelay: relay && ((header) => matchesBearerToken(header, relay.token)),
    checkHeartbeat: hasCredentials ? checkHeartbeat : undefined,
  }
}

function createCredentialCheck({ token, username, password }: HooksConfiguration): NonNullable<WebhookAuth['check']> {
  return (header, query) => {
    if (token !== undefined && (matchesBearerToken(header, token) || matchesSecret(query, token))) return true
    return username !== undefined && password !== undefined && matchesBasicAuth(header, username, password)
  }
}

function matchesBearerToken(header: string | undefined, token: Revealable): boolean {
  const providedToken = /^Bearer +(\S+)$/i.exec(header ?? '')?.[1]
  return matchesSecret(providedToken, token)
}

function matchesBasicAuth(header: string | undefined, username: string, password: Revealable): boolean {
  const encoded = /^Basic +(\S+)$/i.exec(header ?? '')?.[1]
  if (encoded === undefined) return false
  const credentials = Buffer.from(encoded, 'base64').toString('utf8')
  const colon = credentials.indexOf(':')
  if (colon < 0) return false
  const passwordMatches = matchesSecret(credentials.slice(colon + 1), password)
  return constantTimeEquals(credentials.slice(0, colon), username) && passwordMatches
}

function matchesSecret(actual: string | undefined, secret: Revealable): boolean {
  if (actual === undefined) return false
  try {
    const expected = secret.reveal()
    return expected !== '' && constantTimeEquals(actual, expected)
  } catch (error) {
    if (error instanceof MissingSecretError) return false
    throw error
  }
}
