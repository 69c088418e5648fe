import { HALF_YEAR_MS, lastJournalLine, msBetweenLines, parseJournalLine } from './journal-line.ts'
import { findLogMatches, type LogMatch } from './log-matches.ts'
import type { BootRecord, EvidenceLine, LineSource, RebootEvidence } from './types.ts'

/** All recorded lines from the end of one boot, merged into one list, oldest first. */
export type BootLogTail = {
  readonly lines: readonly string[]
  readonly endMissing: boolean
  readonly evidence: readonly LogMatch[]
  readonly getLineSource: (index: number) => LineSource
  /**
   * Returns the milliseconds between a matched log line and the last line, or undefined if the clock went backwards in
   * between.
   */
  readonly getTimeToLogEndMs: (match: LogMatch) => number | undefined
}

/** The tolerance for log lines whose timestamps are slightly out of order. */
const REORDER_TOLERANCE_MS = 1_000

/**
 * Merges the journal from the node's disk with the copy that the watchdog collected while the node was running. The
 * copy often has newer lines, because the last 30 seconds before a crash rarely reach the disk. The copy is ignored if
 * it ends earlier than the journal. Returns undefined if there are no lines.
 */
export function mergeBootLogTail({ previous, copy }: RebootEvidence): BootLogTail | undefined {
  const disk = isEmpty(previous) ? undefined : previous
  const copyRecord = isEmpty(copy) ? undefined : copy
  if (disk === undefined) return copyRecord && buildBootLogTail(copyRecord.lines, copyRecord.endMissing, 0)
  const extraLines = copyRecord === undefined ? [] : findLinesMissingFromDisk(disk.lines, copyRecord.lines)
  const endMissing =
    extraLines.length > 0 && copyRecord !== undefined ? disk.endMissing && copyRecord.endMissing : disk.endMissing
  return buildBootLogTail([...disk.lines, ...extraLines], endMissing, disk.lines.length)
}

function isEmpty(record: BootRecord | undefined): boolean {
  return record === undefined || record.lines.length === 0
}

/** Returns the lines of `copy` that are newer than the last line of `disk`. */
function findLinesMissingFromDisk(disk: readonly string[], copy: readonly string[]): readonly string[] {
  const lastDiskText = disk.at(-1) ?? ''
  const copyIndex = copy.lastIndexOf(lastDiskText)
  if (copyIndex >= 0) return copy.slice(copyIndex + 1)
  const diskEnd = lastJournalLine(disk)
  if (diskEnd === undefined || disk.includes(copy.at(-1) ?? '')) return []
  return copy.filter((text) => {
    const line = parseJournalLine(text)
    const ms = line === undefined ? -1 : msBetweenLines(diskEnd, line)
    // Timestamps have no year, so December appears to come after the following January. A line that seems more than six
    // months newer is therefore from the previous year.
    if (ms > HALF_YEAR_MS) return false
    // Timestamps may be in whole seconds, so a new line can have the same timestamp as the last line on disk.
    return ms > 0 || (ms === 0 && !disk.includes(text))
  })
}

function buildBootLogTail(lines: readonly string[], endMissing: boolean, diskLineCount: number): BootLogTail {
  const lastLine = lastJournalLine(lines)
  return {
    lines,
    endMissing,
    evidence: findLogMatches(lines),
    getLineSource: (index) => (index < diskLineCount ? 'previous' : 'copy'),
    getTimeToLogEndMs: ({ line }) => {
      const ms = lastLine === undefined ? 0 : msBetweenLines(line, lastLine)
      return ms >= -REORDER_TOLERANCE_MS ? Math.max(0, ms) : undefined
    },
  }
}

/** Returns the text and source of each matched log line, to be quoted as evidence. */
export function toEvidenceLines(
  { getLineSource }: BootLogTail,
  ...matches: readonly (LogMatch | undefined)[]
): EvidenceLine[] {
  return matches.flatMap((match) =>
    match === undefined ? [] : [{ source: getLineSource(match.index), text: match.line.text }],
  )
}
