import { isKeptForLast } from '../../dependencies/order.ts'
import { formatList } from '../../format.ts'
import { isShutdownOver } from '../../queries/plan-progress.ts'
import {
  findUpsUnitPolicy,
  getStatusReading,
  hasFreshStatus,
  listUpsesOnBattery,
  reportsOutputOff,
} from '../../queries/supply.ts'
import type { PowerOutage, StoredUpsState } from '../../state/features/ups.ts'
import { getRoundState } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'
import type { UpsHostPolicy, UpsPolicy, UpsUnitPolicy } from '../../state/ups-policy.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import { assessBattery, type BatteryOutlook, getReserveDelayMs } from './gauge.ts'

/** How long the watchdog waits after startup for a fresh UPS reading before it acts on the stored status. */
const FIRST_READING_WAIT_MS = 30_000

/** Returns the host's UPSes that are on battery and whose status is reliable enough to act on. */
export function dischargingUpses(
  state: State,
  policy: UpsPolicy,
  host: UpsHostPolicy,
  now: Instant,
): readonly StoredUpsState[] {
  const isReadingPending =
    host.onBatteryWhen === 'all' && host.units.some((name) => isFirstReadingPending(state, policy, name, now))
  return isReadingPending
    ? []
    : listUpsesOnBattery(state, policy, host, now).filter((row) => isBatteryStatusReliable(state, row, now))
}

/**
 * Reports whether an on-battery status is reliable enough to act on. A status that this process read from the UPS is
 * always trusted. A stored status from the current boot is trusted after `FIRST_READING_WAIT_MS`. A status from an
 * earlier boot is never trusted. Mains power may have returned since, and shutting down again would cause a boot loop.
 */
function isBatteryStatusReliable(state: State, row: StoredUpsState, now: Instant): boolean {
  if (state.liveUps[row.unit]?.heard !== undefined) return true
  if (row.lastReplyAt.bootId !== now.bootId) return false
  return elapsedMs(getRoundState(state).startedAt, now) >= FIRST_READING_WAIT_MS
}

/**
 * Reports whether the watchdog is still waiting for its first reading of a UPS since startup. The stored status may be
 * out of date, because the UPS may be back on mains power by now.
 */
function isFirstReadingPending(state: State, policy: UpsPolicy, name: string, now: Instant): boolean {
  const liveState = state.liveUps[name]
  if (getStatusReading(liveState) !== undefined || liveState?.heard !== undefined) return false
  const timeoutMs = findUpsUnitPolicy(policy, name)?.deadMs ?? 0
  return elapsedMs(liveState?.silentSince ?? getRoundState(state).startedAt, now) <= timeoutMs
}

export type BatteryStatus = {
  /** The total time on battery. Short periods on mains do not reset it. */
  readonly onBatteryMs: number
  readonly chargePercent?: number
  readonly runtimeMs?: number
  readonly isLow: boolean
  /** Whether the charge is only the last that is known, because no UPS responds. */
  readonly isSilent: boolean
  /** Set if the plan goes by the battery, and the readings give a runtime. */
  readonly outlook?: BatteryOutlook
  /** The time until the reserve may stop anything, or 0 if it may already. */
  readonly reserveDelayMs: number
}

/**
 * Returns the battery status for a host, or undefined if the host is not on battery. If the host has several UPSes, the
 * worst values are used with `onBatteryWhen: any`, and the best values with `all`.
 */
export function computeHostBattery(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  host: UpsHostPolicy,
  now: Instant,
): BatteryStatus | undefined {
  const rows = dischargingUpses(state, policy, host, now)
  if (rows.length === 0) return undefined
  const isRedundant = host.onBatteryWhen === 'all'
  // With redundant UPSes, ignore a UPS that is off or unreachable, as long as another one is still delivering power.
  const activeRows = isRedundant ? rows.filter(({ unit }) => isUpsDeliveringPower(state, policy, unit, now)) : []
  const batteries = (activeRows.length === 0 ? rows : activeRows).map((row) =>
    computeUpsBattery(state, findUpsUnitPolicy(policy, row.unit), outage, row, now),
  )
  const durationsMs = batteries.map(({ onBatteryMs }) => onBatteryMs)
  const delaysMs = batteries.map(({ reserveDelayMs }) => reserveDelayMs)
  const chargePercent = maxOrMin(
    batteries.map((battery) => battery.chargePercent),
    isRedundant,
  )
  const runtimeMs = maxOrMin(
    batteries.map((battery) => battery.runtimeMs),
    isRedundant,
  )
  return {
    onBatteryMs: isRedundant ? Math.min(...durationsMs) : Math.max(...durationsMs),
    chargePercent,
    runtimeMs,
    isLow: isRedundant ? batteries.every(({ isLow }) => isLow) : batteries.some(({ isLow }) => isLow),
    isSilent: batteries.every(({ isSilent }) => isSilent),
    outlook: policy.timing === 'battery' ? chooseOutlook(batteries, isRedundant) : undefined,
    reserveDelayMs: isRedundant ? Math.max(...delaysMs) : Math.min(...delaysMs),
  }
}

/** If a host needs all of its UPSes, one whose readings are missing or stuck makes the clock apply. */
function chooseOutlook(batteries: readonly BatteryStatus[], isRedundant: boolean): BatteryOutlook | undefined {
  const outlooks = batteries.flatMap(({ outlook }) => outlook ?? []).sort((a, b) => a.usableMs - b.usableMs)
  if (isRedundant) return outlooks.at(-1)
  const [worst] = outlooks
  const isStuck = batteries.some(({ outlook }) => outlook?.isStuck !== false)
  return worst && { ...worst, isStuck, stuckInMs: Math.min(...outlooks.map(({ stuckInMs }) => stuckInMs)) }
}

function isUpsDeliveringPower(state: State, policy: UpsPolicy, name: string, now: Instant): boolean {
  const unit = findUpsUnitPolicy(policy, name)
  return unit !== undefined && hasFreshStatus(state, unit, now) && !reportsOutputOff(state.liveUps[name])
}

function maxOrMin(numbers: readonly (number | undefined)[], useMax: boolean): number | undefined {
  const values = numbers.filter((value) => value !== undefined)
  if (values.length === 0) return undefined
  return useMax ? Math.max(...values) : Math.min(...values)
}

/**
 * Returns the battery status of one UPS. If the UPS is not responding, the time since its last reading is subtracted
 * from the last reported runtime.
 */
function computeUpsBattery(
  state: State,
  unit: UpsUnitPolicy | undefined,
  outage: PowerOutage,
  row: StoredUpsState,
  now: Instant,
): BatteryStatus & { readonly unit: string } {
  const usage = outage.units[row.unit]
  const currentPeriodMs = usage?.since === undefined ? 0 : elapsedMs(usage.since, now)
  const onBatteryMs = (usage?.onBatteryMs ?? 0) + currentPeriodMs
  const reading = state.liveUps[row.unit]?.heard
  const lastReading = reading ?? { at: row.lastReplyAt, chargePercent: row.chargePercent, runtimeMs: row.runtimeMs }
  const isFresh = unit !== undefined && hasFreshStatus(state, unit, now)
  const readingAgeMs = isFresh ? 0 : elapsedMs(lastReading.at, now)
  const runtimeMs = lastReading.runtimeMs === undefined ? undefined : Math.max(0, lastReading.runtimeMs - readingAgeMs)
  return {
    unit: row.unit,
    onBatteryMs,
    chargePercent: lastReading.chargePercent,
    runtimeMs,
    isLow: row.low,
    isSilent: !isFresh,
    outlook: assessBattery(usage, now, !isFresh),
    reserveDelayMs: isFresh ? getReserveDelayMs(usage?.gauge, onBatteryMs, runtimeMs) : 0,
  }
}

/** These thresholds are assumed for a UPS that does not report when it calls its battery low. */
export const ASSUMED_LOW_MARK = { chargePercent: 20, runtimeMs: 2 * 60_000 }

/** Returns the charge at which the first of a host's UPSes will report a low battery. */
export function lowMarkChargePercent(
  state: State,
  { units }: Pick<UpsHostPolicy, 'units'>,
  assumed = ASSUMED_LOW_MARK,
): number {
  return Math.max(...units.map((unit) => state.liveUps[unit]?.heard?.lowChargePercent ?? assumed.chargePercent))
}

/** Returns the runtime that will be left at the current load when one of a host's UPSes reports a low battery. */
export function lowMarkRuntimeMs(
  state: State,
  host: Pick<UpsHostPolicy, 'units'>,
  { runtimeMs = 0, chargePercent }: Pick<BatteryStatus, 'runtimeMs' | 'chargePercent'>,
  assumed = ASSUMED_LOW_MARK,
): number {
  return Math.max(
    chargePercent ? (runtimeMs * lowMarkChargePercent(state, host, assumed)) / chargePercent : 0,
    ...host.units.map((unit) => state.liveUps[unit]?.heard?.lowRuntimeMs ?? assumed.runtimeMs),
  )
}

export type UrgentShutdownReason = {
  readonly triggerCode: 'low-battery' | 'forced-shutdown'
  readonly sentence: string
}

/**
 * Returns why a host must shut down now regardless of its stage: a low battery or a forced shutdown. On battery, that
 * is also true if a host that has to outlast it cannot wait.
 */
export function findUrgentShutdownReason(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  hostPlan: UpsHostPolicy,
  now: Instant,
): UrgentShutdownReason | undefined {
  return [hostPlan, ...listOutlastingHosts(state, policy, outage, hostPlan, now)]
    .map((candidate) => findOwnUrgency(state, policy, outage, candidate, now))
    .find((reason) => reason !== undefined)
}

/** Returns the runtime within which a host must be off: that of its own battery, or of a host that has to outlast it. */
export function findUsableRuntimeMs(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  hostPlan: UpsHostPolicy,
  now: Instant,
): number | undefined {
  const hostPlans = [hostPlan, ...listOutlastingHosts(state, policy, outage, hostPlan, now)]
  return maxOrMin(
    hostPlans.map((candidate) => computeHostBattery(state, policy, outage, candidate, now)?.runtimeMs),
    false,
  )
}

/** Returns the hosts that are kept for last and are still up, if the plan may shut `hostPlan` down before them. */
export function listOutlastingHosts(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  hostPlan: UpsHostPolicy,
  now: Instant,
): readonly UpsHostPolicy[] {
  // With one UPS, all hosts have the same battery.
  if (policy.units.length < 2 || !mayShutDown(state, policy, outage, hostPlan, now)) return []
  return Object.values(outage.hosts)
    .filter((host) => !isShutdownOver(host) && isKeptForLast(state, host))
    .map((host) => host.hostPlan)
}

function findOwnUrgency(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  hostPlan: UpsHostPolicy,
  now: Instant,
): UrgentShutdownReason | undefined {
  if (isUnderForcedShutdown(state, hostPlan)) {
    const unit = hostPlan.units.find((name) => state.upsUnits[name]?.fsd === 'ordered') ?? ''
    return {
      triggerCode: 'forced-shutdown',
      sentence: `UPS ${unit} has signalled a forced shutdown and may cut the power`,
    }
  }
  if (computeHostBattery(state, policy, outage, hostPlan, now)?.isLow !== true) return undefined
  return { triggerCode: 'low-battery', sentence: `the battery is low on UPS ${formatList(hostPlan.units)}` }
}

/**
 * Reports whether a forced shutdown applies to a host. It applies even on mains power, because the NUT primary will
 * turn off the UPS output. For a host with redundant UPSes, all of them must be in forced shutdown, off or unreachable.
 */
export function isUnderForcedShutdown(state: State, { units, onBatteryWhen }: UpsHostPolicy): boolean {
  const hasForcedShutdown = (unit: string): boolean => state.upsUnits[unit]?.fsd === 'ordered'
  const isUnavailable = (unit: string): boolean =>
    state.liveUps[unit]?.reportedProblems.some((problem) => problem === 'silent' || problem === 'off') === true
  return (
    units.some(hasForcedShutdown) &&
    (onBatteryWhen === 'any' || units.every((unit) => hasForcedShutdown(unit) || isUnavailable(unit)))
  )
}

/** Reports whether the plan may shut a host down, because it is on battery or under a forced shutdown. */
export function mayShutDown(
  state: State,
  policy: UpsPolicy,
  outage: PowerOutage,
  hostPlan: UpsHostPolicy,
  now: Instant,
): boolean {
  return (
    isUnderForcedShutdown(state, hostPlan) || computeHostBattery(state, policy, outage, hostPlan, now) !== undefined
  )
}
