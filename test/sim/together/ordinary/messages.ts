import type { Post } from './posts.ts'
import { ALL_NIGHTS, toMinutes } from './table.ts'

const INTRODUCTION = `A test writes and checks this file. It has the posts that table.md counts, for one site of each failure and chore.
Each post begins with the minutes since the failure or chore began, and with how loud it is.`
const HEADING = '\n\n\n=== '

/** These nights have more to tell than the first one of their kind. */
const PREFERRED = [
  'worn-battery lone/container',
  'crash lone/container',
  'blackout-10s three/container',
  'blackout-10s-nas lone/container',
  'ups-25min lone/container',
  'ups-20min-usb three-ha/container',
  'switch-5min three-ha/outside',
  'nas-reboots three/container',
]

const namesByEvent = Map.groupBy(
  ALL_NIGHTS.map(({ name }) => name),
  (name) => name.split(' ')[0],
)

/** The names of the nights whose posts are committed in full. */
export const QUOTED_NIGHTS = [...namesByEvent.values()].map(
  (names) => names.find((name) => PREFERRED.includes(name)) ?? (names[0] as string),
)

export function formatPosts(posts: readonly Post[]): string {
  const blocks = posts.map(({ afterMs, loudness, text }) => `[${toMinutes(afterMs)} min, ${loudness}]\n${text.trim()}`)
  return blocks.join('\n\n') || 'Nothing is posted.'
}

/** Returns the posts in a file that `formatMessages` has written, by night. */
export function parseMessages(text: string): Map<string, string> {
  const postsByNight = new Map<string, string>()
  for (const section of text.split(HEADING).slice(1)) {
    const [name = '', ...lines] = section.split('\n')
    if (QUOTED_NIGHTS.includes(name)) postsByNight.set(name, lines.join('\n').trim())
  }
  return postsByNight
}

export function formatMessages(postsByNight: ReadonlyMap<string, string>): string {
  const names = QUOTED_NIGHTS.filter((name) => postsByNight.has(name))
  const sections = names.map((name) => `${name}\n\n${postsByNight.get(name)}`)
  return `${[INTRODUCTION, ...sections].join(HEADING)}\n`
}
