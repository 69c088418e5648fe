import { dayOf } from '../../core/updates/windows.ts'

/** The zone of this machine; undefined where that is UTC, which messages then say. */
export function ownTimeZone(): string | undefined {
  // The first use of Intl costs 8 MB of ICU data, which a machine on UTC is spared.
  const year = new Date().getUTCFullYear()
  if ([0, 6].every((month) => new Date(year, month).getTimezoneOffset() === 0)) return undefined
  return new Intl.DateTimeFormat().resolvedOptions().timeZone
}

const formats = new Map<string, Intl.DateTimeFormat>()

/** Minutes since midnight in a zone, from 0 to 1439; UTC where it is missing. */
export function minuteOfDay(wallMs: number, timeZone: string | undefined): number {
  if (timeZone === undefined) return Math.floor(wallMs / 60_000) % (24 * 60)
  let format = formats.get(timeZone)
  if (format === undefined) {
    format = new Intl.DateTimeFormat('en-GB', { timeZone, hour: '2-digit', minute: '2-digit', hourCycle: 'h23' })
    formats.set(timeZone, format)
  }
  const [hours = 0, minutes = 0] = format.format(wallMs).split(':').map(Number)
  return hours * 60 + minutes
}

/** Minutes since Monday 00:00 in a zone; UTC where it is missing. */
export function minuteOfWeek(wallMs: number, timeZone: string | undefined): number {
  const date = new Date(wallMs)
  const day =
    timeZone === undefined ? date.toUTCString() : date.toLocaleDateString('en-GB', { timeZone, weekday: 'short' })
  return dayOf(day.slice(0, 3).toLowerCase()) * 24 * 60 + minuteOfDay(wallMs, timeZone)
}
