import { MissingSecretError, type Revealable } from '../config/secret.ts'
import { constantTimeEquals } from '../io/constant-time.ts'
import type { AuthenticationResult, Credentials } from '../ports/access.ts'
import { type RoleGroups, resolveRole } from './roles.ts'
import { deriveSecret } from './secrets.ts'

export type ProxySettings = RoleGroups & {
  readonly secret: Revealable
  readonly userHeader: string
  readonly groupsHeader: string
  readonly groupsSeparator: string
}

const SECRET_HEADER = 'X-Proxy-Secret'

/**
 * Reports whether the request carries the proxy's secret. If the configured secret is unreadable, no request matches.
 */
export function hasProxySecret(credentials: Credentials, { secret }: ProxySettings): boolean {
  const headerValue = credentials.header(SECRET_HEADER)
  try {
    return headerValue !== undefined && constantTimeEquals(headerValue, secret.reveal())
  } catch (error) {
    if (error instanceof MissingSecretError) return false
    throw error
  }
}

/**
 * Returns the user identified by the headers of an authenticating proxy. Any client can send these headers, so the
 * request must also carry the proxy's secret.
 */
export function authenticateProxyUser(credentials: Credentials, settings: ProxySettings): AuthenticationResult {
  // Proxies send UTF-8, and Node reads headers as Latin-1.
  const readHeader = (header: string) => Buffer.from(credentials.header(header) ?? '', 'latin1').toString()
  const name = readHeader(settings.userHeader)
  if (name === '') return {}
  if (!hasProxySecret(credentials, settings)) {
    return { problem: `The proxy sent a user name, but its ${SECRET_HEADER} header does not match http.proxy.secret.` }
  }
  const groups = readHeader(settings.groupsHeader)
    .split(settings.groupsSeparator)
    .map((group) => group.trim())
  const role = resolveRole(groups, settings)
  if (role === undefined)
    return { problem: `${name} is not in any group listed in http.proxy.operators or http.proxy.viewers.` }
  return { identity: { name, role, via: 'proxy' }, csrf: deriveSecret(readHeader(SECRET_HEADER), `csrf ${name}`) }
}
