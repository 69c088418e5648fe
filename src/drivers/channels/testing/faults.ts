import type { NotifyFailure, SendOutcome } from '../../../ports/notifier.ts'

export const neverAborted: AbortSignal = new AbortController().signal

type Fault = {
  readonly mode: 'ratelimit' | 'error' | 'not-found' | 'reset' | 'hang' | 'garbage' | 'lost'
  readonly code: NotifyFailure
  readonly advice: 'later' | 'never'
  readonly mayHaveArrived: boolean
}

/** The outcome that every channel must return for each common service failure. */
export const FAULTS: readonly Fault[] = [
  { mode: 'ratelimit', code: 'rate-limited', advice: 'later', mayHaveArrived: false },
  { mode: 'error', code: 'server-error', advice: 'later', mayHaveArrived: false },
  { mode: 'not-found', code: 'not-found', advice: 'never', mayHaveArrived: false },
  { mode: 'reset', code: 'unreachable', advice: 'later', mayHaveArrived: true },
  { mode: 'hang', code: 'timeout', advice: 'later', mayHaveArrived: true },
  { mode: 'garbage', code: 'malformed-answer', advice: 'later', mayHaveArrived: true },
  { mode: 'lost', code: 'unreachable', advice: 'later', mayHaveArrived: true },
]

export type SendFailure = Extract<SendOutcome, { ok: false }>

/** Returns the failure of an attempt, and throws if the attempt succeeded. */
export function expectFailure(outcome: SendOutcome): SendFailure {
  if (outcome.ok) throw new Error('a refusal was expected')
  return outcome
}
