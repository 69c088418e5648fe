import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { arbitraryNight } from './arbitrary-night.ts'
import { liveThrough } from './night.ts'

/** Run more with `SIM_RUNS=50000 SIM_SEED=7 npm test`. A failure prints the seed and the shrunk night. */
const RUNS = Number(process.env.SIM_RUNS ?? 1_200)
const SEED = Number(process.env.SIM_SEED ?? 4711)

test(`in ${RUNS} random nights every step is safe, and every host is healthy in the end`, async () => {
  await fc.assert(
    fc.property(arbitraryNight, (night) => {
      liveThrough(night)
    }),
    { numRuns: RUNS, seed: SEED, endOnFailure: false },
  )
})

test('simulating the same night twice gives the same result', async () => {
  for (const night of await fc.sample(arbitraryNight, { numRuns: 20, seed: SEED })) {
    const [first, second] = [liveThrough(night), liveThrough(night)]
    expect(second.events).toEqual(first.events)
    expect(second.durable).toEqual(first.durable)
    expect(second.inbox.rows).toEqual(first.inbox.rows)
  }
})
