/**
 * Evaluates Proxmox calendar events (proxmox-time, src/calendar_event.rs). Proxmox only calculates future occurrences,
 * from now or from a given time, so it cannot report when a job was last due. Seconds are ignored.
 */

const DAY_S = 86_400
/** How far back to search for a job's last due time. If none is found, no backup is expected from the job. */
const MAX_DAYS_BACK = 400

type FieldMatcher = (value: number) => boolean

export type Calendar = {
  readonly isUtc: boolean
  readonly matchesDay: (daysSince1970: number) => boolean
  /** The seconds since midnight at which the event is due, latest first. */
  readonly timesS: readonly number[]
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

/**
 * Parses a schedule such as `mon..fri 21:00`, `*\/2:30` or `sat *-1..7 03:00`. Returns undefined if it is not valid.
 */
export function parseCalendar(schedule: string): Calendar | undefined {
  const text = schedule.trim().replace(/ *UTC$/, '')
  const parts = text === '' ? null : CALENDAR_EVENT_PATTERN.exec(SCHEDULE_SHORTHANDS.get(text) ?? text)
  if (parts === null) return undefined
  const [, weekdays, years, months, days, hours, minutes] = parts
  const weekday = weekdays === undefined ? () => true : parseWeekdays(weekdays)
  const [year, month, day] = [parseField(years, 0), parseField(months, 1), parseField(days, 1)]
  // A schedule without a time is due at midnight. A single number is a minute, so `15` is due hourly at :15.
  const [hour, minute] = [parseField(minutes === undefined ? '0' : hours, 0), parseField(minutes ?? '0', 0)]
  if (!weekday || !year || !month || !day || !hour || !minute) return undefined
  const timesS: number[] = []
  for (let time = 1439; time >= 0; time -= 1)
    if (hour(Math.floor(time / 60)) && minute(time % 60)) timesS.push(time * 60)
  if (timesS.length === 0) return undefined
  const matchesDay = (daysSince1970: number) => {
    const date = toCivilDate(daysSince1970)
    return weekday((daysSince1970 + 3) % 7) && year(date.year) && month(date.month) && day(date.day)
  }
  return { isUtc: schedule.trim().endsWith('UTC'), matchesDay, timesS }
}

function parseField(text: string | undefined, first: number): FieldMatcher | undefined {
  const ranges: FieldMatcher[] = []
  for (const item of (text ?? '*').split(',')) {
    const [, start, end, step] = /^(\*|\d+)(?:\.\.(\d+))?(?:\/(\d+))?$/.exec(item) ?? []
    if (start === undefined) return undefined
    const from = start === '*' ? first : Number(start)
    const to = Number(end ?? (start === '*' || step !== undefined ? Number.POSITIVE_INFINITY : start))
    ranges.push((value) => value === from || (value > from && value <= to && (value - from) % Number(step ?? 1) === 0))
  }
  return (value) => ranges.some((contains) => contains(value))
}

/** Parses a list of weekdays, numbering Monday as 0. A range such as `sat..mon` wraps around. */
function parseWeekdays(text: string): FieldMatcher | undefined {
  const days = new Set<number>()
  for (const item of text.toLowerCase().split(',')) {
    const bounds = item.split('..').map((name) => WEEKDAYS.findIndex((day) => day === name || day.slice(0, 3) === name))
    const [from = -1, to = from] = bounds
    if (from < 0 || to < 0) return undefined
    for (let step = 0; step <= (to - from + 7) % 7; step += 1) days.add((from + step) % 7)
  }
  return (day) => days.has(day)
}

/** Returns the last time up to `atS` at which the event was due. `offsetS` is the node's local time minus UTC. */
export function findLastDueS(
  { isUtc, matchesDay, timesS }: Calendar,
  atS: number,
  offsetS: number,
): number | undefined {
  const shiftS = isUtc ? 0 : offsetS
  const today = Math.floor((atS + shiftS) / DAY_S)
  for (let day = today; day > today - MAX_DAYS_BACK; day -= 1) {
    const midnightS = day * DAY_S - shiftS
    const timeS = matchesDay(day) ? timesS.find((dueTimeS) => midnightS + dueTimeS <= atS) : undefined
    if (timeS !== undefined) return midnightS + timeS
  }
  return undefined
}

/**
 * Returns the longest gap between two runs in the last 800 days, or undefined if the event was due on fewer than two
 * days.
 */
export function computeLongestGapSeconds({ matchesDay, timesS }: Calendar, atS: number): number | undefined {
  const [latestS = 0] = timesS
  const earliestS = timesS.at(-1) ?? 0
  const today = Math.floor(atS / DAY_S)
  let longestS = 0
  let nextDueDay: number | undefined
  for (let day = today; day > today - 2 * MAX_DAYS_BACK; day -= 1) {
    if (!matchesDay(day)) continue
    if (nextDueDay !== undefined) longestS = Math.max(longestS, (nextDueDay - day) * DAY_S + earliestS - latestS)
    nextDueDay = day
  }
  if (longestS === 0) return undefined
  return Math.max(longestS, ...timesS.map((timeS, index) => timeS - (timesS[index + 1] ?? timeS)))
}

/** Formats a time such as `2026-03-01 02:00`, in the node's zone if its offset is known and otherwise in UTC. */
export function formatTimestamp(atS: number, offsetS?: number): string {
  const localS = Math.floor(atS + (offsetS ?? 0))
  const { year, month, day } = toCivilDate(Math.floor(localS / DAY_S))
  const padTwoDigits = (value: number) => String(Math.floor(value)).padStart(2, '0')
  const clock = `${padTwoDigits((localS % DAY_S) / 3600)}:${padTwoDigits((localS % 3600) / 60)}`
  return `${year}-${padTwoDigits(month)}-${padTwoDigits(day)} ${clock}${offsetS === undefined ? ' UTC' : ''}`
}

/**
 * Converts days since 1970 to a date, using Howard Hinnant's civil_from_days algorithm. Code in src/core must not use
 * `Date`.
 */
function toCivilDate(daysSince1970: number): { year: number; month: number; day: number } {
  const shifted = daysSince1970 + 719_468
  const era = Math.floor(shifted / 146_097)
  const dayOfEra = shifted - era * 146_097
  const leapDays = Math.floor(dayOfEra / 1460) - Math.floor(dayOfEra / 36_524) + Math.floor(dayOfEra / 146_096)
  const yearOfEra = Math.floor((dayOfEra - leapDays) / 365)
  const dayOfYear = dayOfEra - (365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100))
  const monthFromMarch = Math.floor((5 * dayOfYear + 2) / 153)
  const month = ((monthFromMarch + 2) % 12) + 1
  const day = dayOfYear - Math.floor((153 * monthFromMarch + 2) / 5) + 1
  return { year: yearOfEra + era * 400 + (month <= 2 ? 1 : 0), month, day }
}
