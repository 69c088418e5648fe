import { failure } from '../core/result.ts'
import type { UpsReading } from '../core/state/features/ups-site.ts'
import type { Clock } from '../ports/clock.ts'
import { NutConnection } from './connection.ts'
import type { NutOutcome } from './protocol.ts'
import { hearingOf, type NutVariables, readingOf } from './reading.ts'
import type { NutUnit } from './settings.ts'

/** All variables are read this often, and at once when the status changes. */
const ALL_EVERY_MS = 10_000
const FIRST_AGAIN_MS = 1_000
const LAST_AGAIN_MS = 15_000

export type PollParts = {
  readonly clock: Clock
  /** 0 to 1, so that two of us do not come back at the same moment. */
  readonly random: () => number
  readonly timeoutMs: number
  /** Counts the connections of the process. */
  readonly nextConnection: () => number
}

/**
 * One UPS on a connection of its own: the status every time, everything now and then. Two UPSes of one upsd share none,
 * since each has its own pinned certificate and login, and what was checked for one says nothing of the other.
 */
export class UnitPoll {
  readonly unit: NutUnit
  readonly #parts: PollParts
  #status: string | undefined
  #variables: NutVariables = {}
  #readMs = 0
  #connection: NutConnection | undefined
  #number = 0
  #failures = 0
  #failedUntilMs = Number.NEGATIVE_INFINITY
  #lastFailure: NutOutcome<never> = failure('unreachable', 'It was not asked yet.')

  constructor(unit: NutUnit, parts: PollParts) {
    this.unit = unit
    this.#parts = parts
  }

  get variables(): NutVariables {
    return this.#variables
  }

  /** One look. A server that has just failed is left alone for a while, and the UPS is unreachable meanwhile. */
  async look(): Promise<UpsReading> {
    const connection = await this.#connected()
    if (!connection.ok) return this.#failedReading(connection)
    const reading = await this.#ask(connection.value)
    if (connection.value.closed) this.#lost()
    return reading
  }

  close(): void {
    this.#connection?.close()
    this.#connection = undefined
  }

  async #connected(): Promise<NutOutcome<NutConnection>> {
    const { clock, timeoutMs, nextConnection } = this.#parts
    if (this.#connection !== undefined && !this.#connection.closed) return { ok: true, value: this.#connection }
    if (clock.now().monoMs < this.#failedUntilMs) return this.#lastFailure
    const opened = await NutConnection.open(this.unit, timeoutMs)
    if (!opened.ok) {
      this.#lastFailure = opened
      this.#lost()
      return opened
    }
    this.#connection = opened.value
    this.#failures = 0
    this.#number = nextConnection()
    return opened
  }

  #lost(): void {
    const { clock, random } = this.#parts
    this.#connection = undefined
    const waitMs = Math.min(LAST_AGAIN_MS, FIRST_AGAIN_MS * 2 ** this.#failures)
    this.#failures = Math.min(this.#failures + 1, 10)
    this.#failedUntilMs = clock.now().monoMs + waitMs * (0.75 + random() / 4)
  }

  async #ask(connection: NutConnection): Promise<UpsReading> {
    const { upsName } = this.unit
    const status = await connection.ask('GET', 'VAR', upsName, 'ups.status')
    if (!status.ok) return this.#failedReading(status)
    const reported = status.value[3] ?? ''
    const nowMs = this.#parts.clock.now().monoMs
    if (this.#status !== reported || nowMs - this.#readMs >= ALL_EVERY_MS) {
      const all = await connection.list('VAR', upsName)
      if (!all.ok) return this.#failedReading(all)
      this.#variables = Object.fromEntries(all.value.map(([, , name = '', value = '']) => [name, value]))
      this.#status = reported
      this.#readMs = nowMs
    }
    return readingOf(this.#base(), reported, this.#variables)
  }

  #failedReading(outcome: NutOutcome<never>): UpsReading {
    if (outcome.ok) return { ...this.#base(), hearing: 'broken', status: [] }
    return { ...this.#base(), hearing: hearingOf(outcome.code), status: [], sentence: outcome.sentence }
  }

  #base(): Pick<UpsReading, 'ups' | 'at' | 'connection'> {
    return { ups: this.unit.name, at: this.#parts.clock.now(), connection: this.#number }
  }
}
