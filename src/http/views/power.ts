import type { Device, Operation, Outlet, PowerRequest as RequestView } from '../../api/power.ts'
import { offPeriodEnd } from '../../core/operations/off-period.ts'
import {
  type OutletProgress,
  outletKey,
  type PowerOperation,
  type PowerRequest,
} from '../../core/state/features/power.ts'
import { memoizeByCollection } from '../../core/state/memoize.ts'
import type { DevicePolicy, HostPolicy } from '../../core/state/policy.ts'
import { getPolicyIndex } from '../../core/state/policy-index.ts'
import type { State } from '../../core/state/types.ts'
import { addMs, type Instant } from '../../core/time.ts'
import { mapDefined, toFutureTime, toPastTime } from './timestamps.ts'

/**
 * Compares outlet names in natural order. Most names are plain numbers, so a numeric comparison is tried first. This
 * avoids loading the collation data for `localeCompare`.
 */
const compareOutletNames = (a: string, b: string) =>
  Number(a) - Number(b) || a.localeCompare(b, 'en', { numeric: true })

type PoweredHost = { readonly host: HostPolicy; readonly level: number }

/** Lists all outlets: those that are configured, those that power a host, and those that the device reports. */
export function listOutletViews(state: State, now: Instant): Outlet[] {
  const poweredHosts = hostsByOutlet(state)
  const outlets: Outlet[] = []
  for (const device of state.policy.devices) {
    for (const outlet of outletNames(device, state)) {
      outlets.push(
        toOutletView(device, outlet, poweredHosts.get(outletKey({ device: device.name, outlet })), state, now),
      )
    }
  }
  return outlets
}

function hostsByOutlet(state: State): Map<string, PoweredHost> {
  const poweredHosts = new Map<string, PoweredHost>()
  for (const host of state.policy.hosts) {
    host.levels.forEach((refs, level) => {
      for (const ref of refs) poweredHosts.set(outletKey(ref), { host, level })
    })
  }
  return poweredHosts
}

/** Maps each `DEVICE/OUTLET` key to that outlet's progress in the running power operations. */
const progressByOutlet = memoizeByCollection((operations: State['operations']) => {
  const progressEntries = Object.values(operations).flatMap((operation: PowerOperation) =>
    operation.outlets.map((progress: OutletProgress) => ({
      leg: progress,
      owed: needsPowerRestore(operation, progress),
    })),
  )
  return Map.groupBy(progressEntries, ({ leg: progress }) => outletKey(progress.ref))
})

function outletNames(device: DevicePolicy, state: State): string[] {
  const names = new Set(device.outlets.map((outlet) => outlet.outlet))
  for (const host of getPolicyIndex(state.policy).hostsOnDevice(device.name)) {
    for (const ref of host.levels.flat()) if (ref.device === device.name) names.add(ref.outlet)
  }
  for (const name of Object.keys(state.liveDevices[device.name]?.readings ?? {})) names.add(name)
  return [...names].sort(compareOutletNames)
}

function toOutletView(
  device: DevicePolicy,
  name: string,
  poweredHost: PoweredHost | undefined,
  state: State,
  now: Instant,
): Outlet {
  const ref = { device: device.name, outlet: name }
  const key = outletKey(ref)
  const policy = getPolicyIndex(state.policy).outlet(ref)
  const reading = state.liveDevices[device.name]?.readings[name]
  const record = state.outlets[key]
  const progressEntries = progressByOutlet(state.operations).get(key) ?? []
  // An invalid meter reading is treated as missing.
  const watts = Number.isFinite(reading?.watts) ? reading?.watts : undefined
  const maxWatts = policy?.maxWatts
  return {
    device: device.name,
    outlet: name,
    label: policy?.label,
    alias: reading?.alias,
    host: poweredHost?.host.name,
    cluster: poweredHost?.host.cluster,
    level: poweredHost?.level,
    state: reading?.state ?? 'unknown',
    watts,
    maxWatts,
    overLimit: watts !== undefined && maxWatts !== undefined && watts > maxWatts,
    protected: policy?.protected === true,
    read: mapDefined(reading, (outletReading) => toPastTime(outletReading.at, now)),
    stale: state.liveDevices[device.name]?.reachable === false || undefined,
    offByUs: progressEntries.some(({ owed }) => owed),
    deviceTimer: mapDefined(
      progressEntries.map(({ leg: progress }) => armedTimerDeadline(progress)).find((at) => at !== undefined),
      (at) => toFutureTime(at, now),
    ),
    offByPersonSince: mapDefined(record?.manuallyOffSince, (at) => toPastTime(at, now)),
    tripped: mapDefined(record?.manuallyOffSince, () => record?.tripped),
    offOnPurpose: mapDefined(record?.offOnPurpose, ({ by, at }) => ({ by, since: toPastTime(at, now) })),
  }
}

export function listDeviceViews(state: State, now: Instant): Device[] {
  return state.policy.devices.map(({ name, driver }) => {
    const liveState = state.liveDevices[name]
    const pin = state.pins[name]
    const faults = Object.values(liveState?.faults ?? {}).flat()
    return {
      name,
      driver,
      reachable: liveState?.reachable ?? null,
      since: mapDefined(liveState?.since, (at) => toPastTime(at, now)),
      failures: liveState?.failures ?? 0,
      identityOk: liveState?.identityOk,
      pinned: mapDefined(pin, ({ deviceId, model, at }) => ({ deviceId, model, since: toPastTime(at, now) })),
      lastError: liveState?.lastError,
      faults:
        faults.length === 0
          ? undefined
          : faults.map(({ code, sentence, remedy }) => ({ code, sentence: `${sentence} ${remedy}` })),
    }
  })
}

/**
 * Reports whether the watchdog turned the outlet off and has not yet confirmed that it is back on. It is false for
 * power-off operations, which leave the outlet off.
 */
function needsPowerRestore(operation: PowerOperation, progress: OutletProgress): boolean {
  return operation.kind !== 'off' && progress.offCommittedAt !== undefined && progress.step !== 'on'
}

export function listOperationViews(state: State, now: Instant): Operation[] {
  return Object.values(state.operations).map((operation) => toOperationView(state, operation, now))
}

function toOperationView(state: State, operation: PowerOperation, now: Instant): Operation {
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
    holdEnds: mapDefined(operation.allOffAt, () => toFutureTime(offPeriodEnd({ state, now }, operation), now)),
    mustBeOnBy: mapDefined(operation.mustBeOnBy, (at) => toFutureTime(at, now)),
    aborted: operation.aborted,
    verifiesMapping: operation.verifiesMapping === true,
    legs: operation.outlets.map((progress) => ({
      device: progress.ref.device,
      outlet: progress.ref.outlet,
      step: progress.step,
      attempts: progress.attempts,
      state: progress.last?.state,
      watts: progress.last?.watts,
      owesOn: needsPowerRestore(operation, progress),
      deviceTimer: mapDefined(armedTimerDeadline(progress), (at) => toFutureTime(at, now)),
      lastError: progress.lastError,
    })),
  }
}

function armedTimerDeadline(progress: OutletProgress): Instant | undefined {
  return progress.timerArmed === 'yes' ? progress.deviceTimerAt : undefined
}

export function toRequestView(request: PowerRequest, now: Instant): RequestView {
  const { until } = request
  const end = until === 'release' ? undefined : 'at' in until ? until.at : addMs(until.renewedAt, until.ttlMs)
  return {
    id: request.id,
    target: request.target,
    purpose: request.purpose,
    by: request.by,
    reason: request.reason,
    runKind: request.runKind,
    goal: request.goal,
    blocks: [...request.blocks],
    made: toPastTime(request.madeAt, now),
    ends: mapDefined(end, (at) => toFutureTime(at, now)),
    renewed: until !== 'release' && 'renewedAt' in until,
  }
}
