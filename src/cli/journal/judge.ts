import { count } from '../../api/words/format.ts'
import { NewestBoots } from '../../core/reboots/boots.ts'
import { classifyReboot } from '../../core/reboots/classify.ts'
import { betweenMs, type JournalLine, parseLine, plainLine } from '../../core/reboots/journal-line.ts'
import type { BootRecord, RebootVerdict } from '../../core/reboots/types.ts'
import type { Result } from '../../core/result.ts'
import { Entries } from './entries.ts'
import { decoded, NoText, rawLines } from './raw-lines.ts'

export type RebootFiles = {
  /** The boot that ended; with several boots in it the last but one, and the last is the next. `-` for standard input. */
  readonly journal: string
  /** The boot after it. */
  readonly current?: string
  readonly netconsole?: string
  /** Which reboot in a journal of several boots; -1 is the newest. */
  readonly boot?: number
}

type Judged = Result<{ node: string; verdict: RebootVerdict }>

const REMEDY = 'Write it with LC_ALL=C journalctl -b -1 -o short-iso-precise.'

/**
 * Why a machine rebooted, by files alone: in any form that journalctl, rsyslog and dmesg write, of any size. What cannot
 * be read is refused, never judged.
 */
export async function judgeFiles(files: RebootFiles, node: string | undefined, now = new Date()): Promise<Judged> {
  const boot = files.boot ?? -1
  const journal = await journalOf(files.journal, 1 - boot)
  if (!journal.ok) return journal
  const current = files.current === undefined ? undefined : await journalOf(files.current)
  if (current?.ok === false) return current
  const netconsole = files.netconsole === undefined ? undefined : await newestLines(files.netconsole)
  if (netconsole?.ok === false) return netconsole
  const boots = boot === -1 ? journal.boots : journal.boots.slice(0, boot + 1)
  if (boot !== -1 && (files.current !== undefined || boots.length < 2)) {
    const sentence = `--boot ${boot} is not in ${nameOf(files.journal)}, which holds ${count(journal.boots.length, 'boot')}.`
    return { ok: false, sentence }
  }
  const next = current === undefined ? (boots.length > 1 ? boots.at(-1) : undefined) : current.boots[0]
  const previous = (current === undefined && boots.length > 1 ? boots.at(-2) : boots.at(-1)) ?? []
  const isLast = previous === boots.at(-1)
  const name = node ?? hostOf(previous) ?? hostOf(next ?? []) ?? 'the node'
  const ofKernel = previous.every(({ identifier }) => identifier === 'kernel')
  // The kernel's own buffer is that of the boot that runs: what it says of the one before stands at its begin.
  const begin = next ?? (ofKernel && hostOf(previous) === undefined ? previous : undefined)
  const verdict = classifyReboot({
    node: name,
    previous: record(previous, ofKernel || (isLast && journal.isCut)),
    current: begin && record(begin, true),
    also: netconsole === undefined ? {} : { netconsole: netconsole.lines },
  })
  if (next === undefined && verdict.confidence !== 'certain' && isStillWritten(previous, now)) {
    const sentence = `${nameOf(files.journal)} holds no reboot: its only boot is still running, and its last line is less than a minute old. Export more of the journal (-S), or the boot before (journalctl -b -1).`
    return { ok: false, sentence }
  }
  const more: string[] = []
  if (ofKernel && verdict.confidence !== 'certain') {
    more.push('messages from outside the kernel: systemd logs a clean shutdown (journalctl -b -1)')
  }
  if (next === undefined && verdict.cause === 'abrupt-undetermined') {
    more.push(
      'a later boot in the file: without one it is unknown whether this one has ended (journalctl --list-boots)',
    )
  }
  return { ok: true, node: name, verdict: { ...verdict, missing: [...more, ...verdict.missing] } }
}

const record = (lines: readonly JournalLine[], endMissing: boolean): BootRecord => {
  return { lines: lines.map(({ text }) => text), endMissing }
}

/** No machine dies, starts and hands out its journal within a minute; and who asks a living one is written down in it. */
const STILL_WRITTEN_MS = 60_000

function isStillWritten(lines: readonly JournalLine[], now: Date): boolean {
  const last = lines.at(-1)
  if (last?.host === undefined) return false
  const local = new Date(now.getTime() - now.getTimezoneOffset() * 60_000)
  // The short form has no year and, as the long one, the time of its machine's zone: ours, or UTC.
  const moments = [now, local].flatMap((date) => {
    const short = `${date.toUTCString().slice(8, 11)} ${date.toISOString().slice(8, 10)} ${date.toISOString().slice(11, 19)}`
    return [parseLine(`${date.toISOString()} x y: `), parseLine(`${short} x y: `)]
  })
  return moments.some((moment) => moment !== undefined && Math.abs(betweenMs(last, moment)) < STILL_WRITTEN_MS)
}

const hostOf = (lines: readonly JournalLine[]) => lines.find(({ host }) => host !== undefined)?.host

const nameOf = (file: string) => (file === '-' ? 'standard input' : file)

type Journal = {
  /** The newest of them, the older one first; none is empty. */
  readonly boots: readonly (readonly JournalLine[])[]
  /** It ends in the middle of a line, or where a pager stood. */
  readonly isCut: boolean
}

/** What a pager leaves at its lower edge, and at the end of a capture before the next line. */
const PAGER = /^(?:lines \d+-\d+(?:\/\d+)?(?: \(END\)| \d+%)?|\(END\))(?: +|$)/
const PAGER_IN_THE_MIDDLE = /^lines \d+-\d+(?:\/\d+)?(?: \d+%)?$/

async function journalOf(file: string, max = 2): Promise<Result<Journal>> {
  const newest = new NewestBoots(max)
  const entries = new Entries()
  let first: string | undefined
  let last = ''
  const take = (text: string) => {
    const line = plainLine(text)
    if (line.trim() === '') return
    first ??= line
    last = line
    newest.take(line.startsWith('lines ') || line.startsWith('(END)') ? line.replace(PAGER, '') : line)
  }
  const read = await reading(file, (line) => {
    for (const text of entries.take(line)) take(text)
  })
  if (!read.ok) return read
  for (const text of entries.end()) take(text)
  const boots = newest.boots.map(readable)
  const lines = boots.flatMap((boot) => (boot.lines.length === 0 ? [] : [boot.lines]))
  const refusal = boots.find(({ why }) => why !== undefined)?.why ?? (isInOrder(lines) ? undefined : DISORDER)
  if (refusal === undefined && lines.length > 0) {
    return { ok: true, boots: lines, isCut: read.cut !== '' || PAGER_IN_THE_MIDDLE.test(last.trim()) }
  }
  const seen = first === undefined ? 'it is empty' : `it begins with “${shortened(first)}”`
  return { ok: false, sentence: `${nameOf(file)} holds ${refusal ?? `no line of a journal: ${seen}`}. ${REMEDY}` }
}

/** A time of day near the begin: this was meant to be a line of a log. */
const TIMED = /^.{0,40}?\d\d?[:.h]\d\d[:.m]\d\d/

/** The lines of one boot, or why they cannot be judged. What a login or a prompt left among them is left out. */
function readable(texts: readonly string[]): { readonly lines: readonly JournalLine[]; readonly why?: string } {
  const lines: JournalLine[] = []
  let unread: string | undefined
  let unreadLines = 0
  let backwards = 0
  for (const text of texts) {
    const line = parseLine(text)
    const before = lines.at(-1)
    if (line !== undefined) {
      if (before !== undefined && line.timeMs !== before.timeMs) backwards += line.timeMs < before.timeMs ? 1 : -1
      lines.push(line)
    } else if (lines.length > 0 && TIMED.test(text)) {
      unread = text
      unreadLines += 1
    }
  }
  if (unread !== undefined && unreadLines > lines.length / 10) {
    return { lines, why: `lines in an unknown format, such as “${shortened(unread)}”` }
  }
  if (isCutOffAtTheRight(lines)) {
    return { lines, why: 'lines that a pager cut off at the right edge (--no-pager keeps them whole)' }
  }
  if (backwards > 2) return { lines, why: 'the newest line first (journalctl -r)' }
  return { lines }
}

/** `less -S`, in which journalctl shows itself, ends what is wider than the terminal with `>`, journalctl with `…`. */
function isCutOffAtTheRight(lines: readonly JournalLine[]): boolean {
  const width = lines.reduce((max, { text }) => Math.max(max, text.length), 0)
  const widest = lines.filter(({ text }) => text.length === width && /[>…]$/.test(text))
  return new Set(widest.map(({ message }) => message)).size > 2
}

const DISORDER = 'an older part after a newer one: put the oldest file first (cat syslog.1 syslog)'
/** A clock that was wrong at the start is set right by less than that. */
const DISORDER_MS = 12 * 3_600_000

function isInOrder(boots: readonly (readonly JournalLine[])[]): boolean {
  const ends = boots.flatMap((lines) => [lines[0], lines.at(-1)]).filter((line) => line !== undefined)
  // Times since a start are those of one boot alone.
  if (ends.some(({ host, timeMs, uptimeS }) => host === undefined || timeMs === (uptimeS ?? -1) * 1000)) return true
  const [first, last] = [ends[0], ends.at(-1)]
  return first === undefined || last === undefined || betweenMs(first, last) > -DISORDER_MS
}

const shortened = (text: string) => (text.length > 80 ? `${text.slice(0, 79)}…` : text)

/** Of netconsole the end counts. */
const MAX_LINES = 10_000

async function newestLines(file: string): Promise<Result<{ lines: readonly string[] }>> {
  let lines: string[] = []
  const read = await reading(file, (line) => {
    const text = plainLine(decoded(line)).trimEnd()
    if (text !== '') lines.push(text)
    if (lines.length > 2 * MAX_LINES) lines = lines.slice(-MAX_LINES)
  })
  return read.ok ? { ok: true, lines } : read
}

/** `cut` is what stands behind the last line end. */
async function reading(file: string, take: (line: string) => void): Promise<Result<{ cut: string }>> {
  let cut = ''
  try {
    const ending = (rest: string) => {
      cut = rest
    }
    for await (const lines of rawLines(file, ending)) for (const line of lines) take(line)
    return { ok: true, cut }
  } catch (error) {
    if (error instanceof NoText) return { ok: false, sentence: `${nameOf(file)} ${error.message}` }
    const code = (error as NodeJS.ErrnoException).code ?? 'unknown'
    return { ok: false, sentence: `${nameOf(file)} cannot be read (${code}).` }
  }
}
