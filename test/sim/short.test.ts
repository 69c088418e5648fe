import fc from 'fast-check'
import { test } from 'vitest'
import { arbitraryNight } from './arbitrary-night.ts'
import { liveThrough } from './night.ts'

// This is the short simulation of `npm test`. nights.test.ts runs many more nights, with another seed.
test('in 100 random nights every step is safe, and every host is healthy in the end', () => {
  fc.assert(
    fc.property(arbitraryNight, (night) => {
      liveThrough(night)
    }),
    { numRuns: 100, seed: 1 },
  )
})
