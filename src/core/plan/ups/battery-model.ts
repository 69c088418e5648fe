import type { UpsReading } from '../../state/features/ups-observation.ts'
import type { State } from '../../state/types.ts'
import type { UpsPolicy } from '../../state/ups-policy.ts'
import { HOUR_MS, type Instant } from '../../time.ts'
import { computeUpsLoadShares, type UpsLoadShares } from '../../ups/battery/load.ts'
import { ASSUMED_LOW_MARK } from '../../ups/battery/runtime.ts'

/** The assumed time to recharge an empty battery. Manufacturers state three to eight hours. */
export const ASSUMED_CHARGING_MS = 5 * HOUR_MS

/**
 * Simulates one UPS battery. The stored energy is expressed as runtime: the number of milliseconds that the battery
 * would last at the initial load.
 */
export class BatteryModel {
  readonly unit: string
  readonly loadShares: UpsLoadShares
  onBattery = false
  readonly #initialReading: UpsReading | undefined
  readonly #connection: number
  readonly #capacityMs: number | undefined
  readonly #initialChargePercent: number
  #remainingMs: number | undefined

  constructor(state: State, policy: UpsPolicy, unit: string, assumedRuntimeMs: number | undefined) {
    this.unit = unit
    this.loadShares = computeUpsLoadShares(state, policy, unit)
    this.#initialReading = state.liveUps[unit]?.heard
    this.#connection = this.#initialReading?.connection ?? 1
    this.#remainingMs = assumedRuntimeMs ?? this.#initialReading?.runtimeMs
    this.#initialChargePercent = this.#initialReading?.chargePercent ?? 100
    this.#capacityMs =
      this.#remainingMs === undefined || this.#initialChargePercent <= 0
        ? undefined
        : (this.#remainingMs * 100) / this.#initialChargePercent
  }

  get isEmpty(): boolean {
    return this.onBattery && this.#remainingMs !== undefined && this.#remainingMs <= 0
  }

  get chargePercent(): number | undefined {
    if (this.#remainingMs === undefined || this.#capacityMs === undefined) return this.#initialReading?.chargePercent
    return this.#capacityMs <= 0 ? 0 : Math.max(0, Math.min(100, (this.#remainingMs / this.#capacityMs) * 100))
  }

  /** Discharges or recharges the battery for `ms` milliseconds. `isRunning` reports whether a host draws power. */
  advance(ms: number, isRunning: (host: string) => boolean): void {
    if (this.#remainingMs === undefined || this.#capacityMs === undefined) return
    if (this.onBattery) this.#remainingMs = Math.max(0, this.#remainingMs - ms * this.#loadRatio(isRunning))
    else
      this.#remainingMs = Math.min(this.#capacityMs, this.#remainingMs + (ms * this.#capacityMs) / ASSUMED_CHARGING_MS)
  }

  reading(at: Instant, isRunning: (host: string) => boolean): UpsReading {
    const load = this.#loadRatio(isRunning)
    const runtimeMs = this.#remainingMs === undefined ? undefined : this.#remainingMs / Math.max(load, 0.01)
    const { chargePercent } = this
    const watts = this.loadShares.watts === undefined ? undefined : this.loadShares.watts * load
    const { loadPercent, nominalWatts, lowChargePercent, lowRuntimeMs } = this.#initialReading ?? {}
    return {
      ups: this.unit,
      at,
      hearing: 'heard',
      connection: this.#connection,
      status: this.onBattery ? ['OB', 'DISCHRG', ...(this.#isLow(chargePercent, runtimeMs) ? ['LB'] : [])] : ['OL'],
      chargePercent,
      runtimeMs,
      lowChargePercent,
      lowRuntimeMs,
      ...(loadPercent === undefined ? {} : { loadPercent: loadPercent * load }),
      watts,
      nominalWatts,
    }
  }

  #isLow(chargePercent: number | undefined, runtimeMs: number | undefined): boolean {
    const { lowChargePercent = ASSUMED_LOW_MARK.chargePercent, lowRuntimeMs = ASSUMED_LOW_MARK.runtimeMs } =
      this.#initialReading ?? {}
    const hasChargeReading = this.#initialReading?.chargePercent !== undefined && chargePercent !== undefined
    return (
      (hasChargeReading && chargePercent <= lowChargePercent) || (runtimeMs !== undefined && runtimeMs <= lowRuntimeMs)
    )
  }

  #loadRatio(isRunning: (host: string) => boolean): number {
    const { hosts, restRatio } = this.loadShares
    return hosts.reduce((sum, { host, ratio }) => sum + (isRunning(host) ? ratio : 0), restRatio)
  }
}
