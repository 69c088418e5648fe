import type { Result } from '../core/result.ts'
import type { Role } from './access.ts'

export type AccountKind = 'user' | 'token'

export type Account = {
  readonly kind: AccountKind
  readonly name: string
  readonly role: Role
  /** The hash of the password or token. */
  readonly hash: string
  readonly createdMs: number
  /** The time at which a token expires. Undefined if it never does. */
  readonly expiresMs?: number
}

export type StoredSession = {
  /** The hash of the session cookie. */
  readonly hash: string
  readonly name: string
  readonly via: 'password' | 'openid'
  /**
   * Identifies the credentials used at login: a digest of the password hash, or the OpenID issuer and groups. On each
   * request, this value is checked against the current account or settings to determine the user's role.
   */
  readonly basis: string
  readonly expiresMs: number
}

type AccountResult<Value> = Result<{ value: Value }>

/** Stores users, API tokens and sessions. The daemon and the command line use it concurrently. */
export interface AccountStore {
  list(kind: AccountKind): AccountResult<readonly Account[]>
  user(name: string): AccountResult<Account | undefined>
  token(hash: string): AccountResult<Account | undefined>
  /** Adds an account. Returns false if the name is taken. */
  add(account: Account): AccountResult<boolean>
  /** Replaces a user's password hash. Returns false if there is no such user. */
  setPassword(name: string, hash: string): AccountResult<boolean>
  remove(kind: AccountKind, name: string): AccountResult<boolean>
  session(hash: string): AccountResult<StoredSession | undefined>
  /** Adds a session and deletes expired ones. If a user has too many sessions, the oldest are deleted too. */
  addSession(session: StoredSession, nowMs: number): Result
  removeSession(hash: string): Result
  close(): void
}
