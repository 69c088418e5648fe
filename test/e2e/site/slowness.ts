import { slowness as slowerThan } from '../../../src/app/lab/pace.ts'

/** What a Node that does nothing takes at most, in a run of all tests on a quick machine. */
const USUAL_MS = 200

/** A lab's time must not run away from a machine that cannot follow; still, a quarter of an hour is to pass in a minute. */
export async function paceFor(wanted: number): Promise<number> {
  return wanted / Math.min(4, await slowness())
}

/**
 * The times that a test configures are multiplied by this: what answers within 300 ms on an idle machine needs seconds on
 * one whose cores are shared by twenty.
 */
export const slowness = (): Promise<number> => slowerThan(USUAL_MS)
