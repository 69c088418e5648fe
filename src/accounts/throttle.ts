import { formatDurationText } from '../core/format.ts'
import { failure, type Result } from '../core/result.ts'
import type { LoginFailure } from '../ports/access.ts'
import type { Clock } from '../ports/clock.ts'

export const FAILURES_BEFORE_DELAY = 5
export const MAX_LOGIN_DELAY_MS = 60_000
export const MAX_QUEUED_LOGINS = 16
export const FAILURE_RETENTION_MS = 15 * 60_000
/**
 * The pause after each failed login. It limits the total rate of password guesses, which also bounds the CPU usage and
 * the number of tracked client addresses.
 */
export const PAUSE_AFTER_FAILURE_MS = 500

/**
 * Rate-limits password logins. Passwords are checked one at a time, because scrypt runs on Node's four worker threads,
 * which the probes also need for DNS lookups. Failures are counted per client address rather than per account, so that
 * an attacker cannot lock a user out.
 */
export class LoginThrottle {
  readonly #clock: Clock
  /** The failed logins per client address. The address with the most recent attempt comes last. */
  readonly #failuresByAddress = new Map<string, { failures: number; lastAttemptAtMs: number }>()
  #queue: Promise<unknown> = Promise.resolve()
  #queuedCount = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  async attempt(source: string, check: () => Promise<boolean>): Promise<Result<unknown, LoginFailure>> {
    const nowMs = this.#clock.now().monoMs
    this.#pruneOldFailures(nowMs)
    const record = this.#failuresByAddress.get(source) ?? { failures: 0, lastAttemptAtMs: nowMs }
    const waitMs = record.lastAttemptAtMs + delayAfterFailures(record.failures) - nowMs
    if (waitMs > 0) return createRateLimitFailure('Too many failed logins from this address.', waitMs)
    if (this.#queuedCount >= MAX_QUEUED_LOGINS) return createRateLimitFailure('Too many logins are in progress.', 1000)
    // Count the attempt as a failure before checking the password, so that concurrent guesses are throttled too.
    record.failures += 1
    record.lastAttemptAtMs = nowMs
    this.#failuresByAddress.delete(source)
    this.#failuresByAddress.set(source, record)
    if (!(await this.#checkSerially(check))) return failure('unauthorized', 'Incorrect username or password.')
    // Undo only the increment above, and keep the earlier failures. Otherwise a user with a viewer account could log in
    // to reset the count while guessing an operator's password.
    record.failures -= 1
    return { ok: true }
  }

  #checkSerially(check: () => Promise<boolean>): Promise<boolean> {
    this.#queuedCount += 1
    const result = this.#queue.then(async () => {
      try {
        if (await check()) return true
        await this.#clock.sleep(PAUSE_AFTER_FAILURE_MS)
        return false
      } finally {
        this.#queuedCount -= 1
      }
    })
    this.#queue = result.catch(() => undefined)
    return result
  }

  #pruneOldFailures(nowMs: number): void {
    for (const [source, { lastAttemptAtMs }] of this.#failuresByAddress) {
      if (nowMs - lastAttemptAtMs < FAILURE_RETENTION_MS) return
      this.#failuresByAddress.delete(source)
    }
  }
}

function delayAfterFailures(failures: number): number {
  return failures < FAILURES_BEFORE_DELAY
    ? 0
    : Math.min(MAX_LOGIN_DELAY_MS, 2000 * 2 ** (failures - FAILURES_BEFORE_DELAY))
}

function createRateLimitFailure(reason: string, waitMs: number): LoginFailure {
  const retryInMs = Math.ceil(waitMs / 1000) * 1000
  return { ...failure('too-many-logins', `${reason} Try again in ${formatDurationText(retryInMs)}.`), retryInMs }
}
