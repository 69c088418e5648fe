import * as fc from 'fast-check'
import { test } from 'vitest'
import { selectForSuite } from '../../scripts/test/suites.ts'
import { arbitraryNight } from './arbitrary-night.ts'
import { liveThrough } from './night.ts'

// `npm test` plays the first 25 of these nights. nights.test.ts runs many more, with another seed.
const counts = selectForSuite([25, 100], (count) => count === 25)

test.each(counts)('in %i random nights every step is safe, and every host is healthy in the end', async (numRuns) => {
  await fc.assert(
    fc.property(arbitraryNight, (night) => {
      liveThrough(night)
    }),
    { numRuns, seed: 1 },
  )
})
