import { hasBegunStage } from '../../queries/plan-progress.ts'
import { findUpsUnitPolicy, getPowerSource, getStatusReading, hasFreshStatus } from '../../queries/supply.ts'
import type { OutageBatteryUsage } from '../../state/features/ups.ts'
import type { State } from '../../state/types.ts'
import type { UpsHostPolicy, UpsPolicy } from '../../state/ups-policy.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { withOrderedStages } from '../order.ts'
import type { OutageEditor } from '../outage-editor.ts'
import { findRemaining } from '../remaining.ts'
import { estimateUnitShutdown } from '../timing/budget.ts'
import { advanceGauge, sumTimeOnBatteryMs } from './gauge.ts'
import { lowMarkRuntimeMs } from './runtime.ts'

/**
 * The fraction of a UPS's load that is assumed not to come from hosts, if it cannot be measured. It covers other
 * equipment, such as switches, and the UPS's own losses.
 */
const ASSUMED_OTHER_LOAD_RATIO = 0.2

/**
 * The interval at which the total energy delivered by a UPS is updated. Each update causes a write to the state store.
 */
const METERING_INTERVAL_MS = 15_000
const MAX_READING_GAP_MS = 90_000

export type UpsLoadShares = {
  readonly unit: string
  readonly watts?: number
  /** Each host's share of the load. The shares and `restRatio` add up to 1. */
  readonly hosts: readonly { readonly host: string; readonly watts?: number; readonly ratio: number }[]
  readonly restRatio: number
}

/**
 * Computes each host's share of a UPS's load. Hosts with outlet meters use their measured power draw, and the other
 * hosts get equal shares.
 */
export function computeUpsLoadShares(state: State, policy: UpsPolicy, unit: string): UpsLoadShares {
  const poweredHosts = policy.hosts.filter(({ units }) => units.includes(unit))
  const hostDraws = poweredHosts.map(({ host, units }) => {
    const watts = sumPrimaryOutletWatts(state, host)
    // A host with two power supplies splits its load between its UPSes.
    return { host, watts: watts === undefined ? undefined : watts / units.length }
  })
  const watts = state.liveUps[unit]?.heard?.watts
  const measuredWatts = hostDraws.flatMap(({ watts: hostWatts }) => (hostWatts === undefined ? [] : [hostWatts]))
  const sum = measuredWatts.reduce((subtotal, hostWatts) => subtotal + hostWatts, 0)
  const total = Math.max(watts ?? sum / (1 - ASSUMED_OTHER_LOAD_RATIO), sum)
  const isMetered = measuredWatts.length > 0 && total > 0
  const unmeteredLoad = isMetered ? total - sum : 1
  const unmeteredCount = hostDraws.length - measuredWatts.length
  const defaultShare = unmeteredCount === 0 ? 0 : (unmeteredLoad * (1 - ASSUMED_OTHER_LOAD_RATIO)) / unmeteredCount
  const totalLoad = isMetered ? total : 1
  const hosts = hostDraws.map(({ host, watts: hostWatts }) => ({
    host,
    watts: hostWatts,
    ratio: (hostWatts ?? defaultShare) / totalLoad,
  }))
  const hostsRatio = hosts.reduce((subtotal, { ratio }) => subtotal + ratio, 0)
  return { unit, watts, hosts, restRatio: Math.max(0, 1 - hostsRatio) }
}

/** Estimates how long a UPS would carry the hosts that stay up after it has reported a low battery. */
export function estimateLowMarkMs(state: State, policy: UpsPolicy, unit: string): number | undefined {
  const { runtimeMs, chargePercent } = state.liveUps[unit]?.heard ?? {}
  const remaining = findRemaining(state)
  if (runtimeMs === undefined || remaining === undefined) return undefined
  const { hosts, restRatio } = computeUpsLoadShares(state, policy, unit)
  const loadRatio = hosts.reduce((sum, { host, ratio }) => sum + (remaining.hosts.has(host) ? ratio : 0), restRatio)
  if (loadRatio <= 0) return undefined
  return lowMarkRuntimeMs(state, { units: [unit] }, { runtimeMs: runtimeMs / loadRatio, chargePercent })
}

/** Returns the load of a UPS in percent of its capacity, or undefined if it reports none or is not responding. */
export function getUpsLoadPercent(state: State, policy: UpsPolicy, name: string, now: Instant): number | undefined {
  const unit = findUpsUnitPolicy(policy, name)
  const reading = state.liveUps[name]?.heard
  if (unit === undefined || reading === undefined || !hasFreshStatus(state, unit, now)) return undefined
  const { loadPercent, watts, nominalWatts = unit.nominalWatts } = reading
  if (loadPercent !== undefined) return loadPercent
  return watts === undefined || nominalWatts === undefined ? undefined : (watts / nominalWatts) * 100
}

/**
 * Returns a host's load as a percentage of its UPS's capacity. If the host has several UPSes, returns the highest
 * percentage. Returns undefined if none of them reports its load.
 */
export function hostLoadPercent(
  state: State,
  policy: UpsPolicy,
  { host, units }: UpsHostPolicy,
  now: Instant,
): number | undefined {
  const percents = units.flatMap((unit) => {
    const load = getUpsLoadPercent(state, policy, unit, now)
    const share = computeUpsLoadShares(state, policy, unit).hosts.find((entry) => entry.host === host)
    return load === undefined || share === undefined ? [] : [load * share.ratio]
  })
  return percents.length === 0 ? undefined : Math.max(...percents)
}

/** Returns a host's power draw from the meters of its primary outlets, or undefined if one of them has no reading. */
function sumPrimaryOutletWatts(state: State, host: string): number | undefined {
  const outlets = state.policy.hosts.find(({ name }) => name === host)?.levels[0] ?? []
  if (outlets.length === 0) return undefined
  let sum = 0
  for (const { device, outlet } of outlets) {
    const watts = state.liveDevices[device]?.readings[outlet]?.watts
    if (watts === undefined) return undefined
    sum += watts
  }
  return sum
}

/** Records each UPS's time on battery, lowest charge and delivered energy. */
export function recordBatteryUsage(editor: OutageEditor): void {
  const { policy, state, now } = editor
  for (const unit of policy.units) {
    const isDraining = getPowerSource(state, unit, now) === 'battery'
    const previous = editor.outage.units[unit.name]
    if (!isDraining && previous?.since === undefined) continue
    const metered = isDraining ? meterDischarge(editor, unit.name, previous) : stopMetering(editor, previous)
    const isObserved = !isDraining || (hasFreshStatus(state, unit, now) && !isUpsOutputOff(state, unit.name))
    const usage = isObserved && metered !== undefined && metered !== previous ? confirmSupply(editor, metered) : metered
    const next = usage === undefined || isObserved || usage.unseen ? usage : { ...usage, unseen: true as const }
    if (next !== undefined && next !== previous) editor.set({ units: { ...editor.outage.units, [unit.name]: next } })
  }
}

function confirmSupply({ now }: OutageEditor, usage: OutageBatteryUsage): OutageBatteryUsage {
  const gapMs = elapsedMs(usage.confirmedAt ?? now, now)
  // A machine that has booted with an old time makes any gap look short.
  const hasBooted = (usage.confirmedAt ?? now).bootId !== now.bootId
  const unwatchedMs = gapMs > MAX_READING_GAP_MS || hasBooted ? (usage.unwatchedMs ?? 0) + gapMs : usage.unwatchedMs
  return { ...usage, confirmedAt: usage.since && now, unwatchedMs }
}

function isUpsOutputOff(state: State, unit: string): boolean {
  return getStatusReading(state.liveUps[unit])?.status.includes('OFF') === true
}

function stopMetering({ now }: OutageEditor, previous: OutageBatteryUsage | undefined): OutageBatteryUsage | undefined {
  if (previous?.since === undefined) return previous
  const { since, meteredAt: _metered, ...rest } = previous
  return { ...rest, onBatteryMs: previous.onBatteryMs + elapsedMs(since, now) }
}

function meterDischarge(
  editor: OutageEditor,
  unit: string,
  previous: OutageBatteryUsage | undefined,
): OutageBatteryUsage {
  const { now, state } = editor
  if (previous?.since === undefined) {
    const since = state.upsUnits[unit]?.since ?? now
    // A UPS may switch to battery several times during one power failure. The first time, start counting at the stored
    // time of the switch, unless the watchdog's machine has rebooted since then. In all other cases, start counting
    // now.
    const from = previous === undefined && since.bootId === now.bootId ? since : now
    const shutdownMs = estimateUnitShutdown(state, withOrderedStages(state, editor.policy), unit).usualMs
    const lowMarkMs = estimateLowMarkMs(state, editor.policy, unit)
    const usage = { unit, onBatteryMs: 0, wattMs: 0, shutdownMs, lowMarkMs, ...previous, since: from, meteredAt: now }
    return { ...usage, gauge: readGauge(editor, usage, true) }
  }
  if (previous.meteredAt === undefined) return { ...previous, meteredAt: now }
  const intervalMs = elapsedMs(previous.meteredAt, now)
  if (intervalMs < METERING_INTERVAL_MS) return previous
  const reading = state.liveUps[unit]?.heard
  const lowestChargePercent = minOfDefined(previous.lowestChargePercent, reading?.chargePercent)
  const lowestRuntimeMs = minOfDefined(previous.lowestRuntimeMs, reading?.runtimeMs)
  return {
    ...previous,
    wattMs: previous.wattMs + (reading?.watts ?? 0) * intervalMs,
    meteredAt: now,
    lowestChargePercent,
    lowestRuntimeMs,
    gauge: readGauge(editor, previous, false),
  }
}

function readGauge({ state, outage, now }: OutageEditor, usage: OutageBatteryUsage, hasBeenOnMains: boolean) {
  const { heard, silentSince } = state.liveUps[usage.unit] ?? {}
  const { chargePercent, runtimeMs, at = now } = heard ?? {}
  const reading = { afterMs: sumTimeOnBatteryMs(usage, at), chargePercent, runtimeMs }
  // Once a stage has begun, the readings rise because the load falls.
  const mayRise = silentSince === undefined && !hasBegunStage(outage)
  return advanceGauge(usage.gauge, reading, { hasBeenOnMains, mayRise })
}

function minOfDefined(a: number | undefined, b: number | undefined): number | undefined {
  if (a === undefined || b === undefined) return a ?? b
  return Math.min(a, b)
}
