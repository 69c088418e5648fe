import { checkIdentity, getLiveDeviceState, observeDeviceFailure } from '../power/outlets.ts'
import type { Draft } from '../state/draft.ts'
import type {
  Command,
  CommandResult,
  OutletProgress,
  PowerOperation,
  TimedOutletReading,
} from '../state/features/power.ts'
import { getMeta } from '../state/initial.ts'
import { addMs, isReached } from '../time.ts'
import { backoffMs, getSlowestCommandMs, updateOperation, updateOutletProgress } from './command.ts'
import {
  handleIneffectiveOffCommand,
  handleReadingDuringPowerOff,
  REREAD_INTERVAL_MS,
  recordPowerOffConfirmed,
} from './turning-off.ts'
import { handlePowerOnAcknowledged, handlePowerOnFailure, handleReadingAfterPowerOn } from './turning-on.ts'

const IDENTIFY_BACKOFF_MAX_MS = 8_000
const POWER_ON_IDENTIFY_MAX_BACKOFF_MS = 60_000
const TIMER_DISARM_RETRY_MS = 10_000

/** Records the result of a command. The result of a superseded command is ignored. */
export function handleCommandResult(draft: Draft, id: string, result: CommandResult): void {
  const command = draft.state.commands[id]
  if (command === undefined) return
  draft.put('commands', id, undefined)
  const operation = draft.state.operations[command.operation]
  const progress = operation?.outlets[command.outletIndex]
  if (operation === undefined || progress?.command !== id || command.epoch !== getMeta(draft.state).epoch) return
  const lastError = result.outcome === 'ok' ? undefined : { code: result.code, sentence: result.sentence }
  const reading = result.outcome === 'ok' ? result.reading : undefined
  updateOutletProgress(draft, operation.id, command.outletIndex, {
    command: undefined,
    lastError: lastError ?? (command.op === 'on' || command.op === 'off' ? undefined : progress.lastError),
    ...(reading === undefined ? {} : { last: reading }),
  })
  if (reading !== undefined) storeReading(draft, command, reading)
  const current = draft.state.operations[operation.id] as PowerOperation
  switch (command.op) {
    case 'identify':
      return handleIdentifyResult(draft, current, command, result)
    case 'arm':
      return handleTimerArmResult(draft, current, command, result)
    case 'disarm':
      return handleTimerDisarmResult(draft, current, command, result)
    case 'off':
      return handlePowerOffResult(draft, current, command, result)
    case 'on':
      return handlePowerOnResult(draft, current, command, result)
    case 'read':
      return handleReadResult(draft, current, command, result)
  }
}

function storeReading(draft: Draft, command: Command, reading: TimedOutletReading): void {
  const { device, outlet } = command.ref
  const before = getLiveDeviceState(draft, device)
  const earlier = before.readings[outlet]
  // Only a poll has to read the meter, and the guards are evaluated again after this reading.
  const hasStayedOn = earlier?.state === 'on' && reading.state === 'on'
  const watts = reading.watts ?? (hasStayedOn ? earlier.watts : undefined)
  draft.put('liveDevices', device, { ...before, readings: { ...before.readings, [outlet]: { ...reading, watts } } })
  if (reading.timer === 'survived-off' || reading.timer === 'cancelled-by-off')
    recordTimerSurvival(draft, command, reading.timer === 'survived-off')
}

function recordTimerSurvival(draft: Draft, { ref }: Command, hasSurvived: boolean): void {
  const pin = draft.state.pins[ref.device]
  if (pin === undefined || pin.timerSurvivedOff?.[ref.outlet] === hasSurvived) return
  draft.put('pins', ref.device, { ...pin, timerSurvivedOff: { ...pin.timerSurvivedOff, [ref.outlet]: hasSurvived } })
}

function handleIdentifyResult(draft: Draft, operation: PowerOperation, command: Command, result: CommandResult): void {
  const { device, outlet } = command.ref
  const progress = operation.outlets[command.outletIndex] as OutletProgress
  if (result.outcome !== 'ok' || result.identity === undefined) {
    const isChecking = operation.phase === 'checking'
    const waitMs = backoffMs(progress.attempts, isChecking ? IDENTIFY_BACKOFF_MAX_MS : POWER_ON_IDENTIFY_MAX_BACKOFF_MS)
    updateOutletProgress(draft, operation.id, command.outletIndex, { nextAt: addMs(draft.now, waitMs) })
    if (result.outcome !== 'ok') observeDeviceFailure(draft, device, result.code, result.sentence)
    return draft.scheduleWakeIn(waitMs)
  }
  const reading = result.reading
  const identityOk = checkIdentity(draft, device, result.identity, reading === undefined ? {} : { [outlet]: reading })
  draft.put('liveDevices', device, { ...getLiveDeviceState(draft, device), reachable: true, identityOk, failures: 0 })
  const mismatch = {
    code: 'identity-mismatch',
    sentence: `${device} is reporting a different identity than the one on record.`,
  }
  updateOutletProgress(draft, operation.id, command.outletIndex, {
    identityOk,
    ...(operation.phase === 'all-off' ? { attempts: 0 } : {}),
    ...(progress.before === undefined && reading !== undefined ? { before: reading } : {}),
    ...(identityOk ? {} : { lastError: mismatch }),
  })
  if (!identityOk && operation.phase === 'all-off') {
    updateOperation(draft, operation.id, { aborted: { ...mismatch, code: 'identity-mismatch' } })
  } else if (!identityOk && operation.phase !== 'checking' && progress.step !== 'on') {
    // Treat the identity mismatch as a failed attempt to turn the outlet on, unless the outlet is already on.
    handlePowerOnFailure(draft, draft.state.operations[operation.id] as PowerOperation, command.outletIndex)
  }
}

/**
 * Records the result of arming the device's auto-on timer. The timer is only a backup, so the power cycle continues
 * even if arming failed, unless the host may carry the watchdog (guards/own-host.ts).
 */
function handleTimerArmResult(draft: Draft, operation: PowerOperation, command: Command, result: CommandResult): void {
  const ok = result.outcome === 'ok'
  if (!ok && (result.code === 'not-supported' || result.code === 'refused')) {
    const { device, outlet } = command.ref
    if (draft.state.pins[device]?.timerSurvivedOff?.[outlet] === true) recordTimerSurvival(draft, command, false)
  }
  // A command that timed out may still have armed the device's timer, so the timer has to be disarmed later.
  const mayBeArmed = ok || result.outcome === 'ambiguous'
  updateOutletProgress(draft, operation.id, command.outletIndex, {
    timerArmed: mayBeArmed ? 'yes' : 'refused',
    ...(ok ? { deviceTimerAt: addMs(draft.now, (command.armSeconds ?? 0) * 1000) } : {}),
    ...(operation.outlets[command.outletIndex]?.step === 'arming' ? { step: 'turning-off' as const, attempts: 0 } : {}),
  })
  draft.scheduleWakeIn(0)
}

function handleTimerDisarmResult(
  draft: Draft,
  operation: PowerOperation,
  command: Command,
  result: CommandResult,
): void {
  // A device without a timer has nothing to disarm.
  const done = result.outcome === 'ok' || (result.outcome === 'failed' && result.code === 'not-supported')
  updateOutletProgress(draft, operation.id, command.outletIndex, {
    ...(done
      ? { timerArmed: 'disarmed' as const, deviceTimerAt: undefined }
      : { nextAt: addMs(draft.now, TIMER_DISARM_RETRY_MS) }),
  })
  draft.scheduleWakeIn(done ? 0 : TIMER_DISARM_RETRY_MS)
}

function handlePowerOffResult(draft: Draft, operation: PowerOperation, command: Command, result: CommandResult): void {
  const progress = operation.outlets[command.outletIndex] as OutletProgress
  const sent = result.outcome !== 'not-sent' && result.outcome !== 'failed'
  const mayApplyUntil = addMs(draft.now, getSlowestCommandMs(draft, progress))
  // The operation has advanced to a later step, but the OFF command that was sent may still take effect.
  if (progress.step !== 'turning-off') {
    if (sent) updateOutletProgress(draft, operation.id, command.outletIndex, { offMayLandUntil: mayApplyUntil })
    return
  }
  if (result.outcome === 'ok' && result.reading?.state === 'off')
    return recordPowerOffConfirmed(draft, operation, command.outletIndex)
  if (sent) {
    updateOutletProgress(draft, operation.id, command.outletIndex, {
      offMayLandUntil: mayApplyUntil,
      nextAt: addMs(draft.now, REREAD_INTERVAL_MS),
    })
    return draft.scheduleWakeIn(REREAD_INTERVAL_MS)
  }
  handleIneffectiveOffCommand(
    draft,
    operation,
    command.outletIndex,
    result.sentence,
    backoffMs(progress.attempts, IDENTIFY_BACKOFF_MAX_MS),
  )
}

function handlePowerOnResult(draft: Draft, operation: PowerOperation, command: Command, result: CommandResult): void {
  const progress = operation.outlets[command.outletIndex] as OutletProgress
  if (progress.step !== 'turning-on') return
  if (result.outcome === 'ok' && result.reading?.state === 'on')
    return handlePowerOnAcknowledged(draft, operation, command.outletIndex)
  handlePowerOnFailure(draft, operation, command.outletIndex)
}

function handleReadResult(draft: Draft, operation: PowerOperation, command: Command, result: CommandResult): void {
  const progress = operation.outlets[command.outletIndex] as OutletProgress
  const state = result.outcome === 'ok' ? (result.reading?.state ?? 'unknown') : 'unknown'
  if (progress.step === 'settling') return handleReadingAfterPowerOn(draft, operation, command.outletIndex, state)
  if (progress.step !== 'turning-off') return
  const isOffPending = progress.offMayLandUntil !== undefined && !isReached(progress.offMayLandUntil, draft.now)
  if (state === 'unknown' && !isOffPending) {
    const sentence = `The watchdog cannot verify that outlet ${progress.ref.device}/${progress.ref.outlet} is off: ${progress.lastError?.sentence ?? 'the device reported no state.'}`
    updateOperation(draft, operation.id, { aborted: { code: 'off-unverified', sentence } })
    return draft.scheduleWakeIn(0)
  }
  handleReadingDuringPowerOff(draft, operation, command.outletIndex, state)
}
