import { hasFreshStatus, powerSourceOf, statusReadingOf, upsPolicyOf } from '../../queries/supply.ts'
import type { UpsOutageUsage } from '../../state/features/ups.ts'
import type { State } from '../../state/types.ts'
import type { UpsHostPolicy, UpsPolicy } from '../../state/ups-policy.ts'
import { type At, elapsedMs } from '../../time.ts'
import type { OutageEditor } from '../outage-edit.ts'

/**
 * The assumed share of a UPS's load that comes from other equipment, such as switches, and from its own losses, if that
 * is not measured.
 */
const ASSUMED_OTHER_LOAD_RATIO = 0.2

/** The interval at which the energy total is updated. Each update causes a write to the state store. */
const METER_EVERY_MS = 15_000

export type UpsLoadShares = {
  readonly unit: string
  readonly watts?: number
  /** Each host's share of the load. The shares and `restRatio` add up to 1. */
  readonly hosts: readonly { readonly host: string; readonly watts?: number; readonly ratio: number }[]
  readonly restRatio: number
}

/** Splits the load of a UPS among its hosts, by their outlet meters if available and otherwise equally. */
export function upsLoadSharesOf(state: State, policy: UpsPolicy, unit: string): UpsLoadShares {
  const fed = policy.hosts.filter(({ units }) => units.includes(unit))
  const metered = fed.map(({ host, units }) => {
    const watts = wattsOf(state, host)
    // A host with two power supplies splits its load between its UPSes.
    return { host, watts: watts === undefined ? undefined : watts / units.length }
  })
  const watts = state.upsNow[unit]?.heard?.watts
  const known = metered.flatMap(({ watts: own }) => (own === undefined ? [] : [own]))
  const sum = known.reduce((all, own) => all + own, 0)
  const total = Math.max(watts ?? sum / (1 - ASSUMED_OTHER_LOAD_RATIO), sum)
  const isMetered = known.length > 0 && total > 0
  const spare = isMetered ? total - sum : 1
  const unknown = metered.length - known.length
  const share = unknown === 0 ? 0 : (spare * (1 - ASSUMED_OTHER_LOAD_RATIO)) / unknown
  const whole = isMetered ? total : 1
  const hosts = metered.map(({ host, watts: own }) => ({
    host,
    watts: own,
    ratio: (own ?? share) / whole,
  }))
  const taken = hosts.reduce((all, { ratio }) => all + ratio, 0)
  return { unit, watts, hosts, restRatio: Math.max(0, 1 - taken) }
}

/** Returns the load of a UPS in percent of its capacity, or undefined if it reports none or is not responding. */
export function loadPercentOf(state: State, policy: UpsPolicy, name: string, now: At): number | undefined {
  const unit = upsPolicyOf(policy, name)
  const heard = state.upsNow[name]?.heard
  if (unit === undefined || heard === undefined || !hasFreshStatus(state, unit, now)) return undefined
  const { loadPercent, watts, nominalWatts = unit.nominalWatts } = heard
  if (loadPercent !== undefined) return loadPercent
  return watts === undefined || nominalWatts === undefined ? undefined : (watts / nominalWatts) * 100
}

/**
 * Returns a host's load in percent of its UPS's capacity, using the highest value if it has several. Returns undefined
 * if none reports its load.
 */
export function hostLoadPercent(
  state: State,
  policy: UpsPolicy,
  { host, units }: UpsHostPolicy,
  now: At,
): number | undefined {
  const parts = units.flatMap((unit) => {
    const load = loadPercentOf(state, policy, unit, now)
    const own = upsLoadSharesOf(state, policy, unit).hosts.find((each) => each.host === host)
    return load === undefined || own === undefined ? [] : [load * own.ratio]
  })
  return parts.length === 0 ? undefined : Math.max(...parts)
}

/** Returns a host's power draw from the meters of its primary outlets, or undefined if one of them has no reading. */
function wattsOf(state: State, host: string): number | undefined {
  const refs = state.policy.hosts.find(({ name }) => name === host)?.levels[0] ?? []
  if (refs.length === 0) return undefined
  let sum = 0
  for (const { device, outlet } of refs) {
    const watts = state.devicesNow[device]?.readings[outlet]?.watts
    if (watts === undefined) return undefined
    sum += watts
  }
  return sum
}

/** Records each UPS's time on battery, lowest charge and delivered energy. */
export function recordBatteryUsage(edit: OutageEditor): void {
  const { policy, state, now } = edit
  for (const unit of policy.units) {
    const isDraining = powerSourceOf(state, unit, now) === 'battery'
    const before = edit.outage.units[unit.name]
    if (!isDraining && before?.since === undefined) continue
    const metered = isDraining ? meterDischarge(edit, unit.name, before) : stopMetering(edit, before)
    const isSeen = !isDraining || (hasFreshStatus(state, unit, now) && !isUpsOutputOff(state, unit.name))
    const after = metered === undefined || isSeen || metered.unseen ? metered : { ...metered, unseen: true as const }
    if (after !== undefined && after !== before) edit.set({ units: { ...edit.outage.units, [unit.name]: after } })
  }
}

function isUpsOutputOff(state: State, unit: string): boolean {
  return statusReadingOf(state.upsNow[unit])?.status.includes('OFF') === true
}

function stopMetering({ now }: OutageEditor, before: UpsOutageUsage | undefined): UpsOutageUsage | undefined {
  if (before?.since === undefined) return before
  const { since, meteredAt: _metered, ...rest } = before
  return { ...rest, onBatteryMs: before.onBatteryMs + elapsedMs(since, now) }
}

function meterDischarge(edit: OutageEditor, unit: string, before: UpsOutageUsage | undefined): UpsOutageUsage {
  const { now, state } = edit
  if (before?.since === undefined) {
    const since = state.upsUnits[unit]?.since ?? now
    // The time on battery is counted from the start of the power failure only if that was observed since the last
    // reboot.
    const from = before === undefined && since.bootId === now.bootId ? since : now
    return { unit, onBatteryMs: 0, wattMs: 0, ...before, since: from, meteredAt: now }
  }
  if (before.meteredAt === undefined) return { ...before, meteredAt: now }
  const passedMs = elapsedMs(before.meteredAt, now)
  if (passedMs < METER_EVERY_MS) return before
  const heard = state.upsNow[unit]?.heard
  const lowestChargePercent = lowest(before.lowestChargePercent, heard?.chargePercent)
  const lowestRuntimeMs = lowest(before.lowestRuntimeMs, heard?.runtimeMs)
  return {
    ...before,
    wattMs: before.wattMs + (heard?.watts ?? 0) * passedMs,
    meteredAt: now,
    lowestChargePercent,
    lowestRuntimeMs,
  }
}

function lowest(a: number | undefined, b: number | undefined): number | undefined {
  if (a === undefined || b === undefined) return a ?? b
  return Math.min(a, b)
}
