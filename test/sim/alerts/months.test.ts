import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { openAlertStore, openInMemoryAlertStore } from '../../support/store/alerts/samples.ts'
import { arbitraryMonth } from './arbitrary-month.ts'
import { liveMonth } from './live-month.ts'

/**
 * Run more with `SIM_RUNS=2000 SIM_SEED=7 npm test -- test/sim/alerts`. A failure prints the seed and the shrunk month.
 */
const RUNS = Number(process.env.SIM_RUNS ?? 16)
const SEED = Number(process.env.SIM_SEED ?? 4711)

test(`in ${RUNS} random months every alert is delivered once and in order, or becomes a dead letter`, async () => {
  await fc.assert(
    fc.property(arbitraryMonth, async (month) => {
      const { database } = openInMemoryAlertStore()
      const { wrong } = await liveMonth(month, () => openAlertStore(database).alerts)
      database.close()
      expect(wrong).toEqual([])
    }),
    { numRuns: RUNS, seed: SEED, endOnFailure: false },
  )
})
