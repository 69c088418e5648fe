import { createHmac, timingSafeEqual } from 'node:crypto'
import { PveHttpError } from './http-error.ts'
import type { ApiToken, ApiUser, Grants, PveDelays, PveOptions } from './options.ts'
import { LAB_TOKENS, LAB_USERS } from './options.ts'
import type { Permission } from './parameters.ts'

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
  getSecondFactorChallenge(user: string): object | undefined
  /** Reports whether `response`, such as `totp:123456`, is a valid second factor for the user. */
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
   * Handles `POST /access/ticket`. A valid ticket is accepted in place of the password.
   *
   * Two-factor login takes two calls. The first call returns a partial ticket, which grants no access. The second call
   * passes that ticket as `challenge` and the second factor as `password`.
   */
  createTicket(username: string, password: string, challenge?: string) {
    const user = this.#findUser(username)
    const isRenewal = this.#verifyTicket(password) === username
    const isAuthenticated =
      challenge === undefined
        ? isRenewal || constantTimeEqual(password, user?.password ?? '')
        : isValidChallenge(username, challenge) && this.#directory.acceptsSecondFactor(username, password)
    if (user === undefined || !isAuthenticated || password === '') {
      throw new PveHttpError(401, 'authentication failure', { afterMs: this.#delays.loginFailureDelayMs })
    }
    const nowS = this.#nowSeconds()
    const CSRFPreventionToken = `${hexTimestamp(nowS)}:${sign(`${hexTimestamp(nowS)}:${username}`)}`
    const factors =
      challenge === undefined && !isRenewal ? this.#directory.getSecondFactorChallenge(username) : undefined
    if (factors !== undefined) {
      const partialTicket = `PVE:!tfa!${encodeURIComponent(JSON.stringify(factors))}:${hexTimestamp(nowS)}`
      return {
        username,
        ticket: `${partialTicket}::${sign(partialTicket + username)}`,
        CSRFPreventionToken,
        NeedTFA: 1,
      }
    }
    const payload = `PVE:${username}:${hexTimestamp(nowS)}`
    return {
      username,
      ticket: `${payload}::${sign(payload)}`,
      CSRFPreventionToken,
      cap: buildCapabilities(user.grants),
    }
  }

  #findUser(name: string): ApiUser | undefined {
    const users = this.#options.users ?? LAB_USERS
    return Object.hasOwn(users, name) ? users[name] : this.#directory.user(name)
  }

  /** Authenticates a request by its headers. A write that uses a ticket also needs the CSRF token. */
  caller(headers: Readonly<Record<string, string | readonly string[] | undefined>>, isWrite: boolean): Caller {
    const authorization = firstHeaderValue(headers.authorization)
    if (authorization.startsWith('PVEAPIToken')) return this.#authenticateToken(authorization)
    const ticket = /(?:^|;\s*)PVEAuthCookie=([^;]*)/.exec(firstHeaderValue(headers.cookie))?.[1]
    if (ticket === undefined) throw new PveHttpError(401, 'No ticket')
    const user = this.#verifyTicket(decodeURIComponent(ticket))
    const account = user === undefined ? undefined : this.#findUser(user)
    if (user === undefined || account === undefined)
      throw new PveHttpError(401, 'permission denied - invalid PVE ticket')
    if (isWrite && !this.#isCsrfTokenValid(firstHeaderValue(headers.csrfpreventiontoken), user)) {
      throw new PveHttpError(401, 'Permission denied - invalid csrf token')
    }
    return { user, tokenId: undefined, grants: account.grants }
  }

  #authenticateToken(authorization: string): Caller {
    const [, id, secret] = /^PVEAPIToken=([^=\s]+)[=:](\S+)$/.exec(authorization) ?? []
    const afterMs = this.#delays.loginFailureDelayMs
    if (id === undefined || secret === undefined) throw new PveHttpError(401, 'no token provided!', { afterMs })
    const tokens = this.#options.tokens ?? LAB_TOKENS
    // The built-in tokens are not listed, so `setup --replace-token` can create one with the same name.
    const token = this.#directory.token(id) ?? (Object.hasOwn(tokens, id) ? tokens[id] : undefined)
    if (token === undefined) throw new PveHttpError(401, 'invalid token value!', { afterMs })
    if (!constantTimeEqual(secret, token.secret)) throw new PveHttpError(401, 'invalid token value!', { afterMs })
    const [user = '', tokenId] = id.split('!')
    if (token.expire && token.expire < this.#nowSeconds())
      throw new PveHttpError(401, `token '${tokenId}' access expired`, { afterMs })
    return { user, tokenId, grants: token.grants }
  }

  #verifyTicket(ticket: string): string | undefined {
    const [, payload = '', user, timestamp = ''] = /^((?:PVE:([^:]+):([0-9A-F]{8})))::/.exec(ticket) ?? []
    if (user === undefined || !constantTimeEqual(ticket, `${payload}::${sign(payload)}`)) return undefined
    const ageS = this.#nowSeconds() - Number.parseInt(timestamp, 16)
    return ageS >= -300 && ageS <= TICKET_LIFETIME_SECONDS ? user : undefined
  }

  #isCsrfTokenValid(token: string, user: string): boolean {
    const [timestamp = ''] = token.split(':')
    const ageS = this.#nowSeconds() - Number.parseInt(timestamp, 16)
    return (
      constantTimeEqual(token, `${timestamp}:${sign(`${timestamp}:${user}`)}`) &&
      ageS >= -300 &&
      ageS <= TICKET_LIFETIME_SECONDS
    )
  }
}

/**
 * Returns the privileges on `path`. A path without its own entry in `grants` inherits from the nearest ancestor that
 * has one.
 */
export function getPathPrivileges(grants: Grants, path: string): readonly string[] {
  for (let currentPath = path; ; currentPath = currentPath.slice(0, currentPath.lastIndexOf('/')) || '/') {
    const privileges = grants[currentPath]
    if (privileges !== undefined) return privileges
    if (currentPath === '/') return []
  }
}

export function hasPrivilege(caller: Caller, path: string, ...anyOf: readonly string[]): boolean {
  const grantedPrivileges = getPathPrivileges(caller.grants, path)
  return anyOf.some((privilege) => grantedPrivileges.includes(privilege))
}

/**
 * Throws HTTP 403 if the caller lacks the required permission. `permission` comes from the Proxmox API schema, for
 * example `["perm", "/nodes/{node}", ["Sys.Audit"], "any", 1]`. Only `perm` checks are enforced. Other permissions,
 * such as `all` and `world`, allow any caller.
 */
export function checkPermission(
  permission: Permission | undefined,
  parameters: Record<string, string>,
  caller: Caller,
) {
  if (!Array.isArray(permission) || permission[0] !== 'perm') return
  const [, template, privileges, matchMode] = permission as [string, string, string[], string | undefined]
  const path = template.replace(/\{(\w+)\}/g, (_, name: string) => parameters[name] ?? '')
  const results = privileges.map((privilege) => hasPrivilege(caller, path, privilege))
  const allowed = matchMode === 'any' ? results.includes(true) : !results.includes(false)
  if (!allowed) {
    throw new PveHttpError(
      403,
      `Permission check failed (${path}, ${privileges.join(matchMode === 'any' ? '|' : ', ')})`,
    )
  }
}

function buildCapabilities(grants: Grants): Record<string, Record<string, number>> {
  const rootPrivileges = getPathPrivileges(grants, '/')
  const selectByPrefix = (prefix: string) =>
    Object.fromEntries(
      rootPrivileges.filter((privilege) => privilege.startsWith(prefix)).map((privilege) => [privilege, 1]),
    )
  return {
    vms: selectByPrefix('VM.'),
    storage: selectByPrefix('Datastore.'),
    nodes: selectByPrefix('Sys.'),
    dc: selectByPrefix('Sys.'),
    access: {},
  }
}

function isValidChallenge(user: string, ticket: string): boolean {
  const [partialTicket = ''] = ticket.split('::')
  return (
    partialTicket.startsWith('PVE:!tfa!') &&
    constantTimeEqual(ticket, `${partialTicket}::${sign(partialTicket + user)}`)
  )
}

function sign(payload: string): string {
  return createHmac('sha256', SIGNING_KEY).update(payload).digest('base64')
}

function constantTimeEqual(actual: string, expected: string): boolean {
  const [a, b] = [Buffer.from(actual), Buffer.from(expected)]
  return a.length === b.length && timingSafeEqual(a, b)
}

function hexTimestamp(seconds: number): string {
  return seconds.toString(16).toUpperCase().padStart(8, '0')
}

function firstHeaderValue(value: string | readonly string[] | undefined): string {
  return typeof value === 'string' ? value : (value?.[0] ?? '')
}
