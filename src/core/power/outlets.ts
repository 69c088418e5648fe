import { formatDurationText } from '../format.ts'
import { hostsShutDownByPlan } from '../queries/plan-progress.ts'
import type { Draft } from '../state/draft.ts'
import { elapsedSinceMs } from '../state/elapsed.ts'
import { type DeviceRef, NO_LOAD_WATTS, outletKey, type TimedOutletReading } from '../state/features/power.ts'
import { getHostRecord, getRoundState } from '../state/initial.ts'
import { memoizeByCollection } from '../state/memoize.ts'
import type { DevicePolicy, HostPolicy, OutletPolicy } from '../state/policy.ts'
import { getPolicyIndex } from '../state/policy-index.ts'
import { listOperations } from '../state/rows.ts'
import type { Input, LiveDeviceState, OutletRecord, PinnedDeviceIdentity, State } from '../state/types.ts'
import { addMs, elapsedMs } from '../time.ts'
import { logMeters } from './meter-log.ts'
import { findHubUnderHa } from './moving-hub.ts'
import { matchHostsByAlias, reportOutletConflicts } from './outlet-conflicts.ts'
import { describeTurnOffCause, getTripCause, observeFaults } from './outlet-faults.ts'
import { countMeterChanges } from './prompt-meter.ts'
import { endRequest } from './requests.ts'

/** How long an outlet must exceed its power limit before a `high-power` event is emitted. */
const HIGH_POWER_AFTER_MS = 300_000
/**
 * The number of consecutive failures before a device is reported as unreachable. Refused credentials are reported at
 * once.
 */
const REPORT_AFTER_FAILURES = 2
/** The maximum assumed age of a meter reading. Meters give no timestamp, and some refresh only every few minutes. */
const METER_LAG_MS = 15 * 60_000

export function findDevicePolicy(state: State, device: string): DevicePolicy | undefined {
  return getPolicyIndex(state.policy).device(device)
}

export function findOutletPolicy(state: State, ref: DeviceRef): OutletPolicy | undefined {
  return getPolicyIndex(state.policy).outlet(ref)
}

export function getLiveDeviceState(draft: Draft, device: string): LiveDeviceState {
  return (
    draft.state.liveDevices[device] ?? {
      device,
      reachable: undefined,
      since: draft.now,
      readings: {},
      highPower: {},
      failureReported: false,
      failures: 0,
    }
  )
}

/** Reports whether the watchdog has turned the host off because of a power-off request. */
export function isKeptOffOnRequest(state: State, host: HostPolicy): boolean {
  return isHostOffOnRequest(getIntentionallyOffTargets(state.outlets), host)
}

const alwaysFalse = () => false

/** Returns a function that reports whether a host is off because of a power-off request or the power failure plan. */
export function createIntentionallyOffPredicate(state: State): (host: HostPolicy) => boolean {
  const off = getIntentionallyOffTargets(state.outlets)
  const shutDownHosts = hostsShutDownByPlan(state)
  if (off === undefined && shutDownHosts === undefined) return alwaysFalse
  return (host) => shutDownHosts?.has(host.name) === true || isHostOffOnRequest(off, host)
}

/** Returns the outlets that the watchdog keeps off because of a power-off request. */
export const listIntentionallyOffOutlets = memoizeByCollection((outlets: State['outlets']): readonly OutletRecord[] => {
  return Object.values(outlets).filter(({ offOnPurpose }) => offOnPurpose !== undefined)
})

/**
 * Returns the outlets that are off because of a power-off request, as a set of outlet keys and a set of request
 * targets. Returns undefined if there are no such outlets.
 */
const getIntentionallyOffTargets = memoizeByCollection((outlets: State['outlets']) => {
  const off = listIntentionallyOffOutlets(outlets)
  if (off.length === 0) return undefined
  const keys = Object.keys(outlets).filter((key) => outlets[key]?.offOnPurpose !== undefined)
  return { targets: new Set(off.map(({ offOnPurpose }) => offOnPurpose?.target)), keys: new Set(keys) }
})

function isHostOffOnRequest(off: ReturnType<typeof getIntentionallyOffTargets>, { name, levels }: HostPolicy): boolean {
  if (off === undefined) return false
  return off.targets.has(name) || levels.some((level) => level.some((ref) => off.keys.has(outletKey(ref))))
}

/** Reports whether a power operation is switching the outlet. */
export function isBeingSwitched(state: State, key: string): boolean {
  return getOutletsBeingSwitched(state.operations).has(key)
}

const getOutletsBeingSwitched = memoizeByCollection((operations: State['operations']) => {
  return new Set(listOperations(operations).flatMap(({ outlets }) => outlets.map(({ ref }) => outletKey(ref))))
})

/** Records a successful poll of a power device: its identity and the state of each outlet. */
export function observeDevice(
  draft: Draft,
  { device, identity, readings: polledReadings, coversAllOutlets = false }: Extract<Input, { kind: 'device-read' }>,
): void {
  const before = getLiveDeviceState(draft, device)
  if (before.failureReported) {
    draft.report('power-device-back', `The power device ${device} is responding again.`, { device })
  }
  const identityOk =
    identity === undefined
      ? before.identityOk
      : checkIdentity(draft, device, identity, polledReadings, coversAllOutlets)
  // Readings from a device with the wrong identity are ignored.
  const readings = identityOk === false ? {} : dropStaleReadings(before.readings, polledReadings)
  const mergedReadings =
    coversAllOutlets && identityOk !== false
      ? keepPolledOutlets(polledReadings, before, readings)
      : { ...before.readings, ...readings }
  draft.put('liveDevices', device, {
    device,
    reachable: true,
    since: before.reachable === true ? before.since : draft.now,
    lastError: undefined,
    failures: 0,
    failureReported: false,
    readings: mergedReadings,
    faults: identityOk === false ? before.faults : observeFaults(draft, before, mergedReadings),
    highPower: trackHighPowerDraw(draft, device, before, readings),
    identityOk,
    hubHost: undefined,
    meterChanges: countMeterChanges(before, readings),
    meterLog: logMeters(before, readings),
  } satisfies Record<keyof LiveDeviceState, unknown>)
  if (identityOk === false) return
  for (const [outlet, reading] of Object.entries(readings)) recordExternalSwitch(draft, { device, outlet }, reading)
  for (const host of getPolicyIndex(draft.state.policy).hostsOnDevice(device))
    detectWrongOutletMapping(draft, host, device, before, readings)
}

/**
 * Returns a reading for each outlet in the latest poll. Stored readings of other outlets are dropped, because the
 * device may have been replaced by a model with fewer outlets.
 */
function keepPolledOutlets(
  polledReadings: Readonly<Record<string, TimedOutletReading>>,
  before: LiveDeviceState,
  freshReadings: Readonly<Record<string, TimedOutletReading>>,
) {
  if (freshReadings === polledReadings) return polledReadings
  return Object.fromEntries(
    Object.entries(polledReadings).map(([outlet, reading]) => [
      outlet,
      freshReadings[outlet] ?? before.readings[outlet] ?? reading,
    ]),
  )
}

/**
 * Drops polled readings that are older than the stored reading of the same outlet. This happens if a switching command
 * returned a newer reading while the poll was in progress.
 */
function dropStaleReadings(
  storedReadings: Readonly<Record<string, TimedOutletReading>>,
  polledReadings: Readonly<Record<string, TimedOutletReading>>,
): Readonly<Record<string, TimedOutletReading>> {
  const isStale = (outlet: string, { at }: TimedOutletReading) => {
    const last = storedReadings[outlet]?.at
    return last !== undefined && last.bootId === at.bootId && last.monoMs > at.monoMs
  }
  const entries = Object.entries(polledReadings)
  if (!entries.some(([outlet, reading]) => isStale(outlet, reading))) return polledReadings
  return Object.fromEntries(entries.filter(([outlet, reading]) => !isStale(outlet, reading)))
}

export function observeDeviceFailure(draft: Draft, device: string, code: string, sentence: string): void {
  const before = getLiveDeviceState(draft, device)
  const failures = before.failures + 1
  const shouldReport = !before.failureReported && (failures >= REPORT_AFTER_FAILURES || code === 'credentials-refused')
  if (shouldReport) {
    draft.report('power-device-unreachable', `The power device ${device} cannot be used: ${sentence}`, { device })
  }
  draft.put('liveDevices', device, {
    ...before,
    reachable: false,
    since: before.reachable === false ? before.since : draft.now,
    hubHost: before.reachable === false ? before.hubHost : findHubUnderHa(draft.state, device)?.host,
    failures,
    lastError: { code, sentence },
    failureReported: before.failureReported || shouldReport,
  })
}

/** Stores a device's identity on first contact, and reports whether the device still has that identity. */
export function checkIdentity(
  draft: Draft,
  device: string,
  identity: { readonly deviceId: string; readonly model: string },
  readings: Readonly<Record<string, TimedOutletReading>>,
  areAll = false,
): boolean {
  const pin = draft.state.pins[device]
  const outlets = areAll ? Object.keys(readings) : undefined
  if (pin === undefined) {
    draft.put('pins', device, { device, ...identity, at: draft.now, aliases: collectAliases(readings), outlets })
    draft.report(
      'identity-pinned',
      `${device} was identified as ${identity.model} with ID ${identity.deviceId}. This identity is now pinned.`,
      { device },
    )
    reportOutletConflicts(draft, { device, pin })
    return true
  }
  if (pin.deviceId !== identity.deviceId) {
    if (draft.state.liveDevices[device]?.identityOk !== false) {
      draft.report(
        'identity-mismatch',
        `${device} identifies itself as ${identity.deviceId} (${identity.model}), but ${pin.deviceId} (${pin.model}) was pinned. Its outlets will not be switched. If it was replaced, run \`proxmox-watchdog devices accept ${device}\`.`,
        { device },
      )
    }
    return false
  }
  storeAliases(draft, pin, readings)
  const currentPin = draft.state.pins[device] ?? pin
  if (outlets !== undefined && !isSameList(outlets, currentPin.outlets)) {
    draft.put('pins', device, { ...currentPin, outlets })
  }
  reportOutletConflicts(draft, { device, pin })
  return true
}

function isSameList(a: readonly string[], b: readonly string[] | undefined): boolean {
  return a.length === b?.length && a.every((item, index) => item === b[index])
}

function collectAliases(readings: Readonly<Record<string, TimedOutletReading>>): Record<string, string> {
  const aliases: Record<string, string> = {}
  for (const [outlet, { alias }] of Object.entries(readings)) if (alias !== undefined) aliases[outlet] = alias
  return aliases
}

/**
 * Stores the outlet names that the device reports. If an outlet was renamed, its host may have been plugged in
 * elsewhere. The host's outlet mapping then has to be verified again.
 */
function storeAliases(
  draft: Draft,
  pin: PinnedDeviceIdentity,
  readings: Readonly<Record<string, TimedOutletReading>>,
): void {
  const changedAliases: Record<string, string> = {}
  for (const [outlet, { alias }] of Object.entries(readings)) {
    if (alias === undefined) continue
    const pinnedAlias = pin.aliases[outlet]
    if (pinnedAlias === undefined) changedAliases[outlet] = alias
    if (pinnedAlias === undefined || pinnedAlias === alias) continue
    const ref = { device: pin.device, outlet }
    const aliasHosts = matchHostsByAlias(draft.state.policy, alias)
    for (const host of hostsOnOutlet(draft.state, ref)) {
      // No verification is needed if the outlet is now named after its configured host.
      if (aliasHosts.includes(host.name)) continue
      markMappingSuspect(
        draft,
        host.name,
        `Outlet ${outletKey(ref)} was renamed from “${pinnedAlias}” to “${alias}”, so ${host.name} may now be plugged into a different outlet.`,
      )
    }
    changedAliases[outlet] = alias
  }
  if (Object.keys(changedAliases).length === 0) return
  draft.put('pins', pin.device, { ...pin, aliases: { ...pin.aliases, ...changedAliases } })
}

export function hostsOnOutlet(state: State, ref: DeviceRef): readonly HostPolicy[] {
  return getPolicyIndex(state.policy).hostsOnOutlet(outletKey(ref))
}

export function markMappingSuspect(draft: Draft, host: string, sentence: string, isFromMeters?: true): void {
  if (getHostRecord(draft.state, host).mappingSuspect !== undefined) return
  draft.updateHostRecord(host, {
    mappingSuspect: { at: draft.now, sentence, ...(isFromMeters && { isFromMeters }) },
    mappingVerifiedAt: undefined,
    provenOutlets: undefined,
    loadTestedMapping: undefined,
  })
  draft.report(
    'mapping-suspect',
    `${sentence} ${host} will not be power-cycled until its outlet mapping is verified: \`proxmox-watchdog outlets verify ${host}\`.`,
    { host },
  )
}

/**
 * Records an outlet state change that the watchdog did not make. Either a user switched the outlet, or the device's
 * protection tripped.
 */
function recordExternalSwitch(draft: Draft, ref: DeviceRef, reading: TimedOutletReading): void {
  const key = outletKey(ref)
  const before: OutletRecord = draft.state.outlets[key] ?? { key }
  const wasOn = before.lastState === 'on' && before.manuallyOffSince === undefined && before.offOnPurpose === undefined
  if (reading.state === 'unknown' || (reading.state === 'on' && wasOn) || isBeingSwitched(draft.state, key)) return
  const wasOff = before.offOnPurpose !== undefined || before.manuallyOffSince !== undefined
  if (reading.state === 'on') draft.put('outlets', key, { key, lastState: 'on', timerUntil: before.timerUntil })
  const tripped = getTripCause(reading)
  // A device may report the outlet as off first, and the tripped protection only in a later poll.
  if (reading.state === 'off' && before.manuallyOffSince !== undefined && before.tripped === undefined && tripped) {
    draft.put('outlets', key, { ...before, tripped })
  }
  // Only a change of state is reported.
  if (wasOff === (reading.state === 'off')) return
  const eventFields = { device: ref.device, outlet: ref.outlet, host: hostsOnOutlet(draft.state, ref)[0]?.name }
  if (reading.state === 'off') {
    draft.put('outlets', key, { ...before, manuallyOffSince: draft.now, lastState: 'off', tripped })
    const isMapped = eventFields.host !== undefined || findOutletPolicy(draft.state, ref) !== undefined
    if (isMapped) draft.report('person-switched-off', describeExternalOff(draft.state, ref), eventFields)
    return
  }
  startBootGrace(draft, ref)
  if (before.offOnPurpose !== undefined) {
    endRequest(draft, before.offOnPurpose.request)
    draft.report(
      'person-switched-on',
      `Outlet ${key} was turned back on externally: the request by ${before.offOnPurpose.by} to keep it off has ended.`,
      eventFields,
    )
  } else if (before.manuallyOffSince !== undefined && eventFields.host !== undefined) {
    draft.report('person-switched-on', `Outlet ${key} of ${eventFields.host} is on again.`, eventFields)
  }
}

const BMC_DRIVERS: readonly string[] = ['ipmi', 'redfish']

export function isBmc(state: State, { device }: DeviceRef): boolean {
  return BMC_DRIVERS.includes(findDevicePolicy(state, device)?.driver ?? '')
}

/** Describes an outlet that was found off. A BMC shows only the state of its host, which the watchdog may yet start. */
export function describeExternalOff(state: State, ref: DeviceRef): string {
  const key = outletKey(ref)
  const host = hostsOnOutlet(state, ref)[0]?.name
  if (isBmc(state, ref)) return `The BMC ${ref.device} reports that ${host ?? 'its host'} is off.`
  const hostSuffix = host === undefined ? '' : ` of ${host}`
  return `Outlet ${key}${hostSuffix} was turned off ${describeTurnOffCause(state.outlets[key])}. The watchdog will leave it off.`
}

/** Gives the hosts on an outlet time to boot after the outlet was turned on by hand. */
function startBootGrace(draft: Draft, ref: DeviceRef): void {
  for (const { name, bootGraceMs } of hostsOnOutlet(draft.state, ref)) {
    draft.updateHostRecord(name, { bootGraceUntil: addMs(draft.now, bootGraceMs) })
  }
}

/**
 * Flags the host's outlet mapping as suspect if the host replied while its outlet had no power. The readings before and
 * after the reply must both show no power.
 */
function detectWrongOutletMapping(
  draft: Draft,
  host: HostPolicy,
  device: string,
  before: LiveDeviceState,
  readings: Readonly<Record<string, TimedOutletReading>>,
): void {
  const outlets = host.levels[0] ?? []
  if (outlets.length === 0 || outlets.some((ref) => ref.device !== device)) return
  const lastResponseAt = draft.state.liveHosts[host.name]?.lastLifeAt
  if (lastResponseAt === undefined) return
  for (const ref of outlets) {
    const earlier = readingIfUnpowered(before.readings[ref.outlet])
    const newer = readingIfUnpowered(readings[ref.outlet])
    if (!earlier || !newer || lastResponseAt.monoMs <= earlier.at.monoMs || lastResponseAt.monoMs >= newer.at.monoMs)
      return
    if ((earlier.state !== 'off' || newer.state !== 'off') && isMeterPossiblyStale(draft, host)) return
  }
  if (outlets.some((ref) => isBeingSwitched(draft.state, outletKey(ref)))) return
  const keys = outlets.map(outletKey).join(', ')
  markMappingSuspect(draft, host.name, `${host.name} is responding although outlet ${keys} is off or draws no power.`)
}

/**
 * Reports whether a power meter may still show a value from before the host started. If so, a reading of 0 W is not yet
 * treated as evidence that the wrong outlet is configured.
 *
 * This delay is safe even if the outlet really is wrong. The outlet draws no power, so switching it would not affect
 * another machine.
 */
export function isMeterPossiblyStale({ state, now }: Draft, { name }: HostPolicy): boolean {
  const { bootGraceUntil, backAt, outage } = getHostRecord(state, name)
  const liveHost = state.liveHosts[name]
  if (bootGraceUntil !== undefined || liveHost?.verdict === 'down') return true
  // A status change normally means that the host has just booted. The exception is the initial change during the first
  // probe rounds after the watchdog starts, so ignore that one.
  const hasReturned =
    liveHost !== undefined &&
    elapsedMs(getRoundState(state).startedAt, liveHost.verdictSince) > 2 * state.policy.intervalMs
  const startTimes = [backAt, outage?.recoveredAt, hasReturned ? liveHost.verdictSince : undefined]
  return startTimes.some((at) => at !== undefined && elapsedSinceMs(state, at, now) < METER_LAG_MS)
}

function readingIfUnpowered(reading: TimedOutletReading | undefined): TimedOutletReading | undefined {
  const drawsNothing = reading?.watts !== undefined && reading.watts < NO_LOAD_WATTS
  return reading?.state === 'off' || drawsNothing ? reading : undefined
}

function trackHighPowerDraw(
  draft: Draft,
  device: string,
  before: LiveDeviceState,
  readings: Readonly<Record<string, TimedOutletReading>>,
): LiveDeviceState['highPower'] {
  const highPower: Record<string, { since: LiveDeviceState['since']; reported: boolean }> = {}
  for (const [outlet, { watts }] of Object.entries(readings)) {
    const maxWatts = findOutletPolicy(draft.state, { device, outlet })?.maxWatts
    const previous = before.highPower[outlet]
    if (watts === undefined || maxWatts === undefined || watts <= maxWatts) {
      if (previous?.reported === true) {
        draft.report('high-power-over', `Outlet ${device}/${outlet} is back within its power limit.`, {
          device,
          outlet,
        })
      }
      continue
    }
    const since = previous?.since ?? draft.now
    const ms = elapsedMs(since, draft.now)
    const isReported = previous?.reported === true || ms >= HIGH_POWER_AFTER_MS
    if (isReported && previous?.reported !== true) {
      draft.report(
        'high-power',
        `Outlet ${device}/${outlet} has drawn more than its limit of ${maxWatts} W for ${formatDurationText(ms)} (currently ${Math.round(watts)} W).`,
        { device, outlet },
      )
    }
    highPower[outlet] = { since, reported: isReported }
  }
  return highPower
}
