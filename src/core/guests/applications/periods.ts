import type { ApplicationPeriod } from '../../state/features/applications.ts'
import { DAY_MS } from '../../time.ts'

// This file keeps the periods of an application's history, and adds them up by day.

const HISTORY_DAYS = 30

/** `day` is the number of days since 1970 in UTC. */
type DayTotals = { readonly day: number; upMs: number; downMs: number }

const toDay = (wallMs: number) => Math.floor(wallMs / DAY_MS)
const getHistoryStartMs = (nowMs: number) => (toDay(nowMs) - HISTORY_DAYS + 1) * DAY_MS

/** Adds up the last 30 days, oldest first. Days on which the application was not watched are left out. */
export function sumByDay(periods: readonly ApplicationPeriod[], nowMs: number): DayTotals[] {
  const days = new Map<number, DayTotals>()
  for (const [index, { state, sinceMs }] of periods.entries()) {
    const fromMs = Math.max(sinceMs, getHistoryStartMs(nowMs))
    const untilMs = Math.min(periods[index + 1]?.sinceMs ?? nowMs, nowMs)
    if (state === 'unwatched' || fromMs >= untilMs) continue
    for (let day = toDay(fromMs); day * DAY_MS < untilMs; day += 1) {
      const totals = days.get(day) ?? { day, upMs: 0, downMs: 0 }
      const durationMs = Math.min(untilMs, (day + 1) * DAY_MS) - Math.max(fromMs, day * DAY_MS)
      totals[state === 'up' ? 'upMs' : 'downMs'] += durationMs
      days.set(day, totals)
    }
  }
  return [...days.values()]
}
