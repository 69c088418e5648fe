import type { Device, Operation, Outlet, PowerRequest as RequestView } from '../../api/power.ts'
import { cachedPerCollection } from '../../core/state/derived.ts'
import {
  type OutletProgress,
  outletKey,
  type PowerOperation,
  type PowerRequest,
} from '../../core/state/features/power.ts'
import type { DevicePolicy, HostPolicy } from '../../core/state/policy.ts'
import { policyIndex } from '../../core/state/policy-index.ts'
import type { State } from '../../core/state/types.ts'
import { type At, later } from '../../core/time.ts'
import { mapDefined, msUntilDue, toFutureTime, toPastTime } from './moments.ts'

/** Most outlet names are plain numbers, which are compared without loading collation data. */
const compareOutletNames = (one: string, other: string) =>
  Number(one) - Number(other) || one.localeCompare(other, 'en', { numeric: true })

type PoweredHost = { readonly host: HostPolicy; readonly level: number }

/** Lists all outlets: those that are configured, those that power a host, and those that the device reports. */
export function outletsOf(state: State, now: At): Outlet[] {
  const feeding = hostsByOutlet(state)
  const outlets: Outlet[] = []
  for (const device of state.policy.devices) {
    for (const outlet of outletNames(device, state)) {
      outlets.push(outletOf(device, outlet, feeding.get(outletKey({ device: device.name, outlet })), state, now))
    }
  }
  return outlets
}

function hostsByOutlet(state: State): Map<string, PoweredHost> {
  const feeding = new Map<string, PoweredHost>()
  for (const host of state.policy.hosts) {
    host.levels.forEach((refs, level) => {
      for (const ref of refs) feeding.set(outletKey(ref), { host, level })
    })
  }
  return feeding
}

/** Indexes the per-outlet steps of the running power operations by `DEVICE/OUTLET`. */
const legsByOutlet = cachedPerCollection((operations: State['operations']) => {
  const legs = Object.values(operations).flatMap((operation: PowerOperation) =>
    operation.outlets.map((leg: OutletProgress) => ({ leg, owed: mustTurnBackOn(operation, leg) })),
  )
  return Map.groupBy(legs, ({ leg }) => outletKey(leg.ref))
})

function outletNames(device: DevicePolicy, state: State): string[] {
  const names = new Set(device.outlets.map((outlet) => outlet.outlet))
  for (const host of policyIndex(state.policy).hostsOfDevice(device.name)) {
    for (const ref of host.levels.flat()) if (ref.device === device.name) names.add(ref.outlet)
  }
  for (const name of Object.keys(state.devicesNow[device.name]?.readings ?? {})) names.add(name)
  return [...names].sort(compareOutletNames)
}

function outletOf(device: DevicePolicy, name: string, feeds: PoweredHost | undefined, state: State, now: At): Outlet {
  const ref = { device: device.name, outlet: name }
  const key = outletKey(ref)
  const policy = policyIndex(state.policy).outlet(ref)
  const reading = state.devicesNow[device.name]?.readings[name]
  const record = state.outlets[key]
  const legs = legsByOutlet(state.operations).get(key) ?? []
  // An invalid meter reading is treated as missing.
  const watts = Number.isFinite(reading?.watts) ? reading?.watts : undefined
  const maxWatts = policy?.maxWatts
  return {
    device: device.name,
    outlet: name,
    label: policy?.label,
    alias: reading?.alias,
    host: feeds?.host.name,
    cluster: feeds?.host.cluster,
    level: feeds?.level,
    state: reading?.state ?? 'unknown',
    watts,
    maxWatts,
    overLimit: watts !== undefined && maxWatts !== undefined && watts > maxWatts,
    protected: policy?.protected === true,
    read: mapDefined(reading, (known) => toPastTime(known.at, now)),
    offByUs: legs.some(({ owed }) => owed),
    deviceTimer: mapDefined(
      legs.map(({ leg }) => armedTimerDeadline(leg)).find((at) => at !== undefined),
      (at) => toFutureTime(at, now),
    ),
    offByPersonSince: mapDefined(record?.manuallyOffSince, (at) => toPastTime(at, now)),
    tripped: mapDefined(record?.manuallyOffSince, () => record?.tripped),
    offOnPurpose: mapDefined(record?.offOnPurpose, ({ by, at }) => ({ by, since: toPastTime(at, now) })),
  }
}

export function devicesOf(state: State, now: At): Device[] {
  return state.policy.devices.map(({ name, driver }) => {
    const known = state.devicesNow[name]
    const pin = state.pins[name]
    const faults = Object.values(known?.faults ?? {}).flat()
    return {
      name,
      driver,
      reachable: known?.reachable ?? null,
      since: mapDefined(known?.since, (at) => toPastTime(at, now)),
      failures: known?.failures ?? 0,
      identityOk: known?.identityOk,
      pinned: mapDefined(pin, ({ deviceId, model, at }) => ({ deviceId, model, since: toPastTime(at, now) })),
      lastError: known?.lastError,
      faults:
        faults.length === 0
          ? undefined
          : faults.map(({ code, sentence, remedy }) => ({ code, sentence: `${sentence} ${remedy}` })),
    }
  })
}

/** Reports whether the watchdog turned the outlet off and still has to turn it on and verify that. */
function mustTurnBackOn(operation: PowerOperation, leg: OutletProgress): boolean {
  return operation.kind !== 'off' && leg.offCommittedAt !== undefined && leg.step !== 'on'
}

export function operationsOf(state: State, now: At): Operation[] {
  return Object.values(state.operations).map((operation) => operationOf(operation, now))
}

export function operationOf(operation: PowerOperation, now: At): Operation {
  return {
    id: operation.id,
    target: operation.target,
    kind: operation.kind,
    purpose: operation.purpose,
    reason: operation.reason,
    barrier: operation.phase,
    level: operation.level,
    basis: [...operation.evidence],
    created: toPastTime(operation.createdAt, now),
    holdMs: operation.holdMs,
    holdEnds: mapDefined(offPeriodEnd(operation, now), (at) => toFutureTime(at, now)),
    mustBeOnBy: mapDefined(operation.mustBeOnBy, (at) => toFutureTime(at, now)),
    aborted: operation.aborted,
    verifiesMapping: operation.verifiesMapping === true,
    legs: operation.outlets.map((leg) => ({
      device: leg.ref.device,
      outlet: leg.ref.outlet,
      step: leg.step,
      attempts: leg.attempts,
      state: leg.last?.state,
      watts: leg.last?.watts,
      owesOn: mustTurnBackOn(operation, leg),
      deviceTimer: mapDefined(armedTimerDeadline(leg), (at) => toFutureTime(at, now)),
      lastError: leg.lastError,
    })),
  }
}

function armedTimerDeadline(leg: OutletProgress): At | undefined {
  return leg.timerArmed === 'yes' ? leg.deviceTimerAt : undefined
}

/**
 * Returns when the outlets are due to be turned on again. The off time counts from the power-off or from when this
 * process first saw the outlets off, whichever gives the earlier result.
 */
function offPeriodEnd(operation: PowerOperation, now: At): At | undefined {
  const ends = [operation.allOffAt, operation.holdSeenAt]
    .filter((at) => at !== undefined)
    .map((at) => later(at, operation.holdMs))
    .sort((one, other) => msUntilDue(one, now) - msUntilDue(other, now))
  return operation.allOffAt === undefined ? undefined : ends[0]
}

export function requestOf(request: PowerRequest, now: At): RequestView {
  const { until } = request
  const end = until === 'release' ? undefined : 'at' in until ? until.at : later(until.renewedAt, until.ttlMs)
  return {
    id: request.id,
    target: request.target,
    purpose: request.purpose,
    by: request.by,
    reason: request.reason,
    goal: request.goal,
    blocks: [...request.blocks],
    made: toPastTime(request.madeAt, now),
    ends: mapDefined(end, (at) => toFutureTime(at, now)),
    renewed: until !== 'release' && 'renewedAt' in until,
  }
}
