import { readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { isNew } from '../check.ts'
import type { Night } from '../night.ts'
import { onEveryCore, type Play, Player } from '../player.ts'
import { parseSeeds } from '../seeds.ts'
import { drawStory, type Story } from '../story.ts'
import { findFailingTest } from './failing-test.ts'
import { SITE_MUTANTS, type SiteMutant, SURVIVORS } from './mutants.ts'
import { START_CONDITIONS } from './start-conditions.ts'

// `npm run test:guards` prints which random night or test notices each mutant.
// docs/internals/testing.md describes the options.
const { values: options, positionals: names } = parseArgs({
  options: { search: { type: 'string' }, trials: { type: 'string', default: '3' } },
  allowPositionals: true,
})
/** Each line has the name of a mutant and a story. A seed would not do, because its story changes with the draw. */
const KEPT_FILE = new URL('kept-stories.jsonl', import.meta.url)
const keptLines = readFileSync(KEPT_FILE, 'utf8').trim().split('\n')
const kept = new Map<string, Story>(keptLines.map((line) => JSON.parse(line)))
const searchedSeeds = options.search === undefined ? [] : parseSeeds('--search', options.search)
const searchedStories = searchedSeeds.map((seed) => drawStory(seed))

const unknown = names.find(
  (name) => ![...SITE_MUTANTS, ...SURVIVORS, ...START_CONDITIONS].some((mutant) => mutant.name === name),
)
if (unknown !== undefined)
  throw new Error(
    `There is no mutant "${unknown}". They are listed in guards/mutants.ts and guards/start-conditions.ts.`,
  )
const isSelected = ({ name }: { name: string }) => names.length === 0 || names.includes(name)
const mutants = SITE_MUTANTS.filter(isSelected)
const conditions = START_CONDITIONS.filter(isSelected)
const survivors = SURVIVORS.filter(isSelected)

/** Returns the kept story, followed by the first stories of the search in which the mutant could matter. */
function listTrials({ name, mayMatter }: SiteMutant): Story[] {
  const found = searchedStories.values().filter((story) => mayMatter(story))
  return [kept.get(name) ?? [], ...found.take(Number(options.trials))].flat()
}

/** Says how a night is worse than another one of the same story: it breaks a further rule, or does not end whole. */
function findHarm(night: Night, baseline: Night): string | undefined {
  const finding = night.findings.find(
    (each) =>
      isNew(each) && !baseline.findings.some(({ kind, subject }) => kind === each.kind && subject === each.subject),
  )
  if (finding !== undefined) return `${finding.kind}: ${finding.sentence}`
  const { outcome } = night
  return outcome.kind !== 'whole' && baseline.outcome.kind === 'whole' ? `not whole: ${outcome.reason}` : undefined
}

/** Returns the first story whose night the mutant makes worse. If the guard has a mask, that is removed as well. */
async function findNotice({ edits, mask }: SiteMutant, stories: readonly Story[], playUnchanged: Play) {
  using player = new Player([...edits, ...(mask?.edits ?? [])])
  for (const story of stories) {
    const night = await player.play(story)
    if (!night.findings.some(isNew) && night.outcome.kind === 'whole') continue
    if (mask === undefined) {
      const harm = findHarm(night, await playUnchanged(story))
      if (harm !== undefined) return { story, harm }
      continue
    }
    using withoutGuard = new Player(edits)
    const harm = findHarm(night, await withoutGuard.play(story))
    if (harm === undefined) continue
    using withoutMask = new Player(mask.edits)
    if (findHarm(night, await withoutMask.play(story)) === harm) return { story, harm }
  }
  return undefined
}

function keep(name: string, story: Story): void {
  if (kept.get(name) === story) return
  kept.set(name, story)
  const lines = [...kept].map((entry) => `${JSON.stringify(entry)}\n`)
  writeFileSync(KEPT_FILE, lines.join(''))
}

const counts = { noticed: 0, masked: 0, gap: 0, LOST: 0 }
const print = (line: string) => process.stdout.write(`${line}\n`)

function report(result: keyof typeof counts, name: string, detail: string): void {
  counts[result] += 1
  print(`${result.padEnd(8)} ${name}: ${detail}`)
}

await onEveryCore(mutants, async (mutant, { play: playUnchanged }) => {
  const { name, mask } = mutant
  const stories = listTrials(mutant)
  if (stories.length === 0) return report('LOST', name, 'no story is kept')
  const notice = await findNotice(mutant, stories, playUnchanged)
  if (notice === undefined) return report('LOST', name, `stories tried: ${stories.length}`)
  keep(name, notice.story)
  if (mask === undefined) report('noticed', name, notice.harm)
  else report('masked', name, `by ${mask.name}. Only without both, ${notice.harm}`)
})
await onEveryCore(conditions, async (condition) => {
  const title = await findFailingTest(condition)
  if (title === undefined) report('LOST', condition.name, `no test in ${condition.file} fails without this condition`)
  else report('noticed', condition.name, title)
})
for (const { name, kind, reason } of survivors) report(kind, name, reason)

print(
  `\nOf ${mutants.length + conditions.length + survivors.length} mutants, ${counts.noticed} are noticed, ${counts.masked} are masked, and ${counts.gap} are gaps.`,
)
if (counts.LOST > 0) {
  print(
    `Nothing notices the ${counts.LOST} that are marked LOST. To find new stories, run again with --search 1-100000.`,
  )
  process.exitCode = 1
}
