import { type ApplicationHealth, DOWN_AFTER_MS, type Instability } from '../../state/features/applications.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../time.ts'

// This file recognizes an application that keeps crashing, and answers for a while after each of its restarts.

export const STABLE_AFTER_MS = 5 * MINUTE_MS
export const LOOP_WINDOW_MS = 15 * MINUTE_MS
/** One more restart just after the repair of a long outage is not a loop. */
const MIN_FAILURES_AFTER_ANSWER = 3

/** Adds the latest reply. Returns undefined if the application is stable, or if the reply proves nothing. */
export function followInstability(
  before: Instability | undefined,
  { reply, since }: ApplicationHealth,
  now: Instant,
): Instability | undefined {
  if (reply.outcome === 'unknown' || reply.isExcused) return undefined
  const hasFailed = reply.outcome === 'failed'
  if (!hasFailed && (before === undefined || elapsedMs(since ?? now, now) >= STABLE_AFTER_MS)) return undefined
  const recent = before?.probes.filter(({ at }) => elapsedMs(at, now) <= LOOP_WINDOW_MS) ?? []
  return { since: before?.since ?? now, probes: [...recent, { at: now, hasFailed, isTimeout: reply.isTimeout }] }
}

/** Reports whether an application has both failed and answered lately. */
export function isIntermittent(health: ApplicationHealth | undefined): boolean {
  return health?.instability?.probes.some(({ hasFailed }) => !hasFailed) === true
}

/**
 * Returns the first relapse of the last 15 minutes, if the application is in a restart loop and is failing now. The
 * failures before it may belong to an outage that has ended, and whose restart the owner has cancelled.
 */
export function findLoopStart(health: ApplicationHealth | undefined, now: Instant): Instant | undefined {
  if (health?.instability === undefined || health.reply.outcome !== 'failed') return undefined
  const { since, probes } = health.instability
  const firstAnswer = probes.findIndex(({ hasFailed }) => !hasFailed)
  if (firstAnswer === -1 || elapsedMs(since, now) < LOOP_WINDOW_MS) return undefined
  const failures = probes.filter(({ hasFailed }) => hasFailed)
  const relapses = probes.slice(firstAnswer).filter(({ hasFailed }) => hasFailed)
  // An application that is only slow keeps its port open.
  if (relapses.every(({ isTimeout }) => isTimeout)) return undefined
  // A second failure that goes on has the usual six minutes, and may get its guest restarted.
  const relapseCount = probes.filter(
    ({ hasFailed }, index) => hasFailed && probes[index - 1]?.hasFailed === false,
  ).length
  if (relapseCount < 2 && elapsedMs(health.since ?? now, now) < DOWN_AFTER_MS) return undefined
  const isLoop = failures.length > probes.length / 2 && relapses.length >= MIN_FAILURES_AFTER_ANSWER
  return isLoop ? relapses[0]?.at : undefined
}
