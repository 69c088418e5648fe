import { timeOfDay, timeZone } from '../../config/values.ts'
import { formatDurationText } from '../../core/format.ts'
import { DAY_MS, MINUTE_MS } from '../../core/time.ts'
import { resolveZone } from '../time-zones.ts'
import { type SetupResult, setupFailure } from './session.ts'

export const NONE = 'none'
export const EXAMPLE = '22:00-07:00'

const TIME = String.raw`[\d:]+(?:\s*[ap]\.?m\.?)?`
const HOURS_PATTERN = new RegExp(String.raw`^(${TIME})\s*[-–]\s*(${TIME})(?:\s+(\S+))?$`, 'i')
/** Matches a time that could be in either half of the day for someone who uses am and pm. */
const AMBIGUOUS_TIME_PATTERN = /^(?:[1-9]|1[0-2])(?::\d\d)?$/
/** ICU accepts these, but takes BST for Bangladesh, and gives EST and GMT no summer time. */
const ZONE_ABBREVIATION_PATTERN = /^(?!utc)[a-z]{3}$/i

/** The quiet hours as the configuration file has them. */
export type WrittenHours = { readonly from: string; readonly to: string; readonly timeZone?: string }

/** Parses hours such as `22:00-24:00`, `22-7` or `10pm-7am`, which a time zone may follow. */
export function parseQuietHours(
  text: string,
  defaultZone: string | undefined,
): SetupResult<{ hours: WrittenHours; warning?: string }> {
  const refuse = (reason: string) => setupFailure(`"${text}" cannot be used as quiet hours. ${reason}`, 'usage')
  const [, typedFrom = '', typedTo = '', zone = defaultZone] = HOURS_PATTERN.exec(text) ?? []
  const typedTimes = [typedFrom, typedTo]
  const [from, to] = typedTimes.map(toWrittenTime)
  if (from === undefined || to === undefined)
    return refuse(`Enter two times, as in 22-7, 10pm-7am or ${EXAMPLE} Europe/Berlin, or ${NONE}.`)
  if (typedTimes.some((time) => /m/i.test(time)) && typedTimes.some((time) => AMBIGUOUS_TIME_PATTERN.test(time)))
    return refuse('Add am or pm to both times, as in 10pm-7am.')
  if (computeLengthMs({ from, to }) === 0) return refuse('They must end at another time than they begin.')
  if (zone === undefined) return { ok: true, hours: { from, to } }
  if (!timeZone().safeParse(zone).success) return refuse(`${zone} is not a time zone name such as Europe/Berlin.`)
  if (ZONE_ABBREVIATION_PATTERN.test(zone))
    return refuse(`${zone} is an abbreviation. Write your time zone’s name after the times, as in 22-7 Europe/London.`)
  const hours = { from, to, timeZone: resolveZone(zone) }
  if (hours.timeZone.toLowerCase() === zone.toLowerCase()) return { ok: true, hours }
  const warning = `${zone} is taken to mean ${hours.timeZone}. If that is not your time zone, set the quiet hours again with a name such as Europe/London.`
  return { ok: true, hours, warning }
}

/** Converts a typed time to the form of the configuration file. Returns undefined if it is not a time of day. */
function toWrittenTime(text: string): string | undefined {
  if (timeOfDay().safeParse(text).success) return text
  const match = /^(\d\d?)(?::([0-5]\d))?(?:\s*([ap])\.?m\.?)?$/.exec(text.toLowerCase())
  if (match === null) return undefined
  const [, digits, minutes = '00', half] = match
  let hour = Number(digits)
  if (half !== undefined) {
    if (hour < 1 || hour > 12) return undefined
    hour = (hour % 12) + (half === 'p' ? 12 : 0)
  }
  if (hour === 24 && minutes === '00') return '00:00'
  return hour < 24 ? `${String(hour).padStart(2, '0')}:${minutes}` : undefined
}

function computeLengthMs({ from, to }: WrittenHours): number {
  const minutes = timeOfDay().parse(to) - timeOfDay().parse(from)
  return (minutes * MINUTE_MS + DAY_MS) % DAY_MS
}

export function describeLength(hours: WrittenHours): string {
  return formatDurationText(computeLengthMs(hours))
}

/** Returns the full name of a zone, such as `Europe/Berlin (Central European Time)`. */
export function describeZone(name: string): string {
  const zone = resolveZone(name)
  if (zone === 'UTC') return zone
  const parts = new Intl.DateTimeFormat('en', { timeZone: zone, timeZoneName: 'longGeneric' }).formatToParts()
  return `${zone} (${parts.find(({ type }) => type === 'timeZoneName')?.value})`
}
