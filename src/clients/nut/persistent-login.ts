import type { Clock } from '../../ports/clock.ts'
import { NutConnection } from './connection.ts'
import type { NutUpsSettings } from './settings.ts'

/** The interval between keepalive commands. upsd disconnects a client that is idle for a minute. */
const KEEPALIVE_INTERVAL_MS = 20_000
const RECONNECT_DELAY_MS = 10_000

/** The state of a login to upsd. `rejectionReason` is set if upsd rejected the login. */
export type LoginState = { readonly isLoggedIn: boolean; readonly rejectionReason?: string }

/**
 * Stays logged in to upsd on behalf of one host until the host is confirmed off. This delays the power cut, because the
 * primary upsmon waits for all clients to log out. Each login has its own connection, since upsd allows one LOGIN per
 * connection.
 */
export class PersistentLogin {
  readonly #closeController = new AbortController()
  readonly #loginLoop: Promise<void>
  #state: LoginState = { isLoggedIn: false }

  constructor(unit: NutUpsSettings, clock: Clock, timeoutMs: number) {
    this.#loginLoop = this.#run(unit, clock, timeoutMs)
  }

  /** The state of the login after the last reply from upsd. */
  get state(): LoginState {
    return this.#state
  }

  /** Logs out and closes the connection. */
  async release(): Promise<void> {
    this.#closeController.abort()
    await this.#loginLoop
  }

  async #run(unit: NutUpsSettings, clock: Clock, timeoutMs: number): Promise<void> {
    const { signal } = this.#closeController
    while (!signal.aborted) {
      const opened = await NutConnection.open(unit, timeoutMs)
      if (opened.ok) {
        await this.#stayLoggedIn(opened.value, unit, clock)
        opened.value.close()
      }
      if (!opened.ok) this.#state = { isLoggedIn: false }
      await clock.sleep(RECONNECT_DELAY_MS, signal)
    }
  }

  async #stayLoggedIn(connection: NutConnection, { upsName }: NutUpsSettings, clock: Clock): Promise<void> {
    const { signal } = this.#closeController
    const login = await connection.sendCommand('LOGIN', upsName)
    // Record a rejection only if the connection is still open. If the connection broke, the credentials may be valid.
    if (login.ok) this.#state = { isLoggedIn: true }
    else this.#state = { isLoggedIn: false, ...(connection.closed ? {} : { rejectionReason: login.sentence }) }
    while (login.ok && !connection.closed && !signal.aborted) {
      await clock.sleep(KEEPALIVE_INTERVAL_MS, signal)
      if (!signal.aborted) await connection.sendCommand('GET', 'NUMLOGINS', upsName)
    }
    if (login.ok && !connection.closed) await connection.sendCommand('LOGOUT')
    if (login.ok) this.#state = { isLoggedIn: false }
  }
}
