import { expect, test } from 'vitest'
import { FEATURES } from '../coverage.ts'
import { play, randomNight, type Script } from '../night.ts'
import { STORIES } from '../stories.ts'

/** Together with the stories, these nights cover every feature. If they stop doing so, add a seed that does. */
const SEEDS = [1, 21]
/** `TOGETHER_NIGHTS=N` adds the seeds from 1 to N. */
const MORE = Array.from({ length: Number(process.env.TOGETHER_NIGHTS ?? 0) }, (_, index) => index + 1)

const seen = new Set<string>()

async function playAndCount(script: Script): Promise<void> {
  for (const each of (await play(script)).coverage.seen) seen.add(each)
}

test.each(Object.entries(STORIES))('%s', (_name, script) => playAndCount(script))

test.each([...new Set([...SEEDS, ...MORE])])('night %i keeps every invariant', (seed) =>
  playAndCount(randomNight(seed)),
)

test('every feature acted in some night while the work of another was under way', () => {
  const overlaps = (feature: string) => [...seen].some((each) => each.startsWith(`${feature} during `))
  expect(FEATURES.filter((feature) => !overlaps(feature))).toEqual([])
})
