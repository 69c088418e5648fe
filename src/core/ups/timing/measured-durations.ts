import type { Draft } from '../../state/draft.ts'
import type { PowerPlanCluster } from '../../state/features/ups-observation.ts'
import type { State } from '../../state/types.ts'

const MAX_SAMPLES = 5
/** The plan also needs time to order a shutdown, and to see that its task has ended. */
const TASK_OVERHEAD_MS = 5_000
export const UNMEASURED_VM_MS = 45_000
export const UNMEASURED_CONTAINER_MS = 15_000

/** Records a measured duration, keeping only the latest `MAX_SAMPLES` measurements for each key. */
export function recordDuration(draft: Draft, key: string, tookMs: number, taskEndS?: number): void {
  const before = draft.state.learnedTimes[key]
  const samples = [...(before?.tookMs ?? []), Math.max(0, Math.round(tookMs))].slice(-MAX_SAMPLES)
  draft.put('learnedTimes', key, { ...before, ...(taskEndS !== undefined && { taskEndS }), key, tookMs: samples })
}

/** Learns from the shutdowns that anybody has ordered, so that a guest is measured before the first power failure. */
export function recordShutdownTasks(draft: Draft, { cluster, guests }: PowerPlanCluster): void {
  for (const { guest, shutdownTask } of guests) {
    if (shutdownTask === undefined) continue
    const { startS, endS } = shutdownTask
    const key = guestDurationKey(cluster, guest)
    if (endS > (draft.state.learnedTimes[key]?.taskEndS ?? 0))
      recordDuration(draft, key, (endS - startS) * 1_000 + TASK_OVERHEAD_MS, endS)
  }
}

/**
 * Returns the longest of the recent measurements for `key`, or undefined if there are none. The maximum is used because
 * the battery could run out if a shutdown takes longer than estimated.
 */
export function longestRecentDurationMs(state: State, key: string): number | undefined {
  const took = state.learnedTimes[key]?.tookMs
  return took === undefined || took.length === 0 ? undefined : Math.max(...took)
}

/** Returns how long a guest usually takes to shut down: as measured, or else as is common for its type. */
export function estimateGuestShutdownMs(state: State, cluster: string, guest: string, timeoutMs: number): number {
  const commonMs = guest.startsWith('lxc/') ? UNMEASURED_CONTAINER_MS : UNMEASURED_VM_MS
  return Math.min(longestRecentDurationMs(state, guestDurationKey(cluster, guest)) ?? commonMs, timeoutMs)
}

export const guestDurationKey = (cluster: string, guest: string): string => `guest:${cluster}/${guest}`
export const nodeDurationKey = (host: string): string => `node:${host}`
