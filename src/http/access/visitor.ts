import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import type { Context } from 'hono'
import type { Access, AuthenticationResult, Credentials, Identity, LoginManager } from '../../ports/access.ts'
import { errorResponse } from '../responses.ts'
import { Cookies } from './cookies.ts'

/** The identity and permissions of the client that sent an HTTP request. */
export type Visitor = AuthenticationResult & {
  /** The client's name as it appears in events, such as `web:anna`. Undefined if the client is not logged in. */
  readonly callerName?: string
  readonly mayRead: boolean
  /** True if the client may also read restricted data, such as the results of the audit. */
  readonly canReadRestricted: boolean
  readonly mayAct: boolean
  /**
   * Reports whether the client still has read access, given its current login and the current configuration. Streaming
   * responses call this repeatedly.
   */
  hasReadAccess(): boolean
}

export type AuthContext = { readonly access: Access; readonly logins: LoginManager }

/**
 * Returns the client that sent a request to the web UI's API. The authentication middleware has already identified the
 * client and checked its read access.
 */
export function getVisitor(context: Context): Visitor {
  return context.env.visitor
}

export function readCredentials(context: Context, { access }: AuthContext): Credentials {
  return { session: new Cookies(context, access).get('session'), header: (name) => context.req.header(name) }
}

export function identifyVisitor(
  context: Context,
  auth: AuthContext,
  credentials = readCredentials(context, auth),
): Visitor {
  const looksLocal = isFromThisMachine(context.env.incoming) && !isFromOtherSite(context)
  const isLocal = () => looksLocal && !isNonLocalUrl(auth.access.settings().url)
  const allowsAnonymousRead = () => {
    const { read } = auth.access.settings()
    return read === 'everybody' || (read === 'local' && isLocal())
  }
  const authResult = auth.logins.identify(credentials)
  const { identity } = authResult
  return {
    ...authResult,
    callerName: identity && formatCallerName(identity),
    mayRead: identity !== undefined || allowsAnonymousRead(),
    canReadRestricted: identity !== undefined || (allowsAnonymousRead() && isLocal()),
    mayAct: identity?.role === 'operator',
    hasReadAccess: () => allowsAnonymousRead() || auth.logins.identify(credentials).identity !== undefined,
  }
}

/**
 * Formats a user's name as it appears in events, such as `web:anna`. The prefix distinguishes external accounts from
 * local ones. The name is sanitized to match the schema for caller names.
 */
function formatCallerName({ name, via }: Identity): string {
  const sanitizedName = name.replace(/[^\w.@-]/gu, '_').slice(0, 48)
  // Append a hash if sanitizing changed the name. Otherwise two non-Latin names could become the same string of
  // underscores.
  const suffix = sanitizedName === name ? '' : `-${hash('sha256', name).slice(0, 6)}`
  return `${via === 'password' ? 'web' : via}:${sanitizedName}${suffix}`
}

const LOOPBACK_ADDRESS = /^(?:::1$|(?:::ffff:)?127\.)/
const LOOPBACK_HOST = /^(?:localhost|127(?:\.\d{1,3}){3}|\[::1\])(?::\d+)?$/i
const PROXY_HEADER = /^(?:forwarded$|via$|x-forwarded-|x-original-|x-real-ip$|x-proxy-secret$|cf-|tailscale-)/

/**
 * Reports whether a request comes directly from this machine. Both the client's address and the Host header must be
 * local, because any site can point its name at 127.0.0.1 (DNS rebinding).
 *
 * HTTP/1.0 requests are treated as proxied. Browsers never use HTTP/1.0, but it is common among proxies that add no
 * forwarding headers.
 */
export function isFromThisMachine({ socket, headers, httpVersion }: IncomingMessage): boolean {
  const isForwarded = httpVersion === '1.0' || Object.keys(headers).some((name) => PROXY_HEADER.test(name))
  return !isForwarded && LOOPBACK_ADDRESS.test(socket.remoteAddress ?? '') && LOOPBACK_HOST.test(headers.host ?? '')
}

/**
 * Reports whether `http.url` names a non-loopback host, which suggests that the watchdog is behind a reverse proxy.
 *
 * A request does not always reveal that it passed through a local proxy. For example, with a bare `proxy_pass`, nginx
 * 1.29.7 and later uses HTTP/1.1, rewrites the Host header and adds no forwarding header.
 */
function isNonLocalUrl(url: string | undefined): boolean {
  return url !== undefined && !LOOPBACK_HOST.test(new URL(url).host)
}

/**
 * Reports whether a page on another origin triggered the request. A different port or subdomain (`Sec-Fetch-Site:
 * same-site`) is treated as another origin too. Browsers attach the watchdog's cookies to requests from such pages.
 */
export function isFromOtherSite(context: Context): boolean {
  return ['cross-site', 'same-site'].includes(context.req.header('sec-fetch-site') ?? '')
}

/**
 * Returns the client's address. The last entry of X-Forwarded-For is used if the request comes from a loopback address
 * or from a proxy that sent the proxy secret. Otherwise the header is ignored.
 */
export function getClientAddress({ socket, headers }: IncomingMessage, isTrustedProxy: boolean): string {
  const peer = socket.remoteAddress ?? 'an unknown address'
  const forwardedAddress = String(headers['x-forwarded-for']).split(',').at(-1)?.trim() ?? ''
  return isIP(forwardedAddress) !== 0 && (isTrustedProxy || LOOPBACK_ADDRESS.test(peer)) ? forwardedAddress : peer
}

const LOGIN_REQUIRED_MESSAGE =
  'A login (or an API token for scripts) is required. Create one on the watchdog’s machine: `proxmox-watchdog users add NAME` or `proxmox-watchdog tokens add NAME`. Send a token as `Authorization: Bearer TOKEN`.'

export function loginRequiredResponse(context: Context, { problem }: Visitor): Response {
  context.header('www-authenticate', 'Bearer realm="proxmox-watchdog"')
  return errorResponse(context, 'unauthorized', problem ?? LOGIN_REQUIRED_MESSAGE)
}

/** Checks the CSRF token. Returns an error response if the request may be forged, and undefined otherwise. */
export function checkCsrfToken(context: Context, { csrf }: Visitor): Response | undefined {
  const headerToken = context.req.header('x-csrf-token') ?? ''
  // Compare hashes rather than the tokens themselves to prevent timing attacks.
  if (csrf === undefined || hash('sha256', headerToken) === hash('sha256', csrf)) return undefined
  return errorResponse(context, 'forbidden', 'The X-CSRF-Token header is missing or out of date: reload the page.')
}
