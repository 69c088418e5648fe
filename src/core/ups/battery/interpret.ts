import type { LiveUpsState, StoredUpsState, UpsPowerSource } from '../../state/features/ups.ts'
import type { UpsReading } from '../../state/features/ups-observation.ts'
import { elapsedMs, type Instant } from '../../time.ts'

/** An input voltage below this means that mains has failed. */
const MIN_MAINS_VOLTS = 50
/**
 * The charge must drop by at least this much before the battery is treated as draining. Even on mains power, a full
 * battery sometimes loses a percent or two while the UPS reports `DISCHRG`.
 */
const DRAIN_THRESHOLD_PERCENT = 5
const DRAIN_DETECTION_WINDOW_MS = 30 * 60_000
/**
 * A runtime at or below this value is implausible if the battery is at least half full and the UPS does not report `LB`
 * (low battery).
 */
const IMPLAUSIBLE_RUNTIME_MS = 60_000
const HALF_CHARGE_PERCENT = 50
/**
 * Some UPSes do not report `OL` (online) again after a power failure. If a UPS is on bypass and has not reported `OB`
 * (on battery) for this long, mains power is assumed to be back.
 */
const ASSUME_MAINS_AFTER_MS = 10 * 60_000

/** The interpretation of one UPS poll, with implausible values removed. */
export type InterpretedReading = {
  readonly reading: UpsReading
  /** The power source, or undefined if the status flags do not show it. */
  readonly powerSource: UpsPowerSource | undefined
  readonly workingSensors: NonNullable<StoredUpsState['tells']>
  readonly dischargeStart: LiveUpsState['discharging']
}

/**
 * Interprets a UPS reading. NUT drivers are inconsistent, so these rules come from their sources (drivers/ in 2.7.4 and
 * 2.8.0 to 2.8.3) and from user reports:
 * - `OL` and `OB` describe only the input (docs/new-drivers.txt), so `OL OFF` is mains and `OB OFF` is battery. An
 *   Eaton UPS over SNMP reports `OB OFF` while its output is still on (issue 2278).
 * - tripplitesu, apc-mib and others report `BYPASS` alone instead of `OL`.
 * - `OFF` alone says nothing about mains. It can mean switched off (powercom), asleep until mains returns, on software
 *   bypass (apc-mib), or that apcupsd has lost its UPS (apcupsd-ups).
 * - `OL DISCHRG` can mean that the battery is on float charge (issue 1970). A CyberPower UT also reports it on battery,
 *   with an input of 0 V (PR 811).
 * - `ACFAIL` (belkinunv) means that the input has failed, regardless of other flags.
 */
export function interpretReading(
  raw: UpsReading,
  stored: StoredUpsState | undefined,
  previous: LiveUpsState | undefined,
): InterpretedReading {
  const workingSensors = detectWorkingSensors(raw, stored)
  const reading = dropImplausibleValues(raw, workingSensors)
  const hasInput = hasMainsInput(reading, workingSensors)
  const dischargeStart = findDischargeStart(reading, previous)
  const isDraining = hasInput === undefined && isBatteryDraining(reading, stored, previous, dischargeStart)
  return {
    reading,
    powerSource: derivePowerSource(reading, stored, hasInput, isDraining),
    workingSensors,
    dischargeStart,
  }
}

function detectWorkingSensors(
  { chargePercent = 0, inputVolts = 0 }: UpsReading,
  stored: StoredUpsState | undefined,
): InterpretedReading['workingSensors'] {
  const previousSensors = stored?.tells ?? []
  const hasValue = { charge: chargePercent > 0, volts: inputVolts >= MIN_MAINS_VOLTS }
  const sensors = (['charge', 'volts'] as const).filter((name) => hasValue[name] || previousSensors.includes(name))
  return sensors.length === previousSensors.length ? previousSensors : sensors
}

/**
 * Removes implausible values. A charge of 0 is dropped if the UPS has no charge sensor. It is also dropped if the UPS
 * is on battery without the low-battery flag `LB`, because that flag is set long before a battery is empty. A runtime
 * of 0 is dropped because many drivers report 0 when they have no estimate (nutdrv_qx without `runtimecal`).
 */
function dropImplausibleValues(raw: UpsReading, workingSensors: InterpretedReading['workingSensors']): UpsReading {
  const { chargePercent, runtimeMs, ...rest } = raw
  const isLow = raw.status.includes('LB')
  const isOnBattery = raw.status.includes('OB')
  const isChargeValid =
    chargePercent !== undefined && (chargePercent > 0 || (isOnBattery ? isLow : workingSensors.includes('charge')))
  const charge = isChargeValid ? Math.min(100, chargePercent) : undefined
  const isRuntimeImplausible =
    runtimeMs !== undefined && runtimeMs <= IMPLAUSIBLE_RUNTIME_MS && (charge ?? 0) >= HALF_CHARGE_PERCENT
  const isRuntimeValid = runtimeMs !== undefined && ((isOnBattery && isLow) || (runtimeMs > 0 && !isRuntimeImplausible))
  return {
    ...rest,
    chargePercent: charge,
    ...(isRuntimeValid ? { runtimeMs } : {}),
  }
}

/** Reports whether mains power is present at the UPS input. Returns undefined if the reading does not show this. */
function hasMainsInput(
  { status, inputVolts }: UpsReading,
  workingSensors: InterpretedReading['workingSensors'],
): boolean | undefined {
  if (status.includes('ACFAIL')) return false
  return inputVolts === undefined || !workingSensors.includes('volts') ? undefined : inputVolts >= MIN_MAINS_VOLTS
}

function findDischargeStart(
  { at, status, chargePercent }: UpsReading,
  previous: LiveUpsState | undefined,
): LiveUpsState['discharging'] {
  if (!status.includes('OL') || !status.includes('DISCHRG') || chargePercent === undefined) return undefined
  const dischargeStart = previous?.discharging
  const isFalling = (previous?.heard?.chargePercent ?? 0) >= chargePercent
  const isSameDischarge =
    dischargeStart !== undefined && isFalling && elapsedMs(dischargeStart.at, at) <= DRAIN_DETECTION_WINDOW_MS
  return isSameDischarge ? dischargeStart : { at, chargePercent }
}

/**
 * Reports whether the battery is powering the load, based on a drop in its charge. After such a drop, the battery is
 * treated as draining until the charge rises again.
 */
function isBatteryDraining(
  { status, chargePercent }: UpsReading,
  stored: StoredUpsState | undefined,
  previous: LiveUpsState | undefined,
  dischargeStart: LiveUpsState['discharging'],
): boolean {
  if (dischargeStart === undefined || chargePercent === undefined || status.includes('TEST')) return false
  if (dischargeStart.chargePercent - chargePercent >= DRAIN_THRESHOLD_PERCENT) return true
  const lastReading = previous?.heard
  const wasDraining = stored?.supply === 'battery' && lastReading?.status.includes('OL') === true
  return wasDraining && chargePercent <= (lastReading.chargePercent ?? 0)
}

/**
 * Derives the power source from the status flags. A calibration drains the battery on purpose and is not a power
 * failure; upsmon treats `OB LB CAL` the same way.
 */
function derivePowerSource(
  { status, at }: UpsReading,
  stored: StoredUpsState | undefined,
  hasInput: boolean | undefined,
  isDraining: boolean,
): UpsPowerSource | undefined {
  const hasFlag = (flag: string) => status.includes(flag)
  if (hasFlag('OB') && (!hasFlag('CAL') || hasInput === false)) return 'battery'
  if (hasFlag('DISCHRG') && hasInput === false) return 'battery'
  if (hasFlag('OL')) return isDraining && !hasFlag('CAL') ? 'battery' : 'mains'
  if (hasFlag('CAL') || hasFlag('BYPASS')) return inferSourceWithoutOlFlag(stored, at)
  return hasFlag('DISCHRG') ? 'battery' : undefined
}

/**
 * Returns the power source of a UPS that reports bypass or calibration without the `OL` (online) flag. If the UPS was
 * on battery before, the source is `unknown` for `ASSUME_MAINS_AFTER_MS`, and is then assumed to be mains.
 */
function inferSourceWithoutOlFlag(stored: StoredUpsState | undefined, at: Instant): UpsPowerSource {
  if (stored === undefined || stored.supply === 'mains') return 'mains'
  const hasWaitElapsed = stored.supply === 'unknown' && elapsedMs(stored.since, at) >= ASSUME_MAINS_AFTER_MS
  return hasWaitElapsed ? 'mains' : 'unknown'
}
