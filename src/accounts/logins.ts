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
import { hasProxySecret, type ProxySettings, proxyUser } from './proxy.ts'
import { roleOf } from './roles.ts'
import { deriveSecret, digest, TOKEN_PREFIX, verifyPassword } from './secrets.ts'
import { Sessions } from './sessions.ts'
import { LoginThrottle } from './throttle.ts'

export type LoginServiceOptions = {
  readonly store: AccountStore
  readonly clock: Clock
  /** Returns the login settings of the current configuration. */
  readonly settings: () => { readonly proxy?: ProxySettings; readonly openId?: OpenIdSettings }
  readonly log: (level: 'info' | 'warn', sentence: string) => void
}

const WARN_EVERY_MS = 10_000
const NO_PROVIDER = failure('not-configured', 'No identity provider is configured.')

/**
 * Implements all login methods, which are independent of each other. Nothing is cached, so a revoked credential fails
 * on its next request.
 */
export class LoginService implements LoginManager {
  readonly #options: LoginServiceOptions
  readonly #sessions: Sessions
  readonly #throttle: LoginThrottle
  readonly #lastWarningMsByTopic = new Map<string, number>()
  #openId: Promise<OpenId> | undefined

  constructor(parts: LoginServiceOptions) {
    this.#options = parts
    this.#sessions = new Sessions(parts.store, parts.clock)
    this.#throttle = new LoginThrottle(parts.clock)
  }

  ways() {
    const users = this.#options.store.list('user')
    const { openId } = this.#options.settings()
    // If the accounts cannot be read, the password form is still offered so that a login attempt reports the error.
    return { password: !users.ok || users.value.length > 0, openId: openId && { label: openId.label } }
  }

  identify(shown: Credentials): AuthenticationResult {
    const token = /^Bearer +(\S+)$/i.exec(shown.header('authorization') ?? '')?.[1]
    if (token?.startsWith(TOKEN_PREFIX)) return this.#authenticateToken(token)
    const own = shown.session === undefined ? {} : this.#authenticateSession(shown.session)
    const { proxy } = this.#options.settings()
    return own.identity !== undefined || proxy === undefined ? own : { ...own, ...proxyUser(shown, proxy) }
  }

  isFromProxy(shown: Credentials): boolean {
    const { proxy } = this.#options.settings()
    return proxy !== undefined && hasProxySecret(shown, proxy)
  }

  async logIn(name: string, password: string, source: string): Promise<Result<NewSession, LoginFailure>> {
    const found = this.#options.store.user(name.trim())
    if (!found.ok) return failure('unavailable', this.#reportUnreadableStore(found))
    const user = found.value ?? { name, hash: '' }
    const checked = await this.#throttle.attempt(source, () => verifyPassword(password, user.hash))
    if (!checked.ok) {
      // An unknown name is not logged, because it may be a password typed into the wrong field.
      this.#warn('password', `Login as ${found.value?.name ?? 'an unknown user'} from ${source} failed.`)
      return checked
    }
    this.#options.log('info', `${user.name} logged in from ${source}.`)
    return { ok: true, ...this.#sessions.open({ name: user.name, via: 'password', basis: digest(user.hash) }) }
  }

  logOut(session: string): Result {
    return this.#sessions.end(session)
  }

  async startOpenId(redirectUri: string) {
    const { openId } = this.#options.settings()
    if (openId === undefined) return NO_PROVIDER
    const started = await (await this.#loadOpenIdClient()).start(openId, redirectUri)
    return started.ok ? started : this.#logFailure(started)
  }

  async finishOpenId(callback: URL, attempt: string): Promise<Result<NewSession, OpenIdFailure>> {
    const { openId } = this.#options.settings()
    if (openId === undefined) return NO_PROVIDER
    const person = await (await this.#loadOpenIdClient()).finish(openId, callback, attempt)
    if (!person.ok) return this.#logFailure(person)
    const { name, groups } = person
    if (roleOf(groups, openId) === undefined) {
      const sentence = `${name} has no role in http.openId: their ${openId.groupsClaim} claim is ${JSON.stringify(groups)}.`
      return this.#logFailure(failure('no-role', sentence))
    }
    this.#options.log('info', `${name} logged in through ${openId.issuer}.`)
    const basis = JSON.stringify([openId.issuer, ...groups])
    return { ok: true, ...this.#sessions.open({ name, via: 'openid', basis }) }
  }

  #authenticateToken(token: string): AuthenticationResult {
    const found = this.#options.store.token(digest(token))
    if (!found.ok) return { problem: this.#reportUnreadableStore(found) }
    if (found.value === undefined) return { problem: 'The API token is invalid or has been removed.' }
    const { name, role, expiresMs } = found.value
    if (expiresMs !== undefined && expiresMs <= this.#options.clock.now().wallMs) {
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
      const user = this.#options.store.user(name)
      return user.ok && user.value !== undefined && digest(user.value.hash) === basis ? user.value.role : undefined
    }
    const { openId } = this.#options.settings()
    const [issuer, ...groups] = [parseJson(basis)].flat().map(String)
    return openId !== undefined && openId.issuer === issuer ? roleOf(groups, openId) : undefined
  }

  #loadOpenIdClient(): Promise<OpenId> {
    this.#openId ??= import('./openid.ts').then(({ OpenId }) => new OpenId())
    return this.#openId
  }

  #reportUnreadableStore({ sentence }: Failure): string {
    this.#warn('store', sentence)
    return 'Could not load the user accounts. See the watchdog’s log for details.'
  }

  #logFailure(failed: OpenIdFailure): OpenIdFailure {
    this.#warn(failed.code, failed.sentence)
    return failed
  }

  /** Logs a rate-limited warning, so that unauthenticated clients cannot flood the log. */
  #warn(topic: string, sentence: string): void {
    const nowMs = this.#options.clock.now().monoMs
    if (nowMs - (this.#lastWarningMsByTopic.get(topic) ?? Number.NEGATIVE_INFINITY) < WARN_EVERY_MS) return
    this.#lastWarningMsByTopic.set(topic, nowMs)
    this.#options.log('warn', sentence)
  }
}
