import { expect, test } from 'vitest'
import { failureOf, likelyFirst, mutate } from '../mutate.ts'
import { POWER_MUTANTS } from './mutants.ts'
import { runUnder, STORIES } from './stories.ts'

test.each(POWER_MUTANTS)('a story detects the mutant: $name', async (mutant) => {
  const core = await mutate(mutant)
  const killer = likelyFirst(STORIES, mutant).find((story) => failureOf(() => runUnder(core, story)) !== undefined)
  console.log(`${mutant.name}: noticed by ${killer?.name ?? 'nobody'}`)
  expect(killer).toBeDefined()
})
