import { hash } from 'node:crypto'

/**
 * The number of rejected logins after which the backoff starts. Earlier retries are not delayed, because a rejection
 * may be transient and an outlet may urgently need to be turned on.
 */
const LOGINS_BEFORE_BACKOFF = 3
const INITIAL_BACKOFF_MS = 60_000
const MAX_BACKOFF_MS = 900_000

/**
 * Delays further logins with credentials that a device has rejected. Devices lock an account after too many failed
 * logins, and then even the owner cannot log in. New credentials are tried immediately.
 */
export class LoginBackoff {
  readonly #monoMs: () => number
  #lastRejection: { readonly digest: string; readonly count: number; readonly atMonoMs: number } | undefined

  constructor(monoMs: () => number) {
    this.#monoMs = monoMs
  }

  /** Returns the reason why a login with these credentials is currently blocked, or undefined if it is allowed. */
  getBlockReason(credentials: string): string | undefined {
    const rejection = this.#lastRejection
    if (rejection?.digest !== hash('sha256', credentials) || rejection.count < LOGINS_BEFORE_BACKOFF) return undefined
    const backoffMs = Math.min(MAX_BACKOFF_MS, INITIAL_BACKOFF_MS * 2 ** (rejection.count - LOGINS_BEFORE_BACKOFF))
    const minutes = Math.ceil((rejection.atMonoMs + backoffMs - this.#monoMs()) / 60_000)
    if (minutes <= 0) return undefined
    return `the device has rejected the username and password ${rejection.count} times. To avoid a lockout, the next login attempt will be in ${minutes} min, or as soon as the credentials change`
  }

  recordRejection(credentials: string): void {
    const digest = hash('sha256', credentials)
    const previousCount = this.#lastRejection?.digest === digest ? this.#lastRejection.count : 0
    this.#lastRejection = { digest, count: previousCount + 1, atMonoMs: this.#monoMs() }
  }

  recordSuccess(): void {
    this.#lastRejection = undefined
  }
}
