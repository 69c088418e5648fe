import { isHeard, supplyOf, unitOf, wordsOf } from '../../queries/supply.ts'
import type { OutageUnit } from '../../state/features/ups.ts'
import type { State } from '../../state/types.ts'
import type { FedHost, UpsPolicy } from '../../state/ups-policy.ts'
import { type At, elapsedMs } from '../../time.ts'
import type { OutageEdit } from '../outage-edit.ts'

/** What a UPS carries beside the hosts, such as switches and its own losses, where nobody measures it. */
const SUPPOSED_REST_RATIO = 0.2

/** How often energy is added up: each time is a write. */
const METER_EVERY_MS = 15_000

export type UnitLoads = {
  readonly unit: string
  readonly watts?: number
  /** What each host takes of all; together with `restRatio` 1. */
  readonly hosts: readonly { readonly host: string; readonly watts?: number; readonly ratio: number }[]
  readonly restRatio: number
}

/** How the load of a UPS is made up: by the meters of its hosts' outlets where there are some, otherwise in equal parts. */
export function loadsOf(state: State, policy: UpsPolicy, unit: string): UnitLoads {
  const fed = policy.hosts.filter(({ units }) => units.includes(unit))
  const metered = fed.map(({ host, units }) => {
    const watts = wattsOf(state, host)
    // With two supplies each UPS carries a part.
    return { host, watts: watts === undefined ? undefined : watts / units.length }
  })
  const watts = state.upsNow[unit]?.heard?.watts
  const known = metered.flatMap(({ watts: own }) => (own === undefined ? [] : [own]))
  const sum = known.reduce((all, own) => all + own, 0)
  const total = Math.max(watts ?? sum / (1 - SUPPOSED_REST_RATIO), sum)
  const isMetered = known.length > 0 && total > 0
  const spare = isMetered ? total - sum : 1
  const unknown = metered.length - known.length
  const share = unknown === 0 ? 0 : (spare * (1 - SUPPOSED_REST_RATIO)) / unknown
  const whole = isMetered ? total : 1
  const hosts = metered.map(({ host, watts: own }) => ({
    host,
    watts: own,
    ratio: (own ?? share) / whole,
  }))
  const taken = hosts.reduce((all, { ratio }) => all + ratio, 0)
  return { unit, watts, hosts, restRatio: Math.max(0, 1 - taken) }
}

/** What a UPS carries now, in percent of what it can; undefined where it does not say, or is not heard. */
export function loadPercentOf(state: State, policy: UpsPolicy, name: string, now: At): number | undefined {
  const unit = unitOf(policy, name)
  const heard = state.upsNow[name]?.heard
  if (unit === undefined || heard === undefined || !isHeard(state, unit, now)) return undefined
  const { loadPercent, watts, nominalWatts = unit.nominalWatts } = heard
  if (loadPercent !== undefined) return loadPercent
  return watts === undefined || nominalWatts === undefined ? undefined : (watts / nominalWatts) * 100
}

/** What a host takes of what its UPS can carry, in percent; of several the most. Undefined where none reports its load. */
export function takenPercentOf(state: State, policy: UpsPolicy, { host, units }: FedHost, now: At): number | undefined {
  const parts = units.flatMap((unit) => {
    const load = loadPercentOf(state, policy, unit, now)
    const own = loadsOf(state, policy, unit).hosts.find((each) => each.host === host)
    return load === undefined || own === undefined ? [] : [load * own.ratio]
  })
  return parts.length === 0 ? undefined : Math.max(...parts)
}

/** What a host draws by the meters of its first level; undefined where one of them is not read. */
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

/** Keeps how long each UPS has been on battery, how low it went, and what it gave. */
export function meterUnits(edit: OutageEdit): void {
  const { policy, state, now } = edit
  for (const unit of policy.units) {
    const isDraining = supplyOf(state, unit, now) === 'battery'
    const before = edit.outage.units[unit.name]
    if (!isDraining && before?.since === undefined) continue
    const metered = isDraining ? drain(edit, unit.name, before) : stop(edit, before)
    const isSeen = !isDraining || (isHeard(state, unit, now) && !isOff(state, unit.name))
    const after = metered === undefined || isSeen || metered.unseen ? metered : { ...metered, unseen: true as const }
    if (after !== undefined && after !== before) edit.set({ units: { ...edit.outage.units, [unit.name]: after } })
  }
}

function isOff(state: State, unit: string): boolean {
  return wordsOf(state.upsNow[unit])?.status.includes('OFF') === true
}

function stop({ now }: OutageEdit, before: OutageUnit | undefined): OutageUnit | undefined {
  if (before?.since === undefined) return before
  const { since, meteredAt: _metered, ...rest } = before
  return { ...rest, onBatteryMs: before.onBatteryMs + elapsedMs(since, now) }
}

function drain(edit: OutageEdit, unit: string, before: OutageUnit | undefined): OutageUnit {
  const { now, state } = edit
  if (before?.since === undefined) {
    const since = state.upsUnits[unit]?.since ?? now
    // Only what this process saw begin is older than now.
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
