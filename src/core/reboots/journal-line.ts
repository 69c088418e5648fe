import { monthOf } from './months.ts'

/**
 * One journal line in its parts. `identifier` is who said it, such as `watchdog-mux`. `timeMs` is good for differences
 * within one record only: the short form has no year.
 */
export type JournalLine = {
  readonly text: string
  readonly timeMs: number
  /** The machine; what dmesg writes names none. */
  readonly host?: string
  readonly identifier: string
  /** What the kernel says has none: with one it is a program that calls itself `kernel`. */
  readonly pid?: number
  /** Without the kernel's own time. */
  readonly message: string
  /** Seconds since the machine started, where the line reports them. */
  readonly uptimeS?: number
}

/**
 * The time before a line, in every form that journalctl (systemd 257, src/shared/logs-show.c), rsyslog 8 and dmesg
 * (util-linux 2.41, sys-utils/dmesg.c) write. Zones of the long form are names: they are left out, since differences count.
 */
const ISO = /^(\d{4})-(\d\d)-(\d\d)[T ](\d\d):(\d\d):(\d\d)(?:([.,])(\d{1,9}))?(?:Z|([+-]\d\d):?(\d\d)?)? /
/** `Nov 20 18:58:44.164566 ` (syslog, and what the API gives); some write the year behind the day. */
const SHORT = /^ ?((?:de |Thg )?[^\s\d[<]\S*|\d{1,2}[月월]) +(\d{1,2})(?: \d{4})? (\d\d):(\d\d):(\d\d)(?:\.(\d{1,9}))? /
/** `Fri 2026-11-20 19:19:22.498656 UTC ` (short-full, with-unit, verbose). */
const FULL = /^\S{1,12} (\d{4})-(\d\d)-(\d\d) (\d\d):(\d\d):(\d\d)(?:\.(\d{1,9}))? [A-Z+-][\w+:-]* /
const UNIX = /^(\d{9,11})\.(\d{6}) /
/** `[ 5401.123456] `, of short-delta `[ 5401.123456 <    0.000010 >] `, of dmesg with the caller behind it. */
const UPTIME = /^\[ *(\d+)\.(\d{3,9})(?: *<[^>]*>)?\](?:\[ *[TC]\d+\])? ?/
/** `[Fri Nov 20 19:19:22 2026] ` (dmesg -T). */
const DMESG = /^\[\S+ +(\S+) +(\d{1,2}) (\d\d):(\d\d):(\d\d) (\d{4})\] ?/
/** What dmesg puts in front with `-r` and `-x`. */
const LEVEL = /^(?:<\d{1,3}>|[a-z]+\d? *:[a-z]+ *: ?)(?=\[)/

/** Host and speaker. Only journalctl --no-hostname leaves the host out. */
const SAYER = /^(?:(\S*[^\s:\]]) )?([^\s:[]+)(?:\[(\d+)\])?: ?/
/** Behind an uptime only these distinguish a journal from the kernel's own words, which may begin like a host and a speaker. */
const SAYER_IN_JOURNAL = /^(?:(\S*[^\s:\]]) )?(kernel|[^\s:[]+(?=\[\d+\]: ))(?:\[(\d+)\])?: ?/
/** syslog keeps the kernel's own time in front of its words. */
const OWN_TIME = /^\[ *(\d+)\.\d+\](?:\[ *[TC]\d+\])? ?/

/** A leap year, so that every day of the short form exists. */
const SOME_YEAR = 2000
const KERNEL = 'kernel'

type Stamp = { readonly timeMs: number; readonly length: number; readonly uptimeS?: number; readonly ofDmesg?: true }

/** Undefined for what is not a line of a journal or of a system log: `-- Boot ... --`, a blank one, a login's greeting. */
export function parseLine(text: string): JournalLine | undefined {
  const level = LEVEL.exec(text)?.[0].length ?? 0
  const stamp = stampOf(level === 0 ? text : text.slice(level))
  if (stamp === undefined) return undefined
  const { timeMs, uptimeS, ofDmesg } = stamp
  const rest = text.slice(level + stamp.length)
  const sayer = ofDmesg === true ? null : (uptimeS === undefined ? SAYER : SAYER_IN_JOURNAL).exec(rest)
  if (sayer === null) {
    if (ofDmesg !== true && uptimeS === undefined) return undefined
    return { text, timeMs, identifier: KERNEL, message: rest, uptimeS }
  }
  const [whole, host, identifier = '', pid] = sayer
  const message = rest.slice(whole.length)
  const own = identifier === KERNEL && pid === undefined ? OWN_TIME.exec(message) : null
  const since = own === null ? uptimeS : Number(own[1])
  return {
    text,
    timeMs,
    host,
    identifier: speakerOf(identifier),
    ...(pid === undefined ? {} : { pid: Number(pid) }),
    message: own === null ? message : message.slice(own[0].length),
    uptimeS: since,
  }
}

/** With `-o with-unit` the unit stands where else the program names itself. */
function speakerOf(identifier: string): string {
  if (identifier === 'init.scope') return 'systemd'
  if (identifier === 'pve-cluster.service') return 'pmxcfs'
  return identifier.endsWith('.service') ? identifier.slice(0, -'.service'.length) : identifier
}

function stampOf(text: string): Stamp | undefined {
  const first = text.charCodeAt(0)
  if (first === 0x5b) return stampInBrackets(text)
  if (first >= 0x30 && first <= 0x39) {
    const iso = ISO.exec(text)
    if (iso !== null) {
      const minutes = Number(iso[10] ?? 0)
      const zone = Number(iso[9] ?? 0) * 60 + (iso[9]?.startsWith('-') === true ? -minutes : minutes)
      const timeMs = timeOf(numbers(iso, 1), iso[8]) - zone * 60_000
      // Of these dmesg alone writes a comma, and no host.
      return { timeMs, length: iso[0].length, ...(iso[7] === ',' ? { ofDmesg: true as const } : {}) }
    }
    const unix = UNIX.exec(text)
    if (unix !== null) return { timeMs: Number(`${unix[1]}.${unix[2]}`) * 1000, length: unix[0].length }
  }
  const short = SHORT.exec(text)
  if (short !== null) {
    const month = monthOf(short[1] ?? '')
    if (month === undefined) return undefined
    const [day, hour, minute, second] = numbers(short, 2)
    return { timeMs: timeOf([SOME_YEAR, month, day, hour, minute, second], short[6]), length: short[0].length }
  }
  const full = FULL.exec(text)
  return full === null ? undefined : { timeMs: timeOf(numbers(full, 1), full[7]), length: full[0].length }
}

function stampInBrackets(text: string): Stamp | undefined {
  const uptime = UPTIME.exec(text)
  if (uptime !== null) {
    const uptimeS = Number(`${uptime[1]}.${uptime[2]}`)
    return { timeMs: uptimeS * 1000, length: uptime[0].length, uptimeS }
  }
  const dmesg = DMESG.exec(text)
  const month = monthOf(dmesg?.[1] ?? '')
  if (dmesg === null || month === undefined) return undefined
  const [day, hour, minute, second, year] = numbers(dmesg, 2)
  return { timeMs: timeOf([year, month, day, hour, minute, second]), length: dmesg[0].length, ofDmesg: true }
}

const numbers = (found: RegExpExecArray, from: number) => found.slice(from, from + 6).map(Number)

/** What a terminal was asked to do: colours, links, moves; also as `less`, `cat -v` and rsyslog spell the escape. */
const COMMANDS = /(?:\p{Cc}|\^\[|ESC|#033)\[[\d;:?]*[A-Za-z]|\p{Cc}\][^\p{Cc}]*\p{Cc}\\?|\p{Cc}(?:\(B|[=>])/gu
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\ufeff]+/gu

/** A message may hold line ends, and what follows one must not pass for a line of its own. */
export function plainLine(text: string): string {
  return text
    .replace(COMMANDS, '')
    .replace(/^[\r\ufeff]+/, '')
    .replace(CONTROLS, ' ')
}

/** The first of these that is a line of a journal. */
export function firstLine(lines: readonly string[]): JournalLine | undefined {
  for (const text of lines) {
    const line = parseLine(text)
    if (line !== undefined) return line
  }
  return undefined
}

export function lastLine(lines: readonly string[]): JournalLine | undefined {
  for (let index = lines.length - 1; index >= 0; index -= 1) {
    const line = parseLine(lines[index] ?? '')
    if (line !== undefined) return line
  }
  return undefined
}

/** A year of the short form, which has none. */
const YEAR_MS = 366 * 86_400_000
const HALF_A_YEAR_MS = YEAR_MS / 2

/** From one line of a record to another, in milliseconds; negative where the clock ran backwards. */
export function betweenMs(from: JournalLine, to: JournalLine): number {
  const ms = to.timeMs - from.timeMs
  // In the short form the first of January is long before the last of December.
  return ms < -HALF_A_YEAR_MS ? ms + YEAR_MS : ms
}

/** Days from 1970 by the civil calendar (Howard Hinnant's days_from_civil): the core has no Date. */
function timeOf(date: readonly (number | undefined)[], fraction?: string): number {
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = date
  const shifted = month <= 2 ? year - 1 : year
  const era = Math.floor(shifted / 400)
  const yearOfEra = shifted - era * 400
  const dayOfYear = Math.floor((153 * (month + (month > 2 ? -3 : 9)) + 2) / 5) + day - 1
  const dayOfEra = yearOfEra * 365 + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100) + dayOfYear
  const days = era * 146_097 + dayOfEra - 719_468
  return (((days * 24 + hour) * 60 + minute) * 60 + second) * 1000 + Number(`0.${fraction ?? '0'}`) * 1000
}
