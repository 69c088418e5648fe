import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '../time.ts'
import { type CivilTime, type TimeZoneCalendar, UTC } from './calendar.ts'

/**
 * A point in time given by the user. If only a day was given, `precision` is `day` and `wallMs` is the start of that
 * day.
 */
export type ParsedTime = { readonly wallMs: number; readonly precision: 'moment' | 'day' }

/** The error text for input that is not a valid time. */
export const INVALID_TIME_HINT =
  'expected a time such as 2h (ago), 15:00, "yesterday 15:00", "monday 03:00", "2 days ago" or 2025-03-01T12:00'

const WEEKDAYS = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday']
const FILLER_WORDS = new Set(['at', 'on', 'last', 'the'])
const DURATION_UNITS: readonly (readonly [RegExp, number])[] = [
  [/^s(?:ec(?:ond)?s?)?$/, SECOND_MS],
  [/^m(?:in(?:ute)?s?)?$/, MINUTE_MS],
  [/^h(?:(?:ou)?rs?)?$/, HOUR_MS],
  [/^d(?:ays?)?$/, DAY_MS],
  [/^w(?:eeks?)?$/, 7 * DAY_MS],
]
const MAX_INPUT_LENGTH = 40

/**
 * Parses a time in the past: `2025-03-01`, `2025-03-01 12:00`, `2025-03-01T12:00Z`, `15:00`, `yesterday 15:00`, `monday
 * 03:00`, `2 days ago`, `-2h`, `2h` or `now`. A bare time or weekday means its most recent occurrence. Input without a
 * zone uses `calendar`. Returns undefined for anything else, including dates that do not exist.
 */
export function parsePastTime(text: string, nowMs: number, calendar: TimeZoneCalendar): ParsedTime | undefined {
  const input = text.trim().toLowerCase().replaceAll(/\s+/g, ' ')
  if (input.length === 0 || input.length > MAX_INPUT_LENGTH) return undefined
  if (input === 'now') return { wallMs: nowMs, precision: 'moment' }
  return parseDate(input, calendar) ?? parseRelative(input, nowMs, calendar) ?? parseNamedDay(input, nowMs, calendar)
}

const DATE_PATTERN =
  /^(\d{4})-(\d\d)-(\d\d)(?:[t ](\d{1,2}):(\d\d)(?::(\d\d)(?:\.\d+)?)?)? ?(?:(z|utc)|([+-])(\d\d):?(\d\d))?$/

/** Parses ISO 8601 and its common informal variants. */
function parseDate(input: string, calendar: TimeZoneCalendar): ParsedTime | undefined {
  const match = DATE_PATTERN.exec(input)
  if (match === null) return undefined
  const [, year, month, day, hour, minute, second, utc, sign, zoneHours, zoneMinutes] = match
  const civil = {
    ...{ year: Number(year), month: Number(month), day: Number(day) },
    ...{ hour: Number(hour ?? 0), minute: Number(minute ?? 0), second: Number(second ?? 0) },
  }
  const hasZone = utc !== undefined || sign !== undefined
  if (!isValidCivilTime(civil) || (hasZone && hour === undefined)) return undefined
  const offsetMinutes = Number(zoneHours ?? 0) * 60 + Number(zoneMinutes ?? 0)
  if (offsetMinutes > 14 * 60) return undefined
  const offsetMs = (sign === '-' ? -1 : 1) * offsetMinutes * 60_000
  const wallMs = hasZone ? UTC.toWallMs(civil) - offsetMs : calendar.toWallMs(civil)
  return { wallMs, precision: hour === undefined ? 'day' : 'moment' }
}

function isValidCivilTime(civil: CivilTime): boolean {
  const day = UTC.toLocalTime(UTC.toWallMs({ ...civil, hour: 0, minute: 0, second: 0 }))
  const hasOverflowed = day.year !== civil.year || day.month !== civil.month || day.day !== civil.day
  return !hasOverflowed && civil.hour < 24 && civil.minute < 60 && civil.second < 60
}

/**
 * Parses `-2h30m`, `2h30m`, `2h ago`, `2 days ago` or `an hour ago`. Whole days are subtracted as calendar days, so the
 * local time of day stays the same across a daylight saving change.
 */
function parseRelative(input: string, nowMs: number, calendar: TimeZoneCalendar): ParsedTime | undefined {
  const match = /^(?:-(.+)|(.+) ago|(\d.*))$/.exec(input)
  const span = (match?.[1] ?? match?.[2] ?? match?.[3] ?? '').replace(/^an? (?=\w)/, '1 ')
  const parts = [...span.matchAll(/(\d{1,6}(?:\.\d{1,3})?) ?([a-z]+)/g)]
  if (parts.length === 0 || span.replaceAll(/\d+(?:\.\d+)? ?[a-z]+/g, '').trim() !== '') return undefined
  let days = 0
  let ms = 0
  for (const [, count, word] of parts) {
    const unitMs = unitLengthMs(word ?? '')
    if (unitMs === undefined) return undefined
    // Fractional days are treated as a fixed duration.
    const isInteger = !count?.includes('.')
    if (unitMs >= DAY_MS && isInteger) days += (Number(count) * unitMs) / DAY_MS
    else ms += Number(count) * unitMs
  }
  const now = calendar.toLocalTime(nowMs)
  const base =
    days === 0 ? nowMs : calendar.toWallMs({ ...now, day: now.day - days }) + (((nowMs % 1000) + 1000) % 1000)
  return { wallMs: base - ms, precision: 'moment' }
}

function unitLengthMs(word: string): number | undefined {
  return DURATION_UNITS.find(([pattern]) => pattern.test(word))?.[1]
}

/** Parses a day name, a time of day, or both in either order. */
function parseNamedDay(input: string, nowMs: number, calendar: TimeZoneCalendar): ParsedTime | undefined {
  const words = input.split(/[ ,]+/).filter((word) => !FILLER_WORDS.has(word))
  const times = words.map(parseTimeOfDay)
  const timeOfDay = times.find((time) => time !== undefined)
  const dayWords = words.filter((_, index) => times[index] === undefined)
  if (words.length === 0 || words.length > 2 || dayWords.length > 1) return undefined
  if (words.length === 2 && dayWords.length === 0) return undefined
  const now = calendar.toLocalTime(nowMs)
  const timeDaysAgo = (daysBack: number) =>
    calendar.toWallMs({ ...now, ...(timeOfDay ?? { hour: 0, minute: 0, second: 0 }), day: now.day - daysBack })
  const [dayWord] = dayWords
  const precision = timeOfDay === undefined ? 'day' : 'moment'
  if (dayWord === undefined) return { wallMs: timeDaysAgo(0) <= nowMs ? timeDaysAgo(0) : timeDaysAgo(1), precision }
  if (dayWord === 'today') return { wallMs: timeDaysAgo(0), precision }
  if (dayWord === 'yesterday') return { wallMs: timeDaysAgo(1), precision }
  const weekday = WEEKDAYS.findIndex((name) => name === dayWord || name.slice(0, 3) === dayWord)
  if (weekday < 0) return undefined
  const daysSinceWeekday = (now.weekday - weekday + 7) % 7
  return {
    wallMs: timeDaysAgo(daysSinceWeekday) <= nowMs ? timeDaysAgo(daysSinceWeekday) : timeDaysAgo(daysSinceWeekday + 7),
    precision,
  }
}

/** Parses a time of day such as `15:00`, `3:00:30`, `3pm` or `noon`. */
function parseTimeOfDay(word: string): Pick<CivilTime, 'hour' | 'minute' | 'second'> | undefined {
  if (word === 'noon' || word === 'midnight') return { hour: word === 'noon' ? 12 : 0, minute: 0, second: 0 }
  const [, hours, minute = '0', second = '0', meridiem] =
    /^(\d{1,2}):([0-5]\d)(?::([0-5]\d))?(am|pm)?$/.exec(word) ?? /^(\d{1,2})()()(am|pm)$/.exec(word) ?? []
  if (hours === undefined) return undefined
  const hour = Number(hours)
  const rest = { minute: Number(minute), second: Number(second) }
  if (meridiem === undefined) return hour < 24 ? { hour, ...rest } : undefined
  if (hour < 1 || hour > 12) return undefined
  return { hour: (hour % 12) + (meridiem === 'pm' ? 12 : 0), ...rest }
}
