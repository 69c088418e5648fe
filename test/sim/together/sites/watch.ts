import type { Guest } from '../../../../src/lab/world/index.ts'
import type { Audience } from '../../problems/audience.ts'
import { MINUTE_MS, type Site } from '../site.ts'
import { isUnresolved } from './arrivals.ts'
import { isBackupStorageUp } from './backups.ts'
import { isProvider } from './build.ts'
import type { Chronicle } from './chronicle.ts'
import type { WorldJudge } from './judge.ts'
import type { Story } from './story.ts'

/** These minutes include the time in which the faces are read, and in which a needless ring could follow. */
const WATCH_MINUTES = { works: 7, down: 40, 'dead for good': 75, 'reported as failing': 37, 'after a mute': 7 }
const MAX_WATCH_MS = 180 * MINUTE_MS

type Scene = { readonly site: Site; readonly chronicle: Chronicle; readonly audience: Audience; readonly story: Story }

/** Ends a story about one guest. Nobody gets up in it, so it has no morning. */
export async function watchGuests(scene: Scene, judge: WorldJudge): Promise<void> {
  const { site } = scene
  const beganAtMs = site.time.nowMs
  const guests = site.cluster.guests.filter((guest) => !isProvider(guest))
  const isOver = () =>
    !judge.isWaiting && guests.every((guest) => site.time.nowMs >= findEndMs(scene, guest, beganAtMs))
  while (site.faults.length === 0 && site.time.nowMs - beganAtMs < MAX_WATCH_MS && !isOver()) await site.pass(MINUTE_MS)
  judge.readFaces()
  await site.pass(5 * MINUTE_MS, () => !judge.isReadingFaces)
}

function findEndMs({ site, chronicle, audience, story }: Scene, guest: Guest, beganAtMs: number): number {
  const after = (ms: number, what: keyof typeof WATCH_MINUTES) => ms + WATCH_MINUTES[what] * MINUTE_MS
  const { condition, fromMs = 0 } = chronicle.guests.phaseOf(guest) ?? {}
  const afterMuteMs = after(chronicle.guests.mutedUntilMs(guest), 'after a mute')
  if (condition !== 'works') {
    const isDeadForGood = story.episodes.some(([, kind]) => kind === 'application fails for good')
    const diedMs = isDeadForGood ? (guest.applications[0]?.fault?.sinceMs ?? 0) : Number.NEGATIVE_INFINITY
    return Math.max(after(beganAtMs, 'down'), after(diedMs, 'dead for good'), afterMuteMs)
  }
  // A guest in a reboot loop works between its boots if it has no application.
  const isLooping = story.episodes.some(([, kind]) => kind === 'guest loops')
  if (isLooping || !isBackupStorageUp(site)) return after(beganAtMs, 'down')
  const arrivals = audience.on('slack')
  const isReported = arrivals.some((post) => post.message.title.includes(guest.name) && isUnresolved(post, arrivals))
  const calmMs = after(Math.max(beganAtMs, fromMs), 'works')
  return isReported ? Math.max(calmMs, after(fromMs, 'reported as failing'), afterMuteMs) : calmMs
}
