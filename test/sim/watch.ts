import type { Command } from '../../src/core/state/features/power.ts'
import type { Decision, Effect, Event, Input, State } from '../../src/core/state/types.ts'
import type { Instant } from '../../src/core/time.ts'

/** The point in the handling of a decision at which the process crashes. */
export type CrashPoint = 'before-commit' | 'after-commit' | 'after-send' | 'before-result'
/** A crash at the `nth` time (from 0) that a command passes this point. */
export type CrashPlan = { readonly point: CrashPoint; readonly nth: number; readonly fate: Fate }
/** The state of the machine and its store when the process comes back. */
export type Fate = {
  readonly downMs: number
  readonly reboots?: boolean
  /** The error of the wall clock after the restart. */
  readonly wallClockOffsetMs?: number
  readonly stateLossReason?: boolean
}

export type TimedEvent = Event & { readonly trueMs: number }
export type Answer = Extract<Effect, { kind: 'answer' }>

/** An observer of the simulation. Any of its methods may throw. */
export interface Watch {
  event?(input: Input, now: Instant): void
  decided?(before: State, decision: Decision, after: State, input: Input, now: Instant): void
  /** Called when a command is sent. */
  sent?(command: Command, now: Instant): void
  started?(now: Instant, fate: Fate | undefined): void
  died?(now: Instant): void
}
