import { DAY_MS } from '../../time.ts'

// Reminders of something that can wait come after one day, two more, four more, and then weekly.

const EARLY_REMINDER_DAYS = [1, 3, 7]
const WEEK_DAYS = 7

/** Reports whether a reminder has become due since the last post. All times are wall clock times. */
export function isThinnedReminderDue(startsMs: number, postedMs: number, nowMs: number): boolean {
  // A post in the future shows that the clock has been set back, and must not keep the reminders away.
  return postedMs === 0 || postedMs > nowMs || countReminders(nowMs - startsMs) > countReminders(postedMs - startsMs)
}

function countReminders(ageMs: number): number {
  const days = ageMs / DAY_MS
  const laterWeeks = Math.max(0, Math.floor(days / WEEK_DAYS) - 1)
  return EARLY_REMINDER_DAYS.filter((day) => days >= day).length + laterWeeks
}
