import { formatDurationText } from '../format.ts'
import { formatOutletSubject } from '../power/arbiter.ts'
import type { Draft } from '../state/draft.ts'
import {
  classifyPlannedCycle,
  OPERATION_NAMES,
  type OutletProgress,
  outletKey,
  type PowerOperation,
} from '../state/features/power.ts'
import { addMs, isReached } from '../time.ts'
import {
  autoOnTimerSeconds,
  getSlowestCommandMs,
  issueCommand,
  updateOperation,
  updateOutletProgress,
} from './command.ts'
import { ensureFreshFinalProbe, issueOffCommand, keepProbingDuringPowerOff } from './final-probe.ts'
import { isShortCut } from './first-cut.ts'
import { blockingGuards, endRecoveryHold } from './prechecks.ts'

const MAX_POWER_OFF_ATTEMPTS = 3
/** The interval between reads of an outlet while an earlier OFF command may still take effect. */
export const REREAD_INTERVAL_MS = 2_000

/**
 * Turns off the operation's outlets and verifies their state. The safety guards are rechecked before each OFF command.
 */
export function advancePowerOffPhase(draft: Draft, operation: PowerOperation): void {
  if (operation.aborted !== undefined) return abortAndRestorePower(draft, operation)
  for (const index of operation.outlets.keys()) {
    const current = draft.state.operations[operation.id]
    if (current === undefined || current.aborted !== undefined) break
    advanceOutletPowerOff(draft, current, index)
  }
  const current = draft.state.operations[operation.id]
  if (current === undefined) return
  const aborted = current.aborted ?? detectUnexpectedPowerOn(draft, current)
  if (aborted !== undefined) return abortAndRestorePower(draft, { ...current, aborted })
  if (current.outlets.every(({ step, command }) => step === 'off' && command === undefined))
    beginOffPeriod(draft, current)
  else keepProbingDuringPowerOff(draft, current)
}

/** Returns a reason to abort if a user or the device itself has turned an outlet back on after it was confirmed off. */
export function detectUnexpectedPowerOn(draft: Draft, { outlets }: PowerOperation): PowerOperation['aborted'] {
  for (const { ref, step, offConfirmedAt } of outlets) {
    const device = draft.state.liveDevices[ref.device]
    const reading = device?.identityOk === false ? undefined : device?.readings[ref.outlet]
    if (step !== 'off' || reading?.state !== 'on' || offConfirmedAt === undefined) continue
    if (reading.at.bootId === offConfirmedAt.bootId && reading.at.monoMs <= offConfirmedAt.monoMs) continue
    return {
      code: 'switched-on',
      sentence: `Outlet ${outletKey(ref)} was turned back on without a command from the watchdog.`,
    }
  }
  return undefined
}

function advanceOutletPowerOff(draft: Draft, operation: PowerOperation, index: number): void {
  const outlet = operation.outlets[index] as OutletProgress
  if (outlet.command !== undefined || outlet.step === 'off') return
  if (outlet.nextAt !== undefined && !isReached(outlet.nextAt, draft.now)) return draft.scheduleWakeAt(outlet.nextAt)
  if (outlet.attempts >= MAX_POWER_OFF_ATTEMPTS || (outlet.offTries ?? 0) >= MAX_POWER_OFF_ATTEMPTS) {
    const sentence = `Outlet ${outletKey(outlet.ref)} could not be turned off: ${outlet.lastError?.sentence ?? 'it is still on.'}`
    return updateOperation(draft, operation.id, { aborted: { code: 'off-failed', sentence } })
  }
  // The device's identity has to be verified again in two cases: the watchdog has restarted, or a request with higher
  // priority has taken over the operation.
  if (outlet.identityOk !== true) return issueCommand(draft, operation, index, 'identify')
  if (outlet.step === 'arming') {
    return issueCommand(draft, operation, index, 'arm', { armSeconds: autoOnTimerSeconds(operation) })
  }
  // The outcome of an earlier OFF command is unknown, so read the outlet's state before sending another command.
  if (outlet.offMayLandUntil !== undefined) return issueCommand(draft, operation, index, 'read')
  // The host is probed one last time before its power is cut. One probe covers all outlets, so wait until every device
  // is ready before sending it.
  if (operation.outlets.some(isPreparingForPowerOff) || !ensureFreshFinalProbe(draft, operation)) return
  const refusals = blockingGuards(draft, operation)
  if (refusals.length > 0) {
    const sentence = refusals.map((refusal) => refusal.sentence).join(' ')
    return updateOperation(draft, operation.id, { aborted: { code: (refusals[0] as { code: string }).code, sentence } })
  }
  updateOutletProgress(draft, operation.id, index, {
    offCommittedAt: outlet.offCommittedAt ?? draft.now,
    offTries: (outlet.offTries ?? 0) + 1,
  })
  endRecoveryHold(draft, operation.target)
  issueOffCommand(draft, operation, index)
}

function isPreparingForPowerOff({ step, identityOk }: OutletProgress): boolean {
  return step === 'arming' || (step === 'turning-off' && identityOk !== true)
}

/**
 * Handles an OFF command that is known to have had no effect. Before the command is retried, the device's identity is
 * verified and the host is probed again.
 */
export function handleIneffectiveOffCommand(
  draft: Draft,
  operation: PowerOperation,
  index: number,
  reason: string,
  waitMs: number,
): void {
  const outlet = operation.outlets[index] as OutletProgress
  // The device's timer for a short cut could run out before the next attempt, which would leave the cut without one.
  const mustArmAgain = outlet.timerArmed === 'yes' && isShortCut(draft.state, operation)
  updateOutletProgress(draft, operation.id, index, {
    ...(mustArmAgain && { step: 'arming' }),
    identityOk: undefined,
    offMayLandUntil: undefined,
    nextAt: addMs(draft.now, waitMs),
  })
  if (operation.finalProbe !== undefined)
    updateOperation(draft, operation.id, { finalProbe: { ...operation.finalProbe, spent: true } })
  if ((outlet.offTries ?? 0) < MAX_POWER_OFF_ATTEMPTS) {
    const retryNote =
      operation.finalProbe === undefined ? '' : `, and ${operation.target} will be probed again before the next attempt`
    draft.report('off-not-landed', `Outlet ${outletKey(outlet.ref)} is still on${retryNote}: ${reason}`, {
      host: operation.target,
      operation: operation.id,
    })
  }
  draft.scheduleWakeIn(waitMs)
}

/**
 * Handles the result of reading an outlet that is being turned off. If the outlet is off, the power cut is confirmed.
 * If it is still on, it is read again until the OFF command can no longer take effect.
 */
export function handleReadingDuringPowerOff(
  draft: Draft,
  operation: PowerOperation,
  index: number,
  state: 'on' | 'off' | 'unknown',
): void {
  const outlet = operation.outlets[index] as OutletProgress
  if (state === 'off') return recordPowerOffConfirmed(draft, operation, index)
  const isOffPending = outlet.offMayLandUntil !== undefined && !isReached(outlet.offMayLandUntil, draft.now)
  // Reading the outlet does not count as an attempt to turn it off.
  updateOutletProgress(draft, operation.id, index, {
    attempts: Math.max(0, outlet.attempts - 1),
    nextAt: addMs(draft.now, REREAD_INTERVAL_MS),
  })
  if (isOffPending || state === 'unknown') return draft.scheduleWakeIn(REREAD_INTERVAL_MS)
  handleIneffectiveOffCommand(
    draft,
    operation,
    index,
    outlet.lastError?.sentence ?? 'the OFF command had no effect.',
    REREAD_INTERVAL_MS,
  )
}

export function recordPowerOffConfirmed(draft: Draft, operation: PowerOperation, index: number): void {
  updateOutletProgress(draft, operation.id, index, {
    step: 'off',
    offConfirmedAt: draft.now,
    // A delayed OFF command may still take effect until this time. An outlet that reports "on" before then could still
    // turn off again.
    offMayLandUntil: addMs(draft.now, getSlowestCommandMs(draft, operation.outlets[index] as OutletProgress)),
    nextAt: undefined,
    attempts: 0,
  })
  draft.scheduleWakeIn(0)
}

function beginOffPeriod(draft: Draft, operation: PowerOperation): void {
  const durationPhrase =
    operation.kind === 'off'
      ? 'until the power-off request expires or is released'
      : `for ${formatDurationText(operation.holdMs)}`
  updateOperation(draft, operation.id, { phase: 'holding', allOffAt: draft.now, mappingProbes: 0 })
  draft.report(
    'outlets-off',
    `${formatOutletSubject(operation)} confirmed to be off and will stay off ${durationPhrase}.`,
    {
      host: operation.target,
      operation: operation.id,
      facts: { plannedAs: classifyPlannedCycle(operation) },
    },
  )
  draft.scheduleWakeIn(0)
}

/** Aborts an operation. Every outlet that the operation may have turned off is turned back on and verified. */
export function abortAndRestorePower(draft: Draft, operation: PowerOperation): void {
  const { code, sentence } = operation.aborted as { code: string; sentence: string }
  draft.report(
    'cycle-cut-short',
    `The ${OPERATION_NAMES[operation.kind]} of ${operation.target} was aborted, and power is being restored: ${sentence}`,
    {
      host: operation.target,
      operation: operation.id,
      guards: [code],
    },
  )
  startTurningOn(draft, operation)
}

/**
 * Starts turning the outlets on. An outlet for which no OFF command was issued is skipped, because a user may have
 * turned it off on purpose.
 */
export function startTurningOn(draft: Draft, operation: PowerOperation): void {
  updateOperation(draft, operation.id, {
    phase: 'all-on',
    aborted: operation.aborted,
    turningOnSince: draft.now,
    outlets: operation.outlets.map((outlet) => ({
      ...outlet,
      step: outlet.offCommittedAt === undefined ? 'on' : 'turning-on',
      identityOk: undefined,
      attempts: 0,
      nextAt: undefined,
    })),
  })
  draft.scheduleWakeIn(0)
}
