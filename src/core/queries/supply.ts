import { derived } from '../state/derived.ts'
import type { PowerOutage, Supply, UnitNow, UnitRow } from '../state/features/ups.ts'
import type { UpsReading } from '../state/features/ups-site.ts'
import type { State } from '../state/types.ts'
import type { FedHost, UnitPolicy, UpsPolicy } from '../state/ups-policy.ts'
import { type At, elapsedMs } from '../time.ts'

/**
 * How long a UPS that was on mains may give no reply and still hold recovery: mains that failed together with the network
 * shows itself by then, and a host that runs upsd and has died must not stay dead because of it.
 */
export const NO_REPLY_HOLDS_MS = 10 * 60_000

/** A battery does not outlast twice what it said it had; one that never said has had its time after this. */
const MIN_EMPTY_AFTER_MS = 30 * 60_000
const DEFAULT_EMPTY_AFTER_MS = 2 * 3_600_000
const EMPTY_MARGIN_MS = 10 * 60_000
/** Where no other UPS says that mains is there, recovery waits so much longer than the battery can last. */
const UNPROVEN_MS = 30 * 60_000

export function unitOf(policy: UpsPolicy, name: string): UnitPolicy | undefined {
  return policy.units.find((unit) => unit.name === name)
}

export function fedHost(policy: UpsPolicy | undefined, host: string): FedHost | undefined {
  return policy?.hosts.find((each) => each.host === host)
}

export function liveOutage(state: State): PowerOutage | undefined {
  return liveIn(state.powerOutages)
}

const liveIn = derived((outages: State['powerOutages']) => Object.values(outages).find(({ phase }) => phase !== 'over'))

/** Whether a look that is not older than the UPS's patience reported its status. */
export function isHeard(state: State, unit: UnitPolicy, now: At): boolean {
  const heard = state.upsNow[unit.name]?.heard
  return heard !== undefined && elapsedMs(heard.at, now) <= unit.deadMs
}

/** What it said last of itself, whatever that means; undefined while it says nothing. */
export function wordsOf(now: UnitNow | undefined): UpsReading | undefined {
  const hearing = now?.reading.hearing
  return hearing === 'heard' || hearing === 'unclear' ? now?.reading : undefined
}

/** It says that it gives no power, and nothing of mains. */
export function saysOff(now: UnitNow | undefined): boolean {
  return now?.reading.hearing === 'unclear' && now.reading.status.includes('OFF')
}

/**
 * What a UPS runs on. Last heard on battery and not responding now counts as on battery, until the battery must be
 * empty: what runs then runs on mains, or not at all. Never heard of is unknown; and last heard on mains and not
 * responding is unknown for as long as that may be the beginning of a power failure.
 */
export function supplyOf(state: State, unit: UnitPolicy, now: At): Supply {
  const row = state.upsUnits[unit.name]
  if (row === undefined) return 'unknown'
  if (isHeard(state, unit, now)) return row.supply
  if (row.supply === 'unknown') return 'unknown'
  const silentSince = state.upsNow[unit.name]?.silentSince ?? row.heardAt
  if (row.supply === 'battery') {
    const noReplyMs = Math.max(elapsedMs(row.heardAt, now), elapsedMs(silentSince, now))
    return noReplyMs <= emptyAfterMs(row) ? 'battery' : 'unknown'
  }
  return elapsedMs(silentSince, now) <= NO_REPLY_HOLDS_MS ? 'unknown' : 'mains'
}

/**
 * Why nobody waits any more for the word of a UPS of which it is not known what it runs on, if so. Its upsd may run on the
 * very host that is dead, and would never be heard again. No battery lasts for ever: what still runs by then runs on
 * mains. That mains is there another UPS may say; else it is taken for granted after more patience. What this process has
 * not waited for itself does not count: our clock may have jumped.
 */
export function restsAfterSilence(state: State, unit: UnitPolicy, now: At): string | undefined {
  const silentSince = state.upsNow[unit.name]?.silentSince
  if (silentSince === undefined || supplyOf(state, unit, now) !== 'unknown') return undefined
  const row = state.upsUnits[unit.name]
  const ownMs = elapsedMs(silentSince, now)
  const noReplyMs = Math.max(ownMs, row === undefined ? 0 : elapsedMs(row.heardAt, now))
  const emptyMs = emptyAfterMs(row)
  if (ownMs <= NO_REPLY_HOLDS_MS || noReplyMs <= emptyMs) return undefined
  const others = state.policy.ups?.units ?? []
  const witness = others.find((one) => isHeard(state, one, now) && supplyOf(state, one, now) === 'mains')
  if (witness !== undefined) return `UPS ${witness.name} is on mains`
  return noReplyMs > emptyMs + UNPROVEN_MS ? 'nothing indicates a power failure' : undefined
}

function emptyAfterMs({ runtimeMs }: Partial<UnitRow> = {}): number {
  if (runtimeMs === undefined) return DEFAULT_EMPTY_AFTER_MS
  return Math.max(MIN_EMPTY_AFTER_MS, 2 * runtimeMs + EMPTY_MARGIN_MS)
}

/**
 * Whether a UPS passes mains on, so that a host that lives on either of several needs no other one. One that is off, or
 * was not heard for longer than its patience, carries nobody, whatever it said last.
 */
function carriesMains(state: State, policy: UpsPolicy, name: string, now: At): boolean {
  const unit = unitOf(policy, name)
  const known = state.upsNow[name]
  if (unit === undefined || wordsOf(known)?.status.includes('OFF') === true) return false
  const supply = state.upsUnits[name]?.supply
  if (isHeard(state, unit, now)) return supply === 'mains'
  const silentSince = known?.silentSince
  return supply === 'mains' && (silentSince === undefined || elapsedMs(silentSince, now) <= unit.deadMs)
}

/** The UPSes of a host that are on battery, where by its policy that makes the host be on battery; else none. */
export function batteriesOf(state: State, policy: UpsPolicy, host: FedHost, now: At): readonly UnitRow[] {
  const rows: UnitRow[] = []
  for (const name of host.units) {
    const unit = unitOf(policy, name)
    const row = state.upsUnits[name]
    if (unit !== undefined && row !== undefined && supplyOf(state, unit, now) === 'battery') rows.push(row)
  }
  const isCarried = host.onBatteryWhen === 'all' && host.units.some((name) => carriesMains(state, policy, name, now))
  return isCarried ? [] : rows
}

export function onBattery(state: State, policy: UpsPolicy, host: FedHost, now: At): boolean {
  return batteriesOf(state, policy, host, now).length > 0
}

/** Whether any UPS is on battery: then the plan for power failures decides, not recovery. */
export function anyOnBattery(state: State, now: At): boolean {
  const units = state.policy.ups?.units ?? []
  return units.some((unit) => supplyOf(state, unit, now) === 'battery')
}

/**
 * Configured UPSes of which nobody knows what they run on, and that are still waited for. One that says `OFF`, and was not
 * on battery, is none of them: that is an alert, and no power failure, and some say it for as long as they live.
 */
export function unknownUnits(state: State, now: At): readonly string[] {
  const units = state.policy.ups?.units ?? []
  return units
    .filter((unit) => supplyOf(state, unit, now) === 'unknown' && !saysOff(state.upsNow[unit.name]))
    .filter((unit) => restsAfterSilence(state, unit, now) === undefined)
    .map(({ name }) => name)
}

/**
 * Who says that mains is back. `said`: a UPS that was on battery says `OL`; no other word is that one. `awaited`: one may
 * still say it. `nobody`: none was heard for longer than its battery lasts, or it stays on bypass: its upsd may run on
 * what is to be started.
 */
export function wordOfMains(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  now: At,
): 'said' | 'awaited' | 'nobody' {
  const drained = policy.units.filter(({ name }) => outage.units[name] !== undefined)
  const heard = (drained.length === 0 ? policy.units : drained).filter((unit) => isHeard(state, unit, now))
  if (heard.some(({ name }) => state.upsNow[name]?.heard?.status.includes('OL') === true)) return 'said'
  return heard.some(({ name }) => state.upsUnits[name]?.supply === 'unknown') ? 'awaited' : 'nobody'
}
