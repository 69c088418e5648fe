import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { MAX_RING_WORDS, withoutTimesAndLinks } from '../sites/arrivals.ts'
import { parseMessages } from './messages.ts'

const POSTS = [...parseMessages(readFileSync(new URL('messages.txt', import.meta.url), 'utf8'))].flatMap(
  ([night, posts]) =>
    posts
      .split(/^\[[\d.]+ min, \w+\]\n/m)
      .slice(1)
      .map((post) => ({ night, post, text: withoutTimesAndLinks(post) })),
)
/** The line about applications that have not responded must name their guests, so only the limit of every post covers it. */
const CLOSING_POSTS = POSTS.filter(({ text }) => text.startsWith('✅')).map((each) => ({
  ...each,
  text: each.text.replace(/\nNo response yet from .*/, ''),
}))

/** Known failures: the first lists its node's own absence beside its guests, and the second combines three messages. */
const NIGHTS_WITH_A_LONG_POST = ['first-node-hangs ha-nas', 'site-shutdown three/outside no-meter +0s']

test.each([
  ['post', MAX_RING_WORDS, POSTS, NIGHTS_WITH_A_LONG_POST],
  ['closing post', 50, CLOSING_POSTS, []],
])(
  'no %s of an ordinary night has more than %i words with its title, but for known failures',
  (_, limit, posts, known) => {
    expect(posts.length).toBeGreaterThan(10)
    expect(posts.filter(({ text }) => text.split(/\s+/).length > limit).map(({ night }) => night)).toEqual(known)
  },
)

test('no post lists more than five guests in a row', () => {
  expect(POSTS.filter(({ text }) => /(?:\S+ \(\d+\)(?:, | and )){5}\S+ \(\d+\)/.test(text))).toEqual([])
})

test('a closing post names no guest twice, and lists no symptoms', () => {
  expect(CLOSING_POSTS.filter(({ text }) => /(\(\d+\)).*\1|Meanwhile:/s.test(text))).toEqual([])
})

test('the end of a power failure gives the time without mains', () => {
  expect(CLOSING_POSTS.find(({ night }) => night.startsWith('ups-7min'))?.text).toContain('after 7 min without mains')
})

test('the length that a closing post gives last is that between its times', () => {
  const measured = CLOSING_POSTS.flatMap(({ night, post }) => {
    const [, length] = [...post.matchAll(/(?:after|about) (\d+) min/g)].at(-1) ?? []
    const [from, to] = [...post.matchAll(/(\d\d):(\d\d) UTC/g)].map(([, hour, minute]) => hour * 60 + Number(minute))
    // The restart of what the plan has shut down takes longer than the time without mains.
    return length === undefined || post.includes('shut down ') ? [] : { night, gap: Math.abs(to - from - length) }
  })
  expect(measured.length).toBeGreaterThan(10)
  expect(measured.filter(({ gap }) => gap > 2)).toEqual([])
})
