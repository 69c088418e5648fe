import type { UpdateWindow } from '../state/features/updates.ts'

const DAYS = ['monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday', 'sunday']
const DAY_MINUTES = 24 * 60
const WEEK_MINUTES = 7 * DAY_MINUTES
const WINDOW_PATTERN = /^([a-z, -]+) ([01]?\d|2[0-3]):([0-5]\d) ?- ?([01]?\d|2[0-3]|24(?=:00)):([0-5]\d)$/

/**
 * Parses a window such as `saturday 02:00-05:00`, `mon-fri 22:00-01:00`, `sat,sun 1:00-6:00` or `daily 03:00-04:00`.
 * Returns undefined if it is invalid.
 */
export function parseWindow(text: string): UpdateWindow | undefined {
  const [, dayList, ...times] = WINDOW_PATTERN.exec(text.trim().toLowerCase()) ?? []
  const days = dayList?.split(',').map((part) => parseDayRange(part.trim()))
  if (days === undefined || days.some(({ length }) => length === 0)) return undefined
  const [fromHour = 0, fromMinute = 0, toHour = 0, toMinute = 0] = times.map(Number)
  const from = fromHour * 60 + fromMinute
  const to = toHour * 60 + toMinute
  if (from === to) return undefined
  const opens = days.flat().map((day) => day * DAY_MINUTES + from)
  return { text, opens, minutes: to > from ? to - from : to + DAY_MINUTES - from }
}

function parseDayRange(range: string): number[] {
  if (range === 'daily') return [...DAYS.keys()]
  const bounds = range.split('-').map(parseWeekday)
  const [first = -1, last = first] = bounds
  if (bounds.length > 2 || bounds.includes(-1)) return []
  return Array.from({ length: ((last - first + 7) % 7) + 1 }, (_, offset) => (first + offset) % 7)
}

/** Returns the index of a weekday, with 0 for `monday` or `mon`, or -1 if the name is not a day. */
export function parseWeekday(name: string): number {
  return DAYS.findIndex((day) => name === day || name === day.slice(0, 3))
}

/** Returns the number of minutes since the current update window opened, or undefined if no window is open. */
function minutesSinceWindowOpened(windows: readonly UpdateWindow[], minuteOfWeek: number): number | undefined {
  const openDurations = windows.flatMap(({ opens, minutes }) =>
    opens
      .map((startMinute) => minutesBetween(startMinute, minuteOfWeek))
      .filter((elapsedMinutes) => elapsedMinutes < minutes),
  )
  return openDurations.length === 0 ? undefined : Math.max(...openDurations)
}

/**
 * Returns the time until the next window, or 0 if one is open or none is configured. It is off by an hour across a DST
 * change.
 */
export function msUntilNextWindow(windows: readonly UpdateWindow[], minuteOfWeek: number): number {
  if (windows.length === 0 || minutesSinceWindowOpened(windows, minuteOfWeek) !== undefined) return 0
  return (
    Math.min(...windows.flatMap(({ opens }) => opens.map((startMinute) => minutesBetween(minuteOfWeek, startMinute)))) *
    60_000
  )
}

/**
 * Reports whether an automatic update is due: a window is open, and the last run was before the window opened. The
 * extra 61 minutes prevent a second run in the same window when the clocks go back at the end of DST.
 */
export function isRunDue(windows: readonly UpdateWindow[], minuteOfWeek: number, sinceLastRunMs: number): boolean {
  const openMinutes = minutesSinceWindowOpened(windows, minuteOfWeek)
  return openMinutes !== undefined && sinceLastRunMs > (openMinutes + 61) * 60_000
}

function minutesBetween(from: number, to: number): number {
  return (to - from + WEEK_MINUTES) % WEEK_MINUTES
}
