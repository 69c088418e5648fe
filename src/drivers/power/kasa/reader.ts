import type { OutletReading } from '../../../ports/power-device.ts'
import type { Dialect, Meter, Outlet, Result, Sysinfo } from './dialects/dialect.ts'
import { iotDialect } from './dialects/iot.ts'
import { smartDialect } from './dialects/smart.ts'
import type { RequestQueue } from './query.ts'
import type { TransportKind, TransportLabel } from './transports/exchange.ts'

/**
 * Energy meter requests get fewer attempts, so that an unresponsive meter does not delay the other readings for long.
 */
const METER_TRIES = 2

/** The state of a device from one reading. */
export type DeviceSnapshot = Sysinfo & { readonly via: TransportLabel; readonly dialect: Dialect }

export const readingOf = ({ outlet, state, alias, faults }: Outlet, watts?: number): OutletReading => ({
  outlet,
  state,
  watts,
  alias,
  faults,
})

/**
 * Reads a device's description and energy meters, and detects which JSON protocol it uses. It never changes the
 * device's state.
 */
export class DeviceReader {
  readonly #queue: RequestQueue
  /** The JSON protocol that last worked over each transport, initially the most common one. */
  readonly #dialects: Record<TransportKind, Dialect> = {
    klap: iotDialect,
    legacy: iotDialect,
    aes: smartDialect,
    tpap: smartDialect,
  }

  constructor(line: RequestQueue) {
    this.#queue = line
  }

  async look(signal: AbortSignal): Promise<Result<DeviceSnapshot>> {
    let carrier: TransportKind = 'klap'
    const greeting = (kind: TransportKind) => {
      carrier = kind
      return this.#dialects[kind].greeting()
    }
    let greeted = await this.#queue.ask(greeting, signal)
    if (!greeted.ok && greeted.otherDialect === true) {
      this.#dialects[carrier] = this.#dialects[carrier] === iotDialect ? smartDialect : iotDialect
      greeted = await this.#queue.ask(greeting, signal)
    }
    if (!greeted.ok) return greeted
    const dialect = this.#dialects[carrier]
    const described = await dialect.describe(greeted.value, (message) => this.#queue.ask(message, signal))
    return described.ok ? { ok: true, value: { ...described.value, via: greeted.via, dialect } } : described
  }

  /** Returns the outlets' readings with their watts. The watts are omitted for a meter that fails. */
  async meter(seen: DeviceSnapshot, outlets: readonly Outlet[], signal: AbortSignal): Promise<OutletReading[]> {
    const meters = new Set(seen.metered ? seen.dialect.meters : [])
    const readings: OutletReading[] = []
    for (const outlet of outlets) readings.push(readingOf(outlet, await this.#readWatts(outlet, meters, signal)))
    return readings
  }

  /**
   * Reads an outlet's watts. A method that fails for the whole device is removed from `meters`, so that other outlets
   * skip it.
   */
  async #readWatts({ target }: Outlet, meters: Set<Meter>, signal: AbortSignal): Promise<number | undefined> {
    for (const meter of meters) {
      const queried = await this.#queue.ask(meter.message(target), signal, METER_TRIES)
      if (queried.ok) {
        const watts = meter.watts(queried.value)
        if (watts !== undefined) return watts
      } else if (queried.errorCode === undefined) meters.clear()
      else if (queried.code === 'not-supported') meters.delete(meter)
    }
    return undefined
  }
}
