import type { Dialect, QueryFailure, Target } from './dialects/dialect.ts'
import type { QueryLine } from './query.ts'

/** The countdown of one outlet. */
export type Countdown = { readonly line: QueryLine; readonly timers: Dialect['timers']; readonly target: Target }

type Done = { readonly ok: true } | QueryFailure

const done: Done = { ok: true }

/** Whether the device itself answered, in whatever way: then the next question has a meaning. */
const answered = (result: Done): boolean => result.ok || result.errorCode !== undefined

/** Empties the table, then adds the rule. */
async function replaceRule({ line, timers, target }: Countdown, seconds: number, signal: AbortSignal): Promise<Done> {
  const cleared = await line.ask(timers.clear(target), signal)
  if (!answered(cleared) || (!cleared.ok && cleared.code === 'not-supported')) return cleared as Done
  return line.ask(timers.add(target, seconds), signal)
}

/**
 * Whether the rule is there as it should be. Firmware that cannot list its rules is taken at its word; one that lists
 * the opposite of what it acknowledged is not.
 */
async function verify({ line, timers, target }: Countdown, wanted: boolean, signal: AbortSignal): Promise<Done> {
  const listed = await line.ask(timers.list(target), signal)
  if (!listed.ok) {
    const unlisted = listed.errorCode !== undefined || listed.code === 'malformed-answer'
    return unlisted ? done : { ...listed, mayHaveLanded: true }
  }
  const holds = timers.turnsOn(listed.value)
  if (holds === undefined || holds === wanted) return done
  const what = wanted
    ? 'it acknowledged the timer, but lists none'
    : 'it acknowledged that its timers are deleted, but lists one'
  return { ok: false, code: 'refused', what, mayHaveLanded: true }
}

/**
 * Arms the device's own countdown (one rule an outlet) to turn the outlet on after `seconds`. A table
 * that is full all the same is emptied once more: the answer to the first rule may have been lost.
 */
export async function armTimer(countdown: Countdown, seconds: number, signal: AbortSignal): Promise<Done> {
  let added = await replaceRule(countdown, seconds, signal)
  if (!added.ok && countdown.timers.fullCodes.includes(added.errorCode ?? 0))
    added = await replaceRule(countdown, seconds, signal)
  return added.ok ? verify(countdown, true, signal) : added
}

export async function disarmTimer(countdown: Countdown, signal: AbortSignal): Promise<Done> {
  const cleared = await countdown.line.ask(countdown.timers.clear(countdown.target), signal)
  return cleared.ok ? verify(countdown, false, signal) : cleared
}

/** Arms the countdown again if it no longer runs: an OFF has been reported to cancel it (KP115, firmware 1.0.20). */
export async function keepTimer(countdown: Countdown, seconds: number, signal: AbortSignal): Promise<Done> {
  const listed = await countdown.line.ask(countdown.timers.list(countdown.target), signal)
  return listed.ok && countdown.timers.turnsOn(listed.value) === false ? armTimer(countdown, seconds, signal) : listed
}
