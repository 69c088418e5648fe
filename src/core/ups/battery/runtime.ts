import { list } from '../../phrase.ts'
import {
  hasFreshStatus,
  reportsOutputOff,
  statusReadingOf,
  upsesOnBatteryOf,
  upsPolicyOf,
} from '../../queries/supply.ts'
import type { PowerOutage, StoredUpsState } from '../../state/features/ups.ts'
import { roundOf } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import type { UpsHostPolicy, UpsPolicy, UpsUnitPolicy } from '../../state/ups-policy.ts'
import { type At, elapsedMs } from '../../time.ts'

/** A new process waits this long for its own reading of a UPS before it acts on the stored one. */
const FIRST_READING_WAIT_MS = 30_000

/** Returns the host's UPSes that are on battery and whose status is reliable enough to act on. */
export function dischargingUpses(
  state: State,
  policy: UpsPolicy,
  host: UpsHostPolicy,
  now: At,
): readonly StoredUpsState[] {
  const isAwaited =
    host.onBatteryWhen === 'all' && host.units.some((name) => isFirstReadingPending(state, policy, name, now))
  return isAwaited
    ? []
    : upsesOnBatteryOf(state, policy, host, now).filter((row) => isBatteryStatusReliable(state, row, now))
}

/**
 * Reports whether an on-battery status is reliable enough to act on. A status that was stored during the same boot is
 * trusted after a short wait. A status from an earlier boot is not trusted, because mains power may have returned long
 * ago, and shutting down again would cause a boot loop.
 */
function isBatteryStatusReliable(state: State, row: StoredUpsState, now: At): boolean {
  if (state.upsNow[row.unit]?.heard !== undefined) return true
  if (row.lastReplyAt.bootId !== now.bootId) return false
  return elapsedMs(roundOf(state).startedAt, now) >= FIRST_READING_WAIT_MS
}

/** Reports whether a new process is still waiting for its first reading of a UPS, which may be back on mains by now. */
function isFirstReadingPending(state: State, policy: UpsPolicy, name: string, now: At): boolean {
  const known = state.upsNow[name]
  if (statusReadingOf(known) !== undefined || known?.heard !== undefined) return false
  const patienceMs = upsPolicyOf(policy, name)?.deadMs ?? 0
  return elapsedMs(known?.silentSince ?? roundOf(state).startedAt, now) <= patienceMs
}

export type Battery = {
  /** The total time on battery. Short periods on mains do not reset it. */
  readonly onBatteryMs: number
  readonly chargePercent?: number
  readonly runtimeMs?: number
  readonly low: boolean
}

/**
 * Returns the remaining battery of a host. With `onBatteryWhen: any` its weakest UPS counts, and with `all` its
 * strongest.
 */
export function batteryOf(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  host: UpsHostPolicy,
  now: At,
): Battery | undefined {
  const rows = dischargingUpses(state, policy, host, now)
  if (rows.length === 0) return undefined
  const isAll = host.onBatteryWhen === 'all'
  // The last reported charge of a UPS that is off or unreachable is ignored while another UPS is draining.
  const alive = isAll ? rows.filter(({ unit }) => isUpsDeliveringPower(state, policy, unit, now)) : []
  const each = (alive.length === 0 ? rows : alive).map((row) =>
    remainingBattery(state, upsPolicyOf(policy, row.unit), outage, row, now),
  )
  const times = each.map(({ onBatteryMs }) => onBatteryMs)
  const chargePercent = bestOrWorst(
    each.map((one) => one.chargePercent),
    isAll,
  )
  const runtimeMs = bestOrWorst(
    each.map((one) => one.runtimeMs),
    isAll,
  )
  return {
    onBatteryMs: isAll ? Math.min(...times) : Math.max(...times),
    chargePercent,
    runtimeMs,
    low: isAll ? each.every(({ low }) => low) : each.some(({ low }) => low),
  }
}

function isUpsDeliveringPower(state: State, policy: UpsPolicy, name: string, now: At): boolean {
  const unit = upsPolicyOf(policy, name)
  return unit !== undefined && hasFreshStatus(state, unit, now) && !reportsOutputOff(state.upsNow[name])
}

function bestOrWorst(numbers: readonly (number | undefined)[], best: boolean): number | undefined {
  const known = numbers.filter((one) => one !== undefined)
  if (known.length === 0) return undefined
  return best ? Math.max(...known) : Math.min(...known)
}

/** Returns the remaining battery of one UPS. If it is not responding, its last reported runtime is counted down. */
function remainingBattery(
  state: State,
  unit: UpsUnitPolicy | undefined,
  outage: PowerOutage,
  row: StoredUpsState,
  now: At,
): Battery & { readonly unit: string } {
  const part = outage.units[row.unit]
  const running = part?.since === undefined ? 0 : elapsedMs(part.since, now)
  const heard = state.upsNow[row.unit]?.heard
  const last = heard ?? { at: row.lastReplyAt, chargePercent: row.chargePercent, runtimeMs: row.runtimeMs }
  const sinceMs = unit !== undefined && hasFreshStatus(state, unit, now) ? 0 : elapsedMs(last.at, now)
  const runtimeMs = last.runtimeMs === undefined ? undefined : Math.max(0, last.runtimeMs - sinceMs)
  return {
    unit: row.unit,
    onBatteryMs: (part?.onBatteryMs ?? 0) + running,
    chargePercent: last.chargePercent,
    runtimeMs,
    low: row.low,
  }
}

export type Urgency = { readonly because: 'low-battery' | 'forced-shutdown'; readonly sentence: string }

/** Returns why a host must shut down now regardless of its stage: a low battery or a forced shutdown. */
export function urgencyOf(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  fed: UpsHostPolicy,
  now: At,
): Urgency | undefined {
  if (isUnderForcedShutdown(state, fed)) {
    const unit = fed.units.find((name) => state.upsUnits[name]?.fsd === 'ordered') ?? ''
    return {
      because: 'forced-shutdown',
      sentence: `UPS ${unit} has signalled a forced shutdown and will cut the power`,
    }
  }
  if (batteryOf(state, policy, outage, fed, now)?.low !== true) return undefined
  return { because: 'low-battery', sentence: `the battery of ${list(fed.units)} is low` }
}

/**
 * Reports whether a forced shutdown applies to a host. It applies even on mains power, because the NUT primary will
 * turn off the UPS output. For a host with redundant UPSes, all of them must be in forced shutdown, off or unreachable.
 */
export function isUnderForcedShutdown(state: State, { units, onBatteryWhen }: UpsHostPolicy): boolean {
  const isOrdered = (unit: string): boolean => state.upsUnits[unit]?.fsd === 'ordered'
  const isGone = (unit: string): boolean =>
    state.upsNow[unit]?.told.some((trouble) => trouble === 'silent' || trouble === 'off') === true
  return units.some(isOrdered) && (onBatteryWhen === 'any' || units.every((unit) => isOrdered(unit) || isGone(unit)))
}

/** Reports whether the plan may shut a host down, because it is on battery or under a forced shutdown. */
export function mayShutDown(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  fed: UpsHostPolicy,
  now: At,
): boolean {
  return isUnderForcedShutdown(state, fed) || batteryOf(state, policy, outage, fed, now) !== undefined
}
