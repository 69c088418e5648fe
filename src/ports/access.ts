import type { CodedFailure, Result } from '../core/result.ts'

export type Role = 'viewer' | 'operator'

export type Identity = {
  readonly name: string
  readonly role: Role
  readonly via: 'password' | 'token' | 'proxy' | 'openid'
}

/** Controls who may read data and perform actions through the HTTP port. */
export interface Access {
  /** Returns the access settings of the current configuration. */
  settings(): { readonly read: 'local' | 'everybody' | 'login'; readonly port: number; readonly url?: string }
  /** Returns the login service, which is loaded on the first call. */
  logins(): Promise<LoginManager>
  /**
   * Records in an audit event which user made a request. Use this for requests whose other events do not identify the
   * user.
   */
  record(sentence: string): void
}

/** The credentials that a request presents. */
export type Credentials = {
  /** The value of the session cookie. */
  readonly session?: string
  header(name: string): string | undefined
}

/**
 * The result of authenticating a request. `problem` explains why the credentials were rejected. `csrf` is undefined for
 * API tokens, which need no CSRF protection because a browser never sends them automatically.
 */
export type AuthenticationResult = { readonly identity?: Identity; readonly csrf?: string; readonly problem?: string }

export type NewSession = { readonly session: string; readonly forMs: number }
export type LoginFailure = CodedFailure<'unauthorized' | 'too-many-logins' | 'unavailable'> & {
  readonly retryInMs?: number
}
export type OpenIdFailure = CodedFailure<'not-configured' | 'unreachable' | 'refused' | 'no-role'>

export interface LoginManager {
  loginMethods(): { readonly password: boolean; readonly openId?: { readonly label: string } }
  identify(credentials: Credentials): AuthenticationResult
  /** Reports whether the request includes the shared secret of the configured reverse proxy. */
  isFromProxy(credentials: Credentials): boolean
  /** Checks a password and starts a session. Failed attempts are counted per `source` address. */
  logIn(name: string, password: string, source: string): Promise<Result<NewSession, LoginFailure>>
  logOut(session: string): Result
  /**
   * Starts an OpenID Connect login and returns the provider's login URL. The browser must store `attempt`, which
   * `finishOpenId` needs when the user returns from the provider.
   */
  startOpenId(redirectUri: string): Promise<Result<{ url: string; attempt: string }, OpenIdFailure>>
  finishOpenId(callback: URL, attempt: string): Promise<Result<NewSession, OpenIdFailure>>
}
