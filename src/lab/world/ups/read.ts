import type { Ups } from '../machines.ts'
import type { World } from '../types.ts'
import { chargeOf, hasMainsPower } from './battery.ts'

/** A battery with this much runtime or less is reported as low, regardless of its charge. */
export const LOW_RUNTIME_MS = 120_000
const BATTERY_TEST_MS = 10_000

export type UpsView = {
  readonly name: string
  readonly onBattery: boolean
  readonly output: boolean
  readonly chargePercent: number
  readonly lowPercent: number
  readonly runtimeMs: number
  readonly loadWatts: number
  readonly loadPercent: number
  /** The NUT status flags, such as `OL` and `LB`. */
  readonly status: readonly string[]
  readonly testing: boolean
}

/** Returns the status that the UPS reports. */
export function readUps(world: World, ups: Ups): UpsView {
  const charge = chargeOf(world, ups)
  const chargePercent = (charge / ups.capacityWattMs) * 100
  const runtimeMs = charge / ups.loadWatts
  const onBattery = !hasMainsPower(world, ups)
  const low = onBattery && (chargePercent <= ups.lowPercent || runtimeMs <= LOW_RUNTIME_MS)
  const testing = ups.testedAtMs !== undefined && world.nowMs - ups.testedAtMs < BATTERY_TEST_MS
  return {
    name: ups.name,
    onBattery,
    output: ups.output,
    chargePercent,
    lowPercent: ups.lowPercent,
    runtimeMs,
    loadWatts: ups.loadWatts,
    loadPercent: (ups.loadWatts / ups.nominalWatts) * 100,
    status: [
      ...(ups.fsd ? ['FSD'] : []),
      ...(onBattery ? ['OB', 'DISCHRG'] : ['OL']),
      ...(low ? ['LB'] : []),
      ...(!onBattery && chargePercent < 100 ? ['CHRG'] : []),
      ...(ups.loadWatts > ups.nominalWatts ? ['OVER'] : []),
      ...(ups.output ? [] : ['OFF']),
    ],
    testing,
  }
}
