import { readFileSync } from 'node:fs'
import { z } from 'zod'
import { buildLayout } from '../build.ts'
import { SENTENCES } from '../episodes.ts'
import type { Story } from '../story.ts'
import { nodesOf, VARIANTS } from '../traits.ts'

// In a mistyped story nothing would happen with either source, which would look like a pass.

const OTHER_SITE_KEYS = [
  'homelab',
  'application',
  'subject',
  'restarts',
  'agent',
  'quietMinutes',
  'on',
  'runsIn',
  'gauge',
  'ring',
  'onPage',
]
const siteSchema = z.strictObject({
  ...Object.fromEntries(Object.entries(VARIANTS).map(([trait, weights]) => [trait, z.enum(Object.keys(weights))])),
  ...Object.fromEntries(OTHER_SITE_KEYS.map((key) => [key, z.unknown()])),
})
const minutes = z.number().nonnegative()
const kind = z.enum(Object.keys(SENTENCES), 'Expected one of the kinds in episodes.ts')
const storySchema = z.object({
  site: siteSchema.partial(),
  episodes: z.array(z.tuple([minutes, kind, z.string().optional(), minutes.optional()])),
})

function readJson(text: string): unknown {
  try {
    return JSON.parse(text.trimStart().startsWith('{') ? text : readFileSync(text, 'utf8'))
  } catch (error) {
    throw new Error(`--story needs JSON or a file with JSON: ${(error as Error).message}`)
  }
}

/** Reads the value of `--story`, and throws if it is not a story that can be played. */
export function readStory(text: string): Story {
  const parsed = storySchema.safeParse(readJson(text))
  if (!parsed.success) throw new Error(`--story is not valid:\n${z.prettifyError(parsed.error)}`)
  const story = parsed.data as Story
  const guests = buildLayout(story.site).surroundings?.world.clusters?.[0]?.guests ?? []
  const names = [...nodesOf(story.site), ...guests.map(({ name }) => name)]
  for (const episode of story.episodes) {
    const [, kind, subject = '', duration] = episode
    if (SENTENCES[kind].includes('$') && !names.includes(subject))
      throw new Error(`The episode ${JSON.stringify(episode)} must name one of ${names.join(', ')}.`)
    if (SENTENCES[kind].includes('#') && duration === undefined)
      throw new Error(`The episode ${JSON.stringify(episode)} needs its minutes as a fourth value.`)
  }
  return story
}
