import { expect, test } from 'vitest'
import { playStory } from '../sites/night.ts'
import { MINI_PC, SUBJECT } from '../sites/traits.ts'

test.each([5, 5.1, 5.3])(
  'a VM that an I/O error has frozen is started if it is killed after %d min',
  async (minutes) => {
    const night = await playStory({
      site: { ...MINI_PC, subject: 'vm' },
      episodes: [
        [0, 'guest freezes', SUBJECT],
        [minutes, 'guest killed', SUBJECT],
      ],
    })
    expect(night.diary.filter((line) => /guest-started: /.test(line))).toHaveLength(1)
    expect(night.diary.filter((line) => /started by hand/.test(line))).toEqual([])
    expect(night.findings).toEqual([])
  },
)
