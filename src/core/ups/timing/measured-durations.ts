import type { Draft } from '../../state/draft.ts'
import type { State } from '../../state/types.ts'

const MAX_SAMPLES = 5

/** Records a measured duration. */
export function recordDuration(draft: Draft, key: string, tookMs: number): void {
  const before = draft.state.learnedTimes[key]?.tookMs ?? []
  draft.put('learnedTimes', key, { key, tookMs: [...before, Math.max(0, Math.round(tookMs))].slice(-MAX_SAMPLES) })
}

/** Returns the longest recent duration, because underestimating it could exhaust the battery. */
export function measuredMs(state: State, key: string): number | undefined {
  const took = state.learnedTimes[key]?.tookMs
  return took === undefined || took.length === 0 ? undefined : Math.max(...took)
}

export const guestDurationKey = (cluster: string, guest: string): string => `guest:${cluster}/${guest}`
export const nodeDurationKey = (host: string): string => `node:${host}`
export const bootDurationKey = (host: string): string => `boot:${host}`
