import { readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { isNew } from '../check.ts'
import { onEveryCore, type Play, Player } from '../player.ts'
import { parseSeeds } from '../seeds.ts'
import { drawStory } from '../story.ts'
import { SITE_MUTANTS, type SiteMutant } from './mutants.ts'

// `npm run test:guards` prints which random night notices each mutant. CONTRIBUTING.md describes the options.
const { values: options, positionals: names } = parseArgs({
  options: { search: { type: 'string' }, trials: { type: 'string', default: '3' } },
  allowPositionals: true,
})
const KEPT_FILE = new URL('kept-seeds.json', import.meta.url)
const kept: Record<string, number> = JSON.parse(readFileSync(KEPT_FILE, 'utf8'))
const searchedSeeds = options.search === undefined ? [] : parseSeeds('--search', options.search)

const unknown = names.find((name) => !SITE_MUTANTS.some((mutant) => mutant.name === name))
if (unknown !== undefined) throw new Error(`There is no mutant "${unknown}". They are listed in guards/mutants.ts.`)
const mutants = SITE_MUTANTS.filter(({ name }) => names.length === 0 || names.includes(name))

/** Returns the kept seed, followed by the first seeds of the search in whose story the mutant could matter. */
function listTrials({ name, mayMatter }: SiteMutant): number[] {
  const found = searchedSeeds.values().filter((seed) => seed !== kept[name] && mayMatter(drawStory(seed)))
  return [kept[name] ?? [], ...found.take(Number(options.trials))].flat()
}

/** Returns the first night that the mutant makes worse: it breaks a rule, or no longer ends whole. */
async function findNotice(mutant: SiteMutant, seeds: readonly number[], playUnchanged: Play) {
  using player = new Player(mutant.edits)
  for (const seed of seeds) {
    const story = drawStory(seed)
    const { findings, outcome } = await player.play(story)
    const finding = findings.find(isNew)
    if (finding === undefined && outcome.kind === 'whole') continue
    const unchanged = await playUnchanged(story)
    if (finding !== undefined && !unchanged.findings.some(isNew))
      return { seed, harm: `${finding.kind}: ${finding.sentence}` }
    if (outcome.kind !== 'whole' && unchanged.outcome.kind === 'whole')
      return { seed, harm: `not whole: ${outcome.reason}` }
  }
  return undefined
}

const print = (line: string) => process.stdout.write(`${line}\n`)
const survivors: string[] = []

await onEveryCore(mutants, async (mutant, playUnchanged) => {
  const seeds = listTrials(mutant)
  const notice = seeds.length === 0 ? undefined : await findNotice(mutant, seeds, playUnchanged)
  if (notice === undefined) {
    survivors.push(mutant.name)
    print(`SURVIVES  ${mutant.name}: ${seeds.length === 0 ? 'no seed is kept' : `tried ${seeds.join(', ')}`}`)
    return
  }
  print(`noticed   ${mutant.name}: seed ${notice.seed}, ${notice.harm}`)
  if (kept[mutant.name] === notice.seed) return
  kept[mutant.name] = notice.seed
  const sorted = SITE_MUTANTS.map(({ name }) => [name, kept[name]])
  writeFileSync(KEPT_FILE, `${JSON.stringify(Object.fromEntries(sorted), null, 2)}\n`)
})

print(`\nThe random nights notice ${mutants.length - survivors.length} of ${mutants.length} mutants.`)
const lost = survivors.filter((name) => kept[name] !== undefined)
if (lost.length > 0) {
  print(
    `The kept seed no longer notices: ${lost.join(', ')}. If the draw has changed, run again with --search 1-20000.`,
  )
  process.exitCode = 1
}
