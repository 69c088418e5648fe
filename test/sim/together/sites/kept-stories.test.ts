import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { deepTest, sample } from '../../../support/sampling.ts'
import { countWords, isRing, MAX_RING_WORDS } from './arrivals.ts'
import { describeNewFinding } from './check.ts'
import { PROMISES, RULES } from './findings.ts'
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
/** The word limits of the rings that have to name more than fits into the usual one. */
const LONG_RINGS: Readonly<Record<string, number>> = {
  'an update does not reboot a node that a Ceph pool needs': 100,
  'a late message does not ask the owner to restart a host that is already booting': 130,
  'a new leader knows that the former one has power-cycled a node': 90,
  'a new leader repeats what a stopped update needs from the owner': 85,
  'a swapped outlet is not cut again if its first cut ended before the neighbour was missed': 95,
  'a spare that hangs during packet loss is reported, although its hub cannot rule out a blackout': 90,
  'after a ring for its node, a post names a guest that HA has given up on while its NAS is off': 95,
}
/** A night of a cluster costs three times as much as one of a single node, so CI plays only one in this many. */
const CLUSTER_INTERVAL = 3
const STORIES = sample(
  Object.entries(FIXED_STORIES),
  ([title, { broke, site }]) =>
    !LESSER_FINDINGS.includes(broke) && (site.nodes === '1' || crc32(title) % CLUSTER_INTERVAL === 0),
)

test('every fixed story names the rule that it broke', () => {
  expect(Object.values(FIXED_STORIES).filter(({ broke }) => !(broke in RULES || broke in PROMISES))).toEqual([])
})

/** A late post can combine several messages, and is measured by its first. */
const toFirstMessage = (text: string) => text.replace(/^.* \d+ alerts: .*\n/, '').split(/\nAlso while|\n(?=🔥)/)[0]

test.each(STORIES)('%s', async (title, story) => {
  const night = await playStory(story)
  expect(await describeNewFinding(story, night, playStory)).toBe('')
  const rings = night.posts.filter(isRing).map(({ text }) => toFirstMessage(text))
  expect(rings.filter((text) => countWords(text) > (LONG_RINGS[title] ?? MAX_RING_WORDS))).toEqual([])
})

for (const { title, story, matches } of KNOWN_FAILURES) {
  deepTest(`known failure: ${title}`, async () => {
    const { findings } = await playStory(story)
    expect(findings.some(matches), 'This story no longer fails. Move it to fixed-stories.ts.').toBe(true)
  })
}
