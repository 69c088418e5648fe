import type { GuardCode, Hold } from '../codes.ts'
import { formatList } from '../format.ts'
import { listPowerCutHolds } from '../guards/evaluate.ts'
import { createOperation, findHostPolicy, resolveTargetPolicy } from '../power/arbiter.ts'
import { firstUsableDeviceLevel } from '../power/level.ts'
import { describeTurnOffCause, getTripCause } from '../power/outlet-faults.ts'
import { endRequest } from '../power/requests.ts'
import type { Draft } from '../state/draft.ts'
import {
  formatOutletList,
  isRecoveryTestPowerCut,
  OPERATION_NAMES,
  outletKey,
  type PowerOperation,
} from '../state/features/power.ts'
import { getHostRecord } from '../state/initial.ts'
import { addMs, isReached } from '../time.ts'
import { getSlowestCommandMs, issueCommand, updateOperation } from './command.ts'
import { ensureFreshFinalProbe } from './final-probe.ts'
import { recordTestPowerCutProgress } from './recovery-test.ts'

/** The number of attempts to reach a power device before the host's fallback device is used. */
const MAX_IDENTIFY_ATTEMPTS = 3
/**
 * The number of power cycle timestamps to keep per host. It is higher than any reasonable daily limit on power cycles.
 */
const MAX_STORED_CYCLE_TIMES = 32
/** Extra time added to `mustBeOnBy`, the deadline for restoring power during a power cycle. */
const POWER_ON_DEADLINE_MARGIN_MS = 60_000
const MAPPING_CHANGED_MESSAGE = 'The host’s outlet configuration has changed.'

/**
 * Runs the checks that precede a power cut: verifies the identity of each device, probes the host again and rechecks
 * the safety guards.
 */
export function runChecksBeforePowerCut(draft: Draft, operation: PowerOperation): void {
  if (operation.aborted !== undefined)
    return cancelOperation(draft, operation, operation.aborted.code, operation.aborted.sentence)
  if (resolveTargetPolicy(draft.state, operation.target)?.mappingHash !== operation.mappingHash) {
    return cancelOperation(draft, operation, 'mapping-changed', MAPPING_CHANGED_MESSAGE)
  }
  if (operation.finalProbe?.alive === true && !operation.verifiesMapping) {
    return cancelOperation(
      draft,
      operation,
      'host-alive',
      `${operation.target} responded to the final probe (${operation.finalProbe.sentence}).`,
    )
  }
  for (const [index, outlet] of operation.outlets.entries()) {
    if (outlet.identityOk === false) {
      return cancelOperation(
        draft,
        operation,
        'identity-mismatch',
        `${outlet.ref.device} is reporting a different identity than the one on record.`,
      )
    }
    if (outlet.identityOk === true || outlet.command !== undefined) continue
    if (outlet.attempts >= MAX_IDENTIFY_ATTEMPTS)
      return fallBackOrCancel(draft, operation, outlet.lastError?.sentence ?? 'no reply')
    if (outlet.nextAt !== undefined && !isReached(outlet.nextAt, draft.now)) draft.scheduleWakeAt(outlet.nextAt)
    else issueCommand(draft, operation, index, 'identify')
  }
  const current = draft.state.operations[operation.id] as PowerOperation
  if (current.outlets.some(({ identityOk }) => identityOk !== true) || !ensureFreshFinalProbe(draft, current)) return
  decidePowerCut(draft, current)
}

function decidePowerCut(draft: Draft, operation: PowerOperation): void {
  const offOutlet = operation.outlets.find(({ before }) => before?.state === 'off')
  if (offOutlet !== undefined && operation.kind === 'cycle') {
    const key = outletKey(offOutlet.ref)
    const tripped = getTripCause(offOutlet.before)
    draft.put('outlets', key, {
      key,
      lastState: 'off',
      tripped,
      ...draft.state.outlets[key],
      manuallyOffSince: draft.now,
    })
    return cancelOperation(
      draft,
      operation,
      'switched-off-by-operator',
      `Outlet ${key} was already turned off ${describeTurnOffCause(draft.state.outlets[key])}.`,
    )
  }
  const unreadOutlet = operation.outlets.find(({ before }) => before === undefined || before.state === 'unknown')
  if (unreadOutlet !== undefined) {
    const key = outletKey(unreadOutlet.ref)
    return cancelOperation(draft, operation, 'power-device-unreachable', `Could not read the state of outlet ${key}.`)
  }
  const refusals = blockingGuards(draft, operation)
  if (refusals.length > 0) {
    const guards = refusals.map(({ code }) => code)
    return cancelOperation(
      draft,
      operation,
      guards[0] as string,
      refusals.map(({ sentence }) => sentence).join(' '),
      guards,
    )
  }
  beginPowerCut(draft, operation)
}

/** Returns the safety guards that block a power operation. They are rechecked before each OFF command. */
export function blockingGuards(draft: Draft, operation: PowerOperation): Hold<GuardCode>[] {
  const host = resolveTargetPolicy(draft.state, operation.target)
  if (host?.mappingHash !== operation.mappingHash)
    return [{ code: 'mapping-suspect', sentence: MAPPING_CHANGED_MESSAGE }]
  return listPowerCutHolds(draft.state, host, operation.purpose, draft.now, operation)
}

/**
 * Starts the power cut. For a power cycle, it updates the host's cycle count and sets the deadline for restoring power.
 * Both are stored in one transaction, before any OFF command is sent.
 */
function beginPowerCut(draft: Draft, operation: PowerOperation): void {
  const slowestCommandMs = Math.max(...operation.outlets.map((outlet) => getSlowestCommandMs(draft, outlet)))
  const cycleSuffix = countCycle(draft, operation)
  recordTestPowerCutProgress(draft, operation, { hasBegun: true })
  updateOperation(draft, operation.id, {
    phase: 'all-off',
    othersAlive: respondingNeighbourHosts(draft, operation),
    ...(operation.kind === 'cycle'
      ? { mustBeOnBy: addMs(draft.now, 3 * slowestCommandMs + operation.holdMs + POWER_ON_DEADLINE_MARGIN_MS) }
      : {}),
    outlets: operation.outlets.map((outlet) => ({
      ...outlet,
      attempts: 0,
      nextAt: undefined,
      step: operation.kind === 'cycle' ? 'arming' : 'turning-off',
    })),
  })
  const code = operation.kind === 'cycle' ? 'cycle-begun' : 'switched-off'
  const verb = operation.kind === 'cycle' ? 'power-cycled' : 'switched off'
  draft.report(
    code,
    `${operation.target} is being ${verb} via ${formatOutletList(operation.outlets)}${cycleSuffix}: ${operation.reason}.`,
    {
      host: operation.target,
      operation: operation.id,
    },
  )
  draft.scheduleWakeIn(0)
}

function countCycle(draft: Draft, operation: PowerOperation): string {
  if (operation.kind !== 'cycle' || operation.purpose !== 'recovery') return ''
  const record = getHostRecord(draft.state, operation.target)
  if (record.outage === undefined) return ''
  const outage = { ...record.outage, cycles: record.outage.cycles + 1 }
  draft.updateHostRecord(operation.target, {
    outage,
    cycleTimes: [...record.cycleTimes, draft.now].slice(-MAX_STORED_CYCLE_TIMES),
  })
  return ` (cycle ${outage.cycles} of ${draft.state.policy.maxCyclesPerOutage})`
}

/**
 * Takes back the count of a recovery that sent no OFF because the outlet's timer could not be armed. It is retried like a
 * cancelled one.
 */
export function uncountUnarmedCycle(draft: Draft, { target, purpose, aborted }: PowerOperation): void {
  const { outage, cycleTimes } = getHostRecord(draft.state, target)
  if (purpose !== 'recovery' || aborted?.code !== 'may-run-here' || outage === undefined || outage.cycles === 0) return
  draft.updateHostRecord(target, {
    outage: { ...outage, cycles: outage.cycles - 1 },
    cycleTimes: cycleTimes.slice(0, -1),
  })
  recordAbandonedRecovery(draft, target, aborted.sentence)
}

function recordAbandonedRecovery(draft: Draft, host: string, sentence: string): void {
  const liveState = draft.state.liveHosts[host]
  if (liveState === undefined) return
  const times = (liveState.abandoned?.times ?? 0) + 1
  draft.put('liveHosts', host, { ...liveState, abandoned: { at: draft.now, times, sentence } })
}

/** A host's recovery counts as blocked until an OFF is sent, because a cycle that has begun can still be refused. */
export function endRecoveryHold(draft: Draft, host: string): void {
  const liveState = draft.state.liveHosts[host]
  if (liveState !== undefined) {
    draft.put('liveHosts', host, {
      ...liveState,
      refusedSince: undefined,
      holdReported: undefined,
      abandoned: undefined,
    })
  }
}

/** Returns up to 64 responsive hosts that share a power device or a cluster with the operation's target. */
function respondingNeighbourHosts(draft: Draft, operation: PowerOperation): string[] {
  const targetHost = findHostPolicy(draft.state, operation.target)
  const devices = new Set(operation.outlets.map(({ ref }) => ref.device))
  const names: string[] = []
  for (const host of draft.state.policy.hosts) {
    if (host.name === operation.target || names.length >= 64) continue
    const liveState = draft.state.liveHosts[host.name]
    if (liveState?.verdict !== 'up' || liveState.failures > 0) continue
    const isNeighbour =
      host.cluster === targetHost?.cluster || host.levels.flat().some(({ device }) => devices.has(device))
    if (isNeighbour) names.push(host.name)
  }
  return names
}

/**
 * Cancels a power operation that has not cut any power, and ends the request that started it. Recovery then
 * re-evaluates the host from fresh probe results.
 */
export function cancelOperation(
  draft: Draft,
  operation: PowerOperation,
  code: string,
  sentence: string,
  guards = [code],
): void {
  draft.put('operations', operation.id, undefined)
  endRequest(draft, operation.request.id)
  recordTestPowerCutProgress(draft, operation, { failure: { code, sentence } })
  if (operation.purpose === 'recovery') recordAbandonedRecovery(draft, operation.target, sentence)
  draft.report(
    'cycle-abandoned',
    `The planned ${OPERATION_NAMES[operation.kind]} of ${operation.target} was cancelled before any outlet was switched: ${sentence}`,
    {
      host: operation.target,
      operation: operation.id,
      guards,
    },
  )
}

/**
 * Switches to the host's fallback power device when a device does not respond, or cancels the operation if there is no
 * fallback.
 */
function fallBackOrCancel(draft: Draft, operation: PowerOperation, reason: string): void {
  if (!tryFallbackDevice(draft, operation, reason))
    cancelOperation(draft, operation, 'power-device-unreachable', reason)
}

/**
 * Restarts the operation on the host's next fallback power device, and returns false if there is none. The caller must
 * ensure that the operation has not left any outlet off.
 */
export function tryFallbackDevice(draft: Draft, operation: PowerOperation, reason: string): boolean {
  const host = findHostPolicy(draft.state, operation.target)
  const request = draft.state.requests[operation.request.id]
  const level =
    host === undefined ? undefined : firstUsableDeviceLevel(draft.state, host, operation.level + 1, operation.purpose)
  const refs = level === undefined ? undefined : host?.levels[level]
  // Do not fall back during a recovery test. The test's safety checks covered the outlets of the primary device, but
  // not those of a fallback device.
  if (request === undefined || level === undefined || refs === undefined || isRecoveryTestPowerCut(operation))
    return false
  draft.put('operations', operation.id, undefined)
  draft.report(
    'cycle-fallback',
    `Using the fallback power device for ${operation.target} (${formatList(refs.map(outletKey))}): ${reason}`,
    {
      host: operation.target,
      operation: operation.id,
    },
  )
  createOperation(draft, request, level, refs)
  return true
}
