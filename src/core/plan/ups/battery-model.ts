import type { UpsReading } from '../../state/features/ups-site.ts'
import type { State } from '../../state/types.ts'
import type { UpsPolicy } from '../../state/ups-policy.ts'
import type { At } from '../../time.ts'
import { type UpsLoadShares, upsLoadSharesOf } from '../../ups/battery/load.ts'

/** The low-battery thresholds assumed for a UPS that reports none. */
const DEFAULT_LOW_CHARGE_PERCENT = 20
const LOW_RUNTIME_MS = 2 * 60_000
/** The assumed time to recharge an empty battery. Manufacturers state three to eight hours. */
export const ASSUMED_CHARGING_MS = 5 * 3_600_000

/** Simulates one battery in a forecast. Its energy is measured in milliseconds of runtime at the initial load. */
export class BatteryModel {
  readonly unit: string
  readonly loads: UpsLoadShares
  onBattery = false
  readonly #initialReading: UpsReading | undefined
  readonly #connection: number
  readonly #fullMs: number | undefined
  readonly #initialChargePercent: number
  #leftMs: number | undefined

  constructor(state: State, policy: UpsPolicy, unit: string, supposedRuntimeMs: number | undefined) {
    this.unit = unit
    this.loads = upsLoadSharesOf(state, policy, unit)
    this.#initialReading = state.upsNow[unit]?.heard
    this.#connection = this.#initialReading?.connection ?? 1
    this.#leftMs = supposedRuntimeMs ?? this.#initialReading?.runtimeMs
    this.#initialChargePercent = this.#initialReading?.chargePercent ?? 100
    this.#fullMs =
      this.#leftMs === undefined || this.#initialChargePercent <= 0
        ? undefined
        : (this.#leftMs * 100) / this.#initialChargePercent
  }

  get isEmpty(): boolean {
    return this.onBattery && this.#leftMs !== undefined && this.#leftMs <= 0
  }

  get chargePercent(): number | undefined {
    if (this.#leftMs === undefined || this.#fullMs === undefined) return this.#initialReading?.chargePercent
    return this.#fullMs <= 0 ? 0 : Math.max(0, Math.min(100, (this.#leftMs / this.#fullMs) * 100))
  }

  /** Advances time by `ms`. `runs` reports whether a host draws power. */
  pass(ms: number, runs: (host: string) => boolean): void {
    if (this.#leftMs === undefined || this.#fullMs === undefined) return
    if (this.onBattery) this.#leftMs = Math.max(0, this.#leftMs - ms * this.#loadRatio(runs))
    else this.#leftMs = Math.min(this.#fullMs, this.#leftMs + (ms * this.#fullMs) / ASSUMED_CHARGING_MS)
  }

  reading(at: At, runs: (host: string) => boolean): UpsReading {
    const load = this.#loadRatio(runs)
    const runtimeMs = this.#leftMs === undefined ? undefined : this.#leftMs / Math.max(load, 0.01)
    const { chargePercent } = this
    const watts = this.loads.watts === undefined ? undefined : this.loads.watts * load
    const { loadPercent, nominalWatts } = this.#initialReading ?? {}
    return {
      ups: this.unit,
      at,
      hearing: 'heard',
      connection: this.#connection,
      status: this.onBattery ? ['OB', 'DISCHRG', ...(this.#isLow(chargePercent, runtimeMs) ? ['LB'] : [])] : ['OL'],
      chargePercent,
      runtimeMs,
      ...(loadPercent === undefined ? {} : { loadPercent: loadPercent * load }),
      watts,
      nominalWatts,
    }
  }

  #isLow(chargePercent: number | undefined, runtimeMs: number | undefined): boolean {
    const { lowChargePercent = DEFAULT_LOW_CHARGE_PERCENT, lowRuntimeMs = LOW_RUNTIME_MS } = this.#initialReading ?? {}
    const byCharge = this.#initialReading?.chargePercent !== undefined && chargePercent !== undefined
    return (byCharge && chargePercent <= lowChargePercent) || (runtimeMs !== undefined && runtimeMs <= lowRuntimeMs)
  }

  #loadRatio(runs: (host: string) => boolean): number {
    const { hosts, restRatio } = this.loads
    return hosts.reduce((all, { host, ratio }) => all + (runs(host) ? ratio : 0), restRatio)
  }
}
