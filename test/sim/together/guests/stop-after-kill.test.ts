import { expect, test } from 'vitest'
import { FIXED } from '../open-faults/known-failure.ts'
import { isRing } from '../sites/arrivals.ts'
import { playStory } from '../sites/night.ts'
import { MINI_PC, SUBJECT } from '../sites/traits.ts'

const play = () =>
  playStory({
    site: { ...MINI_PC, subject: 'vm' },
    episodes: [
      [0, 'guest killed', SUBJECT],
      [6, 'guest stopped', SUBJECT],
      [16, 'guest started', SUBJECT],
    ],
  })

test('a shutdown soon after a kill for memory is not blamed on the OOM killer', async () => {
  const { diary } = await play()
  expect(diary.filter((line) => /trouble-observed: .* is stopped on/.test(line))).toEqual([
    expect.stringContaining('It was stopped by root@pam.'),
  ])
})

test('known failure: the start after such a shutdown rings', async () => {
  const { posts } = await play()
  expect(posts.filter(isRing), FIXED).toHaveLength(1)
})
