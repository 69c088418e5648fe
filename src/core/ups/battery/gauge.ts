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
/** Readings that stay above the lowest for this long replace it. */
const RISE_MS = MINUTE_MS
/** Most power failures are over by this time, and the readings have settled. */
const RESERVE_DELAY_MS = 2 * MINUTE_MS
const MIN_RUNTIME_FOR_DELAY_MS = 15 * MINUTE_MS

export type BatteryOutlook = {
  /** The time until only the reserve is left. */
  readonly usableMs: number
  /** The time until the power failure has used a third of the runtime. It is negative after that. */
  readonly firstThirdMs: number
  /** The time on battery since the reading from which the plan counts down. */
  readonly readingAgeMs: number
  readonly isStuck: boolean
  /** The time until the readings are stuck, or infinity while the UPS responds and they may still move. */
  readonly stuckInMs: number
}

/** Returns the time on battery since the power failure began. Unlike the timers of the stages, it never starts over. */
export function sumTimeOnBatteryMs({ earlierMs = 0, onBatteryMs, since }: OutageBatteryUsage, now: Instant): number {
  return earlierMs + onBatteryMs + (since === undefined ? 0 : elapsedMs(since, now))
}

const getLevel = ({ chargePercent, runtimeMs }: GaugeReading) => chargePercent ?? runtimeMs

const isAbove = (a: GaugeReading, b: GaugeReading) => (getLevel(a) ?? 0) > (getLevel(b) ?? 0)

const getHigher = (a: GaugeReading, b: GaugeReading) => (isAbove(a, b) ? a : b)

/**
 * Records a reading if it is the first, or the lowest so far. After a time on mains, it may also be a higher one. With
 * `mayRise`, higher readings count once they have lasted a minute.
 */
export function advanceGauge(
  gauge: BatteryGauge | undefined,
  reading: GaugeReading,
  { hasBeenOnMains, mayRise }: { readonly hasBeenOnMains: boolean; readonly mayRise: boolean },
): BatteryGauge | undefined {
  const level = getLevel(reading)
  if (level === undefined) return gauge
  const isSagging = reading.runtimeMs === undefined && reading.afterMs < SAG_MS
  if (gauge === undefined || isSagging) return { first: reading, latest: reading }
  const lastLevel = getLevel(gauge.latest) ?? level
  if (hasBeenOnMains) return { first: gauge.first, latest: level === lastLevel ? gauge.latest : reading }
  if (mayRise && level > lastLevel) return followRise(gauge, reading)
  return { ...gauge, latest: level < lastLevel ? reading : gauge.latest, rise: undefined }
}

/** Replaces a low reading with the lowest of those that have stayed above it, so that a spike gains no time. */
function followRise(gauge: BatteryGauge, reading: GaugeReading): BatteryGauge {
  const { first, peak, rise = { sinceMs: reading.afterMs, lowest: reading } } = gauge
  const lowest = isAbove(rise.lowest, reading) ? reading : rise.lowest
  if (isWavering(gauge, lowest)) return { ...gauge, rise: undefined }
  if (reading.afterMs - rise.sinceMs < RISE_MS) return { ...gauge, rise: { ...rise, lowest } }
  return { first: getHigher(first, lowest), latest: lowest, raisedTo: lowest, peak: getHigher(peak ?? lowest, lowest) }
}

/** A stuck gauge that keeps returning to the same levels must not renew its runtime until the battery is empty. */
function isWavering({ latest, raisedTo, peak }: BatteryGauge, reading: GaugeReading): boolean {
  if (raisedTo === undefined || peak === undefined || isAbove(reading, peak)) return false
  return isAbove(raisedTo, latest) && !isAbove(raisedTo, reading)
}

/**
 * Returns how much longer the reserve is no reason to stop anything. If the readings are recovering from a sag, they get
 * the minute that they need to replace it.
 */
export function getReserveDelayMs(gauge: BatteryGauge | undefined, onBatteryMs: number, runtimeMs = 0): number {
  if (runtimeMs < MIN_RUNTIME_FOR_DELAY_MS) return 0
  return Math.max(0, RESERVE_DELAY_MS + (gauge?.rise === undefined ? 0 : RISE_MS) - onBatteryMs)
}

/**
 * Counts the runtime down from the last reading that moved, so that a stuck or silent UPS gains no time. Returns
 * undefined if the readings give no runtime.
 */
export function assessBattery(
  usage: OutageBatteryUsage | undefined,
  now: Instant,
  isSilent = false,
): BatteryOutlook | undefined {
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
    readingAgeMs: spentMs - afterMs,
    isStuck: spentMs - afterMs >= STUCK_MS,
    stuckInMs: isSilent ? afterMs + STUCK_MS - spentMs : Number.POSITIVE_INFINITY,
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
