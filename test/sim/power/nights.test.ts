import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { IS_SAMPLED } from '../../support/sampling.ts'
import { arbitrarySite, begin, suffer } from './arbitrary-site.ts'
import { trouble } from './morning.ts'

/** Run more with `SIM_RUNS=20000 SIM_SEED=7`. A failure prints the seed and the shrunk night. */
const RUNS = Number(process.env.SIM_RUNS ?? (IS_SAMPLED ? 25 : 80))
const SEED = Number(process.env.SIM_SEED ?? 4711)

test('whatever happens in a night of power failures, everything is back in the morning', async () => {
  await fc.assert(
    fc.property(arbitrarySite, (site) => {
      const night = begin(site)
      suffer(night, site.mishaps)
      expect(trouble(night)).toEqual([])
    }),
    { numRuns: RUNS, seed: SEED },
  )
})
