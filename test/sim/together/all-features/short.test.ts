import { expect, test } from 'vitest'
import { checkStory } from '../sites/check.ts'
import { drawStory } from '../sites/story.ts'

// This is the judged night of `npm test`. overlaps.test.ts plays more.
test('the night on site 104 breaks no rule', async () => {
  expect(await checkStory(drawStory(104))).toBe('')
})
