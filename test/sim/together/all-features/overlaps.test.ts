import { expect, test } from 'vitest'
import { deepTest } from '../../../support/sampling.ts'
import { play, randomNight } from '../night.ts'
import { checkStory } from '../sites/check.ts'
import { drawStory } from '../sites/story.ts'

test('a night in which several features overlap keeps every invariant', async () => {
  const { coverage } = await play(randomNight(18))
  expect([...coverage.seen].filter((seen) => seen.includes(' during '))).not.toEqual([])
})

deepTest.each([109, 118])('the night on site %i breaks no rule', async (seed) => {
  expect(await checkStory(drawStory(seed))).toBe('')
})
