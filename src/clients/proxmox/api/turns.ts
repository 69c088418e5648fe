import type { Clock } from '../../../ports/clock.ts'

/** A request waits this long for the one before it, and then opens another connection. */
const MAX_WAIT_MS = 250

/** Lets the requests that are due together share one connection, which saves both sides a TLS handshake. */
export class Turns {
  readonly #clock: Clock
  /** Aborts when the newest request has ended. */
  #newest: AbortSignal | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  async run<T>(send: () => Promise<T>): Promise<T> {
    const previous = this.#newest
    const turn = new AbortController()
    this.#newest = turn.signal
    try {
      if (previous?.aborted === false) await this.#clock.sleep(MAX_WAIT_MS, previous)
      return await send()
    } finally {
      // Without a reason, Node would create an exception with a stack trace.
      turn.abort('ended')
    }
  }
}
