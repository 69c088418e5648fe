import { parseWeekday } from '../../core/updates/windows.ts'

/** Returns the time zone of this machine, or undefined if it is UTC. */
export function localTimeZone(): string | undefined {
  // Avoid Intl on machines that use UTC, because its first use loads 8 MB of ICU data. Checking both January and July
  // rules out zones with daylight saving time.
  const year = new Date().getUTCFullYear()
  if ([0, 6].every((month) => new Date(year, month).getTimezoneOffset() === 0)) return undefined
  return new Intl.DateTimeFormat().resolvedOptions().timeZone
}

const timeFormatsByZone = new Map<string, Intl.DateTimeFormat>()

/** Returns the minutes since midnight (0 to 1439) in the given time zone, which defaults to UTC. */
export function minuteOfDay(wallMs: number, timeZone: string | undefined): number {
  if (timeZone === undefined) return Math.floor(wallMs / 60_000) % (24 * 60)
  let format = timeFormatsByZone.get(timeZone)
  if (format === undefined) {
    format = new Intl.DateTimeFormat('en-GB', { timeZone, hour: '2-digit', minute: '2-digit', hourCycle: 'h23' })
    timeFormatsByZone.set(timeZone, format)
  }
  const [hours = 0, minutes = 0] = format.format(wallMs).split(':').map(Number)
  return hours * 60 + minutes
}

/** Returns the minutes since Monday 00:00 in the given time zone, which defaults to UTC. */
export function minuteOfWeek(wallMs: number, timeZone: string | undefined): number {
  const date = new Date(wallMs)
  const day =
    timeZone === undefined ? date.toUTCString() : date.toLocaleDateString('en-GB', { timeZone, weekday: 'short' })
  return parseWeekday(day.slice(0, 3).toLowerCase()) * 24 * 60 + minuteOfDay(wallMs, timeZone)
}
