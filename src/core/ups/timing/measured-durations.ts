import type { Draft } from '../../state/draft.ts'
import { memoizeByCollection } from '../../state/memoize.ts'
import type { State } from '../../state/types.ts'

const MAX_SAMPLES = 5

/** Records a measured duration, keeping only the latest `MAX_SAMPLES` measurements for each key. */
export function recordDuration(draft: Draft, key: string, tookMs: number): void {
  const before = draft.state.learnedTimes[key]?.tookMs ?? []
  draft.put('learnedTimes', key, { key, tookMs: [...before, Math.max(0, Math.round(tookMs))].slice(-MAX_SAMPLES) })
}

/**
 * Returns the longest of the recent measurements for `key`, or undefined if there are none. The maximum is used because
 * the battery could run out if a shutdown takes longer than estimated.
 */
export function longestRecentDurationMs(state: State, key: string): number | undefined {
  const took = state.learnedTimes[key]?.tookMs
  return took === undefined || took.length === 0 ? undefined : Math.max(...took)
}

/** Returns the longest shutdown that was recently measured for any guest, or undefined if there is none. */
export function longestGuestDurationMs({ learnedTimes }: State): number | undefined {
  return findLongestGuestDurationMs(learnedTimes)
}

const findLongestGuestDurationMs = memoizeByCollection((rows: State['learnedTimes']) => {
  const took = Object.values(rows).flatMap(({ key, tookMs }) => (key.startsWith('guest:') ? tookMs : []))
  return took.length === 0 ? undefined : took.reduce((a, b) => Math.max(a, b))
})

export const guestDurationKey = (cluster: string, guest: string): string => `guest:${cluster}/${guest}`
export const nodeDurationKey = (host: string): string => `node:${host}`
export const bootDurationKey = (host: string): string => `boot:${host}`
