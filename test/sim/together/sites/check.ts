import { describeFinding, type Finding } from './findings.ts'
import { KNOWN_FAILURES } from './known-failures.ts'
import { type Night, playStory } from './night.ts'
import type { Play } from './player.ts'
import { shrink } from './shrink.ts'
import { describeStory, type Story } from './story.ts'

export const isNew = (finding: Finding) => !KNOWN_FAILURES.some(({ matches }) => matches(finding))

/** Plays a story, and returns an empty string if it has no finding apart from known failures. */
export async function checkStory(story: Story): Promise<string> {
  return describeNewFinding(story, await playStory(story), playStory)
}

/** Returns the shortest story with the kind of the night's first new finding, with its findings and its diary. */
export async function describeNewFinding(story: Story, night: Night, play: Play): Promise<string> {
  const first = night.findings.find(isNew)
  if (first === undefined) return ''
  const short = await shrink(story, (finding) => finding.kind === first.kind && isNew(finding), play)
  const { findings, diary } = await play(short)
  return [describeStory(short), '', ...findings.filter(isNew).map(describeFinding), '', ...diary].join('\n')
}
