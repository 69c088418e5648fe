import type { Episode } from './episodes.ts'
import type { Finding } from './findings.ts'
import { playStory } from './night.ts'
import type { Story } from './story.ts'
import { normalize, type SiteSpec } from './traits.ts'

/**
 * Returns a shorter story with a finding that `isWanted`. It tries once to drop each episode, to begin at minute 0, and
 * to make each trait of the site plain, so it plays at most about 25 nights.
 */
export async function shrink(story: Story, isWanted: (finding: Finding) => boolean, play = playStory): Promise<Story> {
  let best = story
  const attempt = async (candidate: Story) => {
    if (JSON.stringify(candidate) === JSON.stringify(best)) return
    if ((await play(candidate)).findings.some(isWanted)) best = candidate
  }
  for (const episode of story.episodes.toReversed())
    await attempt({ ...best, episodes: best.episodes.filter((each) => each !== episode) })
  // Whole minutes keep the phase of each poll.
  const firstMinute = Math.floor(best.episodes[0]?.[0] ?? 0)
  await attempt({
    ...best,
    episodes: best.episodes.map(([at, ...rest]): Episode => [Number((at - firstMinute).toFixed(3)), ...rest]),
  })
  for (const trait of Object.keys(story.site) as (keyof SiteSpec)[]) {
    const { [trait]: _, ...rest } = best.site
    await attempt({ ...best, site: normalize(rest) })
  }
  return best
}
