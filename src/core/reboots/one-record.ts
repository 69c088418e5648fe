import { type Clue, cluesIn } from './clues.ts'
import { HALF_A_YEAR_MS, lastJournalLine, msBetweenLines, parseLine } from './journal-line.ts'
import type { BootRecord, EvidenceLine, LineSource, RebootEvidence } from './types.ts'

/** All recorded lines from the end of one boot, merged into one list, oldest first. */
export type BootLogTail = {
  readonly lines: readonly string[]
  readonly endMissing: boolean
  readonly clues: readonly Clue[]
  readonly sourceOf: (index: number) => LineSource
  /**
   * Returns the milliseconds between a matched log line and the last line, or undefined if the clock went backwards in
   * between.
   */
  readonly beforeEndMs: (clue: Clue) => number | undefined
}

/** The tolerance for log lines whose timestamps are slightly out of order. */
const REORDER_TOLERANCE_MS = 1_000

/**
 * Extends the journal read from the node's disk with newer lines from the copy that the watchdog collected while the
 * node was running. The last half minute before a crash rarely reaches the disk. A copy that ends earlier than the
 * journal is ignored. Returns undefined if there are no lines.
 */
export function mergeBootLogTail({ previous, copy }: RebootEvidence): BootLogTail | undefined {
  const disk = isEmpty(previous) ? undefined : previous
  const ours = isEmpty(copy) ? undefined : copy
  if (disk === undefined) return ours && buildBootLogTail(ours.lines, ours.endMissing, 0)
  const more = ours === undefined ? [] : linesMissingFromDisk(disk.lines, ours.lines)
  const endMissing = more.length > 0 && ours !== undefined ? disk.endMissing && ours.endMissing : disk.endMissing
  return buildBootLogTail([...disk.lines, ...more], endMissing, disk.lines.length)
}

function isEmpty(record: BootRecord | undefined): boolean {
  return record === undefined || record.lines.length === 0
}

/** Returns the lines of the watchdog's journal copy that come after the last line that the node wrote to disk. */
function linesMissingFromDisk(disk: readonly string[], copy: readonly string[]): readonly string[] {
  const end = disk.at(-1) ?? ''
  const at = copy.lastIndexOf(end)
  if (at >= 0) return copy.slice(at + 1)
  const diskEnd = lastJournalLine(disk)
  if (diskEnd === undefined || disk.includes(copy.at(-1) ?? '')) return []
  return copy.filter((text) => {
    const line = parseLine(text)
    const ms = line === undefined ? -1 : msBetweenLines(diskEnd, line)
    // The timestamps have no year, so a line from December appears to be eleven months later than one from the
    // following January.
    if (ms > HALF_A_YEAR_MS) return false
    // With timestamps in whole seconds, several lines can share the last second.
    return ms > 0 || (ms === 0 && !disk.includes(text))
  })
}

function buildBootLogTail(lines: readonly string[], endMissing: boolean, diskLines: number): BootLogTail {
  const end = lastJournalLine(lines)
  return {
    lines,
    endMissing,
    clues: cluesIn(lines),
    sourceOf: (index) => (index < diskLines ? 'previous' : 'copy'),
    beforeEndMs: ({ line }) => {
      const ms = end === undefined ? 0 : msBetweenLines(line, end)
      return ms >= -REORDER_TOLERANCE_MS ? Math.max(0, ms) : undefined
    },
  }
}

/** Returns the text and source of each matched log line, to be quoted as evidence. */
export function evidenceLinesOf({ sourceOf }: BootLogTail, ...clues: readonly (Clue | undefined)[]): EvidenceLine[] {
  return clues.flatMap((clue) => (clue === undefined ? [] : [{ source: sourceOf(clue.index), text: clue.line.text }]))
}
