import { formatDurationText } from '../format.ts'
import { checkPowerOnSurvives, DISRUPTIVE_PURPOSES } from '../guards/cluster.ts'
import { findHostPolicy, formatOutletSubject } from '../power/arbiter.ts'
import type { Draft } from '../state/draft.ts'
import { isRecoveryTestPowerCut, outletKey, type PowerOperation } from '../state/features/power.ts'
import { getRoundState } from '../state/initial.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../time.ts'
import { issueCommand, updateOperation, updateOutletProgress } from './command.ts'
import { isShortCut } from './first-cut.ts'
import { checkReplyWhileOff, isMappingCheckPending, OTHER_HOST_FAILURE_WINDOW_MS } from './mapping.ts'
import { abortAndRestorePower, detectUnexpectedPowerOn, startTurningOn } from './turning-off.ts'

/**
 * The delays after a power cut at which the host is probed. A host that still replies is not powered by the outlet that
 * was turned off.
 */
export const MAPPING_PROBE_DELAYS_MS: readonly number[] = [10_000, 20_000]
/**
 * A recovery test probes sooner and more often, so that it can restore power quickly if it cut the wrong outlet. So does
 * the power failure plan if another host is up, because its cut is over before the usual probes.
 */
const EARLY_PROBE_DELAYS_MS: readonly number[] = [1_000, 5_000, ...MAPPING_PROBE_DELAYS_MS]

/**
 * Handles an operation whose outlets are confirmed to be off. A power cycle waits for its off time to pass, and a
 * power-off operation finishes.
 */
export function advanceOffPeriod(draft: Draft, operation: PowerOperation): void {
  if (operation.aborted !== undefined) return abortAndRestorePower(draft, operation)
  if (operation.kind === 'off') return finishPowerOffOperation(draft, operation)
  const aborted = detectUnexpectedPowerOn(draft, operation) ?? detectImminentFence(draft, operation)
  if (aborted !== undefined) return abortAndRestorePower(draft, { ...operation, aborted })
  const reply = checkReplyWhileOff(draft, operation)
  if (reply === 'aborted') return abortAndRestorePower(draft, draft.state.operations[operation.id] as PowerOperation)
  const end = offPeriodEnd(draft, operation)
  if (!isReached(end, draft.now)) {
    probeToVerifyOutletMapping(draft, operation)
    return draft.scheduleWakeAt(end)
  }
  // Slow probes may need longer than a short cut to show that the wrong host has lost its power.
  const checksEnd = offPeriodEnd(draft, { ...operation, holdMs: OTHER_HOST_FAILURE_WINDOW_MS })
  if (isShortCut(draft.state, operation) && isMappingCheckPending(operation) && !isReached(checksEnd, draft.now))
    return draft.scheduleWakeAt(checksEnd)
  if (reply === undefined) return endOffPeriod(draft, operation, end)
  // A completed power cycle would count as proof that these outlets power the host.
  const sentence = `${operation.target} has responded again, and the state of its outlet is not known.`
  abortAndRestorePower(draft, { ...operation, aborted: { code: 'host-alive', sentence } })
}

/** Returns a reason to end the off period early if HA is about to reset a node that the power-on needs. */
function detectImminentFence({ state }: Draft, { target, purpose }: PowerOperation): PowerOperation['aborted'] {
  const host = findHostPolicy(state, target)
  if (host === undefined || !DISRUPTIVE_PURPOSES.includes(purpose)) return undefined
  const sentence = checkPowerOnSurvives({ state, host })
  return sentence === undefined ? undefined : { code: 'ha-transition', sentence }
}

function endOffPeriod(draft: Draft, operation: PowerOperation, plannedEnd: Instant): void {
  const extensionMs = isShortCut(draft.state, operation) ? elapsedMs(plannedEnd, draft.now) : 0
  draft.report(
    'outlets-turning-on',
    `${formatOutletSubject(operation)} being turned on after ${formatDurationText(operation.holdMs + extensionMs)}.`,
    {
      host: operation.target,
      operation: operation.id,
    },
  )
  startTurningOn(draft, operation)
  updateOperation(draft, operation.id, { offWatts: sumMeteredWatts(draft, operation) })
}

function sumMeteredWatts({ state }: Draft, { outlets }: PowerOperation): number | undefined {
  const draws = outlets.flatMap(({ ref }) => state.liveDevices[ref.device]?.readings[ref.outlet]?.watts ?? [])
  return draws.length === outlets.length ? draws.reduce((sum, watts) => sum + watts, 0) : undefined
}

/**
 * Returns the time at which the off period of a power cycle ends, normally on the monotonic clock. If the watchdog's
 * machine has rebooted since power was cut, the wall clock is used instead. Because the wall clock may be wrong, the
 * period ends at most `holdMs` after this process started.
 */
export function offPeriodEnd(draft: Pick<Draft, 'state' | 'now'>, operation: PowerOperation): Instant {
  const allOffAt = operation.allOffAt ?? draft.now
  const scheduledEnd = addMs(allOffAt, operation.holdMs)
  if (allOffAt.bootId === draft.now.bootId) return scheduledEnd
  const endAfterRestart = addMs(getRoundState(draft.state).startedAt, operation.holdMs)
  const remainingWallMs = scheduledEnd.wallMs - draft.now.wallMs
  const endByWallClock = addMs(draft.now, Math.max(0, remainingWallMs))
  return endByWallClock.monoMs < endAfterRestart.monoMs ? endByWallClock : endAfterRestart
}

function probeToVerifyOutletMapping(draft: Draft, operation: PowerOperation): void {
  const mayHitRunningHost = operation.purpose === 'ups' && (operation.othersAlive ?? []).length > 0
  const delaysMs =
    isRecoveryTestPowerCut(operation) || mayHitRunningHost ? EARLY_PROBE_DELAYS_MS : MAPPING_PROBE_DELAYS_MS
  const probesSent = operation.mappingProbes ?? delaysMs.length
  const delayMs = delaysMs[probesSent]
  if (delayMs === undefined || operation.allOffAt === undefined) return
  const at = addMs(operation.allOffAt, delayMs)
  if (!isReached(at, draft.now)) return draft.scheduleWakeAt(at)
  updateOperation(draft, operation.id, { mappingProbes: probesSent + 1 })
  draft.addEffect({ kind: 'probe', hosts: [operation.target, ...(operation.othersAlive ?? [])] })
  const next = delaysMs[probesSent + 1]
  if (next !== undefined) draft.scheduleWakeAt(addMs(operation.allOffAt, next))
  else if (isShortCut(draft.state, operation) && operation.watts !== undefined) readMeters(draft, operation)
}

/** Devices are not polled during a cut. This reading shows whether a meter is quick enough to follow a short one. */
function readMeters(draft: Draft, operation: PowerOperation): void {
  for (const [index, { attempts }] of operation.outlets.entries()) {
    issueCommand(draft, operation, index, 'read')
    // The check of the mapping must still get its own read.
    updateOutletProgress(draft, operation.id, index, { attempts })
  }
}

/**
 * Completes a power-off operation. The device's auto-on timer is disarmed first, because it would otherwise turn the
 * outlet back on.
 */
function finishPowerOffOperation(draft: Draft, operation: PowerOperation): void {
  for (const [index, outlet] of operation.outlets.entries()) {
    if (outlet.timerArmed !== 'yes') continue
    if (outlet.nextAt !== undefined && !isReached(outlet.nextAt, draft.now)) draft.scheduleWakeAt(outlet.nextAt)
    else issueCommand(draft, operation, index, 'disarm')
  }
  const current = draft.state.operations[operation.id] as PowerOperation
  if (current.outlets.some(({ timerArmed, command }) => timerArmed === 'yes' || command !== undefined)) return
  const request = draft.state.requests[operation.request.id]
  for (const { ref } of operation.outlets) {
    const key = outletKey(ref)
    const by = request?.by ?? operation.reason
    draft.put('outlets', key, {
      key,
      lastState: 'off',
      offOnPurpose: { request: operation.request.id, target: operation.target, by, at: draft.now },
    })
  }
  draft.put('operations', operation.id, undefined)
  draft.addEffect({ kind: 'breadcrumb-remove', operation: operation.id })
  draft.scheduleWakeIn(0)
}
