import { beforeAll, expect, test } from 'vitest'
import { FIXED } from '../open-faults/known-failure.ts'
import { isRing } from '../sites/arrivals.ts'
import { type Night, playStory } from '../sites/night.ts'
import { MINI_PC, SUBJECT } from '../sites/traits.ts'

let night: Night

beforeAll(async () => {
  night = await playStory({
    site: { ...MINI_PC, subject: 'vm' },
    episodes: [
      [0, 'guest killed', SUBJECT],
      [6, 'guest stopped', SUBJECT],
      [16, 'guest started', SUBJECT],
    ],
  })
})

test('a shutdown soon after a kill for memory is not blamed on the OOM killer', () => {
  expect(night.diary.filter((line) => /trouble-observed: .* is stopped on/.test(line))).toEqual([
    expect.stringContaining('It was stopped by root@pam.'),
  ])
})

test('known failure: the start after such a shutdown rings', () => {
  expect(night.posts.filter(isRing), FIXED).toHaveLength(1)
})
