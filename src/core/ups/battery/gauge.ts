import type { BatteryGauge, GaugeReading, OutageBatteryUsage } from '../../state/features/ups.ts'
import { RESERVE_PERCENT } from '../../state/ups-policy.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../time.ts'

// A plan that goes by the battery cannot take a UPS at its word. This file follows the readings during a power failure,
// and says how much of the runtime the plan may rely on.

/** A reading that has not fallen in this time on battery is stuck. */
const STUCK_MS = 4 * MINUTE_MS
/** A driver that reports no runtime derives the charge from the voltage, which sags at first. */
const SAG_MS = 2.25 * MINUTE_MS
/** The charge is reported in whole percent, so a shorter time says little about how fast it falls. */
const MIN_SLOPE_MS = 2 * MINUTE_MS

export type BatteryOutlook = {
  /** The time until only the reserve is left. */
  readonly usableMs: number
  /** The time until the power failure has used a third of the runtime. It is negative after that. */
  readonly firstThirdMs: number
  readonly isStuck: boolean
}

/** Returns the time on battery since the power failure began. Unlike the timers of the stages, it never starts over. */
export function sumTimeOnBatteryMs({ earlierMs = 0, onBatteryMs, since }: OutageBatteryUsage, now: Instant): number {
  return earlierMs + onBatteryMs + (since === undefined ? 0 : elapsedMs(since, now))
}

const getLevel = ({ chargePercent, runtimeMs }: GaugeReading) => chargePercent ?? runtimeMs

/** Records a reading if it is the first, or the lowest so far. After a time on mains, it may also be a higher one. */
export function advanceGauge(
  gauge: BatteryGauge | undefined,
  reading: GaugeReading,
  hasBeenOnMains: boolean,
): BatteryGauge | undefined {
  const level = getLevel(reading)
  if (level === undefined) return gauge
  const isSagging = reading.runtimeMs === undefined && reading.afterMs < SAG_MS
  if (gauge === undefined || isSagging) return { first: reading, latest: reading }
  const lastLevel = getLevel(gauge.latest) ?? level
  const hasMoved = hasBeenOnMains ? level !== lastLevel : level < lastLevel
  return hasMoved ? { ...gauge, latest: reading } : gauge
}

/**
 * Counts the runtime down from the last reading that moved, so that a stuck or silent UPS gains no time. Returns
 * undefined if the readings give no runtime.
 */
export function assessBattery(usage: OutageBatteryUsage | undefined, now: Instant): BatteryOutlook | undefined {
  const gauge = usage?.gauge
  if (usage === undefined || gauge === undefined) return undefined
  const { afterMs, chargePercent = 0, runtimeMs = deriveRuntimeMs(gauge, chargePercent) } = gauge.latest
  if (runtimeMs === undefined) return undefined
  const totalMs = afterMs + runtimeMs
  const capacityMs = chargePercent > 0 ? (runtimeMs * 100) / chargePercent : totalMs
  const spentMs = sumTimeOnBatteryMs(usage, now)
  return {
    usableMs: totalMs - spentMs - (capacityMs * RESERVE_PERCENT) / 100,
    firstThirdMs: totalMs / 3 - spentMs,
    isStuck: spentMs - afterMs >= STUCK_MS,
  }
}

/** Estimates how long a charge would last with everything running that ran when the power failed. */
export function estimateFullLoadRuntimeMs(gauge: BatteryGauge, chargePercent: number): number | undefined {
  const { runtimeMs, chargePercent: firstPercent } = gauge.first
  if (runtimeMs === undefined || !firstPercent) return deriveRuntimeMs(gauge, chargePercent)
  return (runtimeMs * chargePercent) / firstPercent
}

/** Derives a runtime from the rate at which the charge has fallen. */
function deriveRuntimeMs({ first, latest }: BatteryGauge, chargePercent: number): number | undefined {
  const usedPercent = (first.chargePercent ?? 0) - (latest.chargePercent ?? 0)
  const tookMs = latest.afterMs - first.afterMs
  return usedPercent > 0 && tookMs >= MIN_SLOPE_MS ? (chargePercent * tookMs) / usedPercent : undefined
}
