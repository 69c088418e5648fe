import { randomInt } from 'node:crypto'
import { beforeAll, expect, test } from 'vitest'
import { sample, selectPart } from '../../../support/sampling.ts'
import { describeNewFinding, isNew } from './check.ts'
import { describeFinding } from './findings.ts'
import type { Night } from './night.ts'
import { onEveryCore } from './player.ts'
import { parseSeeds } from './seeds.ts'
import { drawStory, FIRST_COMMON_SEED } from './story.ts'
import { summarize } from './summary.ts'
import { countVariants } from './traits.ts'

function drawSeedRange(count: number): string {
  const first = randomInt(FIRST_COMMON_SEED, 1_000_000_000)
  return `${first}-${first + count - 1}`
}

/** `SITE_SEEDS=100-120` or `SITE_SEEDS=7,31-33` selects other seeds, and `SITE_SEEDS=random` draws 300 new ones. */
const CHOSEN = process.env.SITE_SEEDS === 'random' ? drawSeedRange(300) : process.env.SITE_SEEDS
const SEEDS = selectPart(sample(parseSeeds('SITE_SEEDS', CHOSEN ?? '10-24')))
/** This allows for shrinking every story. */
const TIMEOUT_PER_NIGHT_MS = 600_000

const failures = new Map<number, string>()

beforeAll(
  async () => {
    if (CHOSEN !== undefined) process.stdout.write(`Playing SITE_SEEDS=${CHOSEN}\n`)
    const nights: Night[] = []
    await onEveryCore(SEEDS, async (seed, { play }) => {
      const story = drawStory(seed)
      const night = await play(story)
      nights.push(night)
      // A long run shows its findings at once, because its tests report only after the last night.
      for (const finding of night.findings.filter(isNew))
        process.stdout.write(`Site ${seed}: ${describeFinding(finding)}\n`)
      failures.set(seed, await describeNewFinding(story, night, play))
    })
    if (CHOSEN === undefined) return
    const counts = Object.entries(countVariants(SEEDS.map((seed) => drawStory(seed).site)))
    const lines = counts.map(([trait, variants]) => `${trait}: ${JSON.stringify(variants).replaceAll(/["{}]/g, ' ')}`)
    const heading = `Variants drawn with SITE_SEEDS=${CHOSEN}:`
    process.stdout.write(`${[heading, ...lines, '', summarize(nights)].join('\n')}\n`)
  },
  Math.min(SEEDS.length * TIMEOUT_PER_NIGHT_MS, 2 ** 31 - 1),
)

test.each(SEEDS)('the night on site %i breaks no rule', (seed) => {
  expect(failures.get(seed)).toBe('')
})
