import type { CodedFailure, Result } from '../core/result.ts'

export type Role = 'viewer' | 'operator'

export type Identity = {
  readonly name: string
  readonly role: Role
  readonly via: 'password' | 'token' | 'proxy' | 'openid'
}

/** Controls who may read and act through the HTTP port. */
export interface Access {
  /** Returns the access settings of the current configuration. */
  settings(): { readonly read: 'local' | 'everybody' | 'login'; readonly port: number; readonly url?: string }
  /** Returns the login service, which is loaded on the first call. */
  logins(): Promise<LoginManager>
  /** Records an audit event that names the caller, for requests whose own events do not. */
  record(sentence: string): void
}

/** The credentials that a request presents. */
export type Credentials = {
  /** The value of the session cookie. */
  readonly session?: string
  header(name: string): string | undefined
}

/**
 * The result of authenticating a request. `problem` says why the credentials were rejected. `csrf` is undefined for
 * tokens, because a browser never sends those automatically.
 */
export type AuthenticationResult = { readonly identity?: Identity; readonly csrf?: string; readonly problem?: string }

export type NewSession = { readonly session: string; readonly forMs: number }
export type LoginFailure = CodedFailure<'unauthorized' | 'too-many-logins' | 'unavailable'> & {
  readonly retryInMs?: number
}
export type OpenIdFailure = CodedFailure<'not-configured' | 'unreachable' | 'refused' | 'no-role'>

export interface LoginManager {
  ways(): { readonly password: boolean; readonly openId?: { readonly label: string } }
  identify(shown: Credentials): AuthenticationResult
  /** Reports whether the request carries the secret of the configured proxy. */
  isFromProxy(shown: Credentials): boolean
  /** Checks a password and starts a session. Failed attempts are counted per `source` address. */
  logIn(name: string, password: string, source: string): Promise<Result<NewSession, LoginFailure>>
  logOut(session: string): Result
  /** Returns the URL to redirect the browser to. The browser must keep `attempt` until it returns. */
  startOpenId(redirectUri: string): Promise<Result<{ url: string; attempt: string }, OpenIdFailure>>
  finishOpenId(callback: URL, attempt: string): Promise<Result<NewSession, OpenIdFailure>>
}
