import { durationText } from '../phrase.ts'
import { hostsShutDownByPlan } from '../queries/plan-progress.ts'
import { cachedPerCollection } from '../state/derived.ts'
import type { Draft } from '../state/draft.ts'
import { type DeviceRef, outletKey, type Reading } from '../state/features/power.ts'
import { hostRecordOf, roundOf } from '../state/initial.ts'
import type { DevicePolicy, HostPolicy, OutletPolicy } from '../state/policy.ts'
import { policyIndex } from '../state/policy-index.ts'
import { operationsIn } from '../state/rows.ts'
import { sinceMs } from '../state/since.ts'
import type { Input, LiveDeviceState, OutletRecord, PinnedDeviceIdentity, State } from '../state/types.ts'
import { elapsedMs, later } from '../time.ts'
import { hostsNamedBy, reportOutletConflicts } from './outlet-conflicts.ts'
import { observeFaults, tripCauseOf, turnedOffBy } from './outlet-faults.ts'
import { endRequest } from './requests.ts'

/** The time for which an outlet must exceed its power limit before that is reported. */
const HIGH_POWER_AFTER_MS = 300_000
/**
 * The number of consecutive failures before a device is reported as unreachable. Refused credentials are reported at
 * once.
 */
const REPORT_AFTER_FAILURES = 2
/** Readings below this count as zero, because meters show a few tenths of a watt without a load. */
const NO_LOAD_WATTS = 1
/** The maximum assumed age of a meter reading. Meters give no timestamp, and some refresh only every few minutes. */
const METER_LAG_MS = 15 * 60_000

export function deviceOf(state: State, device: string): DevicePolicy | undefined {
  return policyIndex(state.policy).device(device)
}

export function outletOf(state: State, ref: DeviceRef): OutletPolicy | undefined {
  return policyIndex(state.policy).outlet(ref)
}

export function deviceNowOf(draft: Draft, device: string): LiveDeviceState {
  return (
    draft.state.devicesNow[device] ?? {
      device,
      reachable: undefined,
      since: draft.now,
      readings: {},
      highPower: {},
      troubleTold: false,
      failures: 0,
    }
  )
}

/** Reports whether the watchdog has turned a host off on request. */
export function offOnPurpose(state: State, host: HostPolicy): boolean {
  return isHostOffOnRequest(offTargets(state.outlets), host)
}

const alwaysFalse = () => false

/** Returns a predicate for hosts that are off on request or were shut down by the power failure plan. */
export function offOnPurposePredicate(state: State): (host: HostPolicy) => boolean {
  const off = offTargets(state.outlets)
  const down = hostsShutDownByPlan(state)
  if (off === undefined && down === undefined) return alwaysFalse
  return (host) => down?.has(host.name) === true || isHostOffOnRequest(off, host)
}

/** Returns the outlets that the watchdog keeps off on request. */
export const outletsOffOnRequest = cachedPerCollection((outlets: State['outlets']): readonly OutletRecord[] => {
  return Object.values(outlets).filter(({ offOnPurpose }) => offOnPurpose !== undefined)
})

/** Returns the targets and keys of the outlets that are off on request, or undefined if there are none. */
const offTargets = cachedPerCollection((outlets: State['outlets']) => {
  const off = outletsOffOnRequest(outlets)
  if (off.length === 0) return undefined
  const keys = Object.keys(outlets).filter((key) => outlets[key]?.offOnPurpose !== undefined)
  return { targets: new Set(off.map(({ offOnPurpose }) => offOnPurpose?.target)), keys: new Set(keys) }
})

function isHostOffOnRequest(off: ReturnType<typeof offTargets>, { name, levels }: HostPolicy): boolean {
  if (off === undefined) return false
  return off.targets.has(name) || levels.some((level) => level.some((ref) => off.keys.has(outletKey(ref))))
}

/** Reports whether a power operation is switching the outlet. */
export function isBeingSwitched(state: State, key: string): boolean {
  return switchedOutlets(state.operations).has(key)
}

const switchedOutlets = cachedPerCollection((operations: State['operations']) => {
  return new Set(operationsIn(operations).flatMap(({ outlets }) => outlets.map(({ ref }) => outletKey(ref))))
})

/** Records a successful poll of a power device: its identity and the state of each outlet. */
export function observeDevice(
  draft: Draft,
  { device, identity, readings: taken, areAll = false }: Extract<Input, { kind: 'device-read' }>,
): void {
  const before = deviceNowOf(draft, device)
  if (before.troubleTold) {
    draft.report('power-device-back', `The power device ${device} is responding again.`, { device })
  }
  const identityOk = identity === undefined ? before.identityOk : checkIdentity(draft, device, identity, taken, areAll)
  // Readings from a device with the wrong identity are ignored.
  const readings = identityOk === false ? {} : dropStaleReadings(before.readings, taken)
  const known =
    areAll && identityOk !== false ? keepPolledOutlets(taken, before, readings) : { ...before.readings, ...readings }
  draft.put('devicesNow', device, {
    device,
    reachable: true,
    since: before.reachable === true ? before.since : draft.now,
    lastError: undefined,
    failures: 0,
    troubleTold: false,
    readings: known,
    faults: identityOk === false ? before.faults : observeFaults(draft, before, known),
    highPower: trackHighPowerDraw(draft, device, before, readings),
    identityOk,
  } satisfies Record<keyof LiveDeviceState, unknown>)
  if (identityOk === false) return
  for (const [outlet, reading] of Object.entries(readings)) recordExternalSwitch(draft, { device, outlet }, reading)
  for (const host of policyIndex(draft.state.policy).hostsOfDevice(device))
    observeMapping(draft, host, device, before, readings)
}

/** Keeps only the outlets in the latest poll, in case the device was replaced by one with fewer outlets. */
function keepPolledOutlets(
  taken: Readonly<Record<string, Reading>>,
  before: LiveDeviceState,
  fresh: Readonly<Record<string, Reading>>,
) {
  if (fresh === taken) return taken
  return Object.fromEntries(
    Object.entries(taken).map(([outlet, reading]) => [outlet, fresh[outlet] ?? before.readings[outlet] ?? reading]),
  )
}

/** Drops polled readings that are older than the reading that a switching command has already returned. */
function dropStaleReadings(
  known: Readonly<Record<string, Reading>>,
  taken: Readonly<Record<string, Reading>>,
): Readonly<Record<string, Reading>> {
  const stale = (outlet: string, { at }: Reading) => {
    const last = known[outlet]?.at
    return last !== undefined && last.bootId === at.bootId && last.monoMs > at.monoMs
  }
  const entries = Object.entries(taken)
  if (!entries.some(([outlet, reading]) => stale(outlet, reading))) return taken
  return Object.fromEntries(entries.filter(([outlet, reading]) => !stale(outlet, reading)))
}

export function observeDeviceFailure(draft: Draft, device: string, code: string, sentence: string): void {
  const before = deviceNowOf(draft, device)
  const failures = before.failures + 1
  const loud = !before.troubleTold && (failures >= REPORT_AFTER_FAILURES || code === 'credentials-refused')
  if (loud) {
    draft.report('power-device-unreachable', `The power device ${device} cannot be used: ${sentence}`, { device })
  }
  draft.put('devicesNow', device, {
    ...before,
    reachable: false,
    since: before.reachable === false ? before.since : draft.now,
    failures,
    lastError: { code, sentence },
    troubleTold: before.troubleTold || loud,
  })
}

/** Stores a device's identity on first contact, and reports whether the device still has that identity. */
export function checkIdentity(
  draft: Draft,
  device: string,
  identity: { readonly deviceId: string; readonly model: string },
  readings: Readonly<Record<string, Reading>>,
  areAll = false,
): boolean {
  const pin = draft.state.pins[device]
  const outlets = areAll ? Object.keys(readings) : undefined
  if (pin === undefined) {
    draft.put('pins', device, { device, ...identity, at: draft.now, aliases: aliasesOf(readings), outlets })
    draft.report(
      'identity-pinned',
      `${device} was identified as ${identity.model} with id ${identity.deviceId}, and is now pinned.`,
      { device },
    )
    reportOutletConflicts(draft, { device, pin })
    return true
  }
  if (pin.deviceId !== identity.deviceId) {
    if (draft.state.devicesNow[device]?.identityOk !== false) {
      draft.report(
        'identity-mismatch',
        `${device} identifies itself as ${identity.deviceId} (${identity.model}), but ${pin.deviceId} (${pin.model}) was pinned. Its outlets will not be switched. If it was replaced, run proxmox-watchdog devices accept ${device}.`,
        { device },
      )
    }
    return false
  }
  rememberAliases(draft, pin, readings)
  const known = draft.state.pins[device] ?? pin
  if (outlets !== undefined && !isSameList(outlets, known.outlets)) {
    draft.put('pins', device, { ...known, outlets })
  }
  reportOutletConflicts(draft, { device, pin })
  return true
}

function isSameList(one: readonly string[], other: readonly string[] | undefined): boolean {
  return one.length === other?.length && one.every((each, at) => each === other[at])
}

function aliasesOf(readings: Readonly<Record<string, Reading>>): Record<string, string> {
  const aliases: Record<string, string> = {}
  for (const [outlet, { alias }] of Object.entries(readings)) if (alias !== undefined) aliases[outlet] = alias
  return aliases
}

/**
 * Stores the outlet names. A renamed outlet may mean that a plug was moved, so its host's mapping has to be verified
 * again.
 */
function rememberAliases(draft: Draft, pin: PinnedDeviceIdentity, readings: Readonly<Record<string, Reading>>): void {
  const fresh: Record<string, string> = {}
  for (const [outlet, { alias }] of Object.entries(readings)) {
    if (alias === undefined) continue
    const pinned = pin.aliases[outlet]
    if (pinned === undefined) fresh[outlet] = alias
    if (pinned === undefined || pinned === alias) continue
    const ref = { device: pin.device, outlet }
    const called = hostsNamedBy(draft.state.policy, alias)
    for (const host of hostsOnOutlet(draft.state, ref)) {
      // If the outlet's new name matches the configured host, the name confirms the configuration and needs no
      // verification.
      if (called.includes(host.name)) continue
      markMappingSuspect(
        draft,
        host.name,
        `Outlet ${outletKey(ref)} was named “${pinned}” and is now “${alias}”: the plug of ${host.name} may have moved.`,
      )
    }
    fresh[outlet] = alias
  }
  if (Object.keys(fresh).length === 0) return
  draft.put('pins', pin.device, { ...pin, aliases: { ...pin.aliases, ...fresh } })
}

export function hostsOnOutlet(state: State, ref: DeviceRef): readonly HostPolicy[] {
  return policyIndex(state.policy).hostsOfOutlet(outletKey(ref))
}

export function markMappingSuspect(draft: Draft, host: string, sentence: string): void {
  if (hostRecordOf(draft.state, host).mappingSuspect !== undefined) return
  draft.putRecord(host, {
    mappingSuspect: { at: draft.now, sentence },
    mappingVerifiedAt: undefined,
    provenOutlets: undefined,
  })
  draft.report(
    'mapping-suspect',
    `${sentence} ${host} will not be power-cycled until its outlet mapping is verified: proxmox-watchdog outlets verify ${host}.`,
    { host },
  )
}

/**
 * Records changes to an outlet that the watchdog did not make. Such an outlet was switched by a person, or tripped the
 * device's protection.
 */
function recordExternalSwitch(draft: Draft, ref: DeviceRef, reading: Reading): void {
  const key = outletKey(ref)
  const before: OutletRecord = draft.state.outlets[key] ?? { key }
  const wasOn = before.lastState === 'on' && before.manuallyOffSince === undefined && before.offOnPurpose === undefined
  if (reading.state === 'unknown' || (reading.state === 'on' && wasOn) || isBeingSwitched(draft.state, key)) return
  const wasOff = before.offOnPurpose !== undefined || before.manuallyOffSince !== undefined
  if (reading.state === 'on') draft.put('outlets', key, { key, lastState: 'on', timerUntil: before.timerUntil })
  const tripped = tripCauseOf(reading)
  // The device may report that its protection tripped only after it has reported the outlet as off.
  if (reading.state === 'off' && before.manuallyOffSince !== undefined && before.tripped === undefined && tripped) {
    draft.put('outlets', key, { ...before, tripped })
  }
  // Only a change of state is reported.
  if (wasOff === (reading.state === 'off')) return
  const about = { device: ref.device, outlet: ref.outlet, host: hostsOnOutlet(draft.state, ref)[0]?.name }
  if (reading.state === 'off') {
    draft.put('outlets', key, { ...before, manuallyOffSince: draft.now, lastState: 'off', tripped })
    const mapped = about.host !== undefined || outletOf(draft.state, ref) !== undefined
    if (mapped) {
      const of = about.host === undefined ? '' : ` of ${about.host}`
      draft.report(
        'person-switched-off',
        `Outlet ${key}${of} was turned off ${turnedOffBy({ tripped })}. The watchdog will leave it off.`,
        about,
      )
    }
    return
  }
  startBootGrace(draft, ref)
  if (before.offOnPurpose !== undefined) {
    endRequest(draft, before.offOnPurpose.request)
    draft.report(
      'person-switched-on',
      `Outlet ${key} was turned back on by someone else: the request by ${before.offOnPurpose.by} to keep it off has ended.`,
      about,
    )
  } else if (before.manuallyOffSince !== undefined && about.host !== undefined) {
    draft.report('person-switched-on', `Outlet ${key} of ${about.host} is on again.`, about)
  }
}

/** Gives the hosts on an outlet time to boot after the outlet was turned on by hand. */
function startBootGrace(draft: Draft, ref: DeviceRef): void {
  for (const { name, bootGraceMs } of hostsOnOutlet(draft.state, ref)) {
    draft.putRecord(name, { bootGraceUntil: later(draft.now, bootGraceMs) })
  }
}

/**
 * Marks the host's configured outlet as possibly wrong if the host replied between two readings that show the outlet
 * without power.
 */
function observeMapping(
  draft: Draft,
  host: HostPolicy,
  device: string,
  before: LiveDeviceState,
  readings: Readonly<Record<string, Reading>>,
): void {
  const legs = host.levels[0] ?? []
  if (legs.length === 0 || legs.some((leg) => leg.device !== device)) return
  const lifeAt = draft.state.hostsNow[host.name]?.lastLifeAt
  if (lifeAt === undefined) return
  for (const leg of legs) {
    const earlier = readingIfUnpowered(before.readings[leg.outlet])
    const newer = readingIfUnpowered(readings[leg.outlet])
    if (!earlier || !newer || lifeAt.monoMs <= earlier.at.monoMs || lifeAt.monoMs >= newer.at.monoMs) return
    if ((earlier.state !== 'off' || newer.state !== 'off') && meterMayLag(draft, host)) return
  }
  if (legs.some((leg) => isBeingSwitched(draft.state, outletKey(leg)))) return
  const keys = legs.map(outletKey).join(', ')
  markMappingSuspect(draft, host.name, `${host.name} is responding although outlet ${keys} is off or draws no power.`)
}

/**
 * Reports whether a meter may still show a value from before the host started. Waiting for a newer value is harmless:
 * even if the configured outlet is wrong, it draws no power and so feeds no other machine.
 */
function meterMayLag({ state, now }: Draft, { name }: HostPolicy): boolean {
  const { bootGraceUntil, backAt, outage } = hostRecordOf(state, name)
  const seen = state.hostsNow[name]
  if (bootGraceUntil !== undefined || seen?.verdict === 'down') return true
  // The first probe result after the watchdog starts does not mean that the host itself has just started.
  const hasReturned =
    seen !== undefined && elapsedMs(roundOf(state).startedAt, seen.verdictSince) > 2 * state.policy.intervalMs
  const starts = [backAt, outage?.recoveredAt, hasReturned ? seen.verdictSince : undefined]
  return starts.some((at) => at !== undefined && sinceMs(state, at, now) < METER_LAG_MS)
}

function readingIfUnpowered(reading: Reading | undefined): Reading | undefined {
  const drawsNothing = reading?.watts !== undefined && reading.watts < NO_LOAD_WATTS
  return reading?.state === 'off' || drawsNothing ? reading : undefined
}

function trackHighPowerDraw(
  draft: Draft,
  device: string,
  before: LiveDeviceState,
  readings: Readonly<Record<string, Reading>>,
): LiveDeviceState['highPower'] {
  const high: Record<string, { since: LiveDeviceState['since']; told: boolean }> = {}
  for (const [outlet, { watts }] of Object.entries(readings)) {
    const maxWatts = outletOf(draft.state, { device, outlet })?.maxWatts
    const known = before.highPower[outlet]
    if (watts === undefined || maxWatts === undefined || watts <= maxWatts) {
      if (known?.told === true) {
        draft.report('high-power-over', `Outlet ${device}/${outlet} is back within its power limit.`, {
          device,
          outlet,
        })
      }
      continue
    }
    const since = known?.since ?? draft.now
    const ms = elapsedMs(since, draft.now)
    const isReported = known?.told === true || ms >= HIGH_POWER_AFTER_MS
    if (isReported && known?.told !== true) {
      draft.report(
        'high-power',
        `Outlet ${device}/${outlet} has drawn more than its limit of ${maxWatts} W for ${durationText(ms)} (currently ${Math.round(watts)} W).`,
        { device, outlet },
      )
    }
    high[outlet] = { since, told: isReported }
  }
  return high
}
