import { beforeAll, expect, test } from 'vitest'
import { isNew } from '../check.ts'
import { describeFinding } from '../findings.ts'
import { onEveryCore } from '../player.ts'
import { parseSeeds } from '../seeds.ts'
import { describePressFinding, PRESS_RULES } from './findings.ts'
import type { PressedNight } from './night.ts'
import { USUAL_SEEDS } from './seeds.ts'

/** `PRESS_SEEDS=100-120` or `PRESS_SEEDS=7,31-33` selects other seeds. */
const CHOSEN = process.env.PRESS_SEEDS
const SEEDS = parseSeeds('PRESS_SEEDS', CHOSEN ?? USUAL_SEEDS)
const TIMEOUT_PER_NIGHT_MS = 120_000

const nights = new Map<number, PressedNight>()

beforeAll(async () => {
  await onEveryCore(SEEDS, async (seed, player) => void nights.set(seed, await player.press(seed)))
  if (CHOSEN !== undefined) process.stdout.write(`${summarize().join('\n')}\n`)
}, SEEDS.length * TIMEOUT_PER_NIGHT_MS)

const listChecks = () => [...nights.values()].flatMap(({ checked }) => checked)

function summarize(): string[] {
  const checks = listChecks()
  return Object.keys(PRESS_RULES).map(
    (kind) => `Checked for "${kind}": ${checks.filter((each) => each === kind).length}`,
  )
}

function describeFailure(seed: number, { findings, judged, steps, diary }: PressedNight): string {
  const broken = [...findings.map(describePressFinding), ...judged.filter(isNew).map(describeFinding)]
  if (broken.length === 0) return ''
  return [`PRESS_SEEDS=${seed} breaks:`, ...broken, '', ...(process.env.DIARY ? diary : steps)].join('\n')
}

test.each(SEEDS)('what the page says in the presses of seed %i is what happens', (seed) => {
  const failure = describeFailure(seed, nights.get(seed) as PressedNight)
  if (failure !== '') expect.fail(failure)
})

if (CHOSEN === undefined)
  test('the usual seeds of presses reach every check', () => {
    expect(new Set(listChecks())).toEqual(new Set(Object.keys(PRESS_RULES)))
  })
