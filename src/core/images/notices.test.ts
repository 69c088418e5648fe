import { expect, test } from 'vitest'
import { collectNewImageNotices, EMPTY_IMAGE_CHECK_HISTORY } from './notices.ts'
import type { CheckedImage } from './types.ts'

const AWAY = { state: 'unknown', why: 'away' } as const
const GONE = { state: 'missing', why: 'gone' } as const

test.each<[string, (Partial<CheckedImage> | 'unread')[], string[]]>([
  ['each newer version once', [{ newerTag: '2' }, { newerTag: '2' }, { newerTag: '3' }], ['update', '', 'update']],
  [
    'a moved tag, but not its first digest',
    [{ digest: 'a' }, AWAY, { digest: 'b' }, { digest: 'b' }],
    ['', '', 'update', ''],
  ],
  [
    'an outdated pin at once',
    [
      { digest: 'b', isPinOutdated: true },
      { digest: 'b', isPinOutdated: true },
    ],
    ['update', ''],
  ],
  ['a missing image again only after it was back', [GONE, AWAY, GONE, {}, GONE], ['missing', '', '', '', 'missing']],
  ['a registry that fails twice in a row', [AWAY, {}, AWAY, AWAY, AWAY], ['', '', '', 'check-incomplete', '']],
  [
    'an unreadable folder once, and no old news after it',
    [GONE, 'unread', 'unread', GONE],
    ['missing', 'check-incomplete', '', ''],
  ],
])('the image check reports %s', (_, checks, expected) => {
  let memory = EMPTY_IMAGE_CHECK_HISTORY
  const heard = checks.map((check) => {
    const images = check === 'unread' ? [] : [{ image: 'app:1', places: ['f:1'], state: 'exists' as const, ...check }]
    const unread = check === 'unread' ? [{ place: 'f', why: 'gone' }] : []
    const next = collectNewImageNotices({ images, unread, skipped: [], pausedUntilMs: {} }, memory)
    memory = JSON.parse(JSON.stringify(next.history))
    return next.notices.map(({ code }) => code.replace('image-', '')).join()
  })
  expect(heard).toEqual(expected)
})
