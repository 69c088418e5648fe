import type { Dialect, OutletTarget, QueryFailure } from './dialects/dialect.ts'
import type { RequestQueue } from './request-queue.ts'

/** The handle for one outlet's countdown timer. */
export type OutletTimerHandle = {
  readonly queue: RequestQueue
  readonly timers: Dialect['timers']
  readonly target: OutletTarget
}

type TimerResult = { readonly ok: true } | QueryFailure

const SUCCESS: TimerResult = { ok: true }

/**
 * Reports whether the device responded, even if with an error. If it did not, sending further requests is pointless.
 */
const deviceResponded = (result: TimerResult): boolean => result.ok || result.errorCode !== undefined

/** Deletes all of the outlet's countdown rules, then adds a rule that turns the outlet on after `seconds`. */
async function replaceRule(
  { queue, timers, target }: OutletTimerHandle,
  seconds: number,
  signal: AbortSignal,
): Promise<TimerResult> {
  const cleared = await queue.send(timers.clear(target), signal)
  if (!deviceResponded(cleared) || (!cleared.ok && cleared.code === 'not-supported')) return cleared as TimerResult
  return queue.send(timers.add(target, seconds), signal)
}

/**
 * Verifies that the outlet has a turn-on rule, or that it has none if `shouldExist` is false. Returns success if the
 * firmware cannot list its rules, because there is then no way to check.
 */
async function verifyTimerRule(
  { queue, timers, target }: OutletTimerHandle,
  shouldExist: boolean,
  signal: AbortSignal,
): Promise<TimerResult> {
  const listResult = await queue.send(timers.list(target), signal)
  if (!listResult.ok) {
    const isListUnsupported = listResult.errorCode !== undefined || listResult.code === 'malformed-answer'
    return isListUnsupported ? SUCCESS : { ...listResult, mayHaveTakenEffect: true }
  }
  const ruleExists = timers.hasTurnOnRule(listResult.value)
  if (ruleExists === undefined || ruleExists === shouldExist) return SUCCESS
  const description = shouldExist
    ? 'the device accepted the timer, but it is missing from the timer list'
    : 'the device confirmed that its timers were deleted, but still lists one'
  return { ok: false, code: 'refused', description, mayHaveTakenEffect: true }
}

/**
 * Arms the device's countdown timer to turn the outlet on after `seconds`. An outlet can have only one countdown rule,
 * so existing rules are deleted first. If the device still reports an existing rule, both steps are retried once. This
 * can happen if an earlier attempt added the rule but its response was lost.
 */
export async function armTimer(
  countdown: OutletTimerHandle,
  seconds: number,
  signal: AbortSignal,
): Promise<TimerResult> {
  let added = await replaceRule(countdown, seconds, signal)
  if (!added.ok && countdown.timers.timerExistsCodes.includes(added.errorCode ?? 0))
    added = await replaceRule(countdown, seconds, signal)
  return added.ok ? verifyTimerRule(countdown, true, signal) : added
}

export async function disarmTimer(countdown: OutletTimerHandle, signal: AbortSignal): Promise<TimerResult> {
  const cleared = await countdown.queue.send(countdown.timers.clear(countdown.target), signal)
  return cleared.ok ? verifyTimerRule(countdown, false, signal) : cleared
}

/**
 * Reports whether the outlet's countdown timer is running. `isRunning` is undefined if the list of timers is not
 * understood. Turning an outlet off has been reported to cancel its timer (KP115, firmware 1.0.20).
 */
export async function readTimer(
  { queue, timers, target }: OutletTimerHandle,
  signal: AbortSignal,
): Promise<{ readonly ok: true; readonly isRunning?: boolean } | QueryFailure> {
  const listResult = await queue.send(timers.list(target), signal)
  return listResult.ok ? { ok: true, isRunning: timers.hasTurnOnRule(listResult.value) } : listResult
}
