import type { Supply, UnitNow, UnitRow } from '../../state/features/ups.ts'
import type { UpsReading } from '../../state/features/ups-site.ts'
import { type At, elapsedMs } from '../../time.ts'

/** Below this a UPS that reports its input voltage has no mains. */
const NO_INPUT_VOLTS = 50
/** A battery that floats at its full charge loses a percent or two at times, and calls that `DISCHRG`, too. */
const DRAINED_PERCENT = 5
const DRAINED_WITHIN_MS = 30 * 60_000
/** So short a runtime of a battery that is at least half full contradicts itself, unless the UPS says `LB`. */
const ODD_RUNTIME_MS = 60_000
const HALF_PERCENT = 50
/** Some UPSes never say `OL` again: after so long without `OB` one on bypass runs on mains. */
const BYPASS_HOLDS_MS = 10 * 60_000

/** What one look at a UPS means, with only those numbers that can be believed. */
export type Meaning = {
  readonly reading: UpsReading
  /** Undefined where its flags do not show what it runs on. */
  readonly supply: Supply | undefined
  readonly tells: NonNullable<UnitRow['tells']>
  readonly discharging: UnitNow['discharging']
}

/**
 * Drivers of NUT do not agree on what they publish, and some contradict themselves. What is taken from them was read in
 * their sources (drivers/ of 2.7.4 and 2.8.0 to 2.8.3) and in reports of people:
 *
 * - `OL` and `OB` speak of the input alone (docs/new-drivers.txt), so that `OL OFF` is mains, and `OB OFF` battery: an
 *   Eaton by SNMP says that while it carries everything (issue 2278).
 * - `BYPASS` alone is what tripplitesu, apc-mib and others say in place of `OL`.
 * - `OFF` alone says nothing of mains: switched off (powercom), asleep until mains is back, or on software bypass
 *   (apc-mib), or only that apcupsd has lost its UPS (apcupsd-ups).
 * - `OL DISCHRG` is a floating battery (issue 1970), or a CyberPower UT that runs on it, with an input of 0 V (PR 811).
 * - `ACFAIL` (belkinunv) is the input, whatever else is said.
 */
export function meaningOf(raw: UpsReading, row: UnitRow | undefined, before: UnitNow | undefined): Meaning {
  const tells = sensors(raw, row)
  const reading = believed(raw, tells)
  const hasInput = inputOf(reading, tells)
  const discharging = dischargingSince(reading, before)
  const isDraining = hasInput === undefined && drains(reading, row, before, discharging)
  return { reading, supply: supplyBy(reading, row, hasInput, isDraining), tells, discharging }
}

function sensors({ chargePercent = 0, inputVolts = 0 }: UpsReading, row: UnitRow | undefined): Meaning['tells'] {
  const before = row?.tells ?? ((row?.chargePercent ?? 0) > 0 ? (['charge'] as const) : [])
  const isNew = { charge: chargePercent > 0, volts: inputVolts >= NO_INPUT_VOLTS }
  const now = (['charge', 'volts'] as const).filter((name) => isNew[name] || before.includes(name))
  return now.length === before.length ? before : now
}

/**
 * Numbers that cannot be: a charge of 0 from a UPS that has no such sensor, or on battery without `LB`, which comes long
 * before; a runtime of 0, which many drivers report that cannot estimate one (nutdrv_qx without `runtimecal`).
 */
function believed(raw: UpsReading, tells: Meaning['tells']): UpsReading {
  const { chargePercent, runtimeMs, ...rest } = raw
  const isLow = raw.status.includes('LB')
  const isOnBattery = raw.status.includes('OB')
  const isCharge =
    chargePercent !== undefined && (chargePercent > 0 || (isOnBattery ? isLow : tells.includes('charge')))
  const charge = isCharge ? Math.min(100, chargePercent) : undefined
  const isOdd = runtimeMs !== undefined && runtimeMs <= ODD_RUNTIME_MS && (charge ?? 0) >= HALF_PERCENT
  const isRuntime = runtimeMs !== undefined && ((isOnBattery && isLow) || (runtimeMs > 0 && !isOdd))
  return {
    ...rest,
    chargePercent: charge,
    ...(isRuntime ? { runtimeMs } : {}),
  }
}

/** Whether there is mains at its input; undefined where it does not say. */
function inputOf({ status, inputVolts }: UpsReading, tells: Meaning['tells']): boolean | undefined {
  if (status.includes('ACFAIL')) return false
  return inputVolts === undefined || !tells.includes('volts') ? undefined : inputVolts >= NO_INPUT_VOLTS
}

function dischargingSince(
  { at, status, chargePercent }: UpsReading,
  before: UnitNow | undefined,
): UnitNow['discharging'] {
  if (!status.includes('OL') || !status.includes('DISCHRG') || chargePercent === undefined) return undefined
  const since = before?.discharging
  const isFalling = (before?.heard?.chargePercent ?? 0) >= chargePercent
  const isSame = since !== undefined && isFalling && elapsedMs(since.at, at) <= DRAINED_WITHIN_MS
  return isSame ? since : { at, chargePercent }
}

/** A battery that loses its charge carries something; once it does it goes on to, until it is charged. */
function drains(
  { status, chargePercent }: UpsReading,
  row: UnitRow | undefined,
  before: UnitNow | undefined,
  since: UnitNow['discharging'],
): boolean {
  if (since === undefined || chargePercent === undefined || status.includes('TEST')) return false
  if (since.chargePercent - chargePercent >= DRAINED_PERCENT) return true
  const last = before?.heard
  const wasThat = row?.supply === 'battery' && last?.status.includes('OL') === true
  return wasThat && chargePercent <= (last.chargePercent ?? 0)
}

/** A calibration discharges the battery on purpose: it is no power failure. upsmon takes `OB LB CAL` so, too. */
function supplyBy(
  { status, at }: UpsReading,
  row: UnitRow | undefined,
  hasInput: boolean | undefined,
  isDraining: boolean,
): Supply | undefined {
  const says = (word: string) => status.includes(word)
  if (says('OB') && (!says('CAL') || hasInput === false)) return 'battery'
  if (says('DISCHRG') && hasInput === false) return 'battery'
  if (says('OL')) return isDraining && !says('CAL') ? 'battery' : 'mains'
  if (says('CAL') || says('BYPASS')) return withoutOl(row, at)
  return says('DISCHRG') ? 'battery' : undefined
}

/** Carried past the battery by mains. After a power failure only `OL` says that mains is back. */
function withoutOl(row: UnitRow | undefined, at: At): Supply {
  if (row === undefined || row.supply === 'mains') return 'mains'
  const isLong = row.supply === 'unknown' && elapsedMs(row.since, at) >= BYPASS_HOLDS_MS
  return isLong ? 'mains' : 'unknown'
}
