/** Validates ranges of days, months and years like timeinterval/timeinterval.go in Alertmanager 0.25 to 0.34. */

const WEEKDAYS = ['sunday', 'monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday']
const MONTHS = [
  ...['january', 'february', 'march', 'april', 'may', 'june', 'july'],
  ...['august', 'september', 'october', 'november', 'december'],
]

type CalendarRangeKind = 'weekdays' | 'daysOfMonth' | 'months' | 'years'
type CalendarProblem = { readonly message: string; readonly remedy: string }

const RANGE_SYNTAX_HINTS: Readonly<Record<CalendarRangeKind, string>> = {
  weekdays:
    "Specify a weekday or a range, such as monday or 'monday:friday'. A range cannot extend past saturday, the last day of the week.",
  daysOfMonth: "Specify a day of the month or a range, such as 1, '1:15' or '-3:-1' (the last three days).",
  months:
    "Specify a month or a range, such as december, 12 or 'june:august'. A range cannot extend past the end of the year.",
  years: "Specify a year or a range, such as 2026 or '2026:2028'.",
}

export function validateRange(text: string, kind: CalendarRangeKind): CalendarProblem | undefined {
  const problem = (message: string) => ({ message, remedy: RANGE_SYNTAX_HINTS[kind] })
  const bounds = text.toLowerCase().split(':')
  if (bounds.length > 2) return problem('has more than one colon')
  const numbers = bounds.map((bound) => parseRangeBound(bound, kind))
  const [first, last = first] = numbers
  if (first === undefined || last === undefined || numbers.includes(undefined))
    return problem('is not a valid value or range')
  if (kind === 'daysOfMonth')
    return isValidDayRange(first, last) ? undefined : problem('is not a valid range of days of the month')
  return first > last ? problem('ends before it begins') : undefined
}

function parseRangeBound(text: string, kind: CalendarRangeKind): number | undefined {
  const nameIndex = kind === 'weekdays' ? WEEKDAYS.indexOf(text) : kind === 'months' ? MONTHS.indexOf(text) + 1 : -1
  if (kind === 'weekdays') return nameIndex < 0 ? undefined : nameIndex
  if (kind === 'months' && nameIndex > 0) return nameIndex
  return /^[-+]?\d{1,18}$/.test(text) ? Number(text) : undefined
}

/**
 * Validates a range of days of the month. Negative days count back from the end of the month. To check that `first` is
 * not after `last`, the month is assumed to have 28 days.
 */
function isValidDayRange(first: number, last: number): boolean {
  if ([first, last].some((day) => day === 0 || Math.abs(day) > 31) || (first < 0 && last > 0)) return false
  return (first < 0 ? 28 + first : first) <= (last < 0 ? 28 + last : last)
}

/** Converts a time such as `08:00` to minutes since midnight. `24:00` is the end of the day. */
export function parseTimeOfDay(time: string): number | undefined {
  if (!/^(?:(?:[01]\d|2[0-3]):[0-5]\d|24:00)$/.test(time)) return undefined
  const [hours = 0, minutes = 0] = time.split(':').map(Number)
  return hours * 60 + minutes
}

/** Validates a time zone name. Case matters, because Go's `time.LoadLocation` looks for a file with that name. */
export function isTimeZoneName(name: string): boolean {
  if (['', 'UTC', 'Local'].includes(name)) return true
  if (!/^[A-Z][A-Za-z0-9_+-]*(?:\/[A-Z][A-Za-z0-9_+-]*)*$/.test(name)) return false
  // `Intl` accepts names with the wrong case, such as Europe/BERLIN. Detect them by looking for three capital letters
  // in a row, with a few exceptions such as Etc/GMT. Skip names without a slash, because EST5EDT is valid, for example.
  if (/[A-Z]{3}/.test(name) && name.includes('/') && !/\/(?:GMT|UTC|UCT|DumontDUrville)/.test(name)) return false
  try {
    new Intl.DateTimeFormat('en', { timeZone: name })
    return true
  } catch {
    return false
  }
}
