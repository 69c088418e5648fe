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
  const [, named, ...times] = WINDOW_PATTERN.exec(text.trim().toLowerCase()) ?? []
  const days = named?.split(',').map((part) => daysOf(part.trim()))
  if (days === undefined || days.some(({ length }) => length === 0)) return undefined
  const [fromHour = 0, fromMinute = 0, toHour = 0, toMinute = 0] = times.map(Number)
  const from = fromHour * 60 + fromMinute
  const to = toHour * 60 + toMinute
  if (from === to) return undefined
  const opens = days.flat().map((day) => day * DAY_MINUTES + from)
  return { text, opens, minutes: to > from ? to - from : to + DAY_MINUTES - from }
}

function daysOf(range: string): number[] {
  if (range === 'daily') return [...DAYS.keys()]
  const ends = range.split('-').map(dayOf)
  const [first = -1, last = first] = ends
  if (ends.length > 2 || ends.includes(-1)) return []
  return Array.from({ length: ((last - first + 7) % 7) + 1 }, (_, offset) => (first + offset) % 7)
}

/** Returns the index of a weekday, with 0 for `monday` or `mon`, or -1 if the name is not a day. */
export function dayOf(name: string): number {
  return DAYS.findIndex((day) => name === day || name === day.slice(0, 3))
}

/** Returns for how many minutes a window has been open, or undefined if all are closed. */
function openForMinutes(windows: readonly UpdateWindow[], minuteOfWeek: number): number | undefined {
  const open = windows.flatMap(({ opens, minutes }) =>
    opens.map((at) => minutesBetween(at, minuteOfWeek)).filter((since) => since < minutes),
  )
  return open.length === 0 ? undefined : Math.max(...open)
}

/**
 * Returns the time until the next window, or 0 if one is open or none is configured. It is off by an hour across a DST
 * change.
 */
export function msUntilNextWindow(windows: readonly UpdateWindow[], minuteOfWeek: number): number {
  if (windows.length === 0 || openForMinutes(windows, minuteOfWeek) !== undefined) return 0
  return Math.min(...windows.flatMap(({ opens }) => opens.map((at) => minutesBetween(minuteOfWeek, at)))) * 60_000
}

/**
 * Reports whether an automatic run is due, which happens once per window. The extra hour covers the night when the
 * clocks go back.
 */
export function isRunDue(windows: readonly UpdateWindow[], minuteOfWeek: number, sinceLastRunMs: number): boolean {
  const openMinutes = openForMinutes(windows, minuteOfWeek)
  return openMinutes !== undefined && sinceLastRunMs > (openMinutes + 61) * 60_000
}

function minutesBetween(from: number, to: number): number {
  return (to - from + WEEK_MINUTES) % WEEK_MINUTES
}
