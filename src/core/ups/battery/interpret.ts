import type { LiveUpsState, StoredUpsState, UpsPowerSource } from '../../state/features/ups.ts'
import type { UpsReading } from '../../state/features/ups-site.ts'
import { type At, elapsedMs } from '../../time.ts'

/** An input voltage below this means that mains has failed. */
const NO_INPUT_VOLTS = 50
/**
 * The drop in charge that counts as draining. A fully charged battery sometimes loses a percent or two, which is also
 * reported as `DISCHRG`.
 */
const DRAINED_PERCENT = 5
const DRAIN_DETECTION_WINDOW_MS = 30 * 60_000
/** A runtime this short is implausible for a battery that is at least half full, unless the UPS reports `LB`. */
const IMPLAUSIBLE_RUNTIME_MS = 60_000
const HALF_CHARGE_PERCENT = 50
/** Some UPSes never report `OL` again, so one on bypass counts as on mains after this long without `OB`. */
const BYPASS_ASSUME_MAINS_MS = 10 * 60_000

/** The interpretation of one UPS poll, with implausible values removed. */
export type InterpretedReading = {
  readonly reading: UpsReading
  /** The power source, or undefined if the status flags do not show it. */
  readonly supply: UpsPowerSource | undefined
  readonly tells: NonNullable<StoredUpsState['tells']>
  readonly discharging: LiveUpsState['discharging']
}

/**
 * Interprets a UPS reading. NUT drivers are inconsistent, so these rules come from their sources (drivers/ in 2.7.4 and
 * 2.8.0 to 2.8.3) and from user reports:
 * - `OL` and `OB` describe only the input (docs/new-drivers.txt), so `OL OFF` is mains and `OB OFF` is battery. An
 *   Eaton over SNMP reports the latter while it powers everything (issue 2278).
 * - tripplitesu, apc-mib and others report `BYPASS` alone instead of `OL`.
 * - `OFF` alone says nothing about mains. It can mean switched off (powercom), asleep until mains returns, on software
 *   bypass (apc-mib), or that apcupsd has lost its UPS (apcupsd-ups).
 * - `OL DISCHRG` is a battery on float charge (issue 1970), or a CyberPower UT on battery, with an input of 0 V (PR
 *   811).
 * - `ACFAIL` (belkinunv) means that the input has failed, regardless of other flags.
 */
export function interpretReading(
  raw: UpsReading,
  row: StoredUpsState | undefined,
  before: LiveUpsState | undefined,
): InterpretedReading {
  const tells = detectWorkingSensors(raw, row)
  const reading = dropImplausibleValues(raw, tells)
  const hasInput = hasMainsInput(reading, tells)
  const discharging = dischargingSince(reading, before)
  const isDraining = hasInput === undefined && isBatteryDraining(reading, row, before, discharging)
  return { reading, supply: supplyFromFlags(reading, row, hasInput, isDraining), tells, discharging }
}

function detectWorkingSensors(
  { chargePercent = 0, inputVolts = 0 }: UpsReading,
  row: StoredUpsState | undefined,
): InterpretedReading['tells'] {
  const before = row?.tells ?? ((row?.chargePercent ?? 0) > 0 ? (['charge'] as const) : [])
  const isNew = { charge: chargePercent > 0, volts: inputVolts >= NO_INPUT_VOLTS }
  const now = (['charge', 'volts'] as const).filter((name) => isNew[name] || before.includes(name))
  return now.length === before.length ? before : now
}

/**
 * Removes implausible values. A charge of 0 is dropped if the UPS has no charge sensor, or if it is on battery without
 * the low-battery flag `LB`, which is set long before a battery is empty. A runtime of 0 is dropped because many
 * drivers report 0 when they have no estimate (nutdrv_qx without `runtimecal`).
 */
function dropImplausibleValues(raw: UpsReading, tells: InterpretedReading['tells']): UpsReading {
  const { chargePercent, runtimeMs, ...rest } = raw
  const isLow = raw.status.includes('LB')
  const isOnBattery = raw.status.includes('OB')
  const isCharge =
    chargePercent !== undefined && (chargePercent > 0 || (isOnBattery ? isLow : tells.includes('charge')))
  const charge = isCharge ? Math.min(100, chargePercent) : undefined
  const isOdd = runtimeMs !== undefined && runtimeMs <= IMPLAUSIBLE_RUNTIME_MS && (charge ?? 0) >= HALF_CHARGE_PERCENT
  const isRuntime = runtimeMs !== undefined && ((isOnBattery && isLow) || (runtimeMs > 0 && !isOdd))
  return {
    ...rest,
    chargePercent: charge,
    ...(isRuntime ? { runtimeMs } : {}),
  }
}

/** Reports whether mains is present at the input, or returns undefined if the UPS does not say. */
function hasMainsInput({ status, inputVolts }: UpsReading, tells: InterpretedReading['tells']): boolean | undefined {
  if (status.includes('ACFAIL')) return false
  return inputVolts === undefined || !tells.includes('volts') ? undefined : inputVolts >= NO_INPUT_VOLTS
}

function dischargingSince(
  { at, status, chargePercent }: UpsReading,
  before: LiveUpsState | undefined,
): LiveUpsState['discharging'] {
  if (!status.includes('OL') || !status.includes('DISCHRG') || chargePercent === undefined) return undefined
  const since = before?.discharging
  const isFalling = (before?.heard?.chargePercent ?? 0) >= chargePercent
  const isSame = since !== undefined && isFalling && elapsedMs(since.at, at) <= DRAIN_DETECTION_WINDOW_MS
  return isSame ? since : { at, chargePercent }
}

/**
 * Reports whether a falling charge shows that the battery is powering the load. That stays true until the charge rises
 * again.
 */
function isBatteryDraining(
  { status, chargePercent }: UpsReading,
  row: StoredUpsState | undefined,
  before: LiveUpsState | undefined,
  since: LiveUpsState['discharging'],
): boolean {
  if (since === undefined || chargePercent === undefined || status.includes('TEST')) return false
  if (since.chargePercent - chargePercent >= DRAINED_PERCENT) return true
  const last = before?.heard
  const wasThat = row?.supply === 'battery' && last?.status.includes('OL') === true
  return wasThat && chargePercent <= (last.chargePercent ?? 0)
}

/**
 * Derives the power source from the status flags. A calibration drains the battery on purpose and is not a power
 * failure; upsmon treats `OB LB CAL` the same way.
 */
function supplyFromFlags(
  { status, at }: UpsReading,
  row: StoredUpsState | undefined,
  hasInput: boolean | undefined,
  isDraining: boolean,
): UpsPowerSource | undefined {
  const says = (word: string) => status.includes(word)
  if (says('OB') && (!says('CAL') || hasInput === false)) return 'battery'
  if (says('DISCHRG') && hasInput === false) return 'battery'
  if (says('OL')) return isDraining && !says('CAL') ? 'battery' : 'mains'
  if (says('CAL') || says('BYPASS')) return supplyWithoutOlFlag(row, at)
  return says('DISCHRG') ? 'battery' : undefined
}

/**
 * Returns the power source during bypass or calibration without `OL`. After a power failure, the return of mains is not
 * assumed at once.
 */
function supplyWithoutOlFlag(row: StoredUpsState | undefined, at: At): UpsPowerSource {
  if (row === undefined || row.supply === 'mains') return 'mains'
  const isLong = row.supply === 'unknown' && elapsedMs(row.since, at) >= BYPASS_ASSUME_MAINS_MS
  return isLong ? 'mains' : 'unknown'
}
