import { spawn } from 'node:child_process'
import { once } from 'node:events'

/** Lab seconds per real second on a machine that is fast enough. At this speed the tour takes half a minute. */
const FULL_PACE = 30
/**
 * The lab runs at full speed if an empty Node process finishes within this time. On an idle machine it takes 30 to 90
 * ms.
 */
const FULL_PACE_START_MS = 100
const MAX_SLOWNESS = 12

/** Returns the lab speed that this machine can sustain under its current load. */
export async function paceOfMachine(): Promise<number> {
  return Math.round(FULL_PACE / (await slowness(FULL_PACE_START_MS)))
}

/** Scales a real-time timeout so that it stays the same in lab time when the lab runs below full speed. */
export function timeoutAt(pace: number, atFullPaceMs: number): number {
  return Math.round(atFullPaceMs * within(FULL_PACE / pace))
}

/**
 * Measures how many times longer than `usualMs` an empty Node process takes to run. The result is at least 1. This
 * detects both a slow processor and a busy one.
 */
export async function slowness(usualMs: number): Promise<number> {
  let slowestMs = 0
  for (let runs = 0; runs < 3; runs += 1) {
    const begun = performance.now()
    await once(spawn(process.execPath, ['-e', '0'], { stdio: 'ignore' }), 'close')
    slowestMs = Math.max(slowestMs, performance.now() - begun)
  }
  return within(slowestMs / usualMs)
}

const within = (factor: number) => Math.min(MAX_SLOWNESS, Math.max(1, factor))
