import { formatCount } from '../../api/text/format.ts'
import { RecentBootsCollector } from '../../core/reboots/boots.ts'
import { classifyReboot } from '../../core/reboots/classify.ts'
import {
  type JournalLine,
  msBetweenLines,
  parseJournalLine,
  stripControlCharacters,
} from '../../core/reboots/journal-line.ts'
import type { BootRecord, RebootVerdict } from '../../core/reboots/types.ts'
import type { Result } from '../../core/result.ts'
import { HOUR_MS } from '../../core/time.ts'
import { JournalEntryDecoder } from './entries.ts'
import { BinaryFileError, decodeLine, readRawLines } from './raw-lines.ts'

export type RebootFiles = {
  /**
   * The file that holds the journal from before the reboot, or `-` for standard input. If the file contains several
   * boots, the last two are used by default.
   */
  readonly journal: string
  /** The file that holds the journal from after the reboot. */
  readonly current?: string
  readonly netconsole?: string
  /** Selects the reboot in a journal with several boots. -1 is the most recent. */
  readonly boot?: number
}

type RebootAnalysis = Result<{ node: string; verdict: RebootVerdict }>

const EXPORT_JOURNAL_HINT = 'Export the journal with LC_ALL=C journalctl -b -1 -o short-iso-precise.'

/**
 * Determines the cause of a reboot from log files of any size, in any format that journalctl, rsyslog or dmesg writes.
 * It returns an error rather than guessing if the input cannot be parsed.
 */
export async function analyzeRebootFiles(
  files: RebootFiles,
  node: string | undefined,
  now = new Date(),
): Promise<RebootAnalysis> {
  const boot = files.boot ?? -1
  const journal = await readJournalFile(files.journal, 1 - boot)
  if (!journal.ok) return journal
  const current = files.current === undefined ? undefined : await readJournalFile(files.current)
  if (current?.ok === false) return current
  const netconsole = files.netconsole === undefined ? undefined : await readLastLines(files.netconsole)
  if (netconsole?.ok === false) return netconsole
  const boots = boot === -1 ? journal.boots : journal.boots.slice(0, boot + 1)
  if (boot !== -1 && (files.current !== undefined || boots.length < 2)) {
    const sentence = `--boot ${boot} is out of range: ${displayFileName(files.journal)} contains ${formatCount(journal.boots.length, 'boot')}.`
    return { ok: false, sentence }
  }
  const next = current === undefined ? (boots.length > 1 ? boots.at(-1) : undefined) : current.boots[0]
  const previous = (current === undefined && boots.length > 1 ? boots.at(-2) : boots.at(-1)) ?? []
  const isLast = previous === boots.at(-1)
  const name = node ?? findHostName(previous) ?? findHostName(next ?? []) ?? 'the node'
  const isKernelOnly = previous.every(({ identifier }) => identifier === 'kernel')
  // Kernel messages without a host name are probably dmesg output that was captured after the reboot. Use these
  // messages as the log of the new boot too, because early boot messages may show the cause of the reboot.
  const nextBootLines = next ?? (isKernelOnly && findHostName(previous) === undefined ? previous : undefined)
  const verdict = classifyReboot({
    node: name,
    previous: toBootRecord(previous, isKernelOnly || (isLast && journal.isTruncated)),
    currentBoot: nextBootLines && toBootRecord(nextBootLines, true),
    external: netconsole === undefined ? {} : { netconsole: netconsole.lines },
  })
  if (next === undefined && verdict.confidence !== 'certain' && isLiveJournal(previous, now)) {
    const sentence = `${displayFileName(files.journal)} contains no reboot: it covers a single boot that is still running (the last line is less than a minute old). Export more of the journal (-S), or the previous boot (journalctl -b -1).`
    return { ok: false, sentence }
  }
  const missingEvidence: string[] = []
  if (isKernelOnly && verdict.confidence !== 'certain') {
    missingEvidence.push('non-kernel messages, which would show whether systemd shut down cleanly (journalctl -b -1)')
  }
  if (next === undefined && verdict.cause === 'abrupt-undetermined') {
    missingEvidence.push('a later boot in the file, to confirm that this boot has ended (journalctl --list-boots)')
  }
  return { ok: true, node: name, verdict: { ...verdict, missing: [...missingEvidence, ...verdict.missing] } }
}

const toBootRecord = (lines: readonly JournalLine[], endMissing: boolean): BootRecord => {
  return { lines: lines.map(({ text }) => text), endMissing }
}

/**
 * If a journal's last line is younger than this, the machine is assumed not to have rebooted since that line. Rebooting
 * and exporting the journal would take longer.
 */
const LIVE_JOURNAL_AGE_MS = 60_000

function isLiveJournal(lines: readonly JournalLine[], now: Date): boolean {
  const last = lines.at(-1)
  if (last?.host === undefined) return false
  const local = new Date(now.getTime() - now.getTimezoneOffset() * 60_000)
  // Format the current time as a log line, so that it can be compared with the journal's last line. The journal's
  // format and time zone are unknown. Try ISO timestamps and journalctl's short format (which has no year), each in UTC
  // and in local time.
  const referenceLines = [now, local].flatMap((date) => {
    const short = `${date.toUTCString().slice(8, 11)} ${date.toISOString().slice(8, 10)} ${date.toISOString().slice(11, 19)}`
    return [parseJournalLine(`${date.toISOString()} x y: `), parseJournalLine(`${short} x y: `)]
  })
  return referenceLines.some(
    (referenceLine) =>
      referenceLine !== undefined && Math.abs(msBetweenLines(last, referenceLine)) < LIVE_JOURNAL_AGE_MS,
  )
}

const findHostName = (lines: readonly JournalLine[]) => lines.find(({ host }) => host !== undefined)?.host

const displayFileName = (file: string) => (file === '-' ? 'standard input' : file)

type Journal = {
  /** The most recent boots, oldest first. None of them is empty. */
  readonly boots: readonly (readonly JournalLine[])[]
  /** True if the journal ends in the middle of a line or at a pager prompt. */
  readonly isTruncated: boolean
}

/** Matches a pager's status text, which may be on its own line or at the start of the next log line. */
const PAGER_STATUS_PATTERN = /^(?:lines \d+-\d+(?:\/\d+)?(?: \(END\)| \d+%)?|\(END\))(?: +|$)/
const MID_FILE_PAGER_PROMPT = /^lines \d+-\d+(?:\/\d+)?(?: \d+%)?$/

async function readJournalFile(file: string, maxBoots = 2): Promise<Result<Journal>> {
  const collector = new RecentBootsCollector(maxBoots)
  const decoder = new JournalEntryDecoder()
  let first: string | undefined
  let last = ''
  const addLine = (text: string) => {
    const line = stripControlCharacters(text)
    if (line.trim() === '') return
    first ??= line
    last = line
    collector.addLine(
      line.startsWith('lines ') || line.startsWith('(END)') ? line.replace(PAGER_STATUS_PATTERN, '') : line,
    )
  }
  const result = await forEachLine(file, (line) => {
    for (const text of decoder.decodeLine(line)) addLine(text)
  })
  if (!result.ok) return result
  for (const text of decoder.end()) addLine(text)
  const boots = collector.boots.map(parseBoot)
  const lines = boots.flatMap((boot) => (boot.lines.length === 0 ? [] : [boot.lines]))
  const problem =
    boots.find(({ error }) => error !== undefined)?.error ?? (isChronological(lines) ? undefined : OUT_OF_ORDER_MESSAGE)
  if (problem === undefined && lines.length > 0) {
    return { ok: true, boots: lines, isTruncated: result.partialLine !== '' || MID_FILE_PAGER_PROMPT.test(last.trim()) }
  }
  const contentHint = first === undefined ? 'it is empty' : `it begins with “${truncateForMessage(first)}”`
  return {
    ok: false,
    sentence: `${displayFileName(file)} contains ${problem ?? `no journal lines: ${contentHint}`}. ${EXPORT_JOURNAL_HINT}`,
  }
}

/** Matches a time of day near the start of a line, which suggests a log line. */
const LEADING_TIME_PATTERN = /^.{0,40}?\d\d?[:.h]\d\d[:.m]\d\d/
/** Matches a timestamp whose month was written in a legacy code page, such as `déc.` in Latin-1. */
const UNDECODABLE_MONTH_PATTERN = /^[^\s\uFFFD]*\uFFFD\S* +\d\d? \d\d:\d\d:\d\d/

/**
 * Parses the log lines of one boot, skipping login banners and shell prompts. If the lines are unusable, the `error`
 * field of the result gives the reason.
 */
function parseBoot(texts: readonly string[]): { readonly lines: readonly JournalLine[]; readonly error?: string } {
  const lines: JournalLine[] = []
  let unparsedLine: string | undefined
  let unparsedCount = 0
  let netBackwardSteps = 0
  for (const text of texts) {
    const line = parseJournalLine(text)
    const previous = lines.at(-1)
    if (line !== undefined) {
      if (previous !== undefined && line.timeMs !== previous.timeMs)
        netBackwardSteps += line.timeMs < previous.timeMs ? 1 : -1
      lines.push(line)
    } else if (UNDECODABLE_MONTH_PATTERN.test(text)) {
      return { lines, error: `dates that are not valid UTF-8, such as “${truncateForMessage(text)}”` }
    } else if (lines.length > 0 && LEADING_TIME_PATTERN.test(text)) {
      unparsedLine = text
      unparsedCount += 1
    }
  }
  if (unparsedLine !== undefined && unparsedCount > lines.length / 10) {
    return { lines, error: `lines in an unknown format, such as “${truncateForMessage(unparsedLine)}”` }
  }
  if (isTruncatedByPager(lines)) {
    return { lines, error: 'lines truncated by a pager (use --no-pager)' }
  }
  if (netBackwardSteps > 2) return { lines, error: 'lines in reverse order (journalctl -r)' }
  return { lines }
}

/**
 * Detects lines truncated to the terminal width. journalctl's pager (`less -S`) ends them with `>`, and journalctl
 * itself with `…`.
 */
function isTruncatedByPager(lines: readonly JournalLine[]): boolean {
  const width = lines.reduce((maxBoots, { text }) => Math.max(maxBoots, text.length), 0)
  const widest = lines.filter(({ text }) => text.length === width && /[>…]$/.test(text))
  return new Set(widest.map(({ message }) => message)).size > 2
}

const OUT_OF_ORDER_MESSAGE = 'logs that are out of order: put the oldest file first (cat syslog.1 syslog)'
/**
 * A journal is considered out of order if its timestamps go back further than this. Smaller jumps can be caused by a
 * clock correction after a boot.
 */
const MAX_CLOCK_CORRECTION_MS = 12 * HOUR_MS

function isChronological(boots: readonly (readonly JournalLine[])[]): boolean {
  const boundaryLines = boots.flatMap((lines) => [lines[0], lines.at(-1)]).filter((line) => line !== undefined)
  // Timestamps relative to boot cannot be compared across boots.
  if (boundaryLines.some(({ host, timeMs, uptimeS }) => host === undefined || timeMs === (uptimeS ?? -1) * 1000))
    return true
  const [first, last] = [boundaryLines[0], boundaryLines.at(-1)]
  return first === undefined || last === undefined || msBetweenLines(first, last) > -MAX_CLOCK_CORRECTION_MS
}

const truncateForMessage = (text: string) => (text.length > 80 ? `${text.slice(0, 79)}…` : text)

/** Only this many lines from the end of a netconsole log are kept, since earlier ones do not explain the reboot. */
const MAX_NETCONSOLE_LINES = 10_000

async function readLastLines(file: string): Promise<Result<{ lines: readonly string[] }>> {
  let lines: string[] = []
  const result = await forEachLine(file, (line) => {
    const text = stripControlCharacters(decodeLine(line)).trimEnd()
    if (text !== '') lines.push(text)
    if (lines.length > 2 * MAX_NETCONSOLE_LINES) lines = lines.slice(-MAX_NETCONSOLE_LINES)
  })
  return result.ok ? { ok: true, lines } : result
}

/** Calls `onLine` for each line of a file, and returns any text after the last newline as `partialLine`. */
async function forEachLine(file: string, onLine: (line: string) => void): Promise<Result<{ partialLine: string }>> {
  let partialLine = ''
  try {
    const onEnd = (rest: string) => {
      partialLine = rest
    }
    for await (const lines of readRawLines(file, onEnd)) for (const line of lines) onLine(line)
    return { ok: true, partialLine }
  } catch (error) {
    if (error instanceof BinaryFileError) return { ok: false, sentence: `${displayFileName(file)} ${error.message}` }
    const code = (error as NodeJS.ErrnoException).code ?? 'unknown'
    return { ok: false, sentence: `Could not read ${displayFileName(file)} (${code}).` }
  }
}
