import { spawn } from 'node:child_process'
import { once } from 'node:events'

/** The number of simulated seconds per real second at full speed. At this speed the guided tour takes ten seconds. */
const FULL_SPEED_FACTOR = 30
/**
 * The Node startup time up to which the lab runs at full speed. A slower startup slows the lab down proportionally. An
 * idle machine starts Node and runs an empty script in 30 to 90 ms.
 */
const BASELINE_NODE_STARTUP_MS = 100
const MAX_SLOWDOWN = 12

/** Returns the lab speed that this machine can sustain under its current load. */
export async function measureLabSpeed(): Promise<number> {
  return Math.round(FULL_SPEED_FACTOR / (await measureSlowdown(BASELINE_NODE_STARTUP_MS)))
}

/**
 * Scales a real-time timeout to the lab's speed. At half speed, for example, the timeout doubles, so its length in
 * simulated time stays the same.
 */
export function scaleTimeout(pace: number, baseTimeoutMs: number): number {
  return Math.round(baseTimeoutMs * clampSlowdown(FULL_SPEED_FACTOR / pace))
}

/**
 * Measures how slow or busy this machine is by timing a Node process with an empty script. Returns the run time divided
 * by `baselineMs`, clamped between 1 and `MAX_SLOWDOWN`.
 */
export async function measureSlowdown(baselineMs: number): Promise<number> {
  let slowestMs = 0
  for (let runs = 0; runs < 3; runs += 1) {
    const startMs = performance.now()
    await once(spawn(process.execPath, ['-e', '0'], { stdio: 'ignore' }), 'close')
    slowestMs = Math.max(slowestMs, performance.now() - startMs)
  }
  return clampSlowdown(slowestMs / baselineMs)
}

const clampSlowdown = (factor: number) => Math.min(MAX_SLOWDOWN, Math.max(1, factor))
