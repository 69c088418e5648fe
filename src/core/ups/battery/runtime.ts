import { list } from '../../phrase.ts'
import { batteriesOf, isHeard, saysOff, unitOf, wordsOf } from '../../queries/supply.ts'
import type { PowerOutage, UnitRow } from '../../state/features/ups.ts'
import { roundOf } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import type { FedHost, UnitPolicy, UpsPolicy } from '../../state/ups-policy.ts'
import { type At, elapsedMs } from '../../time.ts'

/** How long a fresh process waits to hear a UPS itself before it acts on what an earlier one heard. */
const FIRST_WORD_MS = 30_000

/** Its UPSes that are on battery, where by its policy that puts the host on battery, and may be acted upon. */
export function drainingUnits(state: State, policy: UpsPolicy, host: FedHost, now: At): readonly UnitRow[] {
  const isAwaited =
    host.onBatteryWhen === 'all' && host.units.some((name) => isFirstWordAwaited(state, policy, name, now))
  return isAwaited ? [] : batteriesOf(state, policy, host, now).filter((row) => mayActOn(state, row, now))
}

/**
 * Whether what is known of a UPS on battery may be acted upon. What an earlier process of the same boot heard may be,
 * after a moment. What was heard before our own machine went down may not: mains may have been back for hours, and to
 * shut down what has just come back is the boot loop.
 */
function mayActOn(state: State, row: UnitRow, now: At): boolean {
  if (state.upsNow[row.unit]?.heard !== undefined) return true
  if (row.heardAt.bootId !== now.bootId) return false
  return elapsedMs(roundOf(state).startedAt, now) >= FIRST_WORD_MS
}

/** A fresh process knows the others of a host by what an earlier one heard: one of them may carry it by now. */
function isFirstWordAwaited(state: State, policy: UpsPolicy, name: string, now: At): boolean {
  const known = state.upsNow[name]
  if (wordsOf(known) !== undefined || known?.heard !== undefined) return false
  const patienceMs = unitOf(policy, name)?.deadMs ?? 0
  return elapsedMs(known?.silentSince ?? roundOf(state).startedAt, now) <= patienceMs
}

export type Battery = {
  /** Time on battery so far; moments of mains in between do not reset it. */
  readonly onBatteryMs: number
  readonly chargePercent?: number
  readonly runtimeMs?: number
  readonly low: boolean
}

/** What is left for a host that is on battery: with `any` by the worst of its UPSes, with `all` by the best. */
export function batteryOf(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  host: FedHost,
  now: At,
): Battery | undefined {
  const rows = drainingUnits(state, policy, host, now)
  if (rows.length === 0) return undefined
  const isAll = host.onBatteryWhen === 'all'
  // What one that is off or not responding had left when it last spoke carries nobody while another one drains.
  const alive = isAll ? rows.filter(({ unit }) => isAlive(state, policy, unit, now)) : []
  const each = (alive.length === 0 ? rows : alive).map((row) =>
    leftOf(state, unitOf(policy, row.unit), outage, row, now),
  )
  const times = each.map(({ onBatteryMs }) => onBatteryMs)
  const chargePercent = pick(
    each.map((one) => one.chargePercent),
    isAll,
  )
  const runtimeMs = pick(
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

function isAlive(state: State, policy: UpsPolicy, name: string, now: At): boolean {
  const unit = unitOf(policy, name)
  return unit !== undefined && isHeard(state, unit, now) && !saysOff(state.upsNow[name])
}

function pick(numbers: readonly (number | undefined)[], best: boolean): number | undefined {
  const known = numbers.filter((one) => one !== undefined)
  if (known.length === 0) return undefined
  return best ? Math.max(...known) : Math.min(...known)
}

/** A UPS that is not responding is taken to drain on as it said last. */
function leftOf(
  state: State,
  unit: UnitPolicy | undefined,
  outage: PowerOutage,
  row: UnitRow,
  now: At,
): Battery & { readonly unit: string } {
  const part = outage.units[row.unit]
  const running = part?.since === undefined ? 0 : elapsedMs(part.since, now)
  const heard = state.upsNow[row.unit]?.heard
  const last = heard ?? { at: row.heardAt, chargePercent: row.chargePercent, runtimeMs: row.runtimeMs }
  const sinceMs = unit !== undefined && isHeard(state, unit, now) ? 0 : elapsedMs(last.at, now)
  const runtimeMs = last.runtimeMs === undefined ? undefined : Math.max(0, last.runtimeMs - sinceMs)
  return {
    unit: row.unit,
    onBatteryMs: (part?.onBatteryMs ?? 0) + running,
    chargePercent: last.chargePercent,
    runtimeMs,
    low: row.low,
  }
}

export type Hurry = { readonly because: 'low-battery' | 'forced-shutdown'; readonly sentence: string }

/** Why a host has to go down now whatever its stage: its battery is low, or its UPS has said that it will cut. */
export function hurryOf(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  fed: FedHost,
  now: At,
): Hurry | undefined {
  if (isOrderedDown(state, fed)) {
    const unit = fed.units.find((name) => state.upsUnits[name]?.fsd === 'ordered') ?? ''
    return {
      because: 'forced-shutdown',
      sentence: `UPS ${unit} orders a forced shutdown and will cut the power`,
    }
  }
  if (batteryOf(state, policy, outage, fed, now)?.low !== true) return undefined
  return { because: 'low-battery', sentence: `the battery of ${list(fed.units)} is low` }
}

/**
 * A forced shutdown that was seen to come is an order, even with mains present: the primary will cut the UPS. A host that
 * lives on either of several has it once none is left: one that is off, or has long stopped responding, carries it no more.
 */
export function isOrderedDown(state: State, { units, onBatteryWhen }: FedHost): boolean {
  const isOrdered = (unit: string): boolean => state.upsUnits[unit]?.fsd === 'ordered'
  const isGone = (unit: string): boolean =>
    state.upsNow[unit]?.told.some((trouble) => trouble === 'silent' || trouble === 'off') === true
  return units.some(isOrdered) && (onBatteryWhen === 'any' || units.every((unit) => isOrdered(unit) || isGone(unit)))
}

/** Whether the plan may take a host down: the battery carries it, or its UPS has ordered it. */
export function isToGo(state: State, policy: UpsPolicy, outage: PowerOutage, fed: FedHost, now: At): boolean {
  return isOrderedDown(state, fed) || batteryOf(state, policy, outage, fed, now) !== undefined
}
