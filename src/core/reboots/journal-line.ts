import { DAY_MS } from '../time.ts'
import { parseMonthName } from './months.ts'

/**
 * A parsed journal line. `identifier` is the program that logged it, such as `watchdog-mux`. Use `timeMs` only to
 * compare lines of the same log, because short timestamps have no year.
 */
export type JournalLine = {
  readonly text: string
  readonly timeMs: number
  /** The host name. dmesg output has none. */
  readonly host?: string
  readonly identifier: string
  /**
   * The PID of the program that logged the line. Real kernel messages have no PID. If a `kernel` line has one, it came
   * from a user-space program.
   */
  readonly pid?: number
  /** The message, without the kernel's timestamp. */
  readonly message: string
  /** The seconds since boot, if the line includes them. */
  readonly uptimeS?: number
}

/**
 * These patterns match the timestamp formats of journalctl (systemd 257, src/shared/logs-show.c), rsyslog 8 and dmesg
 * (util-linux 2.41, sys-utils/dmesg.c). Named time zones are ignored, because only time differences matter.
 */
const ISO_TIMESTAMP = /^(\d{4})-(\d\d)-(\d\d)[T ](\d\d):(\d\d):(\d\d)(?:([.,])(\d{1,9}))?(?:Z|([+-]\d\d):?(\d\d)?)? /
/** Matches `Nov 20 18:58:44.164566 `, as used by syslog and the Proxmox API. Some tools add the year after the day. */
const SHORT_TIMESTAMP =
  /^ ?((?:de |Thg )?[^\s\d[<]\S*|\d{1,2}[月월]) +(\d{1,2})(?: \d{4})? (\d\d):(\d\d):(\d\d)(?:\.(\d{1,9}))? /
/** Matches `Fri 2026-11-20 19:19:22.498656 UTC `, from the output modes short-full, with-unit and verbose. */
const FULL_TIMESTAMP = /^\S{1,12} (\d{4})-(\d\d)-(\d\d) (\d\d):(\d\d):(\d\d)(?:\.(\d{1,9}))? [A-Z+-][\w+:-]* /
const UNIX_TIMESTAMP = /^(\d{9,11})\.(\d{6}) /
/**
 * Matches `[ 5401.123456] `, the short-delta form `[ 5401.123456 < 0.000010 >] `, and dmesg's form with a caller ID.
 */
const UPTIME_TIMESTAMP = /^\[ *(\d+)\.(\d{3,9})(?: *<[^>]*>)?\](?:\[ *[TC]\d+\])? ?/
/** Matches `[Fri Nov 20 19:19:22 2026] `, from `dmesg -T`. */
const DMESG_TIMESTAMP = /^\[\S+ +(\S+) +(\d{1,2}) (\d\d):(\d\d):(\d\d) (\d{4})\] ?/
/** Matches the prefix that dmesg adds with `-r` or `-x`. */
const LOG_LEVEL_PREFIX = /^(?:<\d{1,3}>|[a-z]+\d? *:[a-z]+ *: ?)(?=\[)/

/**
 * Matches the host name and the program name. The host name is optional, because `journalctl --no-hostname` omits it.
 */
const HOST_AND_PROGRAM = /^(?:(\S*[^\s:\]]) )?([^\s:[]+)(?:\[(\d+)\])?: ?/
/**
 * Matches the host and the program in lines that start with an uptime. Such a line may be a raw kernel message that
 * only resembles `host program:`, so the program must be `kernel` or have a PID.
 */
const STRICT_HOST_AND_PROGRAM = /^(?:(\S*[^\s:\]]) )?(kernel|[^\s:[]+(?=\[\d+\]: ))(?:\[(\d+)\])?: ?/
/** Matches the kernel timestamp that syslog keeps in front of a kernel message. */
const KERNEL_TIMESTAMP = /^\[ *(\d+)\.\d+\](?:\[ *[TC]\d+\])? ?/

/** The year that is assumed for timestamps without one. It is a leap year, so that 29 February is valid. */
const PLACEHOLDER_YEAR = 2000
const KERNEL = 'kernel'

type ParsedTimestamp = {
  readonly timeMs: number
  readonly length: number
  readonly uptimeS?: number
  readonly isFromDmesg?: true
}

/** Parses a journal or syslog line. Returns undefined for other text, such as `-- Boot ... --` or a login banner. */
export function parseJournalLine(text: string): JournalLine | undefined {
  const prefixLength = LOG_LEVEL_PREFIX.exec(text)?.[0].length ?? 0
  const timestamp = parseTimestamp(prefixLength === 0 ? text : text.slice(prefixLength))
  if (timestamp === undefined) return undefined
  const { timeMs, uptimeS, isFromDmesg } = timestamp
  const rest = text.slice(prefixLength + timestamp.length)
  const header =
    isFromDmesg === true ? null : (uptimeS === undefined ? HOST_AND_PROGRAM : STRICT_HOST_AND_PROGRAM).exec(rest)
  if (header === null) {
    if (isFromDmesg !== true && uptimeS === undefined) return undefined
    return { text, timeMs, identifier: KERNEL, message: rest, uptimeS }
  }
  const [headerText, host, identifier = '', pid] = header
  const message = rest.slice(headerText.length)
  const kernelTimestamp = identifier === KERNEL && pid === undefined ? KERNEL_TIMESTAMP.exec(message) : null
  const lineUptimeS = kernelTimestamp === null ? uptimeS : Number(kernelTimestamp[1])
  return {
    text,
    timeMs,
    host,
    identifier: toProgramName(identifier),
    ...(pid === undefined ? {} : { pid: Number(pid) }),
    message: kernelTimestamp === null ? message : message.slice(kernelTimestamp[0].length),
    uptimeS: lineUptimeS,
  }
}

/**
 * Converts a systemd unit name to a program name. `journalctl -o with-unit` prints unit names instead of program names.
 */
function toProgramName(identifier: string): string {
  if (identifier === 'init.scope') return 'systemd'
  if (identifier === 'pve-cluster.service') return 'pmxcfs'
  return identifier.endsWith('.service') ? identifier.slice(0, -'.service'.length) : identifier
}

function parseTimestamp(text: string): ParsedTimestamp | undefined {
  const first = text.charCodeAt(0)
  if (first === 0x5b) return parseBracketedTimestamp(text)
  if (first >= 0x30 && first <= 0x39) {
    const iso = ISO_TIMESTAMP.exec(text)
    if (iso !== null) {
      const minutes = Number(iso[10] ?? 0)
      const offsetMinutes = Number(iso[9] ?? 0) * 60 + (iso[9]?.startsWith('-') === true ? -minutes : minutes)
      const timeMs = dateToEpochMs(parseNumericCaptures(iso, 1), iso[8]) - offsetMinutes * 60_000
      // A comma before the fractional seconds identifies dmesg output, which has no host name.
      return { timeMs, length: iso[0].length, ...(iso[7] === ',' ? { isFromDmesg: true as const } : {}) }
    }
    const unix = UNIX_TIMESTAMP.exec(text)
    if (unix !== null) return { timeMs: Number(`${unix[1]}.${unix[2]}`) * 1000, length: unix[0].length }
  }
  const short = SHORT_TIMESTAMP.exec(text)
  if (short !== null) {
    const month = parseMonthName(short[1] ?? '')
    if (month === undefined) return undefined
    const [day, hour, minute, second] = parseNumericCaptures(short, 2)
    return {
      timeMs: dateToEpochMs([PLACEHOLDER_YEAR, month, day, hour, minute, second], short[6]),
      length: short[0].length,
    }
  }
  const full = FULL_TIMESTAMP.exec(text)
  return full === null
    ? undefined
    : { timeMs: dateToEpochMs(parseNumericCaptures(full, 1), full[7]), length: full[0].length }
}

function parseBracketedTimestamp(text: string): ParsedTimestamp | undefined {
  const uptime = UPTIME_TIMESTAMP.exec(text)
  if (uptime !== null) {
    const uptimeS = Number(`${uptime[1]}.${uptime[2]}`)
    return { timeMs: uptimeS * 1000, length: uptime[0].length, uptimeS }
  }
  const dmesg = DMESG_TIMESTAMP.exec(text)
  const month = parseMonthName(dmesg?.[1] ?? '')
  if (dmesg === null || month === undefined) return undefined
  const [day, hour, minute, second, year] = parseNumericCaptures(dmesg, 2)
  return { timeMs: dateToEpochMs([year, month, day, hour, minute, second]), length: dmesg[0].length, isFromDmesg: true }
}

const parseNumericCaptures = (found: RegExpExecArray, from: number) => found.slice(from, from + 6).map(Number)

/**
 * Matches terminal escape sequences for colours, links and cursor movement. It also matches their printable forms, as
 * written by `less`, `cat -v` and rsyslog.
 */
const ESCAPE_SEQUENCES = /(?:\p{Cc}|\^\[|ESC|#033)\[[\d;:?]*[A-Za-z]|\p{Cc}\][^\p{Cc}]*\p{Cc}\\?|\p{Cc}(?:\(B|[=>])/gu
const CONTROL_CHARACTERS = /[\p{Cc}\p{Zl}\p{Zp}\ufeff]+/gu

/** Removes escape sequences and control characters, so that a newline in a message cannot forge a separate line. */
export function stripControlCharacters(text: string): string {
  return text
    .replace(ESCAPE_SEQUENCES, '')
    .replace(/^[\r\ufeff]+/, '')
    .replace(CONTROL_CHARACTERS, ' ')
}

/** Returns the first line that parses as a journal line. */
export function firstJournalLine(lines: readonly string[]): JournalLine | undefined {
  for (const text of lines) {
    const line = parseJournalLine(text)
    if (line !== undefined) return line
  }
  return undefined
}

export function lastJournalLine(lines: readonly string[]): JournalLine | undefined {
  for (let index = lines.length - 1; index >= 0; index -= 1) {
    const line = parseJournalLine(lines[index] ?? '')
    if (line !== undefined) return line
  }
  return undefined
}

/** The length of `PLACEHOLDER_YEAR`, which is a leap year. */
const YEAR_MS = 366 * DAY_MS
export const HALF_YEAR_MS = YEAR_MS / 2

/** Returns the milliseconds between two lines of a log. The result is negative if the clock went backwards. */
export function msBetweenLines(from: JournalLine, to: JournalLine): number {
  const ms = to.timeMs - from.timeMs
  // Short timestamps have no year, so 1 January appears to be almost a year before the preceding 31 December.
  return ms < -HALF_YEAR_MS ? ms + YEAR_MS : ms
}

/**
 * Converts a date to milliseconds since 1970, using Howard Hinnant's `days_from_civil` algorithm. Code in src/core is
 * not allowed to use `Date`.
 */
function dateToEpochMs(date: readonly (number | undefined)[], fraction?: string): number {
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = date
  const shiftedYear = month <= 2 ? year - 1 : year
  const era = Math.floor(shiftedYear / 400)
  const yearOfEra = shiftedYear - era * 400
  const dayOfYear = Math.floor((153 * (month + (month > 2 ? -3 : 9)) + 2) / 5) + day - 1
  const dayOfEra = yearOfEra * 365 + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100) + dayOfYear
  const days = era * 146_097 + dayOfEra - 719_468
  return (((days * 24 + hour) * 60 + minute) * 60 + second) * 1000 + Number(`0.${fraction ?? '0'}`) * 1000
}

/** A line is read within this time, which is that between two polls of a node's journal, with a margin. */
export const JOURNAL_DELAY_MS = 20_000
