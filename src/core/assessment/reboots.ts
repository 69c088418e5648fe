import { DAY_MS, HOUR_MS } from '../time.ts'

// This file remembers the boots of a guest that no task has caused.

/** A guest keeps rebooting if it boots this often within a day without a task. */
export const MAX_DAILY_REBOOTS = 5
const MAX_CALM_MS = 8 * HOUR_MS

export const keepsRebooting = (rebootsMs: readonly number[] = []) => rebootsMs.length >= MAX_DAILY_REBOOTS

/** Adds to the stored times of a guest's boots without a task. Returns `before` itself if nothing has changed. */
export function followReboots(
  before: readonly number[] | undefined,
  addedMs: readonly number[],
  nowMs: number,
): readonly number[] | undefined {
  if (addedMs.length === 0) return before !== undefined && hasCalmedDown(before, nowMs) ? undefined : before
  const kept = keepsRebooting(before) ? before : before?.filter((ms) => Math.abs(nowMs - ms) < DAY_MS)
  return [...(kept ?? []), ...addedMs].slice(-MAX_DAILY_REBOOTS)
}

/** A slow loop has ended only if the guest has run for as long as its last boots took together. */
function hasCalmedDown(rebootsMs: readonly number[], nowMs: number): boolean {
  const lastMs = Math.max(...rebootsMs)
  const calmMs = Math.min(Math.max(lastMs - Math.min(...rebootsMs), HOUR_MS), MAX_CALM_MS)
  return keepsRebooting(rebootsMs) && Math.abs(nowMs - lastMs) >= calmMs
}
