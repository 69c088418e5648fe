import { failure } from '../../core/result.ts'
import type { UpsReading } from '../../core/state/features/ups-observation.ts'
import type { Clock } from '../../ports/clock.ts'
import { readLoginCount } from './commands.ts'
import { NutConnection } from './connection.ts'
import type { NutOutcome } from './protocol.ts'
import { buildUpsReading, type NutVariables, toPollStatus } from './reading.ts'
import type { NutUpsSettings } from './settings.ts'

/** How often all UPS variables are read. They are also read immediately when the UPS status changes. */
const FULL_READ_INTERVAL_MS = 10_000
const MIN_RECONNECT_DELAY_MS = 1_000
const MAX_RECONNECT_DELAY_MS = 15_000

export type UpsPollerDeps = {
  readonly clock: Clock
  /** Returns a random number from 0 to 1. Used as jitter so that two watchdogs do not reconnect at the same moment. */
  readonly random: () => number
  readonly timeoutMs: number
  /** Returns the next connection number, which is unique within the process. */
  readonly nextConnectionNumber: () => number
}

/**
 * Polls one UPS. It reads the status on every poll and all variables less often. Two UPSes on the same upsd do not
 * share a connection, because each has its own pinned certificate and login.
 */
export class UpsPoller {
  readonly unit: NutUpsSettings
  readonly #deps: UpsPollerDeps
  #status: string | undefined
  #variables: NutVariables = {}
  #lastFullReadMs = 0
  #connection: NutConnection | undefined
  #connectionNumber = 0
  #failures = 0
  #reconnectAtMs = Number.NEGATIVE_INFINITY
  #lastFailure: NutOutcome<never> = failure('unreachable', 'The UPS has not been polled yet.')

  constructor(unit: NutUpsSettings, deps: UpsPollerDeps) {
    this.unit = unit
    this.#deps = deps
  }

  get variables(): NutVariables {
    return this.#variables
  }

  /**
   * Polls the UPS once. After a connection failure, the poller does not reconnect until a backoff delay has passed.
   * Calls during the delay return a reading that contains the last failure.
   */
  async inspect(): Promise<UpsReading> {
    const connection = await this.#ensureConnected()
    if (!connection.ok) return this.#failedReading(connection)
    const reading = await this.#readStatus(connection.value)
    if (connection.value.closed) this.#scheduleReconnect()
    return reading
  }

  /** Returns the number of clients that are logged in for the UPS, or undefined if upsd does not report it. */
  async countLogins(): Promise<number | undefined> {
    const connection = await this.#ensureConnected()
    return connection.ok ? readLoginCount(connection.value, this.unit.upsName) : undefined
  }

  close(): void {
    this.#connection?.close()
    this.#connection = undefined
  }

  async #ensureConnected(): Promise<NutOutcome<NutConnection>> {
    const { clock, timeoutMs, nextConnectionNumber } = this.#deps
    if (this.#connection !== undefined && !this.#connection.closed) return { ok: true, value: this.#connection }
    if (clock.now().monoMs < this.#reconnectAtMs) return this.#lastFailure
    const opened = await NutConnection.open(this.unit, timeoutMs)
    if (!opened.ok) {
      this.#lastFailure = opened
      this.#scheduleReconnect()
      return opened
    }
    this.#connection = opened.value
    this.#failures = 0
    this.#connectionNumber = nextConnectionNumber()
    return opened
  }

  #scheduleReconnect(): void {
    const { clock, random } = this.#deps
    this.#connection = undefined
    const waitMs = Math.min(MAX_RECONNECT_DELAY_MS, MIN_RECONNECT_DELAY_MS * 2 ** this.#failures)
    this.#failures = Math.min(this.#failures + 1, 10)
    this.#reconnectAtMs = clock.now().monoMs + waitMs * (0.75 + random() / 4)
  }

  async #readStatus(connection: NutConnection): Promise<UpsReading> {
    const { upsName } = this.unit
    const status = await connection.sendCommand('GET', 'VAR', upsName, 'ups.status')
    if (!status.ok) return this.#failedReading(status)
    const statusText = status.value[3] ?? ''
    const nowMs = this.#deps.clock.now().monoMs
    if (this.#status !== statusText || nowMs - this.#lastFullReadMs >= FULL_READ_INTERVAL_MS) {
      const rows = await connection.list('VAR', upsName)
      if (!rows.ok) return this.#failedReading(rows)
      this.#variables = Object.fromEntries(rows.value.map(([, , name = '', value = '']) => [name, value]))
      this.#status = statusText
      this.#lastFullReadMs = nowMs
    }
    return buildUpsReading(this.#commonReadingFields(), statusText, this.#variables)
  }

  #failedReading(outcome: NutOutcome<never>): UpsReading {
    if (outcome.ok) return { ...this.#commonReadingFields(), hearing: 'broken', status: [] }
    return {
      ...this.#commonReadingFields(),
      hearing: toPollStatus(outcome.code),
      status: [],
      sentence: outcome.sentence,
    }
  }

  #commonReadingFields(): Pick<UpsReading, 'ups' | 'at' | 'connection'> {
    return { ups: this.unit.name, at: this.#deps.clock.now(), connection: this.#connectionNumber }
  }
}
