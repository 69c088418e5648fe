import type { Arrival } from '../../problems/audience.ts'
import { isRing, isUnresolved } from '../sites/arrivals.ts'

/** A post on the channel that cannot edit. `afterMs` counts from the start of the failure. */
export type Post = {
  readonly afterMs: number
  readonly text: string
  readonly loudness: 'rings' | 'normal' | 'silent'
}

/** The sites get each of these once, after an hour, even in a night without an episode. */
const STANDING_ADVICE = ['PveUpdatesPending', 'PveGuestNotBackedUp']

/** Returns the posts that a failure has caused. Standing advice is among them only if it is repeated or withdrawn. */
function selectCaused(posts: readonly Arrival[], startMs: number): Arrival[] {
  const standing = STANDING_ADVICE.map((name) => posts.find((post) => isOnlyAbout(post, name) && !isRing(post)))
  return posts.filter((post) => post.atMs >= startMs && !standing.includes(post))
}

export function listCausedPosts(posts: readonly Arrival[], startMs: number): Post[] {
  return selectCaused(posts, startMs).map((post) => ({
    afterMs: post.atMs - startMs,
    text: post.text,
    loudness: loudnessOf(post),
  }))
}

export function isClosingPostDue(posts: readonly Arrival[], startMs: number): boolean {
  return selectCaused(posts, startMs).some((post) => isUnresolved(post, posts))
}

export const countRings = (posts: readonly Post[]) => posts.filter(({ loudness }) => loudness === 'rings').length

function isOnlyAbout({ message: { status, alerts } }: Arrival, name: string): boolean {
  return status === 'firing' && alerts.every(({ labels }) => labels.alertname === name)
}

function loudnessOf(post: Arrival): Post['loudness'] {
  if (isRing(post)) return 'rings'
  return post.message.isSilent ? 'silent' : 'normal'
}
