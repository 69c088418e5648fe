import type { LiveUpsState, PowerOutage, StoredUpsState, UpsPowerSource } from '../state/features/ups.ts'
import type { UpsReading } from '../state/features/ups-observation.ts'
import { memoizeByCollection, memoizeByIdentity } from '../state/memoize.ts'
import type { State } from '../state/types.ts'
import type { UpsHostPolicy, UpsPolicy, UpsUnitPolicy } from '../state/ups-policy.ts'
import { elapsedMs, HOUR_MS, type Instant } from '../time.ts'

/**
 * If a UPS stops responding while on mains power, host recovery is blocked for this long. A real power failure would be
 * evident by then. Recovery cannot be blocked forever, because upsd may run on the failed host.
 */
export const UNRESPONSIVE_UPS_RECOVERY_DELAY_MS = 10 * 60_000

/**
 * These constants are used to estimate how long the battery of an unresponsive UPS can last. The estimate is twice the
 * last reported runtime plus `BATTERY_RUNTIME_MARGIN_MS`, and at least `MIN_ASSUMED_BATTERY_RUNTIME_MS`. If the UPS
 * reported no runtime, the estimate is `DEFAULT_ASSUMED_BATTERY_RUNTIME_MS`.
 */
const MIN_ASSUMED_BATTERY_RUNTIME_MS = 30 * 60_000
const DEFAULT_ASSUMED_BATTERY_RUNTIME_MS = 2 * HOUR_MS
const BATTERY_RUNTIME_MARGIN_MS = 10 * 60_000
/**
 * If a UPS stays unresponsive, its battery is eventually presumed empty. Host recovery is then blocked for this much
 * longer, unless another UPS reports mains power.
 */
const UNCONFIRMED_MAINS_WAIT_MS = 30 * 60_000

export function findUpsUnitPolicy(policy: UpsPolicy, name: string): UpsUnitPolicy | undefined {
  return policy.units.find((unit) => unit.name === name)
}

export function findUpsHostPolicy(policy: UpsPolicy | undefined, host: string): UpsHostPolicy | undefined {
  return policy && indexUpsHosts(policy.hosts).get(host)
}

const indexUpsHosts = memoizeByIdentity((hosts: UpsPolicy['hosts']) => new Map(hosts.map((each) => [each.host, each])))

export function activePowerOutage(state: State): PowerOutage | undefined {
  return findActiveOutage(state.powerOutages)
}

const findActiveOutage = memoizeByCollection((outages: State['powerOutages']) =>
  Object.values(outages).find(({ phase }) => phase !== 'over'),
)

/** Reports whether the UPS had been silent for over `minSilenceMs` at `at`, so that mains may have returned unseen. */
export function mayHaveHadMains({ silence }: PowerOutage, at: Instant, minSilenceMs = 0): boolean {
  if (silence === undefined || elapsedMs(silence.since, at) <= minSilenceMs) return false
  return silence.until === undefined || elapsedMs(at, silence.until) > 0
}

/** Reports whether the UPS has returned a usable status within its `deadMs`. */
export function hasFreshStatus(state: State, unit: UpsUnitPolicy, now: Instant): boolean {
  const lastReading = state.liveUps[unit.name]?.heard
  return lastReading !== undefined && elapsedMs(lastReading.at, now) <= unit.deadMs
}

/** Returns the latest reading if it contains a status, even an ambiguous one, and undefined otherwise. */
export function getStatusReading(liveUps: LiveUpsState | undefined): UpsReading | undefined {
  const readStatus = liveUps?.reading.hearing
  return readStatus === 'heard' || readStatus === 'unclear' ? liveUps?.reading : undefined
}

/** Reports whether the UPS status is `OFF` (output off), with no indication of whether mains power is present. */
export function reportsOutputOff(liveUps: LiveUpsState | undefined): boolean {
  return liveUps?.reading.hearing === 'unclear' && liveUps.reading.status.includes('OFF')
}

/**
 * Returns the power source of a UPS, or `unknown` if the UPS has never been read.
 *
 * If the UPS stops responding, the result depends on its last known source:
 * - On battery: `battery` until the battery is presumed empty, and then `unknown`.
 * - On mains: `unknown` for `UNRESPONSIVE_UPS_RECOVERY_DELAY_MS`, in case a power failure is starting, and then `mains`.
 */
export function getPowerSource(state: State, unit: UpsUnitPolicy, now: Instant): UpsPowerSource {
  const row = state.upsUnits[unit.name]
  if (row === undefined) return 'unknown'
  if (hasFreshStatus(state, unit, now)) return row.supply
  if (row.supply === 'unknown') return 'unknown'
  const silentSince = state.liveUps[unit.name]?.silentSince ?? row.lastReplyAt
  if (row.supply === 'battery') {
    const noReplyMs = Math.max(elapsedMs(row.lastReplyAt, now), elapsedMs(silentSince, now))
    return noReplyMs <= estimateMaxBatteryRuntimeMs(row) ? 'battery' : 'unknown'
  }
  return elapsedMs(silentSince, now) <= UNRESPONSIVE_UPS_RECOVERY_DELAY_MS ? 'unknown' : 'mains'
}

/**
 * Returns the reason why an unresponsive UPS no longer blocks host recovery. Returns undefined if the UPS still blocks
 * recovery, or if its power source is known.
 *
 * Recovery cannot be blocked forever, because upsd may run on the failed host. Once the battery is presumed empty, any
 * machine that is still running has to be on mains power. Recovery then resumes when another UPS reports mains power,
 * or after `UNCONFIRMED_MAINS_WAIT_MS` at the latest.
 *
 * A clock jump must not unblock recovery early. Therefore, this process must also have seen the UPS unresponsive for
 * `UNRESPONSIVE_UPS_RECOVERY_DELAY_MS`.
 */
export function getReasonToIgnoreUps(state: State, unit: UpsUnitPolicy, now: Instant): string | undefined {
  const silentSince = state.liveUps[unit.name]?.silentSince
  if (silentSince === undefined || getPowerSource(state, unit, now) !== 'unknown') return undefined
  const row = state.upsUnits[unit.name]
  const observedSilenceMs = elapsedMs(silentSince, now)
  const noReplyMs = Math.max(observedSilenceMs, row === undefined ? 0 : elapsedMs(row.lastReplyAt, now))
  const emptyMs = estimateMaxBatteryRuntimeMs(row)
  if (observedSilenceMs <= UNRESPONSIVE_UPS_RECOVERY_DELAY_MS || noReplyMs <= emptyMs) return undefined
  const others = state.policy.ups?.units ?? []
  const upsOnMains = others.find(
    (other) => hasFreshStatus(state, other, now) && getPowerSource(state, other, now) === 'mains',
  )
  if (upsOnMains !== undefined) return `UPS ${upsOnMains.name} is on mains power`
  return noReplyMs > emptyMs + UNCONFIRMED_MAINS_WAIT_MS ? 'nothing indicates a power failure' : undefined
}

export function estimateMaxBatteryRuntimeMs({ runtimeMs }: Partial<StoredUpsState> = {}): number {
  if (runtimeMs === undefined) return DEFAULT_ASSUMED_BATTERY_RUNTIME_MS
  return Math.max(MIN_ASSUMED_BATTERY_RUNTIME_MS, 2 * runtimeMs + BATTERY_RUNTIME_MARGIN_MS)
}

/**
 * Reports whether a UPS delivers mains power, which is enough to keep a host with redundant power supplies running.
 * Returns false if the UPS is off or has not responded within its `deadMs`.
 */
function isSupplyingMainsPower(state: State, policy: UpsPolicy, name: string, now: Instant): boolean {
  const unit = findUpsUnitPolicy(policy, name)
  const liveUps = state.liveUps[name]
  if (unit === undefined || getStatusReading(liveUps)?.status.includes('OFF') === true) return false
  const supply = state.upsUnits[name]?.supply
  if (hasFreshStatus(state, unit, now)) return supply === 'mains'
  const silentSince = liveUps?.silentSince
  return supply === 'mains' && (silentSince === undefined || elapsedMs(silentSince, now) <= unit.deadMs)
}

/** Reports whether the host's UPSes are configured, and all of them currently report mains power. */
export function isConfirmedOnMains(state: State, host: string, now: Instant): boolean {
  const { ups } = state.policy
  if (ups === undefined) return false
  const names = findUpsHostPolicy(ups, host)?.units ?? []
  const isOnMains = (name: string) => {
    const unit = findUpsUnitPolicy(ups, name)
    return unit !== undefined && hasFreshStatus(state, unit, now) && isSupplyingMainsPower(state, ups, name, now)
  }
  return names.length > 0 && names.every(isOnMains)
}

/**
 * Returns the host's UPSes that are on battery. The list is empty if the host has `onBatteryWhen: all` and another of
 * its UPSes still delivers mains power.
 */
export function listUpsesOnBattery(
  state: State,
  policy: UpsPolicy,
  host: UpsHostPolicy,
  now: Instant,
): readonly StoredUpsState[] {
  const rows: StoredUpsState[] = []
  for (const name of host.units) {
    const unit = findUpsUnitPolicy(policy, name)
    const row = state.upsUnits[name]
    if (unit !== undefined && row !== undefined && getPowerSource(state, unit, now) === 'battery') rows.push(row)
  }
  const hasRedundantMains =
    host.onBatteryWhen === 'all' && host.units.some((name) => isSupplyingMainsPower(state, policy, name, now))
  return hasRedundantMains ? [] : rows
}

export function isHostOnBattery(state: State, policy: UpsPolicy, host: UpsHostPolicy, now: Instant): boolean {
  return listUpsesOnBattery(state, policy, host, now).length > 0
}

/** Reports whether any UPS is on battery, in which case the power failure plan takes precedence over recovery. */
export function isAnyUpsOnBattery(state: State, now: Instant): boolean {
  const units = state.policy.ups?.units ?? []
  return units.some((unit) => getPowerSource(state, unit, now) === 'battery')
}

/**
 * Returns the UPSes that block host recovery because their power source is unknown. A UPS that reports `OFF` without
 * having been on battery does not block recovery. Some models always report `OFF`, and a separate alert covers this
 * status.
 */
export function upsesInUnknownState(state: State, now: Instant): readonly string[] {
  const units = state.policy.ups?.units ?? []
  return units
    .filter((unit) => getPowerSource(state, unit, now) === 'unknown' && !reportsOutputOff(state.liveUps[unit.name]))
    .filter((unit) => getReasonToIgnoreUps(state, unit, now) === undefined)
    .map(({ name }) => name)
}

/**
 * Returns whether a UPS has confirmed that mains power is back:
 * - `said`: a UPS that was on battery now reports `OL` (online).
 * - `awaited`: no UPS has confirmed it yet, but a confirmation is still possible.
 * - `nobody`: no confirmation is expected. The UPSes stay on bypass, or have been unreachable for longer than their
 *   battery runtime. For example, upsd may run on a host that is still powered off.
 */
export function getMainsConfirmation(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  now: Instant,
): 'said' | 'awaited' | 'nobody' {
  const affectedUnits = policy.units.filter(({ name }) => outage.units[name] !== undefined)
  const respondingUnits = (affectedUnits.length === 0 ? policy.units : affectedUnits).filter((unit) =>
    hasFreshStatus(state, unit, now),
  )
  if (respondingUnits.some(({ name }) => state.liveUps[name]?.heard?.status.includes('OL') === true)) return 'said'
  return respondingUnits.some(({ name }) => state.upsUnits[name]?.supply === 'unknown') ? 'awaited' : 'nobody'
}
