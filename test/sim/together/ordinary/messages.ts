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

export function formatPosts(posts: readonly Post[], formatTime = (ms: number) => `${toMinutes(ms)} min`): string {
  const blocks = posts.map(({ afterMs, loudness, text }) => `[${formatTime(afterMs)}, ${loudness}]\n${text.trim()}`)
  return blocks.join('\n\n') || 'Nothing is posted.'
}

/** Returns the sections of a file that `formatSections` has written, by their names. */
export function parseSections(text: string): Map<string, string> {
  const sections = new Map<string, string>()
  for (const section of text.split(HEADING).slice(1)) {
    const [name = '', ...lines] = section.split('\n')
    sections.set(name, lines.join('\n').trim())
  }
  return sections
}

/** Writes the sections that `names` lists, in that order. */
export function formatSections(
  introduction: string,
  names: readonly string[],
  sections: ReadonlyMap<string, string>,
): string {
  const blocks = names.filter((name) => sections.has(name)).map((name) => `${name}\n\n${sections.get(name)}`)
  return `${[introduction, ...blocks].join(HEADING)}\n`
}

/** Returns the posts in a file that `formatMessages` has written, by night. */
export function parseMessages(text: string): Map<string, string> {
  return new Map([...parseSections(text)].filter(([name]) => QUOTED_NIGHTS.includes(name)))
}

export function formatMessages(postsByNight: ReadonlyMap<string, string>): string {
  return formatSections(INTRODUCTION, QUOTED_NIGHTS, postsByNight)
}
