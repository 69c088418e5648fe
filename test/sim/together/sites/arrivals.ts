import type { Arrival } from '../../problems/audience.ts'

/** Reports whether a message wakes the owner. The title of a message begins with an emoji and its severity. */
export const isRing = ({ how, text }: Arrival) => how === 'post' && /^\S+ (?:CRITICAL|EMERGENCY)\b/.test(text)

/** Reports whether a post is about a problem that no later arrival on its channel has resolved. */
export function isUnresolved(post: Arrival, arrivals: readonly Arrival[]): boolean {
  const later = arrivals.slice(arrivals.indexOf(post) + 1).map(({ message }) => message)
  if (later.some(({ thread, status }) => thread === post.message.thread && status === 'resolved')) return false
  const resolved = later.flatMap(({ alerts }) => alerts).filter(({ status }) => status === 'resolved')
  return post.message.alerts.some(
    ({ status, fingerprint }) => status === 'firing' && !resolved.some((alert) => alert.fingerprint === fingerprint),
  )
}

export const MAX_RING_WORDS = 80

const TIMES_AND_LINKS = /^(?:(?:Since|From|At) \d{4}-|Delivered .* late|Runbook: |Open: ).*/gm

export const withoutTimesAndLinks = (text: string) => text.replace(TIMES_AND_LINKS, '').trim()

export const countWords = (text: string) => withoutTimesAndLinks(text).split(/\s+/).length
