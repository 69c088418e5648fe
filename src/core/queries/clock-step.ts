import { getRoundState } from '../state/initial.ts'
import type { State } from '../state/types.ts'
import { type ClockStep, type Instant, measureStepMs, skipStep } from '../time.ts'

// A clock that is set is not time that has passed. A machine without a clock battery boots with an old time, and steps
// forward minutes later. A machine that wakes from suspend looks the same, because its monotonic clock has stood still.

/** Returns the forward step that the wall clock has taken since the last decision. */
export function findNewClockStep(state: State, now: Instant): ClockStep | undefined {
  const byMs = measureStepMs(getRoundState(state).lastTickAt, now)
  return byMs > 0 ? { fromMs: now.wallMs - byMs, byMs } : undefined
}

/** Returns the latest such step that this process has seen, unless the clock has since been set back across it. */
export function findClockStep(state: State, now: Instant): ClockStep | undefined {
  const step = findNewClockStep(state, now) ?? getRoundState(state).clockStep
  return step !== undefined && now.wallMs >= step.fromMs + step.byMs ? step : undefined
}

/** Returns how much time has passed since the wall clock showed `wallMs`, without the latest step. */
export function measureSinceMs(
  { state, now }: { readonly state: State; readonly now: Instant },
  wallMs: number,
): number {
  return now.wallMs - skipStep(wallMs, findClockStep(state, now))
}
