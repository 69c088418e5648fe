import { spawn } from 'node:child_process'
import { once } from 'node:events'

/** Lab seconds in a real one on a machine that keeps up: the tour then takes half a minute. */
const FULL_PACE = 30
/** A machine on which a Node that does nothing takes no longer keeps up with that. An idle one takes 30 to 90 ms. */
const FULL_PACE_START_MS = 100
const MAX_SLOWNESS = 12

/** The pace that this machine can follow right now. */
export async function paceOfMachine(): Promise<number> {
  return Math.round(FULL_PACE / (await slowness(FULL_PACE_START_MS)))
}

/** Timeouts are real time: one that is right at full pace grows as the lab slows down, and stays the same in lab time. */
export function timeoutAt(pace: number, atFullPaceMs: number): number {
  return Math.round(atFullPaceMs * within(FULL_PACE / pace))
}

/**
 * How many times longer than `usualMs` a Node that does nothing takes right now, from 1. That shows a slow processor as
 * well as a busy one.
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
