import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import type { Context } from 'hono'
import type { Access, Credentials, Identified, Identity, Logins } from '../../ports/access.ts'
import { errorAnswer } from '../answers.ts'
import { Cookies } from './cookies.ts'

/** Who is behind a request on the port, and what they may do. */
export type Visitor = Identified & {
  /** As events name them, such as `web:anna`; missing without a login. */
  readonly by?: string
  readonly mayRead: boolean
  /** May also read what is not for everybody, such as the audit. */
  readonly mayInspect: boolean
  readonly mayAct: boolean
  /** For answers that go on: looks at the login and the configuration again. */
  mayStillRead(): boolean
}

export type Gate = { readonly access: Access; readonly logins: Logins }

/** For the routes of the page, which are reached only by those who may read. */
export function visitorOf(context: Context): Visitor {
  return context.env.visitor
}

export function credentialsOf(context: Context, { access }: Gate): Credentials {
  return { session: new Cookies(context, access).get('session'), header: (name) => context.req.header(name) }
}

export function identifyVisitor(context: Context, gate: Gate, shown = credentialsOf(context, gate)): Visitor {
  const looksLocal = isThisMachine(context.env.incoming) && !isFromOtherSite(context)
  const isLocal = () => looksLocal && !namesOtherHost(gate.access.settings().url)
  const isOpen = () => {
    const { read } = gate.access.settings()
    return read === 'everybody' || (read === 'local' && isLocal())
  }
  const identified = gate.logins.identify(shown)
  const { identity } = identified
  return {
    ...identified,
    by: identity && byOf(identity),
    mayRead: identity !== undefined || isOpen(),
    mayInspect: identity !== undefined || (isOpen() && isLocal()),
    mayAct: identity?.role === 'operator',
    mayStillRead: () => isOpen() || gate.logins.identify(shown).identity !== undefined,
  }
}

/** The prefix keeps a name from a provider apart from a local one. The rest is made to fit the schema of `by`. */
function byOf({ name, via }: Identity): string {
  const plain = name.replace(/[^\w.@-]/gu, '_').slice(0, 48)
  // Two people whose names are in another script must not become the same row of underscores.
  const suffix = plain === name ? '' : `-${hash('sha256', name).slice(0, 6)}`
  return `${via === 'password' ? 'web' : via}:${plain}${suffix}`
}

const LOOPBACK_ADDRESS = /^(?:::1$|(?:::ffff:)?127\.)/
const LOOPBACK_HOST = /^(?:localhost|127(?:\.\d{1,3}){3}|\[::1\])(?::\d+)?$/i
const PROXY_HEADER = /^(?:forwarded$|via$|x-forwarded-|x-original-|x-real-ip$|x-proxy-secret$|cf-|tailscale-)/

/**
 * The Host header counts too: any site can point its own name at 127.0.0.1 (DNS rebinding). No browser speaks HTTP/1.0,
 * but a proxy that adds no header often does.
 */
export function isThisMachine({ socket, headers, httpVersion }: IncomingMessage): boolean {
  const isForwarded = httpVersion === '1.0' || Object.keys(headers).some((name) => PROXY_HEADER.test(name))
  return !isForwarded && LOOPBACK_ADDRESS.test(socket.remoteAddress ?? '') && LOOPBACK_HOST.test(headers.host ?? '')
}

/**
 * Whether `http.url` suggests a proxy in front of the port. A proxy on this machine may leave no trace in a request:
 * nginx 1.29.7 and later with a bare `proxy_pass` speaks HTTP/1.1, rewrites Host and adds no header.
 */
function namesOtherHost(url: string | undefined): boolean {
  return url !== undefined && !LOOPBACK_HOST.test(new URL(url).host)
}

/** `same-site` is another port or subdomain, to which browsers do send our cookies. */
export function isFromOtherSite(context: Context): boolean {
  return ['cross-site', 'same-site'].includes(context.req.header('sec-fetch-site') ?? '')
}

/** The caller's address. Only a proxy on this machine, or with the secret, is believed, and only about its own peer. */
export function sourceOf({ socket, headers }: IncomingMessage, isOurProxy: boolean): string {
  const peer = socket.remoteAddress ?? 'an unknown address'
  const last = String(headers['x-forwarded-for']).split(',').at(-1)?.trim() ?? ''
  return isIP(last) !== 0 && (isOurProxy || LOOPBACK_ADDRESS.test(peer)) ? last : peer
}

const LOGIN_NEEDED =
  'This needs a login, or an API token for scripts. Add one on the watchdog’s machine: `proxmox-watchdog users add NAME` or `proxmox-watchdog tokens add NAME`.'

export function loginNeeded(context: Context, { problem }: Visitor): Response {
  context.header('www-authenticate', 'Bearer realm="proxmox-watchdog"')
  return errorAnswer(context, 'unauthorized', problem ?? LOGIN_NEEDED)
}

/** The refusal of a call that a browser may have been tricked into; undefined where it is the visitor's own. */
export function refuseForgery(context: Context, { csrf }: Visitor): Response | undefined {
  const shown = context.req.header('x-csrf-token') ?? ''
  // The time that a comparison of digests takes says nothing about the token.
  if (csrf === undefined || hash('sha256', shown) === hash('sha256', csrf)) return undefined
  return errorAnswer(context, 'forbidden', 'The X-CSRF-Token header is missing or out of date: reload the page.')
}
