import { parseJson } from '../core/json.ts'
import { type Failure, failure, type Result } from '../core/result.ts'
import type {
  AuthenticationResult,
  Credentials,
  LoginFailure,
  LoginManager,
  NewSession,
  OpenIdFailure,
  Role,
} from '../ports/access.ts'
import type { AccountStore, StoredSession } from '../ports/account-store.ts'
import type { Clock } from '../ports/clock.ts'
import type { OpenId, OpenIdSettings } from './openid.ts'
import { authenticateProxyUser, hasProxySecret, type ProxySettings } from './proxy.ts'
import { resolveRole } from './roles.ts'
import { deriveSecret, digest, TOKEN_PREFIX, verifyPassword } from './secrets.ts'
import { Sessions } from './sessions.ts'
import { LoginThrottle } from './throttle.ts'

export type LoginServiceDeps = {
  readonly store: AccountStore
  readonly clock: Clock
  /** Returns the login settings of the current configuration. */
  readonly settings: () => { readonly proxy?: ProxySettings; readonly openId?: OpenIdSettings }
  readonly log: (level: 'info' | 'warn', sentence: string) => void
}

const WARNING_INTERVAL_MS = 10_000
const NO_PROVIDER_FAILURE = failure('not-configured', 'No identity provider is configured.')

/**
 * Implements all login methods. Each method works independently of the others. Credentials are not cached, so revoking
 * one takes effect on the next request.
 */
export class LoginService implements LoginManager {
  readonly #deps: LoginServiceDeps
  readonly #sessions: Sessions
  readonly #throttle: LoginThrottle
  readonly #lastWarningMsByTopic = new Map<string, number>()
  #openId: Promise<OpenId> | undefined

  constructor(deps: LoginServiceDeps) {
    this.#deps = deps
    this.#sessions = new Sessions(deps.store, deps.clock)
    this.#throttle = new LoginThrottle(deps.clock)
  }

  loginMethods() {
    const users = this.#deps.store.list('user')
    const { openId } = this.#deps.settings()
    // If the accounts cannot be read, the password form is still offered so that a login attempt reports the error.
    return { password: !users.ok || users.value.length > 0, openId: openId && { label: openId.label } }
  }

  identify(credentials: Credentials): AuthenticationResult {
    const token = /^Bearer +(\S+)$/i.exec(credentials.header('authorization') ?? '')?.[1]
    if (token?.startsWith(TOKEN_PREFIX)) return this.#authenticateToken(token)
    const sessionResult = credentials.session === undefined ? {} : this.#authenticateSession(credentials.session)
    const { proxy } = this.#deps.settings()
    return sessionResult.identity !== undefined || proxy === undefined
      ? sessionResult
      : { ...sessionResult, ...authenticateProxyUser(credentials, proxy) }
  }

  isFromProxy(credentials: Credentials): boolean {
    const { proxy } = this.#deps.settings()
    return proxy !== undefined && hasProxySecret(credentials, proxy)
  }

  async logIn(name: string, password: string, source: string): Promise<Result<NewSession, LoginFailure>> {
    const found = this.#deps.store.user(name.trim())
    if (!found.ok) return failure('unavailable', this.#reportUnreadableStore(found))
    const user = found.value ?? { name, hash: '' }
    const verification = await this.#throttle.attempt(source, () => verifyPassword(password, user.hash))
    if (!verification.ok) {
      // Do not log an unknown user name, because it may be a password typed into the wrong field.
      this.#warn('password', `Login as ${found.value?.name ?? 'an unknown user'} from ${source} failed.`)
      return verification
    }
    this.#deps.log('info', `${user.name} logged in from ${source}.`)
    return { ok: true, ...this.#sessions.open({ name: user.name, via: 'password', basis: digest(user.hash) }) }
  }

  logOut(session: string): Result {
    return this.#sessions.end(session)
  }

  async startOpenId(redirectUri: string) {
    const { openId } = this.#deps.settings()
    if (openId === undefined) return NO_PROVIDER_FAILURE
    const result = await (await this.#loadOpenIdClient()).start(openId, redirectUri)
    return result.ok ? result : this.#logFailure(result)
  }

  async finishOpenId(callback: URL, attempt: string): Promise<Result<NewSession, OpenIdFailure>> {
    const { openId } = this.#deps.settings()
    if (openId === undefined) return NO_PROVIDER_FAILURE
    const userResult = await (await this.#loadOpenIdClient()).finish(openId, callback, attempt)
    if (!userResult.ok) return this.#logFailure(userResult)
    const { name, groups } = userResult
    if (resolveRole(groups, openId) === undefined) {
      const sentence = `${name} is not in any group that http.openId allows: their ${openId.groupsClaim} claim is ${JSON.stringify(groups)}.`
      return this.#logFailure(failure('no-role', sentence))
    }
    this.#deps.log('info', `${name} logged in through ${openId.issuer}.`)
    const basis = JSON.stringify([openId.issuer, ...groups])
    return { ok: true, ...this.#sessions.open({ name, via: 'openid', basis }) }
  }

  #authenticateToken(token: string): AuthenticationResult {
    const found = this.#deps.store.token(digest(token))
    if (!found.ok) return { problem: this.#reportUnreadableStore(found) }
    if (found.value === undefined) {
      const remedy = 'Create one on the watchdog’s machine: `proxmox-watchdog tokens add NAME`.'
      return { problem: `The API token is invalid or has been removed. ${remedy}` }
    }
    const { name, role, expiresMs } = found.value
    if (expiresMs !== undefined && expiresMs <= this.#deps.clock.now().wallMs) {
      const expired = `The API token ${name} expired at ${new Date(expiresMs).toISOString()}.`
      const problem = `${expired} Replace it with \`tokens remove ${name}\` and \`tokens add ${name}\`.`
      this.#warn('token', problem)
      return { problem }
    }
    return { identity: { name, role, via: 'token' } }
  }

  #authenticateSession(session: string): AuthenticationResult {
    const found = this.#sessions.find(session)
    if (!found.ok) return { problem: this.#reportUnreadableStore(found) }
    if (found.value === undefined) return {}
    const { name, via } = found.value
    const role = this.#currentRole(found.value)
    return role === undefined ? {} : { identity: { name, role, via }, csrf: deriveSecret(session, 'csrf') }
  }

  #currentRole({ name, via, basis }: StoredSession): Role | undefined {
    if (via === 'password') {
      const user = this.#deps.store.user(name)
      return user.ok && user.value !== undefined && digest(user.value.hash) === basis ? user.value.role : undefined
    }
    const { openId } = this.#deps.settings()
    const [issuer, ...groups] = [parseJson(basis)].flat().map(String)
    return openId !== undefined && openId.issuer === issuer ? resolveRole(groups, openId) : undefined
  }

  #loadOpenIdClient(): Promise<OpenId> {
    this.#openId ??= import('./openid.ts').then(({ OpenId }) => new OpenId())
    return this.#openId
  }

  #reportUnreadableStore({ sentence }: Failure): string {
    this.#warn('store', sentence)
    return 'Could not load the user accounts. See the watchdog’s log for details.'
  }

  #logFailure(error: OpenIdFailure): OpenIdFailure {
    this.#warn(error.code, error.sentence)
    return error
  }

  /** Logs a rate-limited warning, so that unauthenticated clients cannot flood the log. */
  #warn(topic: string, sentence: string): void {
    const nowMs = this.#deps.clock.now().monoMs
    if (nowMs - (this.#lastWarningMsByTopic.get(topic) ?? Number.NEGATIVE_INFINITY) < WARNING_INTERVAL_MS) return
    this.#lastWarningMsByTopic.set(topic, nowMs)
    this.#deps.log('warn', sentence)
  }
}
