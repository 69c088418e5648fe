/**
 * Evaluates Proxmox calendar events (proxmox-time, src/calendar_event.rs). Proxmox only calculates future occurrences,
 * from now or from a given time, so it cannot report when a job was last due. Seconds are ignored.
 */

import { DAY_S, toCivilDate } from '../../time.ts'

/** How far back to search for a job's last due time. If none is found, no backup is expected from the job. */
const MAX_DAYS_BACK = 400
/** The runs are listed for this many days at once, so that the list is rarely rebuilt. */
const DAYS_PER_BLOCK = 32
const MAX_CACHED_SCHEDULES = 200

/**
 * Returns the first allowed value from `value` on, or Infinity if there is none. A step without an end is not limited
 * to its field: the hour `*\/5` returns 25 for 21.
 */
type Field = (value: number) => number
type Fields = Readonly<Record<'year' | 'month' | 'day' | 'weekday' | 'hour' | 'minute', Field>>

/** A day with at least one run, in days since 1970. `timesS` are the seconds since midnight, earliest first. */
type RunDay = { readonly day: number; readonly timesS: readonly number[] }

export type Calendar = Fields & {
  readonly isUtc: boolean
  cache?: { readonly lastDay: number; readonly days: readonly RunDay[]; readonly longestGapS: number }
}

const SCHEDULE_SHORTHANDS: ReadonlyMap<string, string> = new Map([
  ['minutely', '*:*'],
  ['hourly', '*:0'],
  ['daily', '0:0'],
  ['weekly', 'mon'],
  ['monthly', '*-1'],
  ['quarterly', '1,4,7,10-1'],
  ['semiannually', '1,7-1'],
  ['semi-annually', '1,7-1'],
  ['yearly', '1-1'],
  ['annually', '1-1'],
])
const WEEKDAYS = ['monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday', 'sunday']
const CALENDAR_EVENT_PATTERN =
  /^([a-z][a-z,.]*)? *(?:(?:([^ :-]+)-)?([^ :-]+)-([^ :-]+)(?: +|$))?(?:(?:([^ :]+):)?([^ :]+)(?::[^ :]+)?)?$/i

const calendars = new Map<string, Calendar>()

/**
 * Parses a schedule such as `mon..fri 21:00`, `*\/2:30` or `sat *-1..7 03:00`. Returns undefined if it is not valid.
 */
export function parseCalendar(schedule: string): Calendar | undefined {
  if (calendars.has(schedule)) return calendars.get(schedule)
  const text = schedule.trim().replace(/ *UTC$/, '')
  const parts = text === '' ? null : CALENDAR_EVENT_PATTERN.exec(SCHEDULE_SHORTHANDS.get(text) ?? text)
  if (parts === null) return undefined
  const [, weekdays = 'mon..sun', years, months, days, hours, minutes] = parts
  const weekday = parseWeekdays(weekdays)
  const [year, month, day] = [parseField(years, 0, 2199), parseField(months, 1, 12), parseField(days, 1, 31)]
  // A schedule without a time is due at midnight. A single number is a minute, so `15` is due hourly at :15.
  const [hour, minute] = [parseField(minutes === undefined ? '0' : hours, 0, 23), parseField(minutes ?? '0', 0, 59)]
  if (!weekday || !year || !month || !day || !hour || !minute) return undefined
  if (calendars.size >= MAX_CACHED_SCHEDULES) calendars.clear()
  calendars.set(schedule, { isUtc: schedule.trim().endsWith('UTC'), year, month, day, weekday, hour, minute })
  return calendars.get(schedule)
}

function parseField(text: string | undefined, first: number, last: number): Field | undefined {
  const ranges: Field[] = []
  for (const item of (text ?? '*').split(',')) {
    const [, start, end, stepText] = /^(\*|\d+)(?:\.\.(\d+))?(?:\/(\d+))?$/.exec(item) ?? []
    if (start === undefined || [start, end, stepText].some((number) => Number(number) > last)) return undefined
    const from = start === '*' ? first : Number(start)
    const step = Number(stepText ?? 0)
    const to = Number(end ?? (start === '*' || step > 0 ? Number.POSITIVE_INFINITY : start))
    ranges.push((value) => {
      const next = from + Math.max(0, Math.ceil((value - from) / (step || 1))) * (step || 1)
      return next <= to ? next : Number.POSITIVE_INFINITY
    })
  }
  return (value) => Math.min(...ranges.map((findNext) => findNext(value)))
}

/** Parses a list of weekdays, numbering Monday as 0. A range such as `sat..mon` wraps around. */
function parseWeekdays(text: string): Field | undefined {
  const days: number[] = []
  for (const item of text.toLowerCase().split(',')) {
    const bounds = item.split('..').map((name) => WEEKDAYS.findIndex((day) => day === name || day.slice(0, 3) === name))
    const [from = -1, to = from] = bounds
    if (from < 0 || to < 0) return undefined
    for (let step = 0; step <= (to - from + 7) % 7; step += 1) days.push((from + step) % 7)
  }
  return parseField(days.join(), 0, 6)
}

/**
 * Lists the runs of one day from `fromMinute` on. Proxmox jumps to the next allowed value of a field, even if that
 * value overflows the field, and misses the runs in between. For `*\/5:00` it jumps from 21:00 to hour 25, which is
 * 01:00, so there is no run at midnight. `overflow` is the minute of the next day at which the search continues.
 */
function listTimesOfDay({ hour, minute }: Fields, fromMinute: number) {
  const timesS: number[] = []
  let time = fromMinute
  while (time < 1440) {
    const [h, m] = [Math.floor(time / 60), time % 60]
    if (hour(h) !== h) time = finiteOr(hour(h), 24) * 60
    else if (minute(m) !== m) time = h * 60 + finiteOr(minute(m), 60)
    else timesS.push(60 * time++)
  }
  return { timesS, overflow: time - 1440 }
}

const finiteOr = (value: number, fallback: number) => (Number.isFinite(value) ? value : fallback)

/** Lists the runs of the 800 days up to `lastDay`. Steps of days and months overflow in the same way as hours. */
function listRunDays(fields: Fields, lastDay: number): readonly RunDay[] {
  const days: RunDay[] = []
  const timesByStart: ReturnType<typeof listTimesOfDay>[] = []
  let [resumeMonth, resumeDay, overflow] = [0, 0, 0]
  for (let day = lastDay - 2 * MAX_DAYS_BACK; day <= lastDay; day += 1) {
    const { year, month, day: dayOfMonth } = toCivilDate(day)
    const [weekday, fromMinute] = [(day + 3) % 7, overflow]
    overflow = 0
    if (year * 12 + month < resumeMonth || day < resumeDay || fields.year(year) !== year) continue
    if (fields.month(month) !== month) resumeMonth = year * 12 + finiteOr(fields.month(month), 13)
    else if (fields.day(dayOfMonth) !== dayOfMonth) resumeDay = day + finiteOr(fields.day(dayOfMonth) - dayOfMonth, 1)
    else if (fields.weekday(weekday) !== weekday) resumeDay = day + finiteOr(fields.weekday(weekday), 7) - weekday
    else {
      timesByStart[fromMinute] ??= listTimesOfDay(fields, fromMinute)
      const times = timesByStart[fromMinute]
      overflow = times.overflow
      if (times.timesS.length > 0) days.push({ day, timesS: times.timesS })
    }
  }
  return days
}

function getRuns(calendar: Calendar, atS: number): NonNullable<Calendar['cache']> {
  const lastDay = Math.ceil(atS / DAY_S / DAYS_PER_BLOCK) * DAYS_PER_BLOCK
  if (calendar.cache?.lastDay === lastDay) return calendar.cache
  const days = listRunDays(calendar, lastDay)
  const gapsBetweenDaysS = days.map(({ day, timesS: [firstS = 0] }, index) => {
    const before = days[index - 1]
    return before === undefined ? 0 : (day - before.day) * DAY_S + firstS - (before.timesS.at(-1) ?? 0)
  })
  const gapsWithinDaysS = [...new Set(days.map(({ timesS }) => timesS))].flatMap((timesS) =>
    timesS.map((timeS, index) => timeS - (timesS[index - 1] ?? timeS)),
  )
  const longestGapS = days.length < 2 ? 0 : Math.max(...gapsBetweenDaysS, ...gapsWithinDaysS)
  calendar.cache = { lastDay, days, longestGapS }
  return calendar.cache
}

/** Returns the last time up to `atS` at which the event was due. `offsetS` is the node's local time minus UTC. */
export function findLastDueS(calendar: Calendar, atS: number, offsetS: number): number | undefined {
  const shiftS = calendar.isUtc ? 0 : offsetS
  const localS = atS + shiftS
  const last = getRuns(calendar, localS).days.findLast(({ day, timesS }) => day * DAY_S + (timesS[0] ?? 0) <= localS)
  if (last === undefined || last.day <= localS / DAY_S - MAX_DAYS_BACK) return undefined
  return last.day * DAY_S + (last.timesS.findLast((timeS) => last.day * DAY_S + timeS <= localS) ?? 0) - shiftS
}

/** Returns the first time after `atS` at which the event is due. It searches at least a month ahead. */
export function findNextDueS(calendar: Calendar, atS: number, offsetS: number): number | undefined {
  const shiftS = calendar.isUtc ? 0 : offsetS
  const localS = atS + shiftS
  const findDay = (untilS: number) =>
    getRuns(calendar, untilS).days.find(({ day, timesS }) => day * DAY_S + (timesS.at(-1) ?? 0) > localS)
  // The next block replaces the cached one, so it is listed only if it is needed.
  const next = findDay(localS) ?? findDay(localS + DAYS_PER_BLOCK * DAY_S)
  return next && next.day * DAY_S + (next.timesS.find((timeS) => next.day * DAY_S + timeS > localS) ?? 0) - shiftS
}

/**
 * Returns the longest gap between two runs of a schedule in about the last two years. Returns undefined if the schedule
 * is not valid, or was due on fewer than two days.
 */
export function computeLongestGapSeconds(schedule: string | undefined, atS: number): number | undefined {
  const calendar = parseCalendar(schedule ?? '')
  return (calendar && getRuns(calendar, atS).longestGapS) || undefined
}

/** Formats a time such as `2026-03-01 02:00`, in the node's zone if its offset is known and otherwise in UTC. */
export function formatTimestamp(atS: number, offsetS?: number): string {
  const localS = Math.floor(atS + (offsetS ?? 0))
  const { year, month, day } = toCivilDate(Math.floor(localS / DAY_S))
  const padTwoDigits = (value: number) => String(Math.floor(value)).padStart(2, '0')
  const clock = `${padTwoDigits((localS % DAY_S) / 3600)}:${padTwoDigits((localS % 3600) / 60)}`
  return `${year}-${padTwoDigits(month)}-${padTwoDigits(day)} ${clock}${offsetS === undefined ? ' UTC' : ''}`
}
