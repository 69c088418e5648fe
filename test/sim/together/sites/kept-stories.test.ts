import { expect, test } from 'vitest'
import { deepTest, sample } from '../../../support/sampling.ts'
import { checkStory } from './check.ts'
import { RULES } from './findings.ts'
import { FIXED_STORIES } from './fixed-stories.ts'
import { KNOWN_FAILURES } from './known-failures.ts'
import { playStory } from './night.ts'

/**
 * CI plays the stories about harm, a lost ring or a false all-clear. It leaves these to `test:deep`: a repair that is
 * missing, a false alarm, and a wrong detail or prediction.
 */
const LESSER_FINDINGS = [
  'not recovered',
  'not restored',
  'not started',
  'called critical',
  'untrue',
  'unclear',
  'false promise',
  'cycle promised',
  'blocked in silence',
]
const STORIES = sample(Object.entries(FIXED_STORIES), ([, { broke }]) => !LESSER_FINDINGS.includes(broke))

test('every fixed story names the rule that it broke', () => {
  expect(Object.values(FIXED_STORIES).filter(({ broke }) => !(broke in RULES))).toEqual([])
})

test.each(STORIES)('%s', async (_title, story) => {
  expect(await checkStory(story)).toBe('')
})

for (const { title, story, matches } of KNOWN_FAILURES) {
  deepTest(`known failure: ${title}`, async () => {
    const { findings } = await playStory(story)
    expect(findings.some(matches), 'This story no longer fails. Move it to fixed-stories.ts.').toBe(true)
  })
}
