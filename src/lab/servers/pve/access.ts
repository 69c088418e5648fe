import { createHmac, timingSafeEqual } from 'node:crypto'
import type { ApiToken, ApiUser, Grants, PveDelays, PveOptions } from './options.ts'
import { LAB_TOKENS, LAB_USERS } from './options.ts'
import type { Permission } from './parameters.ts'
import { PveHttpError } from './refusal.ts'

/** A ticket is valid for two hours. */
const TICKET_LIFETIME_SECONDS = 7_200
/** This signing key is not secret, because it is used only in the lab. */
const SIGNING_KEY = 'proxmox-watchdog lab only'

export type Caller = { readonly user: string; readonly tokenId: string | undefined; readonly grants: Grants }

/** Looks up accounts other than those configured in `PveOptions`. */
export type AccountDirectory = {
  user(name: string): ApiUser | undefined
  token(id: string): ApiToken | undefined
  /** Returns a user's second factors in the format of a Proxmox challenge, or undefined if the user has none. */
  challengeOf(user: string): object | undefined
  /** Checks a response such as `totp:123456`. */
  acceptsSecondFactor(user: string, response: string): boolean
}

/** Implements authentication for the emulated API, with API tokens or with tickets and their CSRF tokens. */
export class PveAuthenticator {
  readonly #options: PveOptions
  readonly #directory: AccountDirectory
  readonly #delays: PveDelays
  readonly #nowSeconds: () => number

  constructor(options: PveOptions, directory: AccountDirectory, delays: PveDelays, nowS: () => number) {
    this.#directory = directory
    this.#options = options
    this.#delays = delays
    this.#nowSeconds = nowS
  }

  /**
   * Handles `POST /access/ticket`. A valid ticket is accepted in place of the password. A user with a second factor
   * first receives a partial ticket, which is valid only as the `challenge` of a second call. In that call, `password`
   * holds the response to the challenge.
   */
  ticket(username: string, password: string, challenge?: string) {
    const user = this.#userCalled(username)
    const isRenewal = this.#userForTicket(password) === username
    const good =
      challenge === undefined
        ? isRenewal || constantTimeEqual(password, user?.password ?? '')
        : isChallengeOf(username, challenge) && this.#directory.acceptsSecondFactor(username, password)
    if (user === undefined || !good || password === '') {
      throw new PveHttpError(401, 'authentication failure', { afterMs: this.#delays.refusedLoginMs })
    }
    const nowS = this.#nowSeconds()
    const CSRFPreventionToken = `${hexTimestamp(nowS)}:${sign(`${hexTimestamp(nowS)}:${username}`)}`
    const factors = challenge === undefined && !isRenewal ? this.#directory.challengeOf(username) : undefined
    if (factors !== undefined) {
      const half = `PVE:!tfa!${encodeURIComponent(JSON.stringify(factors))}:${hexTimestamp(nowS)}`
      return { username, ticket: `${half}::${sign(half + username)}`, CSRFPreventionToken, NeedTFA: 1 }
    }
    const stamped = `PVE:${username}:${hexTimestamp(nowS)}`
    return { username, ticket: `${stamped}::${sign(stamped)}`, CSRFPreventionToken, cap: capabilities(user.grants) }
  }

  #userCalled(name: string): ApiUser | undefined {
    const users = this.#options.users ?? LAB_USERS
    return Object.hasOwn(users, name) ? users[name] : this.#directory.user(name)
  }

  /** Authenticates a request by its headers. A write that uses a ticket also needs the CSRF token. */
  caller(headers: Readonly<Record<string, string | readonly string[] | undefined>>, writes: boolean): Caller {
    const authorization = firstHeaderValue(headers.authorization)
    if (authorization.startsWith('PVEAPIToken')) return this.#authenticateToken(authorization)
    const ticket = /(?:^|;\s*)PVEAuthCookie=([^;]*)/.exec(firstHeaderValue(headers.cookie))?.[1]
    if (ticket === undefined) throw new PveHttpError(401, 'No ticket')
    const user = this.#userForTicket(decodeURIComponent(ticket))
    const known = user === undefined ? undefined : this.#userCalled(user)
    if (user === undefined || known === undefined) throw new PveHttpError(401, 'permission denied - invalid PVE ticket')
    if (writes && !this.#isCsrfTokenValid(firstHeaderValue(headers.csrfpreventiontoken), user)) {
      throw new PveHttpError(401, 'Permission denied - invalid csrf token')
    }
    return { user, tokenId: undefined, grants: known.grants }
  }

  #authenticateToken(authorization: string): Caller {
    const [, id, secret] = /^PVEAPIToken=([^=\s]+)[=:](\S+)$/.exec(authorization) ?? []
    const afterMs = this.#delays.refusedLoginMs
    if (id === undefined || secret === undefined) throw new PveHttpError(401, 'no token provided!', { afterMs })
    const tokens = this.#options.tokens ?? LAB_TOKENS
    const token = Object.hasOwn(tokens, id) ? tokens[id] : this.#directory.token(id)
    if (token === undefined) throw new PveHttpError(401, 'invalid token value!', { afterMs })
    if (!constantTimeEqual(secret, token.secret)) throw new PveHttpError(401, 'invalid token value!', { afterMs })
    const [user = '', tokenId] = id.split('!')
    return { user, tokenId, grants: token.grants }
  }

  #userForTicket(ticket: string): string | undefined {
    const [, stamped = '', user, at = ''] = /^((?:PVE:([^:]+):([0-9A-F]{8})))::/.exec(ticket) ?? []
    if (user === undefined || !constantTimeEqual(ticket, `${stamped}::${sign(stamped)}`)) return undefined
    const ageS = this.#nowSeconds() - Number.parseInt(at, 16)
    return ageS >= -300 && ageS <= TICKET_LIFETIME_SECONDS ? user : undefined
  }

  #isCsrfTokenValid(token: string, user: string): boolean {
    const [at = ''] = token.split(':')
    const ageS = this.#nowSeconds() - Number.parseInt(at, 16)
    return constantTimeEqual(token, `${at}:${sign(`${at}:${user}`)}`) && ageS >= -300 && ageS <= TICKET_LIFETIME_SECONDS
  }
}

/** Returns the privileges on a path, which are inherited from the nearest ancestor that has a grant. */
export function privilegesOn(grants: Grants, path: string): readonly string[] {
  for (let at = path; ; at = at.slice(0, at.lastIndexOf('/')) || '/') {
    const own = grants[at]
    if (own !== undefined) return own
    if (at === '/') return []
  }
}

export function hasPrivilege(caller: Caller, path: string, ...anyOf: readonly string[]): boolean {
  const has = privilegesOn(caller.grants, path)
  return anyOf.some((privilege) => has.includes(privilege))
}

/**
 * Enforces a permission such as `["perm", "/nodes/{node}", ["Sys.Audit"], "any", 1]`. The permissions `all` and `world`
 * allow any caller.
 */
export function checkPermission(
  permission: Permission | undefined,
  parameters: Record<string, string>,
  caller: Caller,
) {
  if (!Array.isArray(permission) || permission[0] !== 'perm') return
  const [, template, privileges, any] = permission as [string, string, string[], string | undefined]
  const path = template.replace(/\{(\w+)\}/g, (_, name: string) => parameters[name] ?? '')
  const has = privileges.map((privilege) => hasPrivilege(caller, path, privilege))
  const allowed = any === 'any' ? has.includes(true) : !has.includes(false)
  if (!allowed) {
    throw new PveHttpError(403, `Permission check failed (${path}, ${privileges.join(any === 'any' ? '|' : ', ')})`)
  }
}

function capabilities(grants: Grants): Record<string, Record<string, number>> {
  const all = privilegesOn(grants, '/')
  const of = (prefix: string) =>
    Object.fromEntries(all.filter((privilege) => privilege.startsWith(prefix)).map((privilege) => [privilege, 1]))
  return { vms: of('VM.'), storage: of('Datastore.'), nodes: of('Sys.'), dc: of('Sys.'), access: {} }
}

function isChallengeOf(user: string, ticket: string): boolean {
  const [half = ''] = ticket.split('::')
  return half.startsWith('PVE:!tfa!') && constantTimeEqual(ticket, `${half}::${sign(half + user)}`)
}

function sign(what: string): string {
  return createHmac('sha256', SIGNING_KEY).update(what).digest('base64')
}

function constantTimeEqual(one: string, other: string): boolean {
  const [a, b] = [Buffer.from(one), Buffer.from(other)]
  return a.length === b.length && timingSafeEqual(a, b)
}

function hexTimestamp(seconds: number): string {
  return seconds.toString(16).toUpperCase().padStart(8, '0')
}

function firstHeaderValue(value: string | readonly string[] | undefined): string {
  return typeof value === 'string' ? value : (value?.[0] ?? '')
}
