import type { ApplicationPeriod, ApplicationRecord } from '../../state/features/applications.ts'
import { DAY_MS, MINUTE_MS } from '../../time.ts'

// This file keeps the periods of an application's history, and adds them up by day.

const HISTORY_DAYS = 30
/** Joining leaves at most three periods a day, so this has room for further ones. */
export const MAX_PERIODS = 4 * HISTORY_DAYS
/** The result of a round counts for this long, even if the watchdog is killed right afterwards. */
const MIN_PERIOD_MS = 30_000
/** A shorter time without probes, as in a reboot, does not end a period. */
export const MAX_GAP_MS = 5 * MINUTE_MS

export type Periods = readonly ApplicationPeriod[]

export type Span = { readonly fromMs: number; readonly untilMs: number }

/** `day` is the number of days since 1970 in UTC. */
type DayTotals = { readonly day: number; upMs: number; downMs: number }

const toDay = (wallMs: number) => Math.floor(wallMs / DAY_MS)
const getHistoryStartMs = (nowMs: number) => (toDay(nowMs) - HISTORY_DAYS + 1) * DAY_MS

/** Adds up the last 30 days, oldest first. Days on which the application was not watched are left out. */
export function sumByDay(periods: Periods, nowMs: number): DayTotals[] {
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

/**
 * Begins a period, or returns `periods` itself if it is in that state already. A period never begins before the previous
 * one, so a clock that is set back erases nothing.
 */
export function beginPeriod(periods: Periods, { state, sinceMs }: ApplicationPeriod): Periods {
  const last = periods.at(-1) ?? { state: 'unwatched', sinceMs }
  if (last.state === state) return periods
  const earliestMs = last.sinceMs + (last.state === 'unwatched' ? 0 : MIN_PERIOD_MS)
  const next = { state, sinceMs: Math.round(Math.max(sinceMs, earliestMs)) }
  return [...(periods.length < MAX_PERIODS ? periods : joinByDay(periods, next.sinceMs)), next]
}

/** Records an outage in the past. Returns `periods` itself if that adds next to nothing, because a node's times vary. */
export function insertOutage(periods: Periods, span: Span, nowMs: number): Periods {
  const [fromMs, untilMs] = [Math.round(span.fromMs), Math.round(span.untilMs)]
  const addedMs = periods.reduce((sum, { state, sinceMs }, index) => {
    const overlapMs = Math.min(periods[index + 1]?.sinceMs ?? untilMs, untilMs) - Math.max(sinceMs, fromMs)
    return state === 'down' ? sum : sum + Math.max(0, overlapMs)
  }, 0)
  const before = periods.filter(({ sinceMs }) => sinceMs < fromMs)
  const after = periods.filter(({ sinceMs }) => sinceMs > untilMs)
  const { state = 'unwatched' } = periods.findLast(({ sinceMs }) => sinceMs <= untilMs) ?? {}
  if (before.length === 0 || addedMs < MIN_PERIOD_MS) return periods
  const isShortGap = state === 'unwatched' && (after[0]?.sinceMs ?? nowMs) - untilMs <= MAX_GAP_MS
  const rest = isShortGap ? after : [{ state, sinceMs: untilMs }, ...after]
  const all: Periods = [...before, { state: 'down', sinceMs: fromMs }, ...rest]
  return all.filter(({ state }, index) => state !== all[index - 1]?.state)
}

/** Drops the expired periods, and joins the outages of each day into one. Every day keeps its totals, and so its colour. */
function joinByDay(periods: Periods, untilMs: number): Periods {
  const joined = sumByDay(periods, untilMs).flatMap(
    ({ day, upMs, downMs }): Periods => [
      { state: 'down', sinceMs: day * DAY_MS },
      { state: 'up', sinceMs: day * DAY_MS + downMs },
      { state: 'unwatched', sinceMs: day * DAY_MS + downMs + upMs },
    ],
  )
  return joined.filter(({ sinceMs }, index) => sinceMs < (joined[index + 1]?.sinceMs ?? untilMs))
}

/** Reports whether watching has had a gap since `watchedMs`, or the clock has been changed. */
export function isInterrupted(watchedMs: number, nowMs: number): boolean {
  return Math.abs(nowMs - watchedMs) > MAX_GAP_MS
}

/** Ends the current period of each application. */
export function endHistory(history: ApplicationRecord['history'], sinceMs: number): ApplicationRecord['history'] {
  if (history === undefined) return undefined
  const end = { state: 'unwatched', sinceMs } as const
  return Object.fromEntries(Object.entries(history).map(([id, periods]) => [id, beginPeriod(periods, end)]))
}

/** Removes the periods from a time in which the clock was more than a day ahead. */
export function dropFuture(periods: Periods, nowMs: number): Periods {
  const index = periods.findIndex(({ sinceMs }) => sinceMs > nowMs + DAY_MS)
  return index < 0 ? periods : periods.slice(0, index)
}
