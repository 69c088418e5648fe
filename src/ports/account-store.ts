import type { Result } from '../core/result.ts'
import type { Role } from './access.ts'

export type AccountKind = 'user' | 'token'

export type Account = {
  readonly kind: AccountKind
  readonly name: string
  readonly role: Role
  /** Of the password or the token. */
  readonly hash: string
  readonly createdMs: number
  /** When a token stops working. Undefined if it never does. */
  readonly expiresMs?: number
}

export type StoredSession = {
  /** Of the cookie. */
  readonly hash: string
  readonly name: string
  readonly via: 'password' | 'openid'
  /** What the login rested on: the password's digest, or issuer and groups. The role follows from it at each request. */
  readonly basis: string
  readonly expiresMs: number
}

type Outcome<Value> = Result<{ value: Value }>

/** Users, API tokens and sessions. The watchdog and the command line use it at the same time. */
export interface AccountStore {
  list(kind: AccountKind): Outcome<readonly Account[]>
  user(name: string): Outcome<Account | undefined>
  token(hash: string): Outcome<Account | undefined>
  /** False if the name is taken. */
  add(account: Account): Outcome<boolean>
  /** False if there is no such user. */
  setPassword(name: string, hash: string): Outcome<boolean>
  remove(kind: AccountKind, name: string): Outcome<boolean>
  session(hash: string): Outcome<StoredSession | undefined>
  /** Also drops expired sessions, and the oldest of a user who has too many. */
  addSession(session: StoredSession, nowMs: number): Result
  removeSession(hash: string): Result
  close(): void
}
