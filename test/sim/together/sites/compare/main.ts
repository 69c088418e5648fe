import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { missingRelease, unpackRelease } from '../../../../released/unpack.ts'
import { FIRST_GUEST_SEED } from '../pairs/stories.ts'
import { Player, ROOT } from '../player.ts'
import { parseSeeds } from '../seeds.ts'
import { drawStory, FIRST_COMMON_SEED, type Story } from '../story.ts'
import { type Difference, findDifference, findExactDifference } from './differences.ts'
import { readStory } from './given-story.ts'
import { varyAlertSettings } from './variants.ts'

// `npm run compare` plays the same nights with this source and with that of a commit. docs/internals/testing.md explains
// the list.
const USAGE = 'Usage: npm run compare -- COMMIT [--seeds 7,100-120 | --story JSON | --story FILE] [--exact] [--diaries]'
const DEFAULT_SEEDS = `${FIRST_COMMON_SEED}-${FIRST_COMMON_SEED + 59},${FIRST_GUEST_SEED}-${FIRST_GUEST_SEED + 29}`
const OPTIONS = {
  seeds: { type: 'string' },
  story: { type: 'string' },
  exact: { type: 'boolean', default: false },
  diaries: { type: 'boolean', default: false },
  help: { type: 'boolean' },
} as const

type Flags = { readonly exact: boolean; readonly diaries: boolean }

function selectStories({ seeds, story }: { seeds?: string; story?: string }): Map<string, Story> {
  if (seeds !== undefined && story !== undefined) throw new Error('Give either --seeds or --story.')
  if (story !== undefined) return new Map([['The story', readStory(story)]])
  return new Map(parseSeeds('--seeds', seeds ?? DEFAULT_SEEDS).map((seed) => [`Seed ${seed}`, drawStory(seed)]))
}

/** Returns a temporary tree with the commit's program and today's lab and harness, so that both meet the same world. */
function unpackProgram(commit: string): string {
  const missing = missingRelease(commit)
  if (missing !== undefined) throw new Error(`The ${missing}. Check its name, or fetch it.`)
  const root = mkdtempSync(join(tmpdir(), 'compare-'))
  process.on('exit', () => rmSync(root, { recursive: true, force: true }))
  unpackRelease(commit, root, ['src', 'deploy'])
  for (const path of ['src/lab', 'test', 'scripts']) cpSync(join(ROOT, path), join(root, path), { recursive: true })
  return root
}

async function compare(commit: string, stories: ReadonlyMap<string, Story>, { exact, diaries }: Flags) {
  const oldRoot = unpackProgram(commit)
  using players = new DisposableStack()
  let oldPlayer = players.use(new Player([], oldRoot))
  const newPlayer = players.use(new Player())
  const differences: (Difference & { name: string })[] = []
  const leftOut: string[] = []
  for (const [name, story] of stories) {
    const [before, now] = await Promise.all([
      // The owner of a story may use a button that the commit does not have yet.
      oldPlayer.play(story).catch(() => undefined),
      newPlayer.play(story).catch(() => {
        throw new Error(`${name} could not be played with this source. The simulation's error is above.`)
      }),
    ])
    if (before === undefined) {
      console.error(`${name}: left out, because of the error above`)
      leftOut.push(name)
      oldPlayer = players.use(new Player([], oldRoot))
      continue
    }
    const difference = exact ? findExactDifference(before, now) : findDifference(before, now)
    console.error(`${name}: ${difference?.verdict ?? 'the same'}`)
    if (difference !== undefined) differences.push({ name, ...difference })
    if (diaries && (difference !== undefined || stories.size === 1)) {
      console.log([`\n=== ${name} with ${commit}`, ...before.diary].join('\n'))
      console.log([`\n=== ${name} with this source`, ...now.diary].join('\n'))
    }
  }
  if (leftOut.length === stories.size) throw new Error(`No story could be played with ${commit}. The errors are above.`)
  return { differences: differences.toSorted((a, b) => a.rank - b.rank), leftOut }
}

async function main(): Promise<void> {
  const { values: options, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true })
  if (options.help) return console.log(USAGE)
  const [commit] = positionals
  if (commit === undefined || positionals.length > 1) throw new Error('Name one commit.')
  const stories = options.exact ? varyAlertSettings(selectStories(options)) : selectStories(options)
  const { differences, leftOut } = await compare(commit, stories, options)
  for (const { name, verdict, lines } of differences) console.log([`\n${name} is ${verdict}:`, ...lines].join('\n  '))
  const count = (verdict: string) => differences.filter((each) => each.verdict === verdict).length
  const counts = ['worse', 'different', 'better'].map((verdict) => `${count(verdict)} ${verdict}`)
  const sameCount = stories.size - differences.length - leftOut.length
  if (leftOut.length > 0) console.log(`\nLeft out, because ${commit} cannot play them: ${leftOut.join(', ')}`)
  console.log(`\nAgainst ${commit}: ${counts.join(', ')}, ${sameCount} the same`)
  const failureCount = options.exact ? differences.length : count('worse')
  process.exitCode = failureCount > 0 ? 1 : 0
}

// Without a handler, a signal would leave the temporary tree behind.
for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.on(signal, () => process.exit(128 + constants.signals[signal]))

await main().catch((error: Error) => {
  console.error(`${error.message}\n${USAGE}`)
  process.exitCode = 2
})
