import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { arbitraryNight } from './arbitrary-night.ts'
import { type Mutant, NO_BUG } from './mutant.ts'
import { MUTANTS } from './mutants.ts'
import { failureOf, likelyFirst, mutate } from './mutate.ts'
import { liveThrough } from './night.ts'
import type { Under } from './scenarios/scenario.ts'
import { SCENARIOS } from './scenarios/scenarios.ts'

const NIGHTS = 300
/** The seed is fixed, so that every run uses the same nights. */
const SEED = 20250601

/** Returns the story or night that detects the mutant, or undefined if none does. */
async function killerOf(mutant: Mutant, under: Under): Promise<string | undefined> {
  for (const { name, run } of likelyFirst(SCENARIOS, mutant)) {
    const broken = failureOf(() => run(under))
    if (broken !== undefined) return `“${name}”: ${broken}`
  }
  const nights = await fc.sample(arbitraryNight, { numRuns: NIGHTS, seed: SEED })
  const isDetected = nights.some((night) => failureOf(() => liveThrough(night, under.core, under.flaws)) !== undefined)
  return isDetected ? 'a random night' : undefined
}

/** scenarios.test.ts runs every scenario with the real core, so a sample is enough to check the copy. */
const A_FEW = SCENARIOS.filter((_scenario, index) => index % 8 === 0)

test('an unmodified copy of the core passes the scenarios', async () => {
  const core = await mutate(NO_BUG)
  for (const { name, run } of A_FEW) expect([name, failureOf(() => run({ core }))]).toEqual([name, undefined])
})

describe('mutants of the core', () => {
  test.each(MUTANTS)('the simulation detects the mutant: $name', async (mutant) => {
    const core = await mutate(mutant)
    const killer = await killerOf(mutant, { core, flaws: mutant.flaws })
    console.log(`${mutant.name}: killed by ${killer ?? 'nobody'}`)
    expect(killer, `nothing notices “${mutant.name}”`).toBeDefined()
  })
})
