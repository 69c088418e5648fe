import type { CodedFailure, Result } from '../core/result.ts'

export type Role = 'viewer' | 'operator'

export type Identity = {
  readonly name: string
  readonly role: Role
  readonly via: 'password' | 'token' | 'proxy' | 'openid'
}

/** Who may read and act on the HTTP port. */
export interface Access {
  /** By the configuration in force. */
  settings(): { readonly read: 'local' | 'everybody' | 'login'; readonly port: number; readonly url?: string }
  /** Loaded at the first call. */
  logins(): Promise<Logins>
  /** Adds an event for a call whose own events do not name the caller. */
  record(sentence: string): void
}

/** What a request shows. */
export type Credentials = {
  /** The value of the session cookie. */
  readonly session?: string
  header(name: string): string | undefined
}

/** `problem`: why what was shown does not count. `csrf`: missing for tokens, which no browser sends by itself. */
export type Identified = { readonly identity?: Identity; readonly csrf?: string; readonly problem?: string }

export type NewSession = { readonly session: string; readonly forMs: number }
export type LoginFailure = CodedFailure<'unauthorized' | 'too-many-logins' | 'unavailable'> & {
  readonly retryInMs?: number
}
export type OpenIdFailure = CodedFailure<'not-configured' | 'unreachable' | 'refused' | 'no-role'>

export interface Logins {
  ways(): { readonly password: boolean; readonly openId?: { readonly label: string } }
  identify(shown: Credentials): Identified
  /** Whether the request carries the secret of the configured proxy. */
  isFromProxy(shown: Credentials): boolean
  /** `source`: the address whose failures are counted. */
  logIn(name: string, password: string, source: string): Promise<Result<NewSession, LoginFailure>>
  logOut(session: string): Result
  /** Where to send the browser, which must keep `attempt` until it comes back. */
  startOpenId(redirectUri: string): Promise<Result<{ url: string; attempt: string }, OpenIdFailure>>
  finishOpenId(callback: URL, attempt: string): Promise<Result<NewSession, OpenIdFailure>>
}
