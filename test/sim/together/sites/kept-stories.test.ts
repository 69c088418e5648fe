import { expect, test } from 'vitest'
import { deepTest, sample } from '../../../support/sampling.ts'
import { checkStory } from './check.ts'
import { FIXED_STORIES } from './fixed-stories.ts'
import { KNOWN_FAILURES } from './known-failures.ts'
import { playStory } from './night.ts'

/** `test:system` plays the stories whose title rules out a harmful action. The others are about messages and recovery. */
const HARMFUL_ACTION =
  /\bcut\b(?! off)|not (?:start|reboot|shut down|power-cycled|tried)|no guest is started|is left|stays off|fences|plan keeps|stopped again/
const STORIES = sample(Object.entries(FIXED_STORIES), ([title]) => HARMFUL_ACTION.test(title))

test.each(STORIES)('%s', async (_title, story) => {
  expect(await checkStory(story)).toBe('')
})

for (const { title, story, matches } of KNOWN_FAILURES) {
  deepTest(`known failure: ${title}`, async () => {
    const { findings } = await playStory(story)
    expect(findings.some(matches), 'This story no longer fails. Move it to fixed-stories.ts.').toBe(true)
  })
}
