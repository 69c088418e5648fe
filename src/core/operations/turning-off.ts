import { durationText } from '../phrase.ts'
import { outletSubjectPhrase } from '../power/arbiter.ts'
import type { Draft } from '../state/draft.ts'
import { OPERATION_NAMES, type OutletProgress, outletKey, type PowerOperation } from '../state/features/power.ts'
import { later, reached } from '../time.ts'
import { blockingGuards } from './checking.ts'
import { autoOnTimerSeconds, issueCommand, putOperation, slowestCommandMsOf, updateOutletProgress } from './command.ts'
import { ensureFreshFinalProbe, issueOffCommand, keepProbingDuringOff } from './final-probe.ts'

const MAX_POWER_OFF_ATTEMPTS = 3
/** The interval between reads of an outlet while an earlier OFF command may still take effect. */
export const REREAD_INTERVAL_MS = 2_000

/**
 * Turns all outlets of an operation off and verifies them. The guards are rechecked before each OFF command is sent.
 */
export function stepTurningOff(draft: Draft, operation: PowerOperation): void {
  if (operation.aborted !== undefined) return abortAndRestorePower(draft, operation)
  for (const index of operation.outlets.keys()) {
    const current = draft.state.operations[operation.id]
    if (current === undefined || current.aborted !== undefined) break
    stepOutletOff(draft, current, index)
  }
  const current = draft.state.operations[operation.id]
  if (current === undefined) return
  const aborted = current.aborted ?? abortReasonIfBackOn(draft, current)
  if (aborted !== undefined) return abortAndRestorePower(draft, { ...current, aborted })
  if (current.outlets.every(({ step, command }) => step === 'off' && command === undefined))
    beginOffPeriod(draft, current)
  else keepProbingDuringOff(draft, current)
}

/** Returns a reason to abort if a person or the device has turned an outlet back on after it was confirmed off. */
export function abortReasonIfBackOn(draft: Draft, { outlets }: PowerOperation): PowerOperation['aborted'] {
  for (const { ref, step, offConfirmedAt } of outlets) {
    const device = draft.state.devicesNow[ref.device]
    const reading = device?.identityOk === false ? undefined : device?.readings[ref.outlet]
    if (step !== 'off' || reading?.state !== 'on' || offConfirmedAt === undefined) continue
    if (reading.at.bootId === offConfirmedAt.bootId && reading.at.monoMs <= offConfirmedAt.monoMs) continue
    return { code: 'switched-on', sentence: `Outlet ${outletKey(ref)} was turned back on by someone else.` }
  }
  return undefined
}

function stepOutletOff(draft: Draft, operation: PowerOperation, index: number): void {
  const leg = operation.outlets[index] as OutletProgress
  if (leg.command !== undefined || leg.step === 'off') return
  if (leg.nextAt !== undefined && !reached(leg.nextAt, draft.now)) return draft.wakeBy(leg.nextAt)
  if (leg.attempts >= MAX_POWER_OFF_ATTEMPTS || (leg.offTries ?? 0) >= MAX_POWER_OFF_ATTEMPTS) {
    const sentence = `Outlet ${outletKey(leg.ref)} could not be turned off: ${leg.lastError?.sentence ?? 'it is still on.'}`
    return putOperation(draft, operation.id, { aborted: { code: 'off-failed', sentence } })
  }
  // The device's identity is checked again after a restart, or after the operation was reassigned to a request with
  // higher priority.
  if (leg.identityOk !== true) return issueCommand(draft, operation, index, 'identify')
  if (leg.step === 'arming') {
    return issueCommand(draft, operation, index, 'arm', { armSeconds: autoOnTimerSeconds(operation) })
  }
  // The outcome of an earlier OFF is unknown, so the outlet is read before anything else is sent.
  if (leg.offMayLandUntil !== undefined) return issueCommand(draft, operation, index, 'read')
  // One final probe covers all outlets, so it runs only when every device is ready to switch off.
  if (operation.outlets.some(isPreparingForOff) || !ensureFreshFinalProbe(draft, operation)) return
  const refusals = blockingGuards(draft, operation)
  if (refusals.length > 0) {
    const sentence = refusals.map((each) => each.sentence).join(' ')
    return putOperation(draft, operation.id, { aborted: { code: (refusals[0] as { code: string }).code, sentence } })
  }
  updateOutletProgress(draft, operation.id, index, {
    offCommittedAt: leg.offCommittedAt ?? draft.now,
    offTries: (leg.offTries ?? 0) + 1,
  })
  issueOffCommand(draft, operation, index)
}

function isPreparingForOff({ step, identityOk }: OutletProgress): boolean {
  return step === 'arming' || (step === 'turning-off' && identityOk !== true)
}

/**
 * Handles an OFF command that has definitely had no effect. Before a retry, the device is identified and the host is
 * probed again.
 */
export function handleIneffectiveOff(
  draft: Draft,
  operation: PowerOperation,
  index: number,
  why: string,
  waitMs: number,
): void {
  const leg = operation.outlets[index] as OutletProgress
  updateOutletProgress(draft, operation.id, index, {
    identityOk: undefined,
    offMayLandUntil: undefined,
    nextAt: later(draft.now, waitMs),
  })
  if (operation.finalProbe !== undefined)
    putOperation(draft, operation.id, { finalProbe: { ...operation.finalProbe, spent: true } })
  if ((leg.offTries ?? 0) < MAX_POWER_OFF_ATTEMPTS) {
    const next =
      operation.finalProbe === undefined ? '' : `, and ${operation.target} will be probed again before the next attempt`
    draft.report('off-not-landed', `Outlet ${outletKey(leg.ref)} is still on${next}: ${why}`, {
      host: operation.target,
      operation: operation.id,
    })
  }
  draft.wakeIn(waitMs)
}

/**
 * Handles a reading taken while an outlet is being turned off. A state of `off` is trusted at once, but `on` only after
 * the OFF command can no longer take effect.
 */
export function handleReadDuringOff(
  draft: Draft,
  operation: PowerOperation,
  index: number,
  state: 'on' | 'off' | 'unknown',
): void {
  const leg = operation.outlets[index] as OutletProgress
  if (state === 'off') return recordOffConfirmed(draft, operation, index)
  const mayLand = leg.offMayLandUntil !== undefined && !reached(leg.offMayLandUntil, draft.now)
  // Reading the outlet does not count as an attempt to turn it off.
  updateOutletProgress(draft, operation.id, index, {
    attempts: Math.max(0, leg.attempts - 1),
    nextAt: later(draft.now, REREAD_INTERVAL_MS),
  })
  if (mayLand || state === 'unknown') return draft.wakeIn(REREAD_INTERVAL_MS)
  handleIneffectiveOff(
    draft,
    operation,
    index,
    leg.lastError?.sentence ?? 'the OFF command had no effect.',
    REREAD_INTERVAL_MS,
  )
}

export function recordOffConfirmed(draft: Draft, operation: PowerOperation, index: number): void {
  updateOutletProgress(draft, operation.id, index, {
    step: 'off',
    offConfirmedAt: draft.now,
    // An earlier OFF command may still take effect, so the outlet cannot be verified as on before this time.
    offMayLandUntil: later(draft.now, slowestCommandMsOf(draft, operation.outlets[index] as OutletProgress)),
    nextAt: undefined,
    attempts: 0,
  })
  draft.wakeIn(0)
}

function beginOffPeriod(draft: Draft, operation: PowerOperation): void {
  const stays = operation.kind === 'off' ? 'until the request ends' : `for ${durationText(operation.holdMs)}`
  putOperation(draft, operation.id, { phase: 'holding', allOffAt: draft.now, mappingProbes: 0 })
  draft.report('outlets-off', `${outletSubjectPhrase(operation)} verified off, ${stays}.`, {
    host: operation.target,
    operation: operation.id,
  })
  draft.wakeIn(0)
}

/** Aborts an operation by turning on, and verifying, every outlet that it may have turned off. */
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
 * Starts turning the outlets on. An outlet for which no OFF was issued is left alone, because a person may have
 * switched it.
 */
export function startTurningOn(draft: Draft, operation: PowerOperation): void {
  putOperation(draft, operation.id, {
    phase: 'all-on',
    aborted: operation.aborted,
    turningOnSince: draft.now,
    outlets: operation.outlets.map((leg) => ({
      ...leg,
      step: leg.offCommittedAt === undefined ? 'on' : 'turning-on',
      identityOk: undefined,
      attempts: 0,
      nextAt: undefined,
    })),
  })
  draft.wakeIn(0)
}
