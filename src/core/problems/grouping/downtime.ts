import { REPEATED_FAILURE_COUNT } from '../../assessment/outages.ts'
import { DAY_MS, MINUTE_MS } from '../../time.ts'
import type { ProblemAlert, Site } from '../types.ts'
import type { Cause, Downtime } from './types.ts'

// This file counts how often the same cause has taken something down.

/** `downMs` is undefined if nothing is down. */
export function followDowntime(
  { now }: Site,
  before: Downtime | undefined,
  downMs: number | undefined,
): Downtime | undefined {
  if (before !== undefined && before.endedMs === undefined)
    return downMs === undefined ? { ...before, endedMs: now.wallMs } : before
  if (downMs === undefined) return before
  const { endedMs, ...kept } = before ?? { failuresMs: [] }
  const { failuresMs } = kept
  // A failure can drop out of sight for a moment, for example while the watchdog restarts.
  // The journal and the list of guests also date it a little differently.
  if (endedMs !== undefined && downMs < Math.max(endedMs, (failuresMs.at(-1) ?? 0) + MINUTE_MS)) return kept
  return { ...kept, failuresMs: [...failuresMs.filter((ms) => downMs - ms < DAY_MS), downMs] }
}

/** Notes whether the latest failure is a guest's own, for as long as it lasts. `alerts` are those that report it. */
export function markUncounted(
  before: Downtime | undefined,
  after: Downtime | undefined,
  alerts: readonly ProblemAlert[],
): Downtime | undefined {
  const lastMs = after?.failuresMs.at(-1)
  const wasOver = before?.endedMs !== undefined && before.failuresMs.at(-1) === lastMs
  if (after === undefined || wasOver || alerts.length === 0) return after
  const uncountedMs = after.failuresMs.filter((ms) =>
    ms === lastMs ? alerts.every(({ isUncounted }) => isUncounted) : after.uncountedMs?.includes(ms),
  )
  return { ...after, uncountedMs: uncountedMs.length === 0 ? undefined : uncountedMs }
}

export function countOwnFailures(downtime: Downtime | undefined): number {
  return downtime?.failuresMs.filter((ms) => !downtime.uncountedMs?.includes(ms)).length ?? 0
}

/** Reports whether a problem that began at `sinceMs` has had the third failure of a day. */
export function isRepeated(downtime: Downtime | undefined, sinceMs: number): boolean {
  const { endedMs = sinceMs } = downtime ?? {}
  return countOwnFailures(downtime) >= REPEATED_FAILURE_COUNT && endedMs >= sinceMs
}

export function countFailuresSince(downtime: Downtime | undefined, sinceMs: number): number {
  return downtime?.failuresMs.filter((ms) => ms >= sinceMs).length ?? 0
}

/** Returns the time of a problem's latest failure. A power failure is one failure, whatever it stops and starts. */
export function getFailureMs({ cause, downtime }: { readonly cause: Cause; readonly downtime?: Downtime }): number {
  return (cause.kind === 'power' ? undefined : downtime?.failuresMs.at(-1)) ?? cause.sinceMs
}
