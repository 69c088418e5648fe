import { measureSlowdown as slowerThan } from '../../../src/app/lab/pace.ts'

/** The longest time that an empty Node process takes on a fast machine while all tests are running. */
const USUAL_MS = 200

/**
 * Reduces the pace of a lab on a slow machine, but by a factor of at most 4, so that long scenarios still finish
 * quickly.
 */
export async function paceFor(wanted: number): Promise<number> {
  return wanted / Math.min(4, await slowness())
}

/**
 * Returns the factor by which tests multiply their timeouts. A response that takes 300 ms on an idle machine can take
 * seconds on an overloaded one.
 */
export const slowness = (): Promise<number> => slowerThan(USUAL_MS)
