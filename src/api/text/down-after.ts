import { formatDurationText } from '../../core/format.ts'
import { DAY_MS, HOUR_MS } from '../../core/time.ts'
import type { ApplicationView } from '../applications.ts'

/** The times for which the page offers to let an application be off. */
export const DOWN_AFTER_CHOICES_MS = [HOUR_MS, DAY_MS] as const

export function formatDownAfter(downAfterMs: number | undefined): string {
  if (downAfterMs === undefined) return 'six minutes'
  if (downAfterMs === HOUR_MS) return 'an hour'
  return downAfterMs === DAY_MS ? 'a day' : formatDurationText(downAfterMs)
}

/** Reports whether an application is off for no longer than its owner allows. It is then neither working nor in trouble. */
export function isOffByHabit({ state, downAfterMs }: Pick<ApplicationView, 'state' | 'downAfterMs'>): boolean {
  return state === 'failing' && downAfterMs !== undefined
}
