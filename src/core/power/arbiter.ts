import { formatList } from '../format.ts'
import { hostWatts } from '../queries/host-watts.ts'
import type { Draft } from '../state/draft.ts'
import {
  type DeviceRef,
  formatOutletList,
  isRecoveryTestPowerCut,
  type OutletProgress,
  outletKey,
  type PowerOperation,
  type PowerRequest,
} from '../state/features/power.ts'
import { memoizeByCollection } from '../state/memoize.ts'
import type { HostPolicy } from '../state/policy.ts'
import { getPolicyIndex, indexByName } from '../state/policy-index.ts'
import { listOperations, listRequests } from '../state/rows.ts'
import type { State } from '../state/types.ts'
import { addMs, elapsedMs, HOUR_MS } from '../time.ts'
import { firstUsableDeviceLevel } from './level.ts'
import { findDevicePolicy, listIntentionallyOffOutlets } from './outlets.ts'
import { describeRequest, endRequest, findWinningRequest } from './requests.ts'

/** Marks a target as an outlet rather than a host, as in `outlet:strip/1`. */
export const OUTLET_PREFIX = 'outlet:'

/** Returns the start of a message, such as `Outlet strip/1 of pve2 is` or `Outlets a/1 and b/1 of pve2 are`. */
export function formatOutletSubject({ target, outlets }: PowerOperation): string {
  const keys = formatList(outlets.map(({ ref }) => outletKey(ref)))
  const hostSuffix = target.startsWith(OUTLET_PREFIX) ? '' : ` of ${target}`
  return outlets.length === 1 ? `Outlet ${keys}${hostSuffix} is` : `Outlets ${keys}${hostSuffix} are`
}

/** Starts or changes the power operation of each target according to its highest-priority request. */
export function arbitratePowerRequests(draft: Draft): void {
  const requestTargets = requestedTargets(draft.state.requests)
  const operations = operationsByTarget(draft.state.operations)
  for (const target of requestTargets) arbitrateTarget(draft, target)
  for (const target of operations.keys()) if (!requestTargets.has(target)) arbitrateTarget(draft, target)
  restorePowerAfterExpiredRequests(draft)
}

const requestedTargets = memoizeByCollection((requests: State['requests']): ReadonlySet<string> => {
  const targets = new Set<string>()
  for (const { target, goal } of listRequests(requests)) if (goal !== 'hands-off') targets.add(target)
  return targets
})

export function arbitrateTarget(draft: Draft, target: string): void {
  const winner = findWinningRequest(draft.state, target)
  const operation = findTargetOperation(draft.state, target)
  if (operation !== undefined) {
    adaptOperationToWinningRequest(draft, operation, winner)
    return
  }
  if (winner === undefined) return
  if (winner.goal === 'off' && hasRequestTurnedOutletOff(draft.state, winner)) return
  beginOperation(draft, winner)
}

/**
 * Updates a running power operation if its request has ended or another request now has priority. The operation may be
 * converted to a different kind or aborted. The host is never left with only some of its outlets switched.
 */
function adaptOperationToWinningRequest(
  draft: Draft,
  operation: PowerOperation,
  winner: PowerRequest | undefined,
): void {
  if (winner?.id === operation.request.id) return
  const currentRequest = draft.state.requests[operation.request.id]
  if (
    winner !== undefined &&
    (currentRequest === undefined || winner.purpose !== currentRequest.purpose || winner.goal !== currentRequest.goal)
  ) {
    if (winner.goal === 'off') return convertOperation(draft, operation, 'off', winner)
    if (winner.goal === 'on' && operation.kind === 'off') return convertOperation(draft, operation, 'on', winner)
    if (winner.goal === 'on' && operation.kind === 'cycle')
      return abortOperation(draft, operation, 'outranked', describeRequest(winner))
  }
  if (currentRequest !== undefined || operation.phase === 'all-on' || operation.phase === 'stuck') return
  abortOperation(
    draft,
    operation,
    'claim-ended',
    `The request that started this operation (${operation.reason}) has ended.`,
  )
}

function abortOperation(draft: Draft, operation: PowerOperation, code: string, sentence: string): void {
  if (operation.aborted === undefined)
    draft.put('operations', operation.id, { ...operation, aborted: { code, sentence } })
}

/**
 * Hands a running power operation over to a higher-priority request. The operation keeps its record of the outlets that
 * it has already switched.
 */
function convertOperation(draft: Draft, operation: PowerOperation, kind: 'off' | 'on', request: PowerRequest): void {
  if (kind === 'off' && resolveTargetPolicy(draft.state, operation.target)?.mappingHash !== operation.mappingHash) {
    // The target's outlet mapping has changed since the operation began. Abort the operation, which turns the old
    // outlets back on. A new operation then turns the target's current outlets off.
    return abortOperation(draft, operation, 'outranked', describeRequest(request))
  }
  // End the power cycle request that is being replaced. Otherwise it would start a second cycle once the
  // higher-priority request ends.
  if (draft.state.requests[operation.request.id]?.goal === 'cycle') endRequest(draft, operation.request.id)
  const mustTurnOffAgain = kind === 'off' && (operation.phase === 'all-on' || operation.phase === 'stuck')
  draft.put('operations', operation.id, {
    ...operation,
    kind,
    purpose: request.purpose,
    reason: request.reason,
    request: { id: request.id, revision: request.revision },
    aborted: undefined,
    finalProbe: undefined,
    verifiesMapping: undefined,
    overridesProtected: request.overridesProtected,
    turningOnSince: undefined,
    onFailureReported: undefined,
    isBmcStart: undefined,
    mustBeOnBy: kind === 'off' ? undefined : operation.mustBeOnBy,
    phase: kind === 'on' ? 'all-on' : mustTurnOffAgain ? 'all-off' : operation.phase,
    outlets: operation.outlets.map((outlet): OutletProgress => {
      const resetOutlet = { ...outlet, identityOk: undefined, attempts: 0, nextAt: undefined }
      if (kind === 'on') return { ...resetOutlet, step: 'turning-on' }
      if (mustTurnOffAgain) return { ...resetOutlet, step: 'turning-off', offMayLandUntil: undefined }
      // An outlet that is meant to stay off does not need the device's auto-on timer.
      return outlet.step === 'arming' ? { ...outlet, step: 'turning-off', attempts: 0, nextAt: undefined } : outlet
    }),
  })
  draft.report(
    'claim-made',
    `${describeRequest(request)} has taken over the power operation in progress on ${operation.target}.`,
    {
      operation: operation.id,
      host: operation.target,
    },
  )
}

export function findTargetOperation(state: State, target: string): PowerOperation | undefined {
  return operationsByTarget(state.operations).get(target)
}

const operationsByTarget = memoizeByCollection((operations: State['operations']) =>
  indexByName(listOperations(operations), ({ target }) => target),
)

export function findHostPolicy(state: State, target: string): HostPolicy | undefined {
  return getPolicyIndex(state.policy).host(target)
}

/**
 * Returns the host policy that the safety guards use for a target. If the target is an outlet, returns a placeholder
 * host policy without probes.
 */
export function resolveTargetPolicy(state: State, target: string): HostPolicy | undefined {
  if (!target.startsWith(OUTLET_PREFIX)) return findHostPolicy(state, target)
  return {
    name: target,
    address: '',
    cluster: '',
    channels: [],
    levels: [[parseOutletKey(target.slice(OUTLET_PREFIX.length))]],
    mappingHash: target,
    runsHere: false,
    offHoldMs: state.policy.offHoldMs,
    bootGraceMs: 0,
    onWedged: 'alert',
  }
}

function hasRequestTurnedOutletOff(state: State, request: PowerRequest): boolean {
  return listIntentionallyOffOutlets(state.outlets).some(({ offOnPurpose }) => offOnPurpose?.request === request.id)
}

/** Records a new power operation. Nothing is sent to a device in this step. */
function beginOperation(draft: Draft, request: PowerRequest): void {
  const host = resolveTargetPolicy(draft.state, request.target)
  const level =
    host === undefined || isRecoveryTestPowerCut(request)
      ? 0
      : (firstUsableDeviceLevel(draft.state, host, 0, request.purpose) ?? 0)
  const offRefs = request.goal === 'on' ? listPoweredOffOutlets(draft.state, request.target, host) : []
  const refs = offRefs.length > 0 ? offRefs : (host?.levels[level] ?? [])
  if (refs.length === 0) {
    endRequest(draft, request.id)
    draft.report('order-refused', `${request.target} has no outlet that can be switched.`, { host: request.target })
    return
  }
  createOperation(draft, request, level, refs)
}

/**
 * Returns the target's outlets that were turned off by a power-off request or by hand. A power-on request turns these
 * outlets back on.
 */
function listPoweredOffOutlets(state: State, target: string, host: HostPolicy | undefined): DeviceRef[] {
  const hostOutletKeys = new Set(host?.levels.flat().map(outletKey))
  return Object.values(state.outlets)
    .filter(
      ({ key, offOnPurpose, manuallyOffSince }) =>
        offOnPurpose?.target === target ||
        (hostOutletKeys.has(key) && (offOnPurpose ?? manuallyOffSince) !== undefined),
    )
    .map(({ key }) => parseOutletKey(key))
}

function parseOutletKey(key: string): DeviceRef {
  const [device = '', ...outlet] = key.split('/')
  return { device, outlet: outlet.join('/') }
}

export function createOperation(
  draft: Draft,
  request: PowerRequest,
  level: number,
  refs: readonly DeviceRef[],
): PowerOperation {
  const host = resolveTargetPolicy(draft.state, request.target)
  const isAutomatic = request.purpose === 'recovery' || request.purpose === 'ups' || request.purpose === 'update'
  const needsFinalProbe =
    request.goal === 'cycle' && (isAutomatic || request.verifiesMapping === true || appearsDead(draft, request.target))
  const operation: PowerOperation = {
    id: draft.newId('plan'),
    target: request.target,
    kind: request.goal === 'off' ? 'off' : request.goal === 'on' ? 'on' : 'cycle',
    purpose: request.purpose,
    reason: request.reason,
    level,
    outage: draft.state.hosts[request.target]?.outage?.id,
    epoch: draft.state.meta.meta?.epoch ?? 0,
    request: { id: request.id, revision: request.revision },
    mappingHash: host?.mappingHash ?? request.target,
    outlets: refs.map((ref) => newOutletProgress(draft, request, ref)),
    evidence: [request.reason],
    watts: host && hostWatts(draft.state, host),
    phase: request.goal === 'on' ? 'all-on' : 'checking',
    createdAt: draft.now,
    holdMs: request.holdMs ?? host?.offHoldMs ?? 0,
    ...(needsFinalProbe ? { finalProbe: { askedAt: draft.now } } : {}),
    ...(request.overridesProtected === true ? { overridesProtected: true } : {}),
    ...(request.verifiesMapping === true ? { verifiesMapping: true } : {}),
  }
  draft.put('operations', operation.id, operation)
  if (needsFinalProbe) draft.addEffect({ kind: 'probe', hosts: [request.target] })
  if (operation.kind === 'cycle') {
    draft.report(
      'cycle-planned',
      `A power cycle of ${request.target} is planned (${formatOutletList(operation.outlets)}): ${request.reason}. The host will be probed again before the power is cut.`,
      { host: request.target, operation: operation.id },
    )
  }
  draft.scheduleWakeIn(0)
  return operation
}

/**
 * Reports whether the host appears dead. When an operator requests a power cycle of such a host, the watchdog first
 * probes it once more, in case it has just recovered.
 */
function appearsDead(draft: Draft, target: string): boolean {
  const liveHost = draft.state.liveHosts[target]
  if (liveHost?.verdict !== 'down') return false
  return liveHost.lastLifeAt === undefined || elapsedMs(liveHost.lastLifeAt, draft.now) > draft.state.policy.intervalMs
}

function newOutletProgress(draft: Draft, { goal }: PowerRequest, ref: DeviceRef): OutletProgress {
  const timerUntil = draft.state.outlets[outletKey(ref)]?.timerUntil
  const timer =
    timerUntil === undefined || goal !== 'off' ? {} : { timerArmed: 'yes' as const, deviceTimerAt: timerUntil }
  return { ref, step: goal === 'on' ? 'turning-on' : 'planned', attempts: 0, ...timer }
}

/** Turns outlets back on once the request that kept them off has ended. */
function restorePowerAfterExpiredRequests(draft: Draft): void {
  for (const outlet of listIntentionallyOffOutlets(draft.state.outlets)) {
    const offRecord = outlet.offOnPurpose
    if (offRecord === undefined || draft.state.requests[offRecord.request] !== undefined) continue
    if (
      findTargetOperation(draft.state, offRecord.target) !== undefined ||
      findWinningRequest(draft.state, offRecord.target) !== undefined
    )
      continue
    if (findDevicePolicy(draft.state, parseOutletKey(outlet.key).device) === undefined) {
      reportOrphanedOutlet(draft, outlet.key, offRecord.by)
      continue
    }
    const request: PowerRequest = {
      id: draft.newId('claim'),
      revision: 1,
      target: offRecord.target,
      purpose: 'operator',
      by: offRecord.by,
      reason: 'the request to keep it off has ended',
      goal: 'on',
      blocks: [],
      until: { at: addMs(draft.now, POWER_ON_REQUEST_TTL_MS) },
      madeAt: draft.now,
    }
    draft.put('requests', request.id, request)
    beginOperation(draft, request)
  }
}

function reportOrphanedOutlet(draft: Draft, key: string, by: string): void {
  draft.put('outlets', key, undefined)
  draft.report(
    'breadcrumb-orphaned',
    `Outlet ${key} was turned off at the request of ${by}. That request has ended, but the power device is no longer configured. Turn the outlet on manually.`,
    parseOutletKey(key),
  )
}

/**
 * The lifetime of a power-on request. Expiry is harmless: once the power operation has started, it keeps retrying even
 * without the request.
 */
export const POWER_ON_REQUEST_TTL_MS = HOUR_MS
